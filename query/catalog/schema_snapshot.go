package catalog

import (
	"slices"
	"strconv"
)

// ForRowsOf returns the schema for reading rows at a snapshot whose own schema is older. Its tables lack the indexes that had no entries at
// that snapshot, and trust no constraint that its rows may violate. A table whose rows have moved to another ID since appears empty.
func (s *Schema) ForRowsOf(older *Schema) *Schema {
	return s.Derive("for rows of "+strconv.FormatUint(older.Version, 10), func() any {
		byID := map[uint32]*Table{}
		for t := range older.AllTables() {
			byID[t.ID] = t
		}
		next := s.nextVersion()
		next.Version = s.Version
		for t := range s.AllTables() {
			if old := byID[t.ID]; old != nil && old != t && !t.IsView() {
				_ = next.addTable(t.forRowsOf(old)) // it has accepted the same missing values before
			}
		}
		return next
	}).(*Schema) //nolint:forcetypeassert // see the function
}

// forRowsOf is Schema.ForRowsOf for one table.
func (t *Table) forRowsOf(old *Table) *Table {
	c := t.Copy()
	for i := range min(len(c.Columns), len(old.Columns)) {
		c.Columns[i].NotNull = c.Columns[i].NotNull && old.Columns[i].NotNull
	}
	for i := len(old.Columns); i < len(c.Columns); i++ {
		c.Columns[i].NotNull = false
	}
	for i, x := range c.Indexes {
		c.Indexes[i].Filling = !slices.ContainsFunc(old.Indexes, func(o Index) bool { return o.ID == x.ID && !o.Filling })
	}
	for i, k := range c.Checks {
		c.Checks[i].Unvalidated = !slices.ContainsFunc(old.Checks, func(o Check) bool { return o.ID == k.ID && !o.Unvalidated })
	}
	for i, k := range c.ForeignKeys {
		c.ForeignKeys[i].Unvalidated = !slices.ContainsFunc(old.ForeignKeys, func(o ForeignKey) bool { return o.ID == k.ID && !o.Unvalidated })
	}
	return c
}
