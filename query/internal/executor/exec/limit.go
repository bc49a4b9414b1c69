package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// limit compiles LIMIT and OFFSET. A sort below then only keeps the first rows, and a LockRows only locks these.
func (c *compiler) limit(m *plan.Limit, need needs) (operator, layout, error) {
	bounds, err := c.limitBounds(m)
	if err != nil {
		return nil, layout{}, err
	}
	var in operator
	var l layout
	at := len(c.rels)
	switch below := m.Input.(type) {
	case *plan.Sort:
		c.rels = append(c.rels, below)
		in, l, err = c.sort(below, bounds, need)
		in = withCounts(in, at)
	case *plan.LockRows:
		c.rels = append(c.rels, below)
		in, l, err = c.lockRows(below, bounds, need)
		in = withCounts(in, at)
	default:
		in, l, err = c.rel(m.Input, need)
	}
	spare := c.addReusable()
	return func(r *run) cursor {
		m := reuse[limitIter](r, spare)
		if m.nextFunc == nil {
			m.nextFunc, m.child, m.bounds, m.out.Some = m.next, in, bounds, true
		}
		m.r, m.input = r, nil
		return m.nextFunc
	}, l, err
}

// A limitIter is a run of a Limit.
type limitIter struct {
	r               *run
	child           operator
	bounds          limitBounds
	input           cursor // nil before the first call of next
	skip, remaining int64
	out             batch.Batch
	nextFunc        cursor // the method value next, kept to allocate it once
}

// next returns the next rows of the input between OFFSET and LIMIT.
func (m *limitIter) next() (*batch.Batch, error) {
	if m.input == nil {
		var err error
		if m.skip, m.remaining, err = m.bounds(m.r); err != nil {
			return nil, err
		}
		m.input = m.child(m.r)
	}
	if m.remaining == 0 {
		return nil, nil
	}
	b, err := m.input()
	if b == nil || err != nil {
		return nil, err
	}
	rows := b.SelectedRows()
	n := min(m.skip, int64(len(rows)))
	rows, m.skip = rows[n:], m.skip-n
	rows = rows[:min(m.remaining, int64(len(rows)))]
	m.remaining -= int64(len(rows))
	m.out.Rows, m.out.Columns, m.out.Pick = b.Rows, b.Columns, rows
	return &m.out, nil
}

// A limitBounds evaluates OFFSET and LIMIT.
type limitBounds func(r *run) (skip, count int64, err error)

// limitBounds compiles the expressions of OFFSET and LIMIT, which are evaluated once for each execution. A missing or null
// one means no offset or no limit. A negative one is an error.
func (c *compiler) limitBounds(m *plan.Limit) (limitBounds, error) {
	part := func(x *plan.Expr, none int64, name string, code sqlstate.Code) (func(r *run) (int64, error), error) {
		if x == nil {
			return func(*run) (int64, error) { return none, nil }, nil
		}
		e, err := c.expr(x, &layout{})
		if !e.fixed { // a volatile one: a sort below must have the same limit
			of := e
			e = c.fixedValue(e.kind, func(r *run) (value.Value, error) {
				v, err := of.eval(r, &oneRow, batch.All(1))
				if err != nil {
					return value.Value{}, err
				}
				return v.Value(0), nil
			})
		}
		return func(r *run) (int64, error) {
			v, err := e.eval(r, &oneRow, batch.All(1))
			if err != nil || v.Null(0) {
				return none, err
			}
			if v.Ints[0] < 0 {
				return 0, sqlstate.New(code, "%s must not be negative", name)
			}
			return min(v.Ints[0], 1<<62-1), nil
		}, err
	}
	skip, err := part(m.Offset, 0, "OFFSET", sqlstate.InvalidRowsInOffset)
	if err != nil {
		return nil, err
	}
	count, err := part(m.Count, 1<<62, "LIMIT", sqlstate.InvalidRowsInLimit)
	return func(r *run) (n, m int64, err error) {
		if n, err = skip(r); err == nil {
			m, err = count(r)
		}
		return n, m, err
	}, err
}
