package plexec

import (
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Host runs the SQL of a function, a trigger or a DO statement.
type Host interface {
	// Environment returns what a Plan depends on.
	Environment() Environment
	// Prepare completes a plan that has its statement and types.
	Prepare(ctx context.Context, p *Plan) error
	// Run runs a plan with the values of its parameters. The caller reads the result with readRows.
	Run(ctx context.Context, p *Plan, args []value.Value, variables exec.Variables) (Result, error)
	// Call computes a function of the session or a user-defined one for p.Expr, as exec.Input.Calls does.
	Call(ctx context.Context, p *Plan, f *function.Scalar, args [][]value.Value) ([]value.Value, error)
	// Now returns the start of the transaction.
	Now() value.Value
	// Guard runs fn, and undoes its changes if it fails. caught is the error of fn. No handler may catch err.
	Guard(ctx context.Context, fn func() error) (caught, err error)
	// Notice sends a notice to the client.
	Notice(n *sqlstate.Error)
	// VisibleSchema returns the schema under the session's search path.
	VisibleSchema(ctx context.Context) (*catalog.Schema, error)
}

// A TypedValue is a value with its type, which null may lack.
type TypedValue struct {
	Value value.Value
	Type  value.Type
}

// A variable is the state of a plpgsql.Variable.
type variable struct {
	TypedValue
	declared value.Type // the zero Type if it follows from the value
	// isRow is true if the value is in row, which is nil until it is assigned. If fixed is set, the declaration has determined its fields,
	// and otherwise each assignment does.
	isRow, fixed bool
	row          *record
	// mutable is the value in a form that changes in place. It is nil until that is needed, and after each other assignment.
	mutable *mutableValue
}

// variableOf returns a variable with the type and the value of v.
func variableOf(v TypedValue) variable {
	if v.Type.Kind != value.Record {
		return variable{TypedValue: v, declared: v.Type}
	}
	state := variable{TypedValue: TypedValue{Type: v.Type}, isRow: true, fixed: !v.Type.Anonymous()}
	if state.fixed || !v.Value.IsNull() {
		state.row = unpack(v)
	}
	return state
}

// nullOf returns a variable of a type, which is null.
func nullOf(t value.Type) variable { return variableOf(TypedValue{Type: t}) }

// A frame is one run of a function, a trigger or a DO block.
type frame struct {
	host      Host
	cache     *Cache
	function  *functionBody
	variables []variable // by plpgsql.Variable.Index
	// numbered are the variables that $1 and so on mean.
	numbered int
	// collation is that of the arguments, and so of the variables.
	collation value.Collation
	// formerTypes is function.UserCall.FormerTypes of the call.
	formerTypes bool
	readOnly    bool                               // the function is not VOLATILE
	rowCount    int                                // ROW_COUNT
	caught      error                              // in a handler, for RAISE
	cursors     map[*plpgsql.Variable]*localCursor // the open ones
	held        exec.Hold                          // the long values of the variables: see countVariables

	declarations int // how often it has declared a variable

	result functionResult
	// transitions are the names by which the statements of a trigger read its old and its new rows; empty if it has none.
	transitions [2]string
	parsing     *Statement // collects the assumptions of the statement that is being parsed; nil otherwise
}

// newFrame returns a frame in which all variables are null, and FOUND is false.
func newFrame(host Host, cache *Cache, body *functionBody) *frame {
	f := &frame{host: host, cache: cache, function: body, variables: make([]variable, len(body.Variables))}
	f.setFound(false)
	return f
}

// setFound sets the variable FOUND, which functions in SQL lack.
func (f *frame) setFound(found bool) {
	if v := f.function.Found; v != nil {
		f.variables[v.Index].TypedValue = TypedValue{value.NewBool(found), value.Type{Kind: value.Bool}}
	}
}

// declare gives a variable its type and its first value.
func (f *frame) declare(ctx context.Context, d *plpgsql.Variable) (err error) {
	f.declarations++
	if f.variables[d.Index], err = f.nullOfDeclaration(ctx, d); err != nil {
		return err
	}
	if d.Default == nil {
		return f.checkDomain(ctx, value.Value{}, f.variables[d.Index].Type)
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
		return nullOf(cell.Type), nil
	case d.Like != nil:
		return nullOf(f.variables[d.Like.Index].Type), nil
	case strings.EqualFold(d.Type, catalog.ReturnsRecord):
		return nullOf(value.AnyRecord), nil
	case d.IsCursor():
		f.closeLocalCursor(d) // that of an earlier run of the block
		return variableOf(TypedValue{defaultCursorName(d), cursorType}), nil
	}
	t, err := f.declaredType(ctx, d)
	if f.formerTypes { // a bpchar was a text, and a variable had no collation
		if plan.ScalarType(t).Kind == value.Char {
			t = plan.WithScalarKind(t, value.Text)
		}
		return nullOf(plan.Collated(t, plan.DefaultCollation)), err
	}
	if d.Collation != "" {
		return nullOf(plan.Collated(t, plan.Implicit(plan.ExplicitCollations[d.Collation]))), err
	}
	return f.cache.nullOf(plan.Collated(t, max(t.Collation, f.collation))), err
}

// hasFields reports whether a variable is a record. A statement that is being parsed then depends on the answer.
func (f *frame) hasFields(v *plpgsql.Variable) bool {
	isRow := f.variables[v.Index].isRow
	if f.parsing != nil {
		f.parsing.assume(assumption{variable: v, isRow: isRow})
	}
	return isRow
}

// assignedRow returns the record in a variable. It fails if there is none yet.
func (f *frame) assignedRow(variable *plpgsql.Variable) (*record, error) {
	switch v := &f.variables[variable.Index]; {
	case !v.isRow:
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "variable %q has no fields: its type is not a composite type", variable.Name)
	case v.row == nil:
		return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "record %q is not assigned yet", variable.Name).
			With("The tuple structure of a not-yet-assigned record is indeterminate.", "")
	default:
		return v.row, nil
	}
}

