package plan

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Search stands for the rows of a table that have the given values in the given columns: all rows if there are no columns.
// The columns are integers, strings or UUIDs, whose equal values have the same text form.
type Search struct {
	Columns []int
	Values  []value.Value
}

// Searches returns a Search for each scan of t in a bound query with the parameters args. It covers the rows that the scan contributes.
//
// Deprecated: nothing needs to know what a function reads.
func (q *Query) Searches(t *catalog.Table, args []value.Value) (list []Search) {
	var visit func(r Rel, conds []*Expr)
	visit = func(r Rel, conds []*Expr) {
		if s, ok := r.(*Scan); ok && s.Table.QualifiedName() == t.QualifiedName() {
			list = append(list, s.search(conds, args))
		}
		EachExpr(r, func(e *Expr) {
			for _, sub := range subqueries(e) {
				visit(PushDown(sub), nil)
			}
		})
		conds = nil
		if f, ok := r.(*Filter); ok {
			conds = Conjuncts(f.Cond)
		}
		for _, in := range r.Inputs() {
			visit(in, conds)
		}
	}
	visit(PushDown(q.Rel), nil)
	return list
}

// search returns the values that conditions on a scan require of its columns.
func (r *Scan) search(conds []*Expr, args []value.Value) (s Search) {
	for i, column := range r.Table.Columns {
		if kind := column.Type.Kind; !kind.Integer() && kind != value.Text && kind != value.UUID {
			continue
		}
		for _, c := range conds {
			at, by := RestrictionOf(r, c, IsKeyValue)
			if v, known := valueWith(by.EqualTo(), args); at == i && known {
				s.Columns, s.Values = append(s.Columns, i), append(s.Values, v)
				break
			}
		}
	}
	return s
}

// valueWith returns the value of e, which may be nil, if it follows from constants and the parameters args.
func valueWith(e *Expr, args []value.Value) (v value.Value, known bool) {
	if e == nil {
		return v, false
	}
	e = foldDeep(e.Rewrite(func(e *Expr) *Expr {
		if e.Op == Param && e.N <= len(args) {
			if v, err := value.Cast(args[e.N-1], e.Type); err == nil {
				return &Expr{Op: Constant, Type: e.Type, Value: v}
			}
		}
		return e
	}))
	return e.Value, e.Op == Constant
}
