package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// The default of lag and lead is computed only for the rows that use it. If that can show, a projection above the windows computes it, and
// a second call of the function tells for which rows.

// detachDefaults removes the defaults that have an effect or can fail for a row, and returns them by the column of their function.
func (w *windowCollector) detachDefaults() map[plan.ID]*plan.Expr {
	defaults := map[plan.ID]*plan.Expr{}
	for _, d := range w.all {
		for i := range d.funcs {
			f := &d.funcs[i]
			if f.Agg != nil || len(f.Args) < 3 {
				continue
			}
			if e := f.Args[2]; plan.IsVolatile(e) || (plan.CanFail(e) && !plan.IsStatementConstant(e)) {
				defaults[f.ID], f.Args = e, f.Args[:2]
			}
		}
	}
	return defaults
}

// applyDefaults gives the functions with detached defaults other columns, and returns the expressions of their former ones. The offsets
// must be columns or constants by now.
func (w *windowCollector) applyDefaults(b *binder, defaults map[plan.ID]*plan.Expr) (results []plan.Computed) {
	truth := func(is bool) *plan.Expr {
		return &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(is)}
	}
	for _, d := range w.all {
		for i, f := range slices.Clone(d.funcs) {
			if defaults[f.ID] == nil {
				continue
			}
			isOutside := f
			isOutside.ID, isOutside.Type, isOutside.Args = b.newID(), plan.Boolean, []*plan.Expr{truth(false), f.Args[1], truth(true)}
			d.funcs = append(d.funcs, isOutside)
			d.funcs[i].ID = b.newID()
			cases := []*plan.Expr{plan.ColumnRef(isOutside.ID, plan.Boolean), defaults[f.ID], plan.ColumnRef(d.funcs[i].ID, f.Type)}
			results = append(results, plan.Computed{ID: f.ID, Expr: &plan.Expr{Op: plan.Case, Type: f.Type, Args: cases}})
		}
	}
	return results
}