// field returns a field of the record in a variable.
func (f *frame) field(variable *plpgsql.Variable, name string) (*TypedValue, error) {
	r, err := f.assignedRow(variable)
	if err != nil {
		return nil, err
	}
	index := slices.Index(r.names, name)
	if index < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "record %q has no field %q", variable.Name, name)
	}
	return &r.cells[index], nil
}

// valueOf returns the value of a variable or of a field.
func (f *frame) valueOf(t plpgsql.Target) (TypedValue, error) {
	switch v := &f.variables[t.Variable.Index]; {
	case f.cursors != nil && f.cursors[t.Variable] != nil:
		err := f.shareCursor(t.Variable)
		return v.TypedValue, err
	case t.Field != "":
		cell, err := f.field(t.Variable, t.Field)
		if err != nil {
			return TypedValue{}, err
		}
		return *cell, nil
	case v.isRow:
		packed, err := v.row.packedValue()
		return TypedValue{packed, v.row.packedType()}, err
	default:
		err := v.flatten()
		return v.TypedValue, err
	}
}

// convert converts a value as an assignment does.
func (f *frame) convert(ctx context.Context, v TypedValue, typ value.Type) (TypedValue, error) {
	switch {
	case typ == (value.Type{}) || v.Type == typ:
		return v, nil
	case typ.Domain != 0 && v.Type.Domain != typ.Domain:
		c, err := f.convert(ctx, v, typ.Base())
		if err == nil {
			err = f.checkDomain(ctx, c.Value, typ)
		}
		return TypedValue{c.Value, typ}, err
	case v.Value.IsNull() || v.Type.Base() == typ.Base():
		return TypedValue{v.Value, typ}, nil
	case v.Type.Kind == typ.Kind && v.Type.Element == typ.Element && (typ.Kind != value.Array || v.Type.Fixed == typ.Fixed) && (v.Type.OID == typ.OID || typ.OfRecords()),
		v.Type.Kind.Number() && typ.Kind.Number() && v.Type.OID == 0 && typ.OID == 0:
		c, err := value.Assign(v.Value, typ)
		return TypedValue{c, typ}, err
	}
	c, err := f.cast(ctx, v, typ.Base())
	if err == nil {
		c, err = value.Assign(c, typ) // for the length or the precision
	}
	return TypedValue{c, typ}, err
}

