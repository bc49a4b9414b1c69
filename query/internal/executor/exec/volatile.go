package exec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// callSession compiles a call of a function that the session computes. One call of Input.Calls has all rows of a batch. A
// row with a null argument gives null without a call, unless the function takes nulls.
func (c *compiler) callSession(x *plan.Expr, args []expr) eval {
	to, k := c.addVector(), kindOf(x.Type)
	return func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		of, err := evalAll(args, r, b, rows)
		if err != nil {
			return nil, err
		}
		out := &r.scratch[to]
		out.Reset(k, b.Rows)
		if !x.Func.Nulls {
			rows = propagateNulls(out, rows, of...)
		}
		if len(rows) == 0 {
			return out, nil
		}
		calls := r.input.Calls
		if calls == nil {
			calls = callWithoutSession
		}
		list := make([][]value.Value, len(rows))
		for i, row := range rows {
			list[i] = rowValues(of, row)
		}
		values, err := calls(r.ctx, x.Func, list)
		if err != nil {
			return nil, err
		}
		for i, row := range rows {
			out.Set(int(row), values[i])
			if err := r.meter.add(r, values[i]); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
}

// callWithoutSession calls f for each row of args. It replaces Input.Calls in a statement without a session, where most
// functions of the session fail.
func callWithoutSession(ctx context.Context, f *function.Scalar, args [][]value.Value) (list []value.Value, err error) {
	for _, a := range args {
		v, err := f.CallContext(ctx, a)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

// let compiles a Let expression: it evaluates the first argument once per row, and then the second, which reads that
// value as the column x.ID.
func (c *compiler) let(x *plan.Expr, l *layout) (expr, error) {
	v, err := c.expr(x.Args[0], l)
	if err != nil {
		return expr{}, err
	}
	more := layout{slices.Clone(l.ids), slices.Clone(l.kinds)}
	more.add(x.ID, v.kind)
	body, err := c.expr(x.Args[1], &more)
	return expr{kind: body.kind, eval: func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		of, err := v.eval(r, b, rows)
		if err != nil {
			return nil, err
		}
		with := *b
		with.Columns = append(b.Columns[:len(l.ids):len(l.ids)], of)
		return body.eval(r, &with, rows)
	}}, err
}

// beginAggregate returns the state of an empty group, which can call the functions of the session.
func (r *run) beginAggregate(a *function.Aggregate) function.State {
	if a.User == nil {
		return a.Begin()
	}
	return a.User.Begin(func(f *function.Scalar, args []value.Value) (value.Value, error) {
		switch {
		case f == plan.FoldNow:
			return r.input.Now, nil
		case !f.Session || r.input.Calls == nil:
			return f.CallContext(r.ctx, args)
		}
		results, err := r.input.Calls(r.ctx, f, [][]value.Value{args})
		if err != nil {
			return value.Value{}, err
		}
		return results[0], nil
	})
}
