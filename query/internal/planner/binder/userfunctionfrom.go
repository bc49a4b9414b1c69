package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// addUserFunction adds the columns of a user-defined function of FROM. definitions are those of the call's column definition list.
func (c *functionColumns) addUserFunction(call *userCall, definitions []*pgquery.Node) (err error) {
	switch {
	case call.columns != nil && len(definitions) > 0:
		return errNeedlessDefinitions()
	case call.columns == nil && len(definitions) == 0:
		return sqlstate.New(sqlstate.SyntaxError, `a column definition list is required for functions returning "record"`).At(call.at)
	case call.columns == nil:
		if call.columns, err = c.binder.definedColumns(definitions); err != nil {
			return err
		}
	}
	if call.function.Extension != "" || call.function.Form != "" {
		return c.addRoutine(call)
	}
	correlated := false
	for _, e := range call.args {
		e.ReferencedColumns(func(plan.ID) { correlated = true })
	}
	c.callsOnce = c.callsOnce || !correlated && call.function.Volatility == "volatile"
	isRow := call.record.Kind == value.Record
	if c.named = c.named || call.columns[0].name != ""; isRow {
		c.rowType = call.record
		if !call.record.Anonymous() || len(definitions) > 0 { // each field has its own
			c.binder.collation = plan.DefaultCollation
		}
	}
	if !call.function.Set && !isRow {
		e, err := c.binder.userCallValue(c.scope, call)
		if err == nil {
			c.addScalar(cmp.Or(call.columns[0].name, call.function.Name), e)
		}
		return err
	}
	if t := system.TableOfRowType(c.binder.schema, call.record); t != nil {
		c.dependOnRowType(t)
	}
	if c.alone && call.function.Set && !call.function.Strict {
		if p := c.binder.inlineQuery(call, func(plan.Rel) bool { return true }); p != nil {
			for i, column := range p.Columns {
				c.addColumn(cmp.Or(call.columns[i].name, call.function.Name), plan.ColumnRef(column.ID, call.columns[i].typ))
			}
			c.query = p
			return nil
		}
	}
	for i, e := range c.binder.addUserSeries(&c.rows, call) {
		c.addColumn(cmp.Or(call.columns[i].name, call.function.Name), e)
	}
	return nil
}

// addRoutine adds the columns of a routine without a body.
func (c *functionColumns) addRoutine(call *userCall) error {
	if !call.function.Set {
		e, err := c.binder.userCallValue(c.scope, call)
		if err == nil && isRecord(e) {
			return c.addRecord(c.oneRow(e))
		}
		if err == nil {
			c.addScalar(call.function.Name, e)
		}
		return err
	}
	defer c.scope.collectSeries(&c.rows)()
	list, err := c.binder.expandRoutine(c.scope, call)
	for i, e := range list {
		c.addColumn(cmp.Or(call.columns[i].name, call.function.Name), e)
	}
	return err
}

// dependOnRowType records that the statement depends on the columns of a table, without needing a privilege. A view then keeps
// them from being dropped or changed. If a further column would shift the names of an alias, it also depends on that one.
func (c *functionColumns) dependOnRowType(t *catalog.Table) {
	need := plan.RequiredPrivilege{Table: t, Columns: map[int]catalog.Privileges{}}
	for i := range t.Columns {
		need.Columns[i] = 0
	}
	if c.positional {
		need.Columns[len(t.Columns)] = 0
	}
	c.binder.needs = append(c.binder.needs, need)
}

// definedColumns binds a column definition list.
func (b *binder) definedColumns(definitions []*pgquery.Node) (columns []namedColumn, err error) {
	for _, n := range definitions {
		d := n.GetColumnDef()
		if slices.ContainsFunc(columns, func(c namedColumn) bool { return c.name == d.Colname }) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column name %q specified more than once", d.Colname)
		}
		t, err := b.typeName(d.TypeName)
		if err == nil && d.CollClause != nil {
			t.Collation, err = b.bindCollation(d.CollClause, t)
			t.Collation = plan.Implicit(t.Collation)
		}
		if err != nil {
			return nil, err
		}
		columns = append(columns, namedColumn{name: d.Colname, typ: t})
	}
	return columns, nil
}

// checkColumnDefinitions returns an error if the column definition list after an alias cannot belong to one function.
func checkColumnDefinitions(r *pgquery.RangeFunction) error {
	switch {
	case len(r.Coldeflist) == 0:
		return nil
	case len(r.Functions) > 1:
		return sqlstate.New(sqlstate.SyntaxError, "ROWS FROM() with multiple functions cannot have a column definition list").
			With("", "Put a separate column definition list for each function inside ROWS FROM().")
	case r.Ordinality:
		return sqlstate.New(sqlstate.SyntaxError, "WITH ORDINALITY cannot be used with a column definition list").
			With("", "Put the column definition list inside ROWS FROM().")
	case r.Functions[0].GetList().GetItems()[1].GetList() != nil:
		return sqlstate.New(sqlstate.SyntaxError, "multiple column definition lists are not allowed for the same function")
	}
	return nil
}

func errNeedlessDefinitions() error {
	return sqlstate.New(sqlstate.SyntaxError, `a column definition list is only allowed for functions returning "record"`)
}