// checkDomain returns an error if t is a domain whose constraints a value of its base type violates.
func (f *frame) checkDomain(ctx context.Context, v value.Value, t value.Type) (err error) {
	if t.Domain != 0 {
		_, err = f.cast(ctx, TypedValue{v, t.Base()}, t)
	}
	return err
}

// checkField returns an error if a field of a record has a domain whose constraints a value violates.
func (f *frame) checkField(ctx context.Context, field value.Field, v TypedValue) error {
	if field.Domain == "" || f.formerTypes {
		return nil
	}
	schema, err := f.host.VisibleSchema(ctx)
	if err != nil {
		return err
	}
	if d := schema.Types[field.Domain]; d != nil {
		field.Type.Domain = d.OID()
		_, err = f.convert(ctx, v, field.Type)
	}
	return err
}

// cast converts a value by castPlan.
func (f *frame) cast(ctx context.Context, v TypedValue, to value.Type) (value.Value, error) {
	p, err := f.castPlan(ctx, v.Type, to)
	if err != nil {
		return value.Value{}, err
	}
	r, err := f.host.Run(ctx, p, []value.Value{v.Value}, nil)
	if err != nil {
		return value.Value{}, err
	}
	defer r.close()
	return r.Rows[0][0], nil
}

// unboundedTypeName returns the name of a type for a cast that cuts nothing off. In SQL, character and bit have the length 1.
func unboundedTypeName(t value.Type) string {
	name := system.QualifiedNameOf(t)
	switch element := strings.TrimSuffix(name, "[]"); element {
	case "character":
		return "bpchar" + name[len(element):]
	case "bit":
		return "varbit" + name[len(element):]
	}
	return name
}

// isWholeRow reports whether a target is a record variable, and not a field of one.
func (f *frame) isWholeRow(target plpgsql.Target) bool {
	return target.Field == "" && f.hasFields(target.Variable)
}

// assignExpr evaluates an expression, and assigns its value.
func (f *frame) assignExpr(ctx context.Context, target plpgsql.Target, e *plpgsql.Expr) error {
	if f.isWholeRow(target) {
		r, err := f.evalRow(ctx, e, f.variables[target.Variable.Index].Type)
		if err != nil {
			return err
		}
		return f.assignRow(ctx, target.Variable, r)
	}
	return f.assignForm(ctx, target, e, asWritten)
}

func errNullAssigned(v *plpgsql.Variable) error {
	return sqlstate.New(sqlstate.NullNotAllowed, "null value cannot be assigned to variable %q declared NOT NULL", v.Name)
}

// assign sets a variable, or a field of a record. After an error it keeps its value, which a handler can read.
func (f *frame) assign(ctx context.Context, target plpgsql.Target, v TypedValue) (err error) {
	state := &f.variables[target.Variable.Index]
	cell, declared := &state.TypedValue, state.declared
	switch {
	case f.cursors != nil && f.cursors[target.Variable] != nil:
		f.closeLocalCursor(target.Variable) // nothing else has its name
	case target.Field != "":
		if cell, err = f.field(target.Variable, target.Field); err != nil {
			return err
		}
		if fields := state.row.fieldsToCheck(); fields != nil {
			if err = f.checkField(ctx, fields[slices.Index(state.row.names, target.Field)], v); err != nil {
				return err
			}
		}
		declared = cell.Type
	case state.isRow:
		r, err := recordOf(v)
		if err != nil {
			return err
		}
		return f.assignRow(ctx, target.Variable, r)
	case target.Variable.NotNull && v.Value.IsNull():
		return errNullAssigned(target.Variable)
	}
	if v, err = f.convert(ctx, v, declared); err != nil {
		return err
	}
	if *cell, state.mutable = v, nil; target.Field != "" {
		state.row.null = false
	}
	return f.countVariables(len(v.Value.Text()))
}

