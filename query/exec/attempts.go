package exec

import (
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/plan"
)

// neededOutputs returns the columns of an operator that another needs.
func neededOutputs(r plan.Rel, need needs) []plan.ID {
	return slices.DeleteFunc(slices.Clone(r.Outputs()), func(id plan.ID) bool { return !need[id] })
}

// attempts compiles an operator that tries plans until one has enough rows. It compiles the later ones when they are needed.
func (c *compiler) attempts(a *plan.Attempts, need needs) (operator, layout, error) {
	result, reportIndex := neededOutputs(a, need), len(c.rels)-1
	programs := make([]func() (*Program, error), len(a.Plans))
	for i, r := range a.Plans {
		programs[i] = sync.OnceValues(func() (*Program, error) { return Compile(r, result) })
	}
	first, err := programs[0]()
	if err != nil {
		return nil, layout{}, err
	}
	l := layout{result, first.kinds}
	bounds, err := c.limitBounds(&plan.Limit{Count: a.Count})
	return func(r *run) cursor {
		return lazyCursor(func() (cursor, error) {
			_, count, err := bounds(r)
			for i := 0; err == nil; i++ {
				var p *Program
				if p, err = programs[i](); err != nil {
					break
				}
				in := *r.input
				in.prefixEnded = new(bool)
				next := new(nestedRun).begin(p, r, &in)
				if i == len(programs)-1 {
					return next, nil
				}
				var rows *workingRows
				if rows, err = keepRows(r, next, &l, reportIndex); err != nil {
					break
				}
				if rows.rows >= count || *in.prefixEnded {
					return rows.releaseAtEnd(rows.cursor()), nil
				}
				rows.setReserved(0)
			}
			return nil, err
		})
	}, l, err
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

// prefix compiles an operator that passes on the first rows of a table, and notes whether these were all.
func (c *compiler) prefix(p *plan.Prefix, need needs) (operator, layout, error) {
	bounds, err := c.limitBounds(&plan.Limit{Count: p.Count})
	if err != nil {
		return nil, layout{}, err
	}
	in, l, err := c.rel(p.Input, need)
	return func(r *run) cursor {
		next, rows := in(r), int64(0)
		return func() (*batch.Batch, error) {
			b, err := next()
			if b != nil {
				rows += int64(b.Len())
			}
			if b != nil || err != nil || !p.Tried {
				return b, err
			}
			_, count, err := bounds(r)
			*r.input.prefixEnded = rows < count
			return nil, err
		}
	}, l, err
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
	p, err := compile(c.ctx, w.Input, result, layout{})
	if err != nil {
		return nil, layout{}, err
	}
	return func(r *run) cursor {
		return lazyCursor(func() (cursor, error) {
			of, err := evalAll(values, r, &oneRow, batch.All(1))
			if err != nil {
				return nil, err
			}
			in := *r.input
			in.Params, in.given = slices.Concat(in.Params[:len(in.Params)-in.given], rowValues(of, 0)), 0
			return new(nestedRun).begin(p, r, &in), nil
		})
	}, layout{result, p.kinds}, nil
}
