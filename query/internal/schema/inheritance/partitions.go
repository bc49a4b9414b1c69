package inheritance

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/partition"
	"github.com/phantomdb/phantomdb/query/value"
)

// Partitions are the children of a partitioned table. The map returns positions in Tables.
type Partitions struct {
	*partition.Map
	Tables []*catalog.Table
	err    error
}

// PartitionsOf returns the partitions of a table. The schema caches them.
func PartitionsOf(s *catalog.Schema, t *catalog.Table) (*Partitions, error) {
	p := s.Derive("partitions of "+t.QualifiedName(), func() any { //nolint:forcetypeassert // see the function
		p := &Partitions{Tables: s.Children(t)}
		bounds := make([]*partition.Bound, len(p.Tables))
		for i, child := range p.Tables {
			bounds[i] = child.Inheritance.Bound
		}
		p.Map, p.err = partition.NewMap(t.Inheritance.Strategy, bounds)
		return p
	}).(*Partitions)
	return p, p.err
}

// A KeyFunc returns the partition key of one row in a partitioned table.
type KeyFunc func(t *catalog.Table) ([]value.Value, error)

// Route returns the table that stores a row of t. If no partition takes the row, it returns the partitioned table that lacks one.
func Route(s *catalog.Schema, t *catalog.Table, keyOf KeyFunc) (*catalog.Table, error) {
	for t.IsPartitioned() {
		child, err := findChild(s, t, keyOf)
		if child == nil {
			return t, err
		}
		t = child
	}
	return t, nil
}

// IsInBounds reports whether a row is within the bound of t, and within those of the partitions above it.
func IsInBounds(s *catalog.Schema, t *catalog.Table, keyOf KeyFunc) (bool, error) {
	for parent := s.PartitionParent(t); parent != nil; t, parent = parent, s.PartitionParent(parent) {
		if child, err := findChild(s, parent, keyOf); child == nil || child.ID != t.ID {
			return false, err
		}
	}
	return true, nil
}

func findChild(s *catalog.Schema, t *catalog.Table, keyOf KeyFunc) (*catalog.Table, error) {
	p, err := PartitionsOf(s, t)
	if err != nil {
		return nil, err
	}
	key, err := keyOf(t)
	if err != nil {
		return nil, err
	}
	if i := p.Find(key); i != partition.None {
		return p.Tables[i], nil
	}
	return nil, nil
}

// BoundColumns returns the columns of t on which IsInBounds depends.
func BoundColumns(s *catalog.Schema, t *catalog.Table) (list []int) {
	for parent := s.PartitionParent(t); parent != nil; parent = s.PartitionParent(parent) {
		list = append(list, t.ColumnsOf(parent, parent.Inheritance.Key.Inputs())...)
	}
	return list
}

// Tree returns a table and its descendants.
func Tree(s *catalog.Schema, t *catalog.Table) []*catalog.Table {
	return append([]*catalog.Table{t}, s.Descendants(t)...)
}

// Storing returns the tables that store the rows which t shows.
func Storing(s *catalog.Schema, t *catalog.Table) []*catalog.Table {
	return slices.DeleteFunc(Tree(s, t), (*catalog.Table).IsPartitioned)
}
