package inheritance

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// PrimaryKey returns the primary key of a table as an index with the ID 0.
func PrimaryKey(t *catalog.Table) catalog.Index {
	x := catalog.Index{Name: t.KeyName(), Columns: t.Key, Unique: true, Constraint: true}
	if t.Inheritance != nil {
		x.Parent = t.Inheritance.KeyParent
	}
	return x
}

// Indexes returns the PrimaryKey of a table, if it has one, and its other indexes.
func Indexes(t *catalog.Table) []catalog.Index {
	if !t.HasPrimaryKey() {
		return t.Indexes
	}
	return append([]catalog.Index{PrimaryKey(t)}, t.Indexes...)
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

// ForeignKeyFor returns a foreign key of a parent as a partition has it: with its columns, valid, and as yet without a link.
func ForeignKeyFor(parent, child *catalog.Table, k catalog.ForeignKey) catalog.ForeignKey {
	k.Columns, k.DeleteSets = child.ColumnsOf(parent, k.Columns), child.ColumnsOf(parent, k.DeleteSets)
	k.Parent, k.Unvalidated = 0, false
	return k
}

// FreeForeignKey returns the first foreign key of a partition that can stand for one of its parent, and stands for no other. It is nil if
// there is none.
func FreeForeignKey(parent, child *catalog.Table, k catalog.ForeignKey) *catalog.ForeignKey {
	k = ForeignKeyFor(parent, child, k)
	for i, own := range child.ForeignKeys {
		k.ID, k.Name = own.ID, own.Name
		if reflect.DeepEqual(k, own) {
			return &child.ForeignKeys[i]
		}
	}
	return nil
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

// Count returns from how many parents a table inherits a Column or a Check.
func Count[T any](s *catalog.Schema, t *catalog.Table, find func(*catalog.Table, string) *T, name string) (n int) {
	for _, parent := range s.Parents(t) {
		if find(parent, name) != nil {
			n++
		}
	}
	return n
}

// ParentsFirst returns the descendants of a table, each after those of its parents that are among them.
func ParentsFirst(s *catalog.Schema, t *catalog.Table) []*catalog.Table {
	depths := map[*catalog.Table]int{}
	var depth func(t *catalog.Table) int
	depth = func(t *catalog.Table) int {
		if _, isKnown := depths[t]; !isKnown {
			depths[t] = 0
			for _, parent := range s.Parents(t) {
				depths[t] = max(depths[t], depth(parent)+1)
			}
		}
		return depths[t]
	}
	list := s.Descendants(t)
	slices.SortStableFunc(list, func(a, b *catalog.Table) int { return cmp.Compare(depth(a), depth(b)) })
	return list
}

// LosingColumn returns the descendants of a table that lose a column with it: they neither declare it nor have it from another table.
func LosingColumn(s *catalog.Schema, t *catalog.Table, name string) (list []*catalog.Table) {
	keeps := func(parent *catalog.Table) bool {
		return parent.ID != t.ID && !slices.Contains(list, parent) && Column(parent, name) != nil
	}
	for _, below := range ParentsFirst(s, t) {
		if c := Column(below, name); c != nil && c.Inherited && !slices.ContainsFunc(s.Parents(below), keeps) {
			list = append(list, below)
		}
	}
	return list
}