// minCountedVariable is the size from which a variable counts against the node's memory.
const minCountedVariable = 16 << 10

// countVariables counts the variables as values in flight, after one has received a value of that size.
func (f *frame) countVariables(assigned int) error {
	if assigned < minCountedVariable && f.held.Bytes() == 0 {
		return nil
	}
	size := 0
	for i := range f.variables {
		size += len(f.variables[i].Value.Text()) + f.variables[i].row.textBytes() + f.variables[i].mutable.memoryBytes()
	}
	return f.held.Resize(f.cache.runner.Memory, int64(size))
}

// textBytes returns the size of the strings in a record, which may be nil.
func (r *record) textBytes() (n int) {
	for i := 0; r != nil && i < len(r.cells); i++ {
		n += len(r.cells[i].Value.Text())
	}
	return n
}

// assignRow sets a record variable to a copy of a record, or to null for nil. Declared fields are assigned by position: further
// values are ignored, and missing ones are null.
func (f *frame) assignRow(ctx context.Context, target *plpgsql.Variable, from *record) (err error) {
	state := &f.variables[target.Index]
	switch {
	case target.NotNull && (from == nil || from.null):
		return errNullAssigned(target)
	case !state.fixed && from == nil:
		state.row = nil
		return nil
	case !state.fixed:
		state.row = &record{from.names, slices.Clone(from.cells), from.null, from.hasDomains, from.named}
		return f.countVariables(from.textBytes())
	}
	next := &record{state.row.names, make([]TypedValue, len(state.row.cells)), from == nil || from.null, state.row.hasDomains, state.Type}
	if !next.null && from.named.OID != state.Type.OID { // a row of the same type has been checked
		for i, field := range next.fieldsToCheck() {
			if err := f.checkField(ctx, field, from.cell(i)); err != nil {
				return err
			}
		}
	}
	for i := range next.cells {
		if next.cells[i], err = f.convert(ctx, from.cell(i), state.row.cells[i].Type); err != nil {
			return err
		}
	}
	state.row = next
	return f.countVariables(next.textBytes())
}

// store sets the targets of INTO or of a loop to a row: one record variable to all of it, or each target to a column.
func (f *frame) store(ctx context.Context, targets []plpgsql.Target, row *record) error {
	if len(targets) == 1 && f.isWholeRow(targets[0]) {
		return f.assignRow(ctx, targets[0].Variable, row)
	}
	for i, t := range targets {
		if err := f.assign(ctx, t, row.cell(i)); err != nil {
			return err
		}
	}
	return nil
}

// A Result is the result of a statement that a host has run. The zero value is that of an empty statement.
type Result struct {
	Command string // such as "INSERT"
	Changed int    // rows inserted, updated or deleted
	// Columns is nil if the statement returns no rows.
	Columns []plan.Output
	Rows    [][]value.Value
	// More returns the rows after Rows, in batches, until it returns none. It may be nil.
	More func() ([][]value.Value, error)
	// Fetch replaces Rows and More if the query of a Plan with OnDemand is suspended. It returns the next rows, none at the end. It computes
	// n rows if it has none.
	Fetch func(ctx context.Context, n int) ([][]value.Value, error)
	// OutputArguments are the arguments of a CALL that its columns are for.
	OutputArguments []*pgquery.Node
	// Resources is closed when the rows are no longer needed. It may be nil.
	Resources interface{ Close() }
}

// close releases the rows.
func (r Result) close() {
	if r.Resources != nil {
		r.Resources.Close()
	}
}
