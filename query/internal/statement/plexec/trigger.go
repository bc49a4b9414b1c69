package plexec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Trigger runs the function of a trigger for the rows of one statement, one at a time.
type Trigger struct {
	*catalog.Trigger
	Function *catalog.Function

	table     *catalog.Table
	condition *plpgsql.Expr // nil without WHEN
	frame     *frame
	initial   []variable // the predeclared variables
	versions  [2]record  // OLD and NEW
	row       []value.Value
	returned  []value.Value
}

// triggerVariables are the variables that describe to a function what has fired it, in the order of NewTrigger. The last two have the
// rows of its transition tables, and no statement can name them.
var triggerVariables = []string{
	"old", "new", "tg_op", "tg_name", "tg_when", "tg_level", "tg_table_name", "tg_relname", "tg_table_schema", "tg_relid", "tg_nargs", "tg_argv",
	"\x00old rows", "\x00new rows",
}

// The positions of some of triggerVariables.
const operationVariable, firstTransitionVariable = 2, 12

// NewTrigger returns the function as that of a trigger of a table.
func (p Procedure) NewTrigger(t *catalog.Table, g *catalog.Trigger) *Trigger {
	f := newFrame(p.host, p.cache, p.body)
	r := &Trigger{Trigger: g, Function: p.function, table: t, frame: f}
	f.readOnly, f.transitions = p.function.Volatility != "volatile", [2]string{g.OldTable, g.NewTable}
	f.result.UserCall, f.result.emit = p.triggerResult(t), r.keepReturned
	if g.Condition != "" {
		r.condition = p.triggerCondition(g)
	}
	for i := range r.versions {
		r.versions[i] = nullRowOf(t, f.result.Record)
		f.variables[i] = variable{TypedValue: TypedValue{Type: f.result.Record}, isRow: true, fixed: true, row: &r.versions[i]}
	}
	level := "STATEMENT"
	if g.EachRow {
		level = "ROW"
	}
	oid, _ := system.Type("oid")
	rows := TypedValue{Type: value.ArrayOf(f.result.Record)}
	for i, v := range []TypedValue{
		textValue(""), textValue(g.Name), textValue(g.Timing()), textValue(level), textValue(t.Name), textValue(t.Name), textValue(t.SchemaName()),
		{value.NewInt(value.Int8, int64(system.PlaceOf(t, 0).Table)), oid}, {value.NewInt(value.Int4, int64(len(g.Arguments))), value.Type{Kind: value.Int4}},
		triggerArguments(g), rows, rows,
	} {
		f.variables[operationVariable+i] = variableOf(v)
	}
	r.initial = slices.Clone(f.variables[:len(triggerVariables)])
	return r
}

// triggerArguments returns TG_ARGV.
func triggerArguments(g *catalog.Trigger) TypedValue {
	args := TypedValue{Type: value.ArrayOf(value.Type{Kind: value.Text})}
	if n := len(g.Arguments); n > 0 {
		items := make([]value.Value, n)
		for i, a := range g.Arguments {
			items[i] = value.NewText(a)
		}
		args.Value = value.NewArray(items, value.Dimension{Lower: 0, Length: n})
	}
	return args
}

// nullRowOf returns a record with the visible columns of a table.
func nullRowOf(t *catalog.Table, rowType value.Type) record {
	r := record{names: make([]string, 0, len(t.Columns)), cells: make([]TypedValue, 0, len(t.Columns)), null: true, named: rowType}
	for i := range t.Columns {
		if c := &t.Columns[i]; !c.Hidden {
			r.names, r.cells = append(r.names, c.Name), append(r.cells, TypedValue{Type: c.Type})
			r.hasDomains = r.hasDomains || c.Domain != ""
			if c.ASCIICase {
				r.cells[len(r.cells)-1].Type.Collation = plan.ImplicitC
			}
		}
	}
	return r
}

// setRow gives a record of nullRowOf the values of a row, which may be nil.
func (r *record) setRow(t *catalog.Table, row []value.Value) {
	r.null = row == nil
	cells := r.cells
	for i := range t.Columns {
		if t.Columns[i].Hidden {
			continue
		}
		if cells[0].Value = (value.Value{}); row != nil {
			cells[0].Value = row[i]
		}
		cells = cells[1:]
	}
}

// Begin prepares a run for an event, and reports whether the trigger's WHEN clause holds or is absent. before and after are the row's
// versions, nil if the event has none.
func (r *Trigger) Begin(ctx context.Context, e catalog.Event, before, after []value.Value) (fires bool, err error) {
	f := r.frame
	copy(f.variables, r.initial)
	f.variables[operationVariable].Value, f.rowCount, f.cursors = value.NewText(string(e)), 0, nil
	f.setFound(false)
	r.versions[0].setRow(r.table, before)
	r.versions[1].setRow(r.table, after)
	if r.row = after; e == catalog.Delete {
		r.row = before
	}
	if r.condition == nil {
		return true, nil
	}
	v, err := f.evalForm(ctx, r.condition, asStored)
	return err == nil && !v.Value.IsNull() && v.Value.Bool(), err
}

// Run runs the function after Begin. It returns the row that the function returns, nil for null.
func (r *Trigger) Run(ctx context.Context) ([]value.Value, error) {
	r.returned = nil
	j, err := r.frame.runBody(ctx)
	if err == nil && j.kind != jumpReturn {
		err = sqlstate.New(sqlstate.NoReturn, "control reached end of trigger procedure without RETURN").In("PL/pgSQL function " + r.Function.Name)
	}
	return r.returned, err
}

// keepReturned receives the result of the function, which only matters for a BEFORE row trigger.
func (r *Trigger) keepReturned(values []value.Value) error {
	if r.Before && r.EachRow {
		r.returned = withVisibleColumns(r.table, r.row, values)
	}
	return nil
}

// triggerCondition returns the WHEN clause of a trigger as an expression of its function.
func (p Procedure) triggerCondition(g *catalog.Trigger) *plpgsql.Expr {
	e, _ := p.schema.Derive("condition\x00"+g.Function+"\x00"+g.Condition, func() any {
		return &plpgsql.Expr{SQL: "select " + g.Condition, Scope: p.body.Scope}
	}).(*plpgsql.Expr)
	return e
}

// withVisibleColumns returns a copy of a table's row in which the columns that are not hidden have the given values. It returns nil
// if either is nil.
func withVisibleColumns(t *catalog.Table, row, values []value.Value) []value.Value {
	if row == nil || values == nil {
		return nil
	}
	row = slices.Clone(row)
	for i := range t.Columns {
		if !t.Columns[i].Hidden {
			row[i], values = values[0], values[1:]
		}
	}
	return row
}

// triggerResult returns the types of what the triggers of a table return, which the schema caches.
func (p Procedure) triggerResult(t *catalog.Table) *function.UserCall {
	result, _ := p.schema.Derive("trigger result\x00"+t.QualifiedName(), func() any {
		userCall := &function.UserCall{Record: system.RowType(t)}
		fields, _ := userCall.Record.Fields()
		for _, f := range fields {
			userCall.Columns = append(userCall.Columns, f.Type)
		}
		return userCall
	}).(*function.UserCall)
	return result
}

// Table returns the table of the trigger.
func (r *Trigger) Table() *catalog.Table { return r.table }
