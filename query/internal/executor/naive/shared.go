package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// sharedRows are the rows of a With.
type sharedRows struct {
	query  plan.Rel
	rows   [][]value.Value
	known  bool
	varies bool // see evaluator.varies
}

// with returns the rows of the input. The query waits for its first reader, and keeps its rows unless they can depend on an outer row.
func (e *evaluator) with(r *plan.With) ([][]value.Value, error) {
	if s := e.shared[r.ID]; s == nil || s.varies {
		e.shared[r.ID] = &sharedRows{query: r.Query, varies: e.varies(r.Query)}
	}
	return e.rows(r.Input)
}

// varies reports whether a query depends on an outer row or a step of a recursion, also through shared rows.
func (e *evaluator) varies(query plan.Rel) bool {
	varies := plan.Correlated(query) || plan.ReadsWorkingTable(query)
	plan.SharedIn(query).Each(func(id plan.ID) { varies = varies || e.shared[id].varies })
	return varies
}

func (e *evaluator) sharedRows(r *plan.Shared) (_ [][]value.Value, err error) {
	s := e.shared[r.From]
	if !s.known {
		s.rows, err = e.rows(s.query)
		s.known = err == nil
	}
	return slices.Clone(s.rows), err
}
