package catalog

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/partition"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
)

// Inheritance is the place of a table among partitions or inheriting tables. It is immutable.
type Inheritance struct {
	// Parents are qualified names. A child has the columns of its parents by name, in any order.
	Parents []string `json:",omitempty"`
	// HasChildren stays set when the last child leaves, like PostgreSQL's relhassubclass.
	HasChildren bool `json:",omitempty"`
	// Strategy and Key are set for a partitioned table, which stores no rows. The key is described like an index, but has no entries.
	Strategy partition.Strategy `json:",omitempty"`
	Key      *Index             `json:",omitempty"`
	// Bound is set for a partition.
	Bound *partition.Bound `json:",omitempty"`
	// Linked says that a partition has links: KeyParent, Index.Parent, ForeignKey.Parent and Trigger.Inherited. Format 5
	// stored none. Without them, equal definitions tell what it has from its parent.
	Linked bool `json:",omitempty"`
	// KeyParent is Index.Parent for the primary key.
	KeyParent uint16 `json:",omitempty"`
}

// A link is part of an Index and of a ForeignKey. It is embedded for the reason of rareParts, like a triggerLink.
type link struct {
	// Parent is set if a partition has it from its parent: it is one more than the ID there, and so 1 for the primary key.
	Parent uint16 `json:",omitempty"`
}

type triggerLink struct {
	// Inherited says that a partition has the trigger from its parent, where it has the same name.
	Inherited bool `json:",omitempty"`
}

// Unlink removes the links of a partition, which must be a copy.
func (t *Table) Unlink() {
	h := t.EditInheritance()
	h.Linked, h.KeyParent = false, 0
	for i := range t.Indexes {
		t.Indexes[i].Parent = 0
	}
	for i := range t.ForeignKeys {
		t.ForeignKeys[i].Parent = 0
	}
	for i := range t.Triggers {
		t.Triggers[i].Inherited = false
	}
}

// IsPartitioned reports whether a table has PARTITION BY.
func (t *Table) IsPartitioned() bool { return t.Inheritance != nil && t.Inheritance.Key != nil }

// IsPartition reports whether a table is a partition of another.
func (t *Table) IsPartition() bool { return t.Inheritance != nil && t.Inheritance.Bound != nil }

// IsParent reports whether a table may show the rows of others.
func (t *Table) IsParent() bool {
	return t.Inheritance != nil && (t.Inheritance.HasChildren || t.Inheritance.Key != nil)
}

// EditInheritance gives a table, which must be a copy, an Inheritance that can be changed.
func (t *Table) EditInheritance() *Inheritance {
	h := *cmp.Or(t.Inheritance, new(Inheritance))
	h.Parents = slices.Clone(h.Parents)
	if h.Key != nil {
		h.Key = new(*h.Key)
		h.Key.Expressions = slices.Clone(h.Key.Expressions)
	}
	t.Inheritance = &h
	return &h
}

// Parents returns the tables from which a table inherits, or of which it is a partition.
func (s *Schema) Parents(t *Table) (list []*Table) {
	for i := 0; t.Inheritance != nil && i < len(t.Inheritance.Parents); i++ {
		if parent := s.Table(t.Inheritance.Parents[i]); parent != nil { // DROP may have begun with it
			list = append(list, parent)
		}
	}
	return list
}

// PartitionParent returns the table of which t is a partition, nil if there is none.
func (s *Schema) PartitionParent(t *Table) *Table {
	if !t.IsPartition() {
		return nil
	}
	return s.Table(t.Inheritance.Parents[0])
}

// Children returns the tables that have t among their parents, in the order of creation.
func (s *Schema) Children(t *Table) []*Table {
	if !t.IsParent() {
		return nil
	}
	return slices.SortedStableFunc(s.TablesWith(schemaindex.Parent.Text(t.QualifiedName())), func(a, b *Table) int { return cmp.Compare(a.number(), b.number()) })
}

// Descendants returns the children of a table, their children and so on, each once.
func (s *Schema) Descendants(t *Table) []*Table {
	list := s.Children(t)
	for i := 0; i < len(list); i++ {
		for _, child := range s.Children(list[i]) {
			if len(child.Inheritance.Parents) == 1 || !slices.Contains(list, child) {
				list = append(list, child)
			}
		}
	}
	return list
}

// ColumnsOf returns the positions in t of some columns of a related table. Negative numbers, which stand for expressions, stay.
func (t *Table) ColumnsOf(other *Table, columns []int) []int {
	list := slices.Clone(columns)
	for i, c := range list {
		if c >= 0 {
			list[i] = t.Column(other.Columns[c].Name)
		}
	}
	return list
}

// ToPartition returns a foreign key to a partitioned table as one to a partition below it. ok is false if that lacks the unique key.
func (r Referrer) ToPartition(parent, t *Table) (_ Referrer, ok bool) {
	k := *r.ForeignKey
	k.References, k.Referenced, k.Index = t.QualifiedName(), t.ColumnsOf(parent, k.Referenced), 0
	isKey := func(columns []int) bool {
		return len(columns) == len(k.Referenced) && !slices.ContainsFunc(columns, func(c int) bool { return !slices.Contains(k.Referenced, c) })
	}
	if !isKey(t.Key) {
		i := slices.IndexFunc(t.Indexes, func(x Index) bool { return x.Unique && !x.Filling && !x.Computes() && isKey(x.Columns) })
		if i < 0 {
			return r, false
		}
		k.Index = t.Indexes[i].ID
	}
	return Referrer{&k, r.From}, true
}

// inheritedReferences returns the foreign keys to the tables above a partition, as ones to the partition. t may be nil.
func (s *Schema) inheritedReferences(t *Table) (list []Referrer) {
	if t == nil || s.PartitionParent(t) == nil {
		return nil
	}
	parent := s.PartitionParent(t)
	for _, r := range s.ReferencesTo(parent.QualifiedName()) {
		if r, ok := r.ToPartition(parent, t); ok {
			list = append(list, r)
		}
	}
	return list
}
