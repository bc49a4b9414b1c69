package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// expand returns all input rows for one grouping set after the other.
func (e *evaluator) expand(r *plan.Expand) (out [][]value.Value, err error) {
	in, err := e.rows(r.Input)
	if err != nil {
		return nil, err
	}
	ids := r.Input.Outputs()
	for _, set := range r.Sets {
		rows := in
		if len(in) == 0 && set.IsTotal {
			rows = [][]value.Value{make([]value.Value, len(ids))}
		}
		for _, values := range rows {
			e.setFrame(ids, values)
			added := make([]value.Value, len(r.Keys))
			for i, k := range r.Keys {
				if set.HasKey[i] {
					added[i] = e.frame[k.Expr.ID]
				}
			}
			for _, label := range set.Labels {
				added = append(added, value.NewInt(value.Int4, int64(label)))
			}
			out = append(out, slices.Concat(values, added))
		}
	}
	return out, nil
}
