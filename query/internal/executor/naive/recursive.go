package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// recursive returns the rows of a recursive query. It repeats the step until that has no new rows, or a LIMIT has enough.
// It fails beyond Input.Limit rows.
func (e *evaluator) recursive(r *plan.Recursive) (out [][]value.Value, err error) {
	step, err := e.rows(r.First)
	seen := map[string]bool{}
	for err == nil {
		if r.Distinct {
			step = slices.DeleteFunc(slices.Clone(step), func(values []value.Value) bool {
				key := string(groupKey(values))
				known := seen[key]
				seen[key] = true
				return known
			})
		}
		out = append(out, step...)
		enough, limited := e.enough[r]
		switch {
		case len(step) == 0, limited && int64(len(out)) >= enough:
			return out, nil
		case e.in.Limit > 0 && len(out) > e.in.Limit:
			return nil, sqlstate.New(sqlstate.ProgramLimit, "a recursive query has more than %d rows", e.in.Limit)
		}
		if limited && !r.Distinct { // the step can be endless too
			e.setRowLimit(r.Next, enough)
		}
		e.working[r.Table] = step
		step, err = e.rows(r.Next)
	}
	return nil, err
}

// setRowLimit records that only the first n rows of an operator are needed, as a recursive query can be
// infinite.
func (e *evaluator) setRowLimit(r plan.Rel, n int64) {
	switch r := r.(type) {
	case *plan.Project:
		e.setRowLimit(r.Input, n)
	case *plan.Recursive:
		e.enough[r] = n
	}
}
