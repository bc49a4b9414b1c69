package query

import (
	"context"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// A procedureHost runs the SQL of procedures: a doHost or a callHost.
type procedureHost interface {
	// run runs a statement. args are the values of its parameters. The node is that of the text, with marked variables.
	run(ctx context.Context, sql string, n *pgquery.Node, args []typedValue) (*Result, error)
	// guard runs fn, and undoes its changes if it fails. caught is the error of fn; err reports that the undo has failed.
	guard(ctx context.Context, fn func() error) (caught, err error)
	notice(n *sqlstate.Error)
	session() *Session
}

// A typedValue is a value with its type, which null lacks.
type typedValue struct {
	v value.Value
	t value.Type
}

// A record is a row in a variable of a procedure.
type record struct {
	names []string
	cells []typedValue
}

// A frame is one run of PL/pgSQL code. It holds the variables, by their index in plpgsql.Function.Datums.
type frame struct {
	host      procedureHost
	of        *plpgsql.Function
	values    []typedValue
	types     []value.Type // of declared variables; the zero Type if it follows from the value
	rows      []*record    // nil: not assigned
	names     map[string]int
	constants map[string]typedValue // such as tg_op, and sqlerrm in a handler
	args      []typedValue          // $1 and so on
	rowCount  int                   // ROW_COUNT
	result    *plpgsql.Expr         // of RETURN
	caught    error                 // in a handler, for RAISE

	returnsValue bool       // false in DO blocks, triggers and functions that return void
	returned     typedValue // the value of result, if returnsValue
}

// newFrame declares the variables of a procedure, and evaluates their defaults. args are the values of its parameters, which
// are the first variables. It refuses a name that is declared twice, and a variable with a default in an inner block.
func newFrame(ctx context.Context, host procedureHost, of *plpgsql.Function, args []typedValue, constant map[string]typedValue) (*frame, error) {
	n := len(of.Datums)
	f := &frame{
		host: host, of: of, values: make([]typedValue, n), types: make([]value.Type, n), rows: make([]*record, n), names: map[string]int{},
		constants: constant, args: args,
	}
	if f.constants == nil {
		f.constants = map[string]typedValue{}
	}
	begins := of.Action.Of.Line
	for i := range of.Datums {
		d := &of.Datums[i].Of
		if kind := of.Datums[i].Kind; kind != plpgsql.Variable && kind != plpgsql.Record {
			continue
		}
		if _, there := f.names[d.Name]; !there {
			f.names[d.Name] = i
		} else if isDeclared(&of.Datums[i]) || d.Default != nil || d.Line <= begins {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "variable %q is declared twice, which is not supported", d.Name)
		}
		if d.Default != nil && d.Line > outermostBlock(of).Line {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE in an inner block is not supported").In("line " + strconv.Itoa(d.Line))
		}
		if err := f.declare(ctx, i); err != nil {
			return nil, err
		}
		if i < len(args) {
			f.values[i] = args[i]
		}
	}
	f.setFound(false)
	return f, nil
}

// outermostBlock returns the outermost block in the text of a procedure. If that has handlers or a label, the parser wraps
// it in another one without a line.
func outermostBlock(of *plpgsql.Function) *plpgsql.Statement {
	block := &of.Action.Of
	if block.Line == 0 && len(block.Body) > 0 && block.Body[0].Kind == plpgsql.Block {
		return &block.Body[0].Of
	}
	return block
}

// isDeclared reports whether a variable comes from DECLARE, unlike a parameter, FOUND or the variable of a loop.
func isDeclared(d *plpgsql.Wrapped[plpgsql.Datum]) bool {
	return d.Of.Line != 0 && !strings.Contains(d.Of.Type.Of.Name, `pg_catalog."`)
}

// declare gives a variable its type and its first value. It does nothing for records, and for variables that do not come from
// DECLARE.
func (f *frame) declare(ctx context.Context, i int) error {
	d := &f.of.Datums[i].Of
	if f.of.Datums[i].Kind == plpgsql.Record || !isDeclared(&f.of.Datums[i]) {
		return nil
	}
	if strings.Contains(d.Type.Of.Name, "%") {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%%TYPE and %%ROWTYPE of variable %q are not supported", d.Name)
	}
	t, err := f.variableType(ctx, d.Type.Of.Name)
	if err != nil {
		return err
	}
	if f.types[i], f.values[i].t = t, t; d.Default == nil {
		return nil
	}
	v, err := f.eval(ctx, d.Default.Text)
	if err == nil {
		err = f.assign(ctx, i, v)
	}
	return err
}

