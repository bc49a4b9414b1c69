package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// Stages are the plan of a Change, cut where the session acts on each row. The parameters of a later stage are those of the statement,
// followed by the row of the stage before. Each row begins with the old and the new version, as far as the change has them.
type Stages struct {
	// Source computes the rows as the statement proposes them.
	Source *plan.Query
	// Triggers are the BEFORE row triggers, which get each row of Source and can change its new version.
	Triggers []*catalog.Trigger
	// Completion computes the rest of such a row. It is nil if there is nothing to add.
	Completion *plan.Query
	// Returning adds the columns of RETURNING once the row is written. It is nil unless they call functions that can tell.
	Returning *plan.Query
}

// StagesOf cuts the plan of a change. Most changes have only a source, which is c.Rows.
func StagesOf(c *Change) Stages {
	s, params := Stages{Source: c.Rows, Triggers: c.before}, c.Rows.Params
	_, top := plan.Definitions(c.Rows.Rel)
	if c.returningInput != nil && plan.OwnCalls(top)&(plan.CallsWriter|plan.CallsEffect|plan.CallsNextval) != 0 {
		s.Source, s.Returning = cutChange(c, s.Source, c.returningInput, params)
	}
	if c.triggerInput != nil {
		if s.Source, s.Completion = cutChange(c, s.Source, c.triggerInput, params); !c.Returns && isCopy(s.Completion.Rel) {
			s.Completion = nil
		}
	}
	return s
}

// cutChange splits a plan of a change above an operator, whose first columns are the versions of the row.
func cutChange(c *Change, q *plan.Query, at *plan.Project, params []value.Type) (below, above *plan.Query) {
	versions := c.versionColumns()
	lower, upper, row := *q, *q, &plan.Values{Rows: make([][]*plan.Expr, 1)}
	shared, rel := plan.Definitions(q.Rel)
	lower.Columns = nil
	upper.Rel, upper.Params = plan.Replace(rel, at, row), slices.Clone(params)
	needed := append(plan.ReferencedColumns(upper.Rel), q.Outputs()...)
	for i, column := range at.Columns {
		if i >= versions && (!slices.Contains(needed, column.ID) || slices.Contains(row.Columns, column.ID)) {
			continue
		}
		t := column.Expr.Type
		if i < versions {
			t = c.Table.Columns[i%len(c.Table.Columns)].Type
		}
		lower.Columns, upper.Params = append(lower.Columns, plan.Output{ID: column.ID, Type: t}), append(upper.Params, t)
		row.Columns, row.Rows[0] = append(row.Columns, column.ID), append(row.Rows[0], &plan.Expr{Op: plan.Param, Type: t, N: len(upper.Params)})
	}
	shared = shareWithStage(shared, upper.Rel)
	lower.Rel, upper.Rel = plan.Define(shared, at), plan.Define(shared, upper.Rel)
	return &lower, &upper
}

// isCopy reports whether a stage returns the versions of its row as they are.
func isCopy(r plan.Rel) bool {
	p, ok := r.(*plan.Project)
	if !ok {
		_, ok = r.(*plan.Values)
		return ok
	}
	return !slices.ContainsFunc(p.Columns, func(c plan.Computed) bool { return c.Expr.Op != plan.Column }) && isCopy(p.Input)
}
