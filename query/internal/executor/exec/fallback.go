package exec

import (
	"errors"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// neededOutputs returns the columns of an operator that another needs.
func neededOutputs(r plan.Rel, need needs) []plan.ID {
	return slices.DeleteFunc(slices.Clone(r.Outputs()), func(id plan.ID) bool { return !need[id] })
}

// errMissedGoal ends the first plan of a plan.Fallback.
var errMissedGoal = errors.New("exec: the plan for the first rows has read too many")

// fallback compiles an operator that tries one plan before another. It compiles the second when that is needed.
func (c *compiler) fallback(f *plan.Fallback, need needs) (operator, layout, error) {
	result, reportIndex := neededOutputs(f, need), len(c.rels)-1
	try, err := c.nested(f.Try, result)
	if err != nil {
		return nil, layout{}, err
	}
	place := c.nesting
	full, l := sync.OnceValues(func() (*Program, error) { return place.compiler().nested(f.Full, result) }), layout{result, try.kinds}
	return func(r *run) cursor {
		return lazyCursor(func() (cursor, error) {
			first, rows := new(nestedRun), newWorkingRows(r, &l, reportIndex)
			err := rows.addAll(first.begin(try, r, r.input))
			if err == nil {
				return rows.releaseAtEnd(rows.cursor()), nil
			} else if !errors.Is(err, errMissedGoal) {
				return nil, err
			}
			first.end()
			rows.setReserved(0)
			p, err := full()
			if err != nil {
				return nil, err
			}
			return r.beginNested(p, r.input), nil
		})
	}, l, nil
}

// lazyCursor returns a cursor that calls begin before its first batch.
func lazyCursor(begin func() (cursor, error)) cursor {
	var next cursor
	return func() (_ *batch.Batch, err error) {
		if next == nil {
			if next, err = begin(); err != nil {
				return nil, err
			}
		}
		return next()
	}
}

// withParams compiles an operator that runs its input with further parameters.
func (c *compiler) withParams(w *plan.WithParams, need needs) (operator, layout, error) {
	values := make([]expr, len(w.Values))
	for i, x := range w.Values {
		var err error
		if values[i], err = c.expr(x, &layout{}); err != nil {
			return nil, layout{}, err
		}
	}
	result := neededOutputs(w, need)
	p, err := c.nested(w.Input, result)
	if err != nil {
		return nil, layout{}, err
	}
	p.ownParams = outerRowParams
	if slices.ContainsFunc(w.Values, func(v *plan.Expr) bool { return v.Op != plan.Column }) {
		p.ownParams = otherParams
	}
	return func(r *run) cursor {
		return lazyCursor(func() (cursor, error) {
			in := *r.input
			if err := in.computeParams(r, values, w.Values, false); err != nil {
				return nil, err
			}
			return new(nestedRun).begin(p, r, &in), nil
		})
	}, layout{result, p.kinds}, nil
}
