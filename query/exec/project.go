package exec

import (
	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/plan"
)

// project compiles an operator that computes columns. It omits those that are not needed, unless they are volatile.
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
