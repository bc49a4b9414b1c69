package query

import (
	"context"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plpgsql"
	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// A procedureHost runs the SQL of procedures: a doHost or a callHost.
type procedureHost interface {
	// run runs a statement with the values of its parameters. The caller reads the result with readRows.
	run(ctx context.Context, q *embeddedSQL, args []typedValue) (*Result, error)
	// guard runs fn, and undoes its changes if it fails. caught is the error of fn; err reports that the undo has failed.
	guard(ctx context.Context, fn func() error) (caught, err error)
	notice(n *sqlstate.Error)
	// visibleSchema returns the schema under the session's search path.
	visibleSchema(ctx context.Context) (*catalog.Schema, error)
}

// A typedValue is a value with its type, which null may lack.
type typedValue struct {
	v value.Value
	t value.Type
}

// A record is a row in a procedure.
type record struct {
	names []string
	cells []typedValue
	null  bool // the row itself is null, and so are its cells
}

// newRecord returns a record with some columns and their values. A nil row gives nulls.
func newRecord(columns []plan.Output, row []value.Value) *record {
	r := &record{names: make([]string, len(columns)), cells: make([]typedValue, len(columns))}
	for i, c := range columns {
		if r.names[i], r.cells[i].t = c.Name, c.Type; row != nil {
			r.cells[i].v = row[i]
		}
		if v := r.cells[i].v; c.Type.Fixed && v.Kind() == value.Text { // RETURNING pads a char(n)
			r.cells[i].v = value.NewText(strings.TrimRight(v.Text(), " "))
		}
	}
	return r
}

// A variable is the state of a plpgsql.Variable.
type variable struct {
	typedValue
	declared value.Type // the zero Type if it follows from the value
	// isRow says that the value is in row, which is nil until it is assigned. If fixed is set, the declaration has determined its
	// fields, and otherwise each assignment does.
	isRow, fixed bool
	row          *record
}

// nullOf returns a variable of a type.
func nullOf(t value.Type) variable { return variable{typedValue: typedValue{t: t}, declared: t} }

// nullRowOf returns a variable with the given fields.
func nullRowOf(fields []plan.Output) variable {
	v := variable{isRow: true, fixed: true, row: newRecord(fields, nil)}
	v.row.null = true
	return v
}

// A frame is one run of a function, a trigger or a DO block.
type frame struct {
	host      procedureHost
	of        *plpgsql.Function
	variables []variable // by plpgsql.Variable.Index
	// numbered are the variables that $1 and so on mean.
	numbered int
	parsed   map[*plpgsql.Expr]*embeddedSQL     // nil: each statement is parsed each time
	readOnly bool                               // the function is not VOLATILE
	rowCount int                                // ROW_COUNT
	caught   error                              // in a handler, for RAISE
	cursors  map[*plpgsql.Variable]*localCursor // the open ones

	result functionResult
}

// newFrame returns a frame in which all variables are null, and FOUND is false.
func newFrame(host procedureHost, of *plpgsql.Function, parsed map[*plpgsql.Expr]*embeddedSQL) *frame {
	f := &frame{host: host, of: of, variables: make([]variable, len(of.Variables)), parsed: parsed}
	f.setFound(false)
	return f
}

// setFound sets the variable FOUND, which functions in SQL lack.
func (f *frame) setFound(found bool) {
	if v := f.of.Found; v != nil {
		f.variables[v.Index].typedValue = typedValue{value.NewBool(found), value.Type{Kind: value.Bool}}
	}
}

// declare gives a variable its type and its first value.
func (f *frame) declare(ctx context.Context, d *plpgsql.Variable) (err error) {
	if f.variables[d.Index], err = f.nullOfDeclaration(ctx, d); err != nil || d.Default == nil {
		return err
	}
	return f.assignExpr(ctx, plpgsql.Target{Variable: d}, d.Default)
}

// nullOfDeclaration resolves the type of a variable, and returns its state without a value.
func (f *frame) nullOfDeclaration(ctx context.Context, d *plpgsql.Variable) (variable, error) {
	switch {
	case d.Like != nil && d.LikeField != "":
		cell, err := f.field(d.Like, d.LikeField)
		if err != nil {
			return variable{}, err
		}
		return nullOf(cell.t), nil
	case d.Like != nil && f.variables[d.Like.Index].fixed:
		return nullRowOf(f.variables[d.Like.Index].row.columns()), nil
	case d.Like != nil && !f.hasFields(d.Like):
		return nullOf(f.variables[d.Like.Index].t), nil
	case d.Like != nil || strings.EqualFold(d.Type, catalog.ReturnsRecord):
		return variable{isRow: true}, nil
	case d.IsCursor():
		_ = f.closeCursor(d) // of an earlier run of the block, if it is open
		return variable{}, nil
	}
	schema, err := f.host.visibleSchema(ctx)
	if err != nil {
		return variable{}, err
	}
	t, fields, err := plan.BindVariableType(schema, d.Type)
	if fields != nil {
		return nullRowOf(fields), err
	}
	return nullOf(t), withProcedureContext(err, "declare "+d.Name+" "+d.Type)
}

// columns returns the names and types of the fields.
func (r *record) columns() []plan.Output {
	list := make([]plan.Output, len(r.cells))
	for i, cell := range r.cells {
		list[i] = plan.Output{Name: r.names[i], Type: cell.t}
	}
	return list
}

func (f *frame) hasFields(v *plpgsql.Variable) bool { return f.variables[v.Index].isRow }

// assignedRow returns the record in a variable. It fails if there is none yet.
func (f *frame) assignedRow(of *plpgsql.Variable) (*record, error) {
	switch v := &f.variables[of.Index]; {
	case !v.isRow:
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "variable %q has no fields: its type is not a composite type", of.Name)
	case v.row == nil:
		return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "record %q is not assigned yet", of.Name).
			With("The tuple structure of a not-yet-assigned record is indeterminate.", "")
	default:
		return v.row, nil
	}
}

