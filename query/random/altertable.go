package random

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// alterTable generates an ALTER TABLE, a CREATE INDEX or a TRUNCATE, and returns the schema after it. It returns no statement if the
// table cannot be changed so.
func (s *Schema) alterTable(r *rand.Rand) (*Schema, string) {
	c := *s
	c.tables = slices.Clone(s.tables)
	t := &c.tables[r.IntN(len(c.tables))]
	t.columns = slices.Clone(t.columns)
	i := r.IntN(len(t.columns))
	column := &t.columns[i]
	alter := "alter table " + t.name + " "
	switch r.IntN(11) {
	case 0:
		// A random suffix avoids names that are taken.
		next := newColumn(r, fmt.Sprintf("%c%d", 'a'+rune(len(t.columns)), r.IntN(1e6)), kinds[r.IntN(len(kinds))])
		t.columns = append(t.columns, next)
		return &c, alter + "add column " + next.name + " " + next.typ + pick(r, []string{"", " default " + literal(r, next.kind, false), " not null default " + literal(r, next.kind, false)})
	case 1:
		return &c, t.dropColumn(i)
	case 2:
		was := column.name
		column.name = fmt.Sprintf("%s%d", was[:1], r.IntN(1e6))
		return &c, alter + "rename column " + was + " to " + column.name
	case 3:
		return s, pick(r, []string{"create index on " + t.name + " (" + column.name + ")", "truncate " + t.name + " cascade"})
	case 4:
		return s, alter + "add " + pick(r, []string{"unique (" + column.name + ")", "check (" + column.name + " is not null)"})
	case 5:
		return s, alter + "add check (" + column.name + pick(r, []string{" > ", " <> ", " <= "}) + literal(r, column.kind, false) + ")" + pick(r, []string{"", " not valid"})
	case 6, 7:
		return s, c.addForeignKey(r, t)
	case 8:
		return s, alter + "drop constraint if exists " + t.name + "_" + column.name + pick(r, []string{"_check", "_key", "_fkey"}) + " cascade"
	case 9:
		return s, alter + "alter " + column.name + " " + pick(r, []string{"set not null", "drop not null", "drop default", "set default " + literal(r, column.kind, false)})
	}
	return &c, t.alterType(r, i)
}

// isKey reports whether a column is part of a key that the table was made with.
func (t *table) isKey(i int) bool { return slices.Contains(t.key, i) || slices.Contains(t.unique, i) }

// dropColumn removes column i from the table, and returns the ALTER TABLE. It returns "" for a column of a key, or if
// the table has fewer than three columns.
func (t *table) dropColumn(i int) string {
	if t.isKey(i) || len(t.columns) < 3 {
		return ""
	}
	name := t.columns[i].name
	t.columns = slices.Delete(t.columns, i, i+1)
	for _, list := range []*[]int{&t.key, &t.unique} {
		*list = slices.Clone(*list)
		for j, k := range *list {
			if k > i {
				(*list)[j]--
			}
		}
	}
	return "alter table " + t.name + " drop column " + name + " cascade"
}

// wideningTypes has the kinds to which a column can be converted without loss, by its kind.
var wideningTypes = map[value.Kind][]value.Kind{
	value.Int2: {value.Int4, value.Int8, value.Numeric}, value.Int4: {value.Int8, value.Numeric}, value.Int8: {value.Numeric}, value.Date: {value.Timestamp},
	value.Bool: {value.Text}, value.UUID: {value.Text},
}

// alterType gives column i a wider type, and returns the ALTER TABLE. It returns "" for a column of a key, or if there
// is no wider type.
func (t *table) alterType(r *rand.Rand, i int) string {
	column := &t.columns[i]
	if len(wideningTypes[column.kind]) == 0 || t.isKey(i) {
		return ""
	}
	column.kind = pick(r, wideningTypes[column.kind])
	column.typ = typeNames[column.kind]
	return "alter table " + t.name + " alter " + column.name + " type " + column.typ
}

// addForeignKey generates a foreign key from a column to a single-column primary key, perhaps of the same table. It returns an empty
// text if no primary key has the type of a column.
func (s *Schema) addForeignKey(r *rand.Rand, t *table) string {
	for _, n := range r.Perm(len(s.tables)) {
		to := &s.tables[n]
		if len(to.key) != 1 {
			continue
		}
		key := &to.columns[to.key[0]]
		for _, i := range r.Perm(len(t.columns)) {
			if c := &t.columns[i]; c.kind != key.kind || c.kind == value.Float8 || c.padded {
				continue
			}
			actions := []string{"no action", "cascade", "set null", "set default", "restrict"}
			return "alter table " + t.name + " add foreign key (" + t.columns[i].name + ") references " + to.name + " on delete " + pick(r, actions) + " on update " + pick(r, actions) +
				pick(r, []string{"", " deferrable initially deferred"}) + pick(r, []string{"", " not valid", " not valid"})
		}
	}
	return ""
}
