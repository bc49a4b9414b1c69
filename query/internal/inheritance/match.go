package inheritance

import (
	"maps"
	"reflect"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// PrimaryKey returns the primary key of a table as an index with the ID 0.
func PrimaryKey(t *catalog.Table) catalog.Index {
	return catalog.Index{Name: t.KeyName(), Columns: t.Key, Unique: true, Constraint: true}
}

// Indexes returns the PrimaryKey of a table, if it has one, and its other indexes.
func Indexes(t *catalog.Table) []catalog.Index {
	if !t.HasPrimaryKey() {
		return t.Indexes
	}
	return append([]catalog.Index{PrimaryKey(t)}, t.Indexes...)
}

// MatchIndexes returns the ID of the index of a partition for that of each index of its parent that has one: the oldest with the same
// definition that stands for no other.
func MatchIndexes(parent, child *catalog.Table) map[uint16]uint16 {
	return match(Indexes(parent), Indexes(child), func(x catalog.Index) uint16 { return x.ID }, func(x, own catalog.Index) bool {
		return SameIndex(parent, child, x, own)
	})
}

// SameIndex reports whether the index own of a partition can stand for x, an index of its parent.
func SameIndex(parent, child *catalog.Table, x, own catalog.Index) bool {
	sameRules := x.Unique == own.Unique && x.NullsNotDistinct == own.NullsNotDistinct && (own.Constraint || !x.Constraint)
	sameKey := len(x.Columns) == len(own.Columns) && slices.Equal(child.ColumnsOf(parent, x.AllColumns()), own.AllColumns())
	for i := range x.Columns {
		sameKey = sameKey && x.DeclaredClass(i) == own.DeclaredClass(i)
	}
	sameSQL := x.Condition == own.Condition && slices.EqualFunc(x.Expressions, own.Expressions, func(a, b catalog.Expression) bool { return a.Text == b.Text })
	return sameRules && sameKey && sameSQL && reflect.DeepEqual(x.Exclusion(), own.Exclusion()) && x.Method() == own.Method() && !own.Filling
}

// MatchForeignKeys is MatchIndexes for foreign keys.
func MatchForeignKeys(parent, child *catalog.Table) map[uint16]uint16 {
	return match(parent.ForeignKeys, child.ForeignKeys, func(k catalog.ForeignKey) uint16 { return k.ID }, func(k, own catalog.ForeignKey) bool {
		k = ForeignKeyFor(parent, child, k)
		k.ID, k.Name = own.ID, own.Name
		return reflect.DeepEqual(k, own)
	})
}

// ForeignKeyFor returns a foreign key of a parent with the columns of a partition.
func ForeignKeyFor(parent, child *catalog.Table, k catalog.ForeignKey) catalog.ForeignKey {
	k.Columns, k.DeleteSets = child.ColumnsOf(parent, k.Columns), child.ColumnsOf(parent, k.DeleteSets)
	return k
}

func match[T any](inherited, own []T, idOf func(T) uint16, same func(inherited, own T) bool) map[uint16]uint16 {
	pairs, left := map[uint16]uint16{}, slices.Clone(own)
	for _, x := range inherited {
		if i := slices.IndexFunc(left, func(o T) bool { return same(x, o) }); i >= 0 {
			pairs[idOf(x)] = idOf(left[i])
			left = slices.Delete(left, i, i+1)
		}
	}
	return pairs
}

// Original returns the ID of the parent's index or foreign key for which one of a table stands. parent is nil if there is none.
func Original(s *catalog.Schema, t *catalog.Table, id uint16) (parent *catalog.Table, original uint16) {
	if parent = s.PartitionParent(t); parent != nil {
		pairs := MatchIndexes(parent, t)
		maps.Copy(pairs, MatchForeignKeys(parent, t))
		for original, own := range pairs {
			if own == id {
				return parent, original
			}
		}
	}
	return nil, 0
}

// IsComplete reports whether all partitions below a table have one of its indexes.
func IsComplete(s *catalog.Schema, t *catalog.Table, index uint16) bool {
	return !t.IsPartitioned() || !slices.ContainsFunc(s.Children(t), func(child *catalog.Table) bool {
		own, ok := MatchIndexes(t, child)[index]
		return !ok || !IsComplete(s, child, own)
	})
}

// Column returns a visible column by its name, nil if there is none.
func Column(t *catalog.Table, name string) *catalog.Column {
	if i := t.Column(name); i >= 0 && !t.Columns[i].Hidden {
		return &t.Columns[i]
	}
	return nil
}

// Check returns a CHECK constraint that children inherit by its name, nil if there is none.
func Check(t *catalog.Table, name string) *catalog.Check {
	if i := slices.IndexFunc(t.Checks, func(c catalog.Check) bool { return c.Name == name && !c.NoInherit }); i >= 0 {
		return &t.Checks[i]
	}
	return nil
}

// Trigger returns a trigger that partitions inherit by its name, nil if there is none.
func Trigger(t *catalog.Table, name string) *catalog.Trigger {
	if i := t.Trigger(name); i >= 0 && t.Triggers[i].EachRow && t.IsPartitioned() {
		return &t.Triggers[i]
	}
	return nil
}

// Count returns from how many parents a table inherits a Column, a Check or a Trigger.
func Count[T any](s *catalog.Schema, t *catalog.Table, find func(*catalog.Table, string) *T, name string) (n int) {
	for _, parent := range s.Parents(t) {
		if find(parent, name) != nil {
			n++
		}
	}
	return n
}

// KeepOrphans makes the columns and checks that no parent has any longer the table's own. The table must be a copy.
func KeepOrphans(s *catalog.Schema, t *catalog.Table) {
	for i, c := range t.Columns {
		t.Columns[i].Inherited = c.Inherited && Count(s, t, Column, c.Name) > 0
	}
	for i, c := range t.Checks {
		t.Checks[i].Inherited = c.Inherited && Count(s, t, Check, c.Name) > 0
	}
}

// IndexNamesBelow returns the names that an index of a table has in its partitions.
func IndexNamesBelow(s *catalog.Schema, t *catalog.Table, name string) (list []string) {
	i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == name })
	if i < 0 || !t.IsPartitioned() {
		return nil
	}
	for _, child := range s.Children(t) {
		if own := child.IndexByID(MatchIndexes(t, child)[t.Indexes[i].ID]); own != nil {
			list = append(append(list, own.Name), IndexNamesBelow(s, child, own.Name)...)
		}
	}
	return list
}