// field returns a field of the record in a variable.
func (f *frame) field(of *plpgsql.Variable, name string) (*typedValue, error) {
	r, err := f.assignedRow(of)
	if err != nil {
		return nil, err
	}
	at := slices.Index(r.names, name)
	if at < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "record %q has no field %q", of.Name, name)
	}
	return &r.cells[at], nil
}

// valueOf returns the value of a variable or of a field.
func (f *frame) valueOf(t plpgsql.Target) (typedValue, error) {
	switch v := &f.variables[t.Variable.Index]; {
	case t.Variable.IsCursor():
		return typedValue{}, errCursorAsValue(t.Variable)
	case t.Field != "":
		cell, err := f.field(t.Variable, t.Field)
		if err != nil {
			return typedValue{}, err
		}
		return *cell, nil
	case v.isRow:
		return v.row.asValue()
	default:
		return v.typedValue, nil
	}
}

// asValue returns the record, which may be nil, as one value.
func (r *record) asValue() (typedValue, error) {
	return typedValue{}, sqlstate.New(sqlstate.FeatureNotSupported, "a record variable as a value is not supported")
}

// convert converts a value as an assignment does.
func (f *frame) convert(ctx context.Context, v typedValue, to value.Type) (typedValue, error) {
	switch {
	case to == (value.Type{}) || v.t == to:
		return v, nil
	case v.v.IsNull():
		return typedValue{t: to}, nil
	case v.t.Kind == to.Kind && v.t.OID == to.OID && v.t.Element == to.Element:
		c, err := value.Assign(v.v, to)
		return typedValue{c, to}, err
	}
	from := "$1"
	if !value.Castable(v.t.Kind, to.Kind) { // PL/pgSQL then converts by way of the text
		from = "$1::text"
	}
	r, err := f.host.run(ctx, &embeddedSQL{text: "select cast(" + from + " as " + unboundedTypeName(to) + ")"}, []typedValue{v})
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

// isWholeRow reports whether a target is a record variable, and not a field of one.
func (f *frame) isWholeRow(to plpgsql.Target) bool { return to.Field == "" && f.hasFields(to.Variable) }

// assignExpr evaluates an expression, and assigns its value.
func (f *frame) assignExpr(ctx context.Context, to plpgsql.Target, e *plpgsql.Expr) error {
	if f.isWholeRow(to) {
		r, err := f.evalRow(ctx, e)
		if err != nil {
			return err
		}
		return f.assignRow(ctx, to.Variable, r)
	}
	v, err := f.eval(ctx, e)
	if err != nil {
		return err
	}
	return f.assign(ctx, to, v)
}

func errNullAssigned(v *plpgsql.Variable) error {
	return sqlstate.New(sqlstate.NullNotAllowed, "null value cannot be assigned to variable %q declared NOT NULL", v.Name)
}

// assign sets a variable, or a field of a record. After an error it keeps its value, which a handler can read.
func (f *frame) assign(ctx context.Context, to plpgsql.Target, v typedValue) (err error) {
	state := &f.variables[to.Variable.Index]
	cell, declared := &state.typedValue, state.declared
	switch {
	case to.Variable.IsCursor():
		return errCursorAsValue(to.Variable)
	case to.Field != "":
		if cell, err = f.field(to.Variable, to.Field); err != nil {
			return err
		}
		declared = cell.t
	case state.isRow:
		r, err := recordOf(v)
		if err != nil {
			return err
		}
		return f.assignRow(ctx, to.Variable, r)
	case to.Variable.NotNull && v.v.IsNull():
		return errNullAssigned(to.Variable)
	}
	if v, err = f.convert(ctx, v, declared); err != nil {
		return err
	}
	if *cell = v; to.Field != "" {
		state.row.null = false
	}
	return nil
}

// recordOf returns the fields of a value, nil for null.
func recordOf(v typedValue) (*record, error) {
	if v.v.IsNull() {
		return nil, nil
	}
	return nil, sqlstate.New(sqlstate.DatatypeMismatch, "cannot use a non-composite value as a row")
}

// assignRow sets a record variable to a copy of a record, or to null for nil. Declared fields are assigned by position: further
// values are ignored, and missing ones are null.
func (f *frame) assignRow(ctx context.Context, to *plpgsql.Variable, from *record) (err error) {
	state := &f.variables[to.Index]
	switch {
	case to.NotNull && (from == nil || from.null):
		return errNullAssigned(to)
	case !state.fixed && from == nil:
		state.row = nil
		return nil
	case !state.fixed:
		state.row = &record{from.names, slices.Clone(from.cells), from.null}
		return nil
	}
	next := &record{state.row.names, make([]typedValue, len(state.row.cells)), from == nil || from.null}
	for i := range next.cells {
		if next.cells[i], err = f.convert(ctx, from.cell(i), state.row.cells[i].t); err != nil {
			return err
		}
	}
	state.row = next
	return nil
}

// cell returns a field by its position. It is null if the record is nil or has fewer.
func (r *record) cell(i int) typedValue {
	if r == nil || i >= len(r.cells) {
		return typedValue{}
	}
	return r.cells[i]
}

// store sets the targets of INTO or of a loop to a row: one record variable to all of it, or each target to a column.
func (f *frame) store(ctx context.Context, to []plpgsql.Target, row *record) error {
	if len(to) == 1 && f.isWholeRow(to[0]) {
		return f.assignRow(ctx, to[0].Variable, row)
	}
	for i, t := range to {
		if err := f.assign(ctx, t, row.cell(i)); err != nil {
			return err
		}
	}
	return nil
}
