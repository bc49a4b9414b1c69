package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// A tableRewrite computes the rows of a table that ALTER TABLE changes from its old rows.
type tableRewrite struct {
	old    *catalog.Table
	binder *binder // for rel and all new values, whose column IDs belong to one plan
	rel    plan.Rel
	scope  *scope // in which expressions find the old columns
	needed bool   // the stored rows must be rewritten
	// values bind the new values of retyped columns, by position.
	values map[int]func(w *tableRewrite) (*plan.Expr, error)
}

// BindRows binds the query for the new rows of the table, with a value for each column. The schema has the old table, and
// the sequences of new columns.
func (a *Alteration) BindRows(schema *catalog.Schema, sql string) (*plan.Query, error) {
	b := newDDLBinder(schema, sql)
	w, err := b.newTableRewrite(schema.Table(a.Table.QualifiedName()))
	if err != nil {
		return nil, err
	}
	w.values = a.values
	return w.newRowsQuery(a.Table, a.fills)
}

// newTableRewrite returns a rewrite that scans t and changes no column yet.
func (b *ddlBinder) newTableRewrite(t *catalog.Table) (*tableRewrite, error) {
	inner := b.exprBinder()
	rel, sources, err := inner.fromTable(&scope{}, &pgquery.RangeVar{Schemaname: t.SchemaName(), Relname: t.Name}, nil)
	if err != nil {
		return nil, err
	}
	return &tableRewrite{old: t, binder: inner, rel: rel, scope: &scope{sources: sources, place: "transform expressions"}, values: map[int]func(*tableRewrite) (*plan.Expr, error){}}, nil
}

// oldValue returns the old value of a column, which is null if the column is new.
func (w *tableRewrite) oldValue(i int, t value.Type) *plan.Expr {
	if i >= len(w.old.Columns) {
		return &plan.Expr{Op: plan.Constant, Type: t}
	}
	c := w.scope.sources[0].columns[i]
	return plan.ColumnRef(c.id, c.typ)
}

// newRowsQuery returns a query for the new rows of the table, with a value for each column.
//
// The first projection converts or fills each column from the old row. The second computes generated columns and checks
// domains, which must see the new values.
func (w *tableRewrite) newRowsQuery(t *catalog.Table, fills map[int]catalog.Column) (*plan.Query, error) {
	b := w.binder
	p, row := &plan.Project{Input: w.rel}, make([]*plan.Expr, len(t.Columns))
	for i := range t.Columns {
		c := &t.Columns[i]
		e := w.oldValue(i, c.Type)
		var err error
		switch {
		case c.Dropped():
			e = &plan.Expr{Op: plan.Constant, Type: c.Type}
		case w.values[i] != nil:
			e, err = w.values[i](w)
		case i >= len(w.old.Columns) && !c.Hidden:
			e, err = b.defaultOrNull(new(fills[i]))
		}
		if err != nil {
			return nil, err
		}
		row[i] = plan.ColumnRef(b.newID(), c.Type)
		p.Columns = append(p.Columns, plan.Computed{ID: row[i].ID, Expr: e})
	}
	if key := w.old.Key[0]; w.old.Columns[key].Hidden && plan.Volatile(p) { // such as nextval: row IDs ascend in the order of insertion
		p.Input = &plan.Sort{Input: w.rel, Keys: []plan.Key{{Expr: w.oldValue(key, w.old.Columns[key].Type)}}}
	}
	row, err := b.completeRow(t, row, func(i int) bool { return i >= len(w.old.Columns) || w.values[i] != nil })
	if err != nil {
		return nil, err
	}
	p = &plan.Project{Input: p}
	q := newQuery(plan.Query{Rel: p})
	for i, c := range t.Columns {
		p.Columns = append(p.Columns, plan.Computed{ID: b.newID(), Expr: row[i]})
		q.Columns = append(q.Columns, plan.Output{Name: c.Name, ID: b.lastID, Type: c.Type})
	}
	q.Last, q.Params, q.Facts, q.Tables, q.Procedures = b.lastID, b.params, b.facts, b.tables, b.procedures
	q.Needs = slices.DeleteFunc(b.needs, func(n plan.RequiredPrivilege) bool { return n.Function == nil }) // the owner needs no SELECT
	return q, nil
}
