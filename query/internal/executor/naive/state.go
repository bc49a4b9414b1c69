package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A state is the state of an aggregate for one group.
type state struct {
	agg  *plan.Aggregation
	of   function.State
	seen map[string]bool // with DISTINCT
	// With ORDER BY, the rows to add at the end: the arguments, followed by the sort keys.
	later [][]value.Value
}

func newState(a *plan.Aggregation) *state {
	return &state{agg: a, of: a.Func.Begin(), seen: map[string]bool{}}
}

// add adds the current row of an evaluator to the aggregate, unless FILTER, a null argument or DISTINCT excludes it. With
// ORDER BY it buffers the row until result.
func (s *state) add(e *evaluator) error {
	ok, err := e.holds(s.agg.Filter)
	if err != nil || !ok {
		return err
	}
	args := make([]value.Value, len(s.agg.Args))
	for i, x := range s.agg.Args {
		if args[i], err = e.eval(x); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(args, value.Value.IsNull) && !plan.IsAnyValue(s.agg) {
		return nil
	}
	if s.agg.Distinct {
		key := string(groupKey(args))
		if s.seen[key] {
			return nil
		}
		s.seen[key] = true
	}
	if len(s.agg.Order) == 0 {
		return s.of.Add(args)
	}
	for _, k := range s.agg.Order {
		v, err := e.eval(k.Expr)
		if err != nil {
			return err
		}
		args = append(args, v)
	}
	s.later = append(s.later, args)
	return nil
}

// result sorts and adds the buffered rows, and returns the value of the aggregate.
func (s *state) result() (value.Value, error) {
	n := len(s.agg.Args)
	slices.SortStableFunc(s.later, func(a, b []value.Value) int {
		for i, k := range s.agg.Order {
			if c := compareValues(a[n+i], b[n+i], k); c != 0 {
				return c
			}
		}
		return 0
	})
	for _, args := range s.later {
		if err := s.of.Add(args[:n]); err != nil {
			return value.Value{}, err
		}
	}
	return s.of.Result()
}
