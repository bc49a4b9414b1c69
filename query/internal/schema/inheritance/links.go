package inheritance

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// A table numbers its indexes and foreign keys together, so the functions here take the ID of either. The primary key has the ID 0.

// Link makes an index or a foreign key of a partition stand for one of its parent. The table must be a copy.
func Link(t *catalog.Table, id, original uint16) {
	if id == 0 {
		t.EditInheritance().KeyParent = original + 1
	} else if x := t.IndexByID(id); x != nil {
		x.Parent = original + 1
	} else {
		t.ForeignKeys[slices.IndexFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == id })].Parent = original + 1
	}
}

// links yields the ID of each index and foreign key that a partition has from its parent, and the ID that the parent has for it.
func links(t *catalog.Table) func(yield func(id, original uint16) bool) {
	return func(yield func(id, original uint16) bool) {
		more := t.Inheritance.KeyParent == 0 || yield(0, t.Inheritance.KeyParent-1)
		for _, x := range t.Indexes {
			more = more && (x.Parent == 0 || yield(x.ID, x.Parent-1))
		}
		for _, k := range t.ForeignKeys {
			more = more && (k.Parent == 0 || yield(k.ID, k.Parent-1))
		}
	}
}

// Counterpart returns the ID of the index or foreign key of a partition that stands for one of its parent.
func Counterpart(parent, t *catalog.Table, original uint16) (id uint16, found bool) {
	for id, other := range links(Linked(parent, t)) {
		if other == original {
			return id, true
		}
	}
	return 0, false
}

// Original is the inverse of Counterpart. parent is nil if the index or foreign key is the table's own.
func Original(s *catalog.Schema, t *catalog.Table, id uint16) (parent *catalog.Table, original uint16) {
	if parent = s.PartitionParent(t); parent != nil {
		for own, original := range links(Linked(parent, t)) {
			if own == id {
				return parent, original
			}
		}
	}
	return nil, 0
}

// Declarer returns the table, t or one above it, on which an index or a foreign key of t was declared.
func Declarer(s *catalog.Schema, t *catalog.Table, id uint16) *catalog.Table {
	if parent, original := Original(s, t, id); parent != nil {
		return Declarer(s, parent, original)
	}
	return t
}

// InheritsTrigger reports whether a table has the named trigger from its parent.
func InheritsTrigger(s *catalog.Schema, t *catalog.Table, name string) bool {
	parent, i := s.PartitionParent(t), t.Trigger(name)
	return parent != nil && i >= 0 && Linked(parent, t).Triggers[i].Inherited
}

// IsComplete reports whether all partitions below a table have one of its indexes.
func IsComplete(s *catalog.Schema, t *catalog.Table, index uint16) bool {
	return !t.IsPartitioned() || !slices.ContainsFunc(s.Children(t), func(child *catalog.Table) bool {
		own, found := Counterpart(t, child, index)
		return !found || !IsComplete(s, child, own)
	})
}

// Leave takes a parent from a table, which must be a copy. What it had from that parent alone becomes its own.
func Leave(s *catalog.Schema, t, parent *catalog.Table) {
	t.Unlink()
	h := t.EditInheritance()
	h.Bound, h.Parents = nil, slices.DeleteFunc(h.Parents, func(name string) bool { return name == parent.QualifiedName() })
	for i, c := range t.Columns {
		t.Columns[i].Inherited = c.Inherited && Count(s, t, Column, c.Name) > 0
	}
	for i, c := range t.Checks {
		t.Checks[i].Inherited = c.Inherited && Count(s, t, Check, c.Name) > 0
	}
}
