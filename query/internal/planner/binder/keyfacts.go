package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// The constraints of a table do not always hold for the rows of a source that names it. So only these methods say what holds for a source,
// before any outer join. Package plan derives its own facts from scans.

// keepsConstraints reports whether the primary key and NOT NULL of the source's table hold for all its rows. They do for partitions. The
// children of another parent have keys of their own, and can drop NOT NULL.
func (s *source) keepsConstraints() bool {
	return s.table != nil && (s.family == nil || s.table.IsPartitioned())
}

// hasPrimaryKeyIn reports whether some columns include the declared primary key of the source's table. As in PostgreSQL, a query that groups
// by them can use all columns of the source, even if that is not unique on them.
func (s *source) hasPrimaryKeyIn(columns []plan.ID) bool {
	return s.table != nil && s.table.HasPrimaryKey() &&
		!slices.ContainsFunc(s.table.Key, func(i int) bool { return !slices.Contains(columns, s.columns[i].id) })
}

// isUniqueOn reports whether no two rows of the source agree in some columns.
func (s *source) isUniqueOn(columns []plan.ID) bool {
	return s.keepsConstraints() && s.hasPrimaryKeyIn(columns)
}

// neverNullColumn returns a visible column of the source that is never null, nil if none is known.
func (s *source) neverNullColumn() *namedColumn {
	if !s.keepsConstraints() || !s.table.HasPrimaryKey() {
		return nil
	}
	return &s.columns[s.table.Key[0]]
}
