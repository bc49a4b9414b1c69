package exec

import (
	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// filter compiles a filter. It passes the condition on to a scan below, which then reads fewer rows.
func (c *compiler) filter(f *plan.Filter, need needs) (operator, layout, error) {
	need = need.with(f.Cond)
	var in operator
	var l layout
	var err error
	if s, ok := f.Input.(*plan.Scan); ok {
		at := len(c.rels)
		c.rels = append(c.rels, s)
		in, l, err = c.scan(s, f.Cond, need)
		in = withCounts(in, at)
	} else {
		in, l, err = c.rel(f.Input, need)
	}
	if err != nil {
		return nil, l, err
	}
	cond, err := c.cond(f.Cond, &l)
	spare := c.spare()
	return func(r *run) cursor {
		f := reuse[filterIter](r, spare)
		if f.nextFunc == nil {
			f.nextFunc, f.out.Some = f.next, true
		}
		f.r, f.input, f.cond = r, in(r), cond
		return f.nextFunc
	}, l, err
}

// A filterIter is a run of a Filter.
type filterIter struct {
	r        *run
	input    cursor
	cond     predicate
	out      batch.Batch
	nextFunc cursor // the method value next, kept to allocate it once
}

func (f *filterIter) next() (*batch.Batch, error) {
	b, err := f.input()
	if b == nil || err != nil {
		return nil, err
	}
	f.out.Rows, f.out.Columns = b.Rows, b.Columns
	f.out.Pick, err = f.cond(f.r, b, b.SelectedRows())
	return &f.out, err
}

// project compiles an operator that computes columns.
func (c *compiler) project(p *plan.Project, need needs) (operator, layout, error) {
	var columns []plan.Computed
	var exprs []*plan.Expr
	for _, col := range p.Columns {
		if need[col.ID] || col.Expr.Volatile() { // the functions may have an effect
			columns, exprs = append(columns, col), append(exprs, col.Expr)
		}
	}
	in, below, err := c.rel(p.Input, needs{}.with(exprs...))
	if err != nil {
		return nil, below, err
	}
	l, list := layout{}, make([]expr, len(columns))
	for i, col := range columns {
		if list[i], err = c.expr(col.Expr, &below); err != nil {
			return nil, l, err
		}
		l.add(col.ID, list[i].kind)
	}
	return func(r *run) cursor {
		next, out := in(r), batch.Batch{}
		return func() (*batch.Batch, error) {
			b, err := next()
			if b == nil || err != nil {
				return nil, err
			}
			out.Rows, out.Some, out.Pick = b.Rows, b.Some, b.Pick
			out.Columns, err = evalAll(list, r, b, b.SelectedRows())
			return &out, err
		}
	}, l, nil
}

// A valuesCell is one value of a VALUES list: a constant, or an expression.
type valuesCell struct {
	constant *value.Value
	expr     expr
}

// values compiles VALUES.
func (c *compiler) values(v *plan.Values, need needs) (operator, layout, error) {
	l, columns := layout{}, []int{}
	for i, id := range v.Columns {
		if need[id] {
			k := value.Type{}
			if len(v.Rows) > 0 {
				k = v.Rows[0][i].Type
			} else if v.Types != nil {
				k = v.Types[i]
			}
			l.add(id, kindOf(k))
			columns = append(columns, i)
		}
	}
	rows := make([][]valuesCell, len(v.Rows))
	for i, row := range v.Rows {
		rows[i] = make([]valuesCell, len(columns))
		for j, col := range columns {
			e := row[col]
			if e.Op == plan.Constant && (e.Value.IsNull() || e.Value.Kind() == l.kinds[j]) {
				rows[i][j].constant = &e.Value
				continue
			}
			var err error
			if rows[i][j].expr, err = c.expr(e, &layout{}); err != nil {
				return nil, l, err
			}
		}
	}
	return func(r *run) cursor {
		left, out := rows, batch.Batch{Columns: vectors(&l)}
		return func() (*batch.Batch, error) {
			if len(left) == 0 {
				return nil, nil
			}
			some := left[:min(len(left), batch.Size)]
			left = left[len(some):]
			out.Rows = len(some)
			for j, v := range out.Columns {
				v.Reset(l.kinds[j], len(some))
			}
			for i, row := range some {
				for j := range row {
					if v := row[j].constant; v != nil {
						out.Columns[j].Set(i, *v)
						continue
					}
					x, err := row[j].expr.eval(r, &one, batch.All(1))
					if err != nil {
						return nil, err
					}
					out.Columns[j].Set(i, x.Value(0))
				}
			}
			return &out, nil
		}
	}, l, nil
}

// vectors returns empty vectors for the columns of a layout.
func vectors(l *layout) []*batch.Vector {
	list, buffer := make([]*batch.Vector, len(l.kinds)), make([]batch.Vector, len(l.kinds))
	for i, k := range l.kinds {
		buffer[i].Kind = k
		list[i] = &buffer[i]
	}
	return list
}

// limit compiles LIMIT and OFFSET. A sort below then only keeps the first rows.
func (c *compiler) limit(m *plan.Limit, need needs) (operator, layout, error) {
	bounds, err := c.bounds(m)
	if err != nil {
		return nil, layout{}, err
	}
	var in operator
	var l layout
	if s, ok := m.Input.(*plan.Sort); ok {
		at := len(c.rels)
		c.rels = append(c.rels, s)
		in, l, err = c.sort(s, bounds, need)
		in = withCounts(in, at)
	} else {
		in, l, err = c.rel(m.Input, need)
	}
	spare := c.spare()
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
	bounds          bounds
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

// bounds evaluates OFFSET and LIMIT.
type bounds func(r *run) (skip, count int64, err error)

// bounds compiles the expressions of OFFSET and LIMIT, which are evaluated once for each execution.
func (c *compiler) bounds(m *plan.Limit) (bounds, error) {
	part := func(x *plan.Expr, none int64, name string, code sqlstate.Code) (func(r *run) (int64, error), error) {
		if x == nil {
			return func(*run) (int64, error) { return none, nil }, nil
		}
		e, err := c.expr(x, &layout{})
		if !e.fixed { // a volatile one: a sort below must have the same limit
			of := e
			e = c.fixedValue(e.kind, func(r *run) (value.Value, error) {
				v, err := of.eval(r, &one, batch.All(1))
				if err != nil {
					return value.Value{}, err
				}
				return v.Value(0), nil
			})
		}
		return func(r *run) (int64, error) {
			v, err := e.eval(r, &one, batch.All(1))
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
