package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// needsOutputForm reports whether clients get the values of a type in another form than plans compute with.
func needsOutputForm(t value.Type) bool {
	return t.Kind == value.Text && t.Fixed || isRegType(plan.ScalarType(t))
}

// outputForm returns a value as clients get it: a char(n) with its trailing blanks, and a name for an OID such as a regclass.
func (b *binder) outputForm(e *plan.Expr) *plan.Expr { return asField(b.objectName(e)) }

// withOutputForms converts the columns of a query's result by outputForm.
func (b *binder) withOutputForms(q *plan.Query) {
	if !slices.ContainsFunc(q.Columns, func(c plan.Output) bool { return needsOutputForm(c.Type) }) {
		return
	}
	plan.SaveStoredForm(q)
	p := &plan.Project{Input: q.Rel}
	for i, c := range q.Columns {
		e := b.outputForm(plan.ColumnRef(c.ID, c.Type))
		q.Columns[i].ID, q.Columns[i].Type.Kind = b.newID(), e.Kind()
		p.Columns = append(p.Columns, plan.Computed{ID: q.Columns[i].ID, Expr: e})
	}
	q.Rel = p
}
