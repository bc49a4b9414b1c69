package catalog

import (
	"cmp"
	"slices"
)

// Clauses are the parts of a table's definition that tune PostgreSQL's storage and planner. They change no result, and are only kept so
// that the system catalog and dumps show them. They are immutable.
type Clauses struct {
	Unlogged bool `json:",omitempty"`
	// Options are the storage parameters, as name=value.
	Options []string `json:",omitempty"`
	// Key has INCLUDE and WITH of the primary key, and may be nil.
	Key *IndexForm `json:",omitempty"`
	// ReplicaIdentity is pg_class.relreplident, empty for the default.
	ReplicaIdentity string `json:",omitempty"`
	// IdentityIndex and ClusterIndex are those of REPLICA IDENTITY and CLUSTER ON: one more than the ID, or 0 for none.
	IdentityIndex, ClusterIndex uint16 `json:",omitempty"`
	// Columns are by position. The list can end early.
	Columns    []ColumnClauses    `json:",omitempty"`
	Statistics []StatisticsObject `json:",omitempty"`
}

// ColumnClauses are the values of pg_attribute that ALTER COLUMN ... SET has changed. The others are empty.
type ColumnClauses struct {
	StatisticsTarget, Storage, Compression string   `json:",omitempty"`
	Options                                []string `json:",omitempty"`
}

// A StatisticsObject is the result of CREATE STATISTICS. It has the namespace and the owner of its table.
type StatisticsObject struct {
	Name string
	// Kinds is empty for all.
	Kinds   []string `json:",omitempty"`
	Columns []int
}

var noClauses Clauses

// ShownClauses returns the Clauses of a table, never nil.
func (t *Table) ShownClauses() *Clauses { return cmp.Or(t.Clauses, &noClauses) }

// EditClauses gives a table, which must be a copy, Clauses that can be changed.
func (t *Table) EditClauses() *Clauses {
	c := *t.ShownClauses()
	c.Columns, c.Statistics = slices.Clone(c.Columns), slices.Clone(c.Statistics)
	t.Clauses = &c
	return &c
}
