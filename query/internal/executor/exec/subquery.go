package exec

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// errDecided ends a subquery early, because the rows so far determine its result.
var errDecided = errors.New("exec: the remaining rows are not needed")

// subquery compiles EXISTS, ANY, ALL or a scalar subquery. The query runs once for each distinct
// combination of the values that it depends on. A volatile query that depends on the row runs for each row.
func (c *compiler) subquery(x *plan.Expr, l *layout) (expr, error) {
	var result []plan.ID
	if x.Op != plan.Exists {
		result = x.Sub.Outputs()[:max(len(x.Args), 1)]
	}
	q, err := c.compileSubquery(x.Sub, result, l)
	if err != nil {
		return expr{}, err
	}
	c.keepRows(q, x, result)
	depends, fixed := q.outerColumns, true // and, with ANY and ALL, on the left operand
	for _, a := range x.Args {
		e, err := c.expr(a, l)
		if err != nil {
			return expr{}, err
		}
		depends = append(depends[:len(depends):len(depends)], e)
	}
	for _, e := range depends {
		fixed = fixed && e.fixed
	}
	ask := func(r *run, values []value.Value) (value.Value, error) {
		outer := values[:len(q.outerColumns)]
		switch x.Op {
		case plan.Exists:
			return q.exists(r, outer)
		case plan.Scalar:
			return q.scalar(r, outer)
		}
		return q.anyOrAll(r, outer, x, values[len(q.outerColumns):])
	}
	k := kindOf(x.Type)
	if fixed && (q.shared == nil || len(x.Args) == 0) { // otherwise a set of the values serves all runs
		return c.fixedValue(k, func(r *run) (value.Value, error) {
			of, err := evalAll(depends, r, &oneRow, batch.All(1))
			if err == nil {
				return ask(r, rowValues(of, 0))
			}
			if keepsOperandError(err, x) {
				err = q.failIfHasRow(r, err)
			}
			return value.NewBool(x.Op == plan.AllOf), err
		}), nil
	}
	return c.correlatedSubquery(x, q, depends, ask), nil
}

// correlatedSubquery returns the expression of a subquery that depends on the row. It caches the results by the values that the query
// depends on. ask runs the query for such values. If only the left operand of ANY or ALL depends on the row, it runs the query once, and
// compares with the set of its values.
func (c *compiler) correlatedSubquery(x *plan.Expr, q *subquery, depends []expr, ask func(*run, []value.Value) (value.Value, error)) expr {
	k, to, place, volatile := kindOf(x.Type), c.addVector(), c.addMemo(), plan.Volatile(x.Sub)
	at1 := len(q.outerColumns) // index of the first left operand
	among := len(x.Args) > 0 && q.isConstant() && slices.EqualFunc(depends[at1:], q.kinds, func(e expr, k value.Kind) bool { return e.kind == k })
	answer := func(r *run, of []*batch.Vector, rows []int32, out *batch.Vector) (err error) {
		known := &r.fixed[place]
		set, home := q.memo(r, place)
		if among && !set.known && len(rows) > 0 {
			if set.members, err = q.collectValues(r, home, rowValues(of[:at1], rows[0]), x); err != nil {
				return err
			}
			set.known = true
		}
		if set.members != nil {
			return set.members.compare(of[at1:], rows, out)
		}
		if known.results == nil {
			known.results = map[string]value.Value{}
		}
		for _, i := range rows {
			values := rowValues(of, i)
			key := row.Append(nil, values) // not AppendKey: the query can tell equal values apart, such as 1.0 and 1.00
			v, ok := known.results[string(key)]
			if !ok {
				if v, err = ask(r, values); err != nil {
					return err
				}
				if err := r.meter.add(r, v); err != nil {
					return err
				}
				if volatile { // each row has a result of its own
					out.Set(int(i), v)
					continue
				}
				known.share.r = r
				if size := int64(len(key)+len(v.Text())) + 100; !known.share.tryGrowTo(known.share.used + size) {
					clear(known.results) // out of memory: compute them again when needed
					known.share.setReserved(size)
				}
				known.results[string(key)] = v
			}
			out.Set(int(i), v)
		}
		return nil
	}
	return expr{kind: k, eval: func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		of, err := evalAll(depends, r, b, rows)
		if err != nil && !keepsOperandError(err, x) {
			return nil, err
		}
		out := &r.scratch[to]
		out.Reset(k, b.Rows)
		if err == nil {
			return out, answer(r, of, rows, out)
		}
		nulls := nullVectors(depends[at1:], b.Rows)
		for n, i := range rows {
			one, failure := rows[n:n+1], err
			if len(rows) > 1 { // otherwise the work would double with each level of nested operands
				of, failure = evalAll(depends, r, b, one)
			}
			if failure != nil {
				if !isDataError(failure) {
					return nil, failure
				}
				outer, err := q.outerValues(r, b, one)
				if err != nil {
					return nil, err
				}
				of = append(outer, nulls...)
			}
			if err := answer(r, of, one, out); err != nil {
				return nil, err
			}
			if failure != nil && out.Null(int(i)) {
				return nil, failure
			}
		}
		return out, nil
	}}
}

// nullVectors returns a vector of n nulls for each expression.
func nullVectors(list []expr, n int) []*batch.Vector {
	vectors := make([]*batch.Vector, len(list))
	for i, e := range list {
		vectors[i] = new(batch.Vector)
		vectors[i].Reset(e.kind, n)
		for j := range n {
			vectors[i].SetNull(j)
		}
	}
	return vectors
}

// failIfHasRow returns failure if an uncorrelated subquery has a row.
func (q *subquery) failIfHasRow(r *run, failure error) error {
	of, err := q.outerValues(r, &oneRow, batch.All(1))
	if err != nil {
		return err
	}
	return q.run(r, rowValues(of, 0), func(*batch.Batch) error { return failure })
}

// exists reports whether the subquery has a row for an outer row.
func (q *subquery) exists(r *run, outer []value.Value) (value.Value, error) {
	err := q.run(r, outer, func(*batch.Batch) error { return errDecided })
	if errors.Is(err, errDecided) {
		return value.NewBool(true), nil
	}
	return value.NewBool(false), err
}

// scalar returns the value of a scalar subquery for an outer row: null if the subquery has no row. More than one row is an
// error.
func (q *subquery) scalar(r *run, outer []value.Value) (v value.Value, err error) {
	some := false
	err = q.run(r, outer, func(b *batch.Batch) error {
		rows := b.SelectedRows()
		if some || len(rows) > 1 {
			return errSeveralRows()
		}
		v, some = b.Columns[0].Value(int(rows[0])), true
		return nil
	})
	return v, err
}

// anyOrAll computes ANY or ALL for an outer row and the left operands. One row can decide; otherwise a null makes the
// result null.
func (q *subquery) anyOrAll(r *run, outer []value.Value, x *plan.Expr, left []value.Value) (value.Value, error) {
	decides, open := x.Op == plan.AnyOf, false
	right := make([]value.Value, len(left))
	err := q.run(r, outer, func(b *batch.Batch) error {
		for _, i := range b.SelectedRows() {
			loadRow(right, b.Columns, i)
			switch result := plan.CompareRows(x.Test, left, right); {
			case result.IsNull():
				open = true
			case result.Bool() == decides:
				return errDecided
			}
		}
		return nil
	})
	switch {
	case errors.Is(err, errDecided):
		return value.NewBool(decides), nil
	case err != nil || open:
		return value.Value{}, err
	}
	return value.NewBool(!decides), nil
}