// variableType resolves the declared type of a variable. Unlike that of a parameter, it keeps its length or precision.
func (f *frame) variableType(ctx context.Context, text string) (value.Type, error) {
	n, err := parseOne("select null::" + text)
	if err != nil {
		return value.Type{}, err
	}
	name := n.GetSelectStmt().TargetList[0].GetResTarget().Val.GetTypeCast().TypeName
	if len(name.Typmods) > 0 {
		null, err := f.eval(ctx, "null::"+text)
		return null.t, err
	}
	types, err := f.host.session().bindTypes(ctx, "", []*pgquery.Node{{Node: &pgquery.Node_TypeName{TypeName: name}}})
	if err != nil {
		return value.Type{}, err
	}
	return types[0], nil
}

// setFound sets the variable FOUND.
func (f *frame) setFound(found bool) {
	if i, ok := f.names["found"]; ok {
		f.values[i] = typedValue{value.NewBool(found), value.Type{Kind: value.Bool}}
	}
}

// lookup returns the value of a variable or of a record's field, and false if no variable has the name.
func (f *frame) lookup(names []string) (v typedValue, ok bool, err error) {
	if v, ok := f.constants[names[0]]; ok && len(names) == 1 {
		return v, true, nil
	}
	i, ok := f.names[names[0]]
	if !ok || len(names) > 2 || (len(names) == 2) != (f.of.Datums[i].Kind == plpgsql.Record) {
		return v, false, nil
	}
	if len(names) == 1 {
		return f.values[i], true, nil
	}
	r := f.rows[i]
	if r == nil {
		return v, true, sqlstate.New(sqlstate.NotInPrerequisiteState, "record %q is not assigned yet", names[0]).
			With("The tuple structure of a not-yet-assigned record is indeterminate.", "")
	}
	at := slices.Index(r.names, names[1])
	if at < 0 {
		return v, true, sqlstate.New(sqlstate.UndefinedColumn, "record %q has no field %q", names[0], names[1])
	}
	return r.cells[at], true, nil
}

// query runs a statement of the procedure. References to variables become its parameters.
func (f *frame) query(ctx context.Context, sql string) (*Result, error) {
	n, err := parseOne(sql)
	if err != nil || n == nil {
		return &Result{}, err
	}
	var args []typedValue
	if strings.Contains(sql, "$") {
		args = slices.Clone(f.args)
	}
	if isQueryOrDML(n) {
		var bad error
		parse.MarkVariables(n, func(names []string) int {
			v, ok, err := f.lookup(names)
			if bad == nil {
				bad = err
			}
			if !ok {
				return 0
			}
			args = append(args, v)
			return len(args)
		})
		if bad != nil {
			return nil, bad
		}
	}
	return f.host.run(ctx, sql, n, args)
}

// isQueryOrDML reports whether a statement is one that can have variables: SELECT, INSERT, UPDATE, DELETE or MERGE.
func isQueryOrDML(n *pgquery.Node) bool {
	return n.GetSelectStmt() != nil && n.GetSelectStmt().IntoClause == nil || n.GetInsertStmt() != nil || n.GetUpdateStmt() != nil || n.GetDeleteStmt() != nil ||
		n.GetMergeStmt() != nil
}

// eval runs an expression as a SELECT with the procedure's variables, and returns its one value, null without a row.
func (f *frame) eval(ctx context.Context, text string) (typedValue, error) {
	r, err := f.query(ctx, "select "+text)
	switch {
	case err != nil:
		return typedValue{}, err
	case len(r.Columns) != 1:
		return typedValue{}, sqlstate.New(sqlstate.SyntaxError, "query returned %d columns, expected 1: %s", len(r.Columns), text)
	case len(r.Rows) > 1:
		return typedValue{}, sqlstate.New(sqlstate.CardinalityViolation, "query returned more than one row: %s", text)
	case len(r.Rows) == 0:
		return typedValue{t: r.Columns[0].Type}, nil
	}
	return typedValue{r.Rows[0][0], r.Columns[0].Type}, nil
}

