package schemadiff

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// An Action is what has happened to an object.
type Action string

// The actions.
const (
	Added   Action = "added"
	Dropped Action = "dropped"
	Altered Action = "altered"
)

// A Change is an object that differs, with its definitions.
type Change struct {
	ID
	Action        Action
	Before, After string
}

// Diff returns the changes in the order of their tables. It leaves out the parts that come or go with a table or a column, except foreign
// keys, which concern another table too.
func Diff(before, after Catalog) (all []Change) {
	for id, old := range before {
		if now, ok := after[id]; !ok && !isPart(id, before, after) {
			all = append(all, Change{id, Dropped, old, ""})
		} else if ok && now != old && id.Kind != Rows && !hasAdvanced(id, old, now) {
			all = append(all, Change{id, Altered, old, now})
		}
	}
	for id, now := range after {
		if _, ok := before[id]; !ok && !isPart(id, after, before) {
			all = append(all, Change{id, Added, "", now})
		}
	}
	slices.SortFunc(all, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.Table.Name, b.Table.Name), cmp.Compare(a.String(), b.String()), cmp.Compare(a.Action, b.Action), cmp.Compare(a.Detail, b.Detail))
	})
	return slices.CompactFunc(all, func(a, b Change) bool {
		return a.String() == b.String() && a.Action == b.Action && (a.Kind != Grant || a.Before == b.Before)
	})
}

// hasAdvanced reports whether a difference is only that a sequence has given out values, and less than half of those that it had left.
func hasAdvanced(id ID, old, now string) bool {
	if id.Kind != Sequence || id.Detail != position {
		return false
	}
	oldLast, oldLeft := parsePosition(old)
	last, left := parsePosition(now)
	return last >= oldLast && left >= oldLeft/2
}

// IsReplaced reports whether another column, or that of another table, has taken the name of a column. Its definition may be the same.
func IsReplaced(before, after Catalog, table trace.Relation, column string) bool {
	id := ID{Kind: Rows, Table: table, Name: column}
	return before[id] != "" && after[id] != "" && before[id] != after[id]
}

// isPart reports whether an object of one catalog belongs to a table or a column that the other lacks.
func isPart(id ID, own, other Catalog) bool {
	switch id.Kind {
	case Table, View, ForeignKey:
		return false
	case Rows:
		return true
	case Sequence:
		if id.Detail == position { // it is hidden from a role without a grant
			return true
		}
	case Default, NotNull, Option, Statistics, Grant:
		if own.Has(Column, id.Table, id.Name) && !other.Has(Column, id.Table, id.Name) {
			return true
		}
	}
	return id.Table.Name != "" && !other.HasRelation(id.Table)
}
