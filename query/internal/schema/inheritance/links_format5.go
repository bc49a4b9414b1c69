package inheritance

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// Linked returns a partition with its links. Format 5 stored none, so for its partitions Linked returns a copy with those that
// format 5 assumes: to the oldest free index or foreign key with the parent's definition, and to the trigger with the parent's name.
func Linked(parent, t *catalog.Table) *catalog.Table {
	if t.Inheritance.Linked {
		return t
	}
	t = t.Copy()
	t.EditInheritance().Linked = true
	for _, x := range Indexes(parent) {
		own := Indexes(t)
		if i := slices.IndexFunc(own, func(o catalog.Index) bool { return o.Parent == 0 && SameIndex(parent, t, x, o) }); i >= 0 {
			Link(t, own[i].ID, x.ID)
		}
	}
	for _, k := range parent.ForeignKeys {
		if own := FreeForeignKey(parent, t, k); own != nil {
			Link(t, own.ID, k.ID)
		}
	}
	for _, g := range parent.Triggers {
		if i := t.Trigger(g.Name); i >= 0 && g.EachRow {
			t.Triggers[i].Inherited = true
		}
	}
	return t
}
