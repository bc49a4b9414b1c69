package binder

import "github.com/phantomdb/phantomdb/query/internal/planner/plan"

// In a change through a view, PostgreSQL puts the expression of a column in the place of each reference to it. So a volatile column is
// computed once for each reference, and not at all without one. No operator has such a column. They pass on its operands instead.

// A deferredColumn is a volatile column of a view through which a statement changes rows.
type deferredColumn struct {
	expr     *plan.Expr
	operands []namedColumn
}

// deferColumn returns the deferredColumn for an expression on the rows of rel.
func deferColumn(rel plan.Rel, e *plan.Expr) *deferredColumn {
	d, read := &deferredColumn{expr: e}, plan.ExprColumns(e)
	for _, id := range rel.Outputs() {
		if read.Has(id) {
			d.operands = append(d.operands, namedColumn{id: id, typ: plan.ColumnType(rel, id)})
		}
	}
	return d
}

// referTo returns the expression for a reference to a column.
func (b *binder) referTo(c *namedColumn, at int) *plan.Expr {
	if c.deferred == nil {
		return &plan.Expr{Op: plan.Column, Type: c.typ, ID: c.id, At: at}
	}
	var e plan.Expr
	e, b.lastID = plan.CopyExpr(c.deferred.expr, b.lastID)
	e.At = at
	return &e
}
