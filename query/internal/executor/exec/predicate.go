package exec

import (
	"errors"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A predicate returns the rows for which a condition is true, in order. The result is valid until the
// next call.
type predicate func(r *run, b *batch.Batch, rows []int32) ([]int32, error)

// predicate compiles a condition. A nil condition is true for all rows.
func (c *compiler) predicate(x *plan.Expr, l *layout) (predicate, error) {
	if x == nil {
		return func(_ *run, _ *batch.Batch, rows []int32) ([]int32, error) { return rows, nil }, nil
	}
	if column := c.soleTextColumn(x, l); column >= 0 {
		return c.predicatePerCode(x, l, column)
	}
	switch x.Op {
	case plan.And:
		var parts []predicate
		between, rest, err := c.intervals(x.Args, l)
		for _, a := range rest {
			p, bad := c.predicate(a, l)
			parts, err = append(parts, p), errors.Join(err, bad)
		}
		return intervalsFirst(between, parts), err
	case plan.Or:
		parts := make([]predicate, len(x.Args))
		for i, a := range x.Args {
			var err error
			if parts[i], err = c.predicate(a, l); err != nil {
				return nil, err
			}
		}
		return anyOf(parts), nil
	case plan.Compare:
		if kindOf(x.Args[0].Type).Bytes() && traitsOf(x).builds {
			break // as one expression it needs the texts of only some rows at a time
		}
		between, _, err := c.intervals([]*plan.Expr{x}, l)
		if err != nil {
			return nil, err
		}
		if len(between) > 0 {
			return between[0].selectRows, nil
		}
		left, err := c.expr(x.Args[0], l)
		if err != nil {
			return nil, err
		}
		right, err := c.expr(x.Args[1], l)
		if err != nil {
			return nil, err
		}
		if left.kind == right.kind && !(left.fixed && right.fixed) {
			return comparison(x.Test, left, right, c.addRowList()), nil
		}
	}
	e, err := c.expr(x, l)
	if err != nil {
		return nil, err
	}
	return isTrue(e), nil
}

// allOf returns a predicate that is true if all parts are.
func allOf(parts []predicate) predicate {
	return func(r *run, b *batch.Batch, rows []int32) (_ []int32, err error) {
		for _, p := range parts {
			if len(rows) == 0 {
				break
			}
			if rows, err = p(r, b, rows); err == nil {
				err = r.poller.Err(len(rows))
			}
			if err != nil {
				return nil, err
			}
		}
		return rows, nil
	}
}

// anyOf returns a predicate that is true if at least one part is.
func anyOf(parts []predicate) predicate {
	return func(r *run, b *batch.Batch, rows []int32) ([]int32, error) {
		left := rows
		for _, p := range parts {
			if len(left) == 0 {
				break
			}
			chosen, err := p(r, b, left)
			if err == nil {
				err = r.poller.Err(len(left))
			}
			if err != nil {
				return nil, err
			}
			left = exclude(left, chosen)
		}
		return exclude(rows, left), nil
	}
}

// isTrue returns a predicate for the rows in which a boolean expression is true.
func isTrue(e expr) predicate {
	return func(r *run, b *batch.Batch, rows []int32) ([]int32, error) {
		v, err := e.eval(r, b, rows)
		if err != nil {
			return nil, err
		}
		out := make([]int32, 0, len(rows))
		for _, i := range rows {
			if v.Ints[i] != 0 && !v.Null(int(i)) {
				out = append(out, i)
			}
		}
		return out, nil
	}
}

// comparison returns a predicate that compares two expressions of the same kind. to is the index of the row list for
// its result.
func comparison(t plan.Test, left, right expr, to int) predicate {
	if left.fixed {
		t, left, right = t.Mirror(), right, left
	}
	return func(r *run, b *batch.Batch, rows []int32) ([]int32, error) {
		x, err := left.eval(r, b, rows)
		if err != nil || len(rows) == 0 {
			return nil, err
		}
		if !right.fixed {
			y, err := right.eval(r, b, rows)
			if err != nil {
				return nil, err
			}
			return selectCompared(t, side{x, -1}, side{y, -1}, nonNull(rows, x, y), r.rowList(to, len(rows))), nil
		}
		y, err := right.eval(r, &oneRow, batch.All(1))
		if err != nil || y.Null(0) {
			return nil, err
		}
		return selectCompared(t, side{x, -1}, side{y, 0}, nonNull(rows, x), r.rowList(to, len(rows))), nil
	}
}

// A side is one operand of a comparison. mask is -1 if it has a value for each row, and 0 if it has one
// value for all.
type side struct {
	*batch.Vector
	mask int32
}

// selectCompared returns the rows for which a comparison is true. No value may be null. It writes the rows to
// out, which must be at least as long as rows.
func selectCompared(t plan.Test, x, y side, rows, out []int32) []int32 {
	if t == plan.Greater || t == plan.LessEqual { // mirrored, only < and >= remain
		t, x, y = t.Mirror(), y, x
	}
	want := t == plan.Equal || t == plan.Less
	equal := t == plan.Equal || t == plan.NotEqual
	switch {
	case !x.Kind.Exact():
		out = out[:0]
		for _, i := range rows {
			if t.Holds(batch.Compare(x.Vector, int(i&x.mask), y.Vector, int(i&y.mask))) {
				out = append(out, i)
			}
		}
		return out
	case x.Kind.Bytes():
		return selectOrdered(x.Texts, y.Texts, x.mask, y.mask, equal, want, rows, out)
	}
	return selectOrdered(x.Ints, y.Ints, x.mask, y.mask, equal, want, rows, out)
}

// selectOrdered writes to out, and returns, the rows for which a = b (with equal) or a < b has the result want. x and
// y are the index masks of a and b: see side.
func selectOrdered[T int64 | string](a, b []T, x, y int32, equal, want bool, rows, out []int32) []int32 {
	n := 0
	// No branch, as the results cannot be predicted: see rowsInRange.
	if equal {
		for _, i := range rows {
			out[n] = i
			if (a[i&x] == b[i&y]) == want {
				n++
			}
		}
		return out[:n]
	}
	for _, i := range rows {
		out[n] = i
		if (a[i&x] < b[i&y]) == want {
			n++
		}
	}
	return out[:n]
}

// comparisonValue compiles a comparison that returns true, false or null.
func (c *compiler) comparisonValue(t plan.Test, args []expr) eval {
	to, list := c.addVector(), c.addRowList()
	return func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		of, err := evalAll(args, r, b, rows)
		if err != nil {
			return nil, err
		}
		out := &r.scratch[to]
		out.Reset(value.Bool, b.Rows)
		clear(out.Ints)
		some := propagateNulls(out, rows, of...)
		for _, i := range selectCompared(t, side{of[0], -1}, side{of[1], -1}, some, r.rowList(list, len(some))) {
			out.Ints[i] = 1
		}
		return out, nil
	}
}
