package catalog

import (
	"cmp"
	"slices"
)

// Clauses are the parts of a table's definition that tune PostgreSQL's storage and planner. They change no result, and are only kept so
// that the system catalog and dumps show them. They are immutable. Nodes of format 4 ignore them, and lose them when they alter the table.
type Clauses struct {
	Unlogged bool `json:",omitempty"`
	// Options are the storage parameters, as name=value.
	Options []string `json:",omitempty"`
	// Key has INCLUDE and WITH of the primary key, and may be nil.
	Key *IndexForm `json:",omitempty"`
}

// EditClauses gives a table, which must be a copy, Clauses that can be changed.
func (t *Table) EditClauses() *Clauses {
	c := *cmp.Or(t.Clauses, new(Clauses))
	c.Options = slices.Clone(c.Options)
	t.Clauses = &c
	return &c
}
