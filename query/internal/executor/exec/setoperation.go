package exec

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// setOperation compiles UNION ALL, INTERSECT or EXCEPT. The latter two are a setIter.
func (c *compiler) setOperation(s *plan.Set, need needs) (operator, layout, error) {
	at := len(c.rels) - 1
	left, right, l, err := c.setInputs(s, need)
	if s.Kind == plan.Union {
		return unionAll(left, right), l, err
	}
	return func(r *run) cursor {
		m := setIter{
			spiller: spiller{reservation: reservation{r: r}, reportIndex: at}, layout: &l, keepMatches: s.Kind == plan.Intersect,
			left: left(r), right: right(r),
		}
		return m.next
	}, l, err
}

// merge compiles a UNION ALL that keeps the order of its inputs.
func (c *compiler) merge(m *plan.Merge, need needs) (operator, layout, error) {
	for _, k := range m.Keys {
		need = need.with(k.Expr)
	}
	left, right, l, err := c.setInputs(&m.Set, need)
	by := make([]int, len(m.Keys))
	for i, k := range m.Keys {
		by[i] = l.index(k.Expr.ID)
	}
	return func(r *run) cursor { return mergeOnDemand([]cursor{left(r), right(r)}, m.Keys, by, &l) }, l, err
}

// setInputs compiles both sides of a set operation, so that they have the same layout.
func (c *compiler) setInputs(s *plan.Set, need needs) (left, right operator, l layout, err error) {
	var places []int
	for i, id := range s.Columns {
		if need[id] || s.Kind != plan.Union {
			places = append(places, i)
			l.ids = append(l.ids, id)
		}
	}
	side := func(r plan.Rel) (operator, error) {
		outputs, below := r.Outputs(), needs{}
		for _, i := range places {
			below[outputs[i]] = true
		}
		op, in, err := c.rel(r, below)
		if err != nil {
			return nil, err
		}
		from := make([]int, len(places))
		l.kinds = l.kinds[:0]
		for j, i := range places {
			if from[j], err = in.find(outputs[i]); err != nil {
				return nil, err
			}
			l.kinds = append(l.kinds, in.kinds[from[j]])
		}
		return func(r *run) cursor { return selectColumns(op(r), from) }, nil
	}
	if right, err = side(s.Right); err == nil {
		left, err = side(s.Left)
	}
	return left, right, l, err
}

// selectColumns returns a cursor with some columns of another one: from[i] is the index of column i
// there.
func selectColumns(next cursor, from []int) cursor {
	out := batch.Batch{Columns: make([]*batch.Vector, len(from))}
	return func() (*batch.Batch, error) {
		b, err := next()
		if b == nil || err != nil {
			return nil, err
		}
		out.Rows, out.Some, out.Pick = b.Rows, b.Some, b.Pick
		for i, at := range from {
			out.Columns[i] = b.Columns[at]
		}
		return &out, nil
	}
}

// unionAll returns the rows of the left side, and then those of the right side.
func unionAll(left, right operator) operator {
	return func(r *run) cursor {
		next, last := left(r), false
		return func() (*batch.Batch, error) {
			b, err := next()
			if b != nil || err != nil || last {
				return b, err
			}
			next, last = right(r), true
			return next()
		}
	}
}