// evalCondition evaluates a condition. Null counts as false.
func (f *frame) evalCondition(ctx context.Context, e *plpgsql.Expr) (bool, error) {
	v, err := f.eval(ctx, e.Text)
	if err != nil || v.v.IsNull() {
		return false, err
	}
	if v.v.Kind() != value.Bool {
		v, err = f.convert(ctx, v, value.Type{Kind: value.Bool})
	}
	return err == nil && v.v.Bool(), err
}

// convert converts a value as an assignment does.
func (f *frame) convert(ctx context.Context, v typedValue, to value.Type) (typedValue, error) {
	switch {
	case to == (value.Type{}) || v.t == to:
		return v, nil
	case v.v.IsNull():
		return typedValue{t: to}, nil
	case v.t.Kind == to.Kind && v.t.OID == to.OID:
		c, err := value.Assign(v.v, to)
		return typedValue{c, to}, err
	}
	r, err := f.host.run(ctx, "select cast($1 as "+unboundedTypeName(to)+")", nil, []typedValue{v})
	if err != nil {
		return v, err
	}
	c, err := value.Assign(r.Rows[0][0], to) // for the length or the precision
	return typedValue{c, to}, err
}

// unboundedTypeName returns the name of a type for a cast that cuts nothing off. In SQL, character and bit have the length 1.
func unboundedTypeName(t value.Type) string {
	name := system.QualifiedNameOf(t)
	switch element := strings.TrimSuffix(name, "[]"); element {
	case "character":
		return "text" + name[len(element):]
	case "bit":
		return "varbit" + name[len(element):]
	}
	return name
}

// assign sets a variable, or a field of a record. After an error it keeps its value, which a handler can read.
func (f *frame) assign(ctx context.Context, i int, v typedValue) (err error) {
	d := &f.of.Datums[i]
	switch d.Kind {
	case plpgsql.Variable:
		if d.Of.NotNull && v.v.IsNull() {
			return sqlstate.New(sqlstate.NullNotAllowed, "null value cannot be assigned to variable %q declared NOT NULL", d.Of.Name)
		}
		if v, err = f.convert(ctx, v, f.types[i]); err == nil {
			f.values[i] = v
		}
		return err
	case plpgsql.RecordField:
		r := f.rows[d.Of.Parent]
		if r == nil {
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "record %q is not assigned yet", f.of.Datums[d.Of.Parent].Of.Name)
		}
		at := slices.Index(r.names, d.Of.Field)
		if at < 0 {
			return sqlstate.New(sqlstate.UndefinedColumn, "record %q has no field %q", f.of.Datums[d.Of.Parent].Of.Name, d.Of.Field)
		}
		if v, err = f.convert(ctx, v, r.cells[at].t); err == nil {
			r.cells[at] = v
		}
		return err
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "an assignment to a whole record is not supported")
}

// store sets the target of INTO or of a loop to a row, nil for none.
func (f *frame) store(ctx context.Context, to *plpgsql.Wrapped[plpgsql.Datum], r *Result, row []value.Value) error {
	cell := func(i int) typedValue {
		if row == nil || i >= len(row) {
			return typedValue{}
		}
		return typedValue{row[i], r.Columns[i].Type}
	}
	switch to.Kind {
	case plpgsql.Record:
		rec := &record{}
		for i, c := range r.Columns {
			v := cell(i)
			v.t = c.Type
			rec.names, rec.cells = append(rec.names, c.Name), append(rec.cells, v)
		}
		f.rows[to.Of.Number] = rec
		return nil
	case plpgsql.Row:
		for i, field := range to.Of.Fields {
			if err := f.assign(ctx, field.Number, cell(i)); err != nil {
				return err
			}
		}
		return nil
	}
	return f.assign(ctx, f.datumIndex(&to.Of), cell(0))
}

// datumIndex finds a variable in Datums by its name and line, for statements that embed it without its index.
func (f *frame) datumIndex(d *plpgsql.Datum) int {
	return slices.IndexFunc(f.of.Datums, func(o plpgsql.Wrapped[plpgsql.Datum]) bool { return o.Of.Name == d.Name && o.Of.Line == d.Line })
}
