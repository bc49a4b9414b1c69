package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// Migration is Session with DDL alone. Unless it fails or counts an answer as Open or Refused, both sides end with the
// same tables in the schema public, so the caller can go on to compare their dumps.
func Migration(t testing.TB, seed uint64, steps int, ask Ask, run Run) Counts {
	t.Helper()
	return (&comparison{t: t, ask: ask, run: run}).compareSteps(seed, func(s *Schema, r *rand.Rand) (list []step) {
		for len(list) < steps {
			sql := ""
			if r.IntN(2) == 0 {
				s, sql = s.alterTable(r)
			} else {
				s, sql = s.alterDependents(r)
			}
			if sql != "" {
				list = append(list, step{sql: sql, schema: s})
			}
		}
		return list
	})
}

// alterDependents is like alterTable for the keys, indexes, comments and privileges that refer to a column by its number, and
// for expressions that depend on its type.
func (s *Schema) alterDependents(r *rand.Rand) (*Schema, string) {
	c := *s
	c.tables = slices.Clone(s.tables)
	t := &c.tables[r.IntN(len(c.tables))]
	t.columns = slices.Clone(t.columns)
	i := max(r.IntN(len(t.columns)), r.IntN(len(t.columns))) // added columns are last
	column, other := t.columns[i], pick(r, t.columns)
	alter := "alter table " + t.name + " "
	switch r.IntN(9) {
	case 0:
		t.key = nil
		return &c, alter + "drop constraint if exists " + t.name + "_pkey cascade"
	case 1:
		if t.key != nil || column.padded {
			return s, ""
		}
		t.key = []int{i}
		return &c, alter + "add primary key (" + column.name + ")"
	case 2:
		return s, "comment on column " + t.name + "." + column.name + " is 'about " + column.name + "'"
	case 3:
		return s, "grant select (" + column.name + ") on " + t.name + " to public"
	case 4:
		return s, "create index on " + t.name + " (" + column.name + " desc) include (" + other.name + ") where " + other.name + " is not null"
	case 5:
		if wider := wideningTypes[column.kind]; len(wider) > 0 {
			return s, "create index on " + t.name + " ((" + column.name + "::" + typeNames[pick(r, wider)] + "), " + other.name + ")"
		}
		return s, ""
	case 6:
		return s, alter + "alter " + column.name + " set default " + literal(r, column.kind, false)
	case 7:
		next := newColumn(r, fmt.Sprint("n", r.IntN(1e6)), pick(r, kinds))
		t.columns = append(t.columns, next)
		return &c, alter + "add column " + next.name + " " + next.typ
	}
	return &c, t.alterType(r, i)
}
