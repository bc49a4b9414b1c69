package plexec

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A functionResult describes the result of a frame and its receiver. It is zero for a DO block.
type functionResult struct {
	// UserCall holds the types of the result.
	*function.UserCall
	// outputs are the variables of the output parameters.
	outputs []*plpgsql.Variable
	// emit receives each row, nil for one that is null.
	emit func(row []value.Value) error
}

// emitRow converts values to the types of the function's result, and returns them as a row. Missing ones are null.
func (f *frame) emitRow(ctx context.Context, r *record) error {
	types := f.result.Columns
	if types == nil { // any record
		types = make([]value.Type, len(r.cells))
	}
	row := make([]value.Value, len(types))
	for i, t := range types {
		v, err := f.convert(ctx, r.cell(i), t)
		if err != nil {
			return err
		}
		row[i] = v.Value
	}
	return f.result.emit(row)
}

// emitOutputs returns the current values of the output parameters as a row.
func (f *frame) emitOutputs(ctx context.Context) (err error) {
	if first := &f.variables[f.result.outputs[0].Index]; first.isRow && first.Type == f.result.Record && len(f.result.outputs) == 1 {
		return f.emitRecord(ctx, first.row)
	}
	r := &record{cells: make([]TypedValue, len(f.result.outputs))}
	for i, v := range f.result.outputs {
		if r.cells[i], err = f.valueOf(plpgsql.Target{Variable: v}); err != nil {
			return err
		}
	}
	return f.emitRow(ctx, r)
}

// runReturn runs RETURN or RETURN NEXT. The value is computed inside the enclosing blocks, so that their handlers catch its errors.
func (f *frame) runReturn(ctx context.Context, s *plpgsql.Return) (j jump, err error) {
	if !s.Next {
		j.kind = jumpReturn
	}
	if s.Value == nil {
		if s.Next {
			err = f.emitOutputs(ctx)
		}
		return j, err
	}
	if f.result.Record.Kind != value.Record {
		v, err := f.eval(ctx, s.Value)
		if err != nil {
			return j, err
		}
		return j, f.emitRow(ctx, &record{cells: []TypedValue{v}})
	}
	r, err := f.evalRow(ctx, s.Value, value.Type{})
	if err != nil {
		return j, err
	}
	return j, f.emitRecord(ctx, r)
}

// emitRecord returns a record, which can be nil. Its fields must have the types of the function's result.
func (f *frame) emitRecord(ctx context.Context, r *record) error {
	if r == nil || r.null {
		return f.result.emit(nil)
	}
	if r.named.Kind == value.Record && r.named == f.result.Record {
		return f.emitRow(ctx, r)
	}
	if err := checkStructure(r, f.result.Columns, "returned record type does not match expected record type"); err != nil {
		return err
	}
	fields, _ := f.result.Record.Fields()
	for i, field := range fields { // a value of the base type has passed no domain yet
		if err := f.checkField(ctx, field, r.cell(i)); err != nil {
			return err
		}
	}
	return f.emitRow(ctx, r)
}

// runReturnQuery returns the rows of a query, and sets ROW_COUNT and FOUND.
func (f *frame) runReturnQuery(ctx context.Context, s *plpgsql.ReturnQuery) error {
	r, _, err := f.query(ctx, s.Query, asResult)
	if err != nil {
		return err
	}
	defer r.close()
	if r.Columns == nil {
		return sqlstate.New(sqlstate.SyntaxError, "%s query does not return tuples", r.Command)
	}
	if err := checkStructure(newRecord(r.Columns, nil), f.result.Columns, "structure of query does not match function result type"); err != nil {
		return err
	}
	f.rowCount, err = readRows(r, func(row []value.Value) error { return f.emitRow(ctx, newRecord(r.Columns, row)) })
	f.setFound(f.rowCount > 0)
	return err
}

// checkStructure returns an error with a message unless the fields of a record have the wanted types, if they are known. Unlike an assignment,
// PL/pgSQL does not convert rows that it returns. All string types count as one, because a computed varchar can have the type text here.
func checkStructure(r *record, want []value.Type, message string) error {
	identity := func(t value.Type) uint32 {
		if t.OID == 0 && plan.IsString(plan.ScalarType(t)) {
			t = plan.WithScalarKind(t.Bare(), value.Text)
		}
		return system.TypeOID(t)
	}
	detail := ""
	if want != nil && len(r.cells) != len(want) {
		detail = fmt.Sprintf("Number of returned columns (%d) does not match expected column count (%d).", len(r.cells), len(want))
	}
	for i := 0; detail == "" && i < len(want); i++ {
		if t := r.cells[i].Type; t.Kind != value.Null && identity(t) != identity(want[i]) {
			detail = fmt.Sprintf("Returned type %s does not match expected type %s in column %d.", system.TypeText(t), system.TypeText(want[i]), i+1)
		}
	}
	if detail == "" {
		return nil
	}
	return sqlstate.New(sqlstate.DatatypeMismatch, "%s", message).With(detail, "")
}

// runPLpgSQL runs a function in PL/pgSQL, and emits its result.
func (f *frame) runPLpgSQL(ctx context.Context, definition *catalog.Function) error {
	j, err := f.runBody(ctx)
	switch {
	case err != nil || definition.Set || definition.Returns == catalog.ReturnsVoid:
		return err
	case f.result.outputs != nil:
		return f.emitOutputs(ctx)
	case j.kind != jumpReturn:
		return sqlstate.New(sqlstate.NoReturn, "control reached end of function without RETURN").In("PL/pgSQL function " + definition.Name)
	}
	return nil
}

// runSQLFunction runs the statements of a function in SQL. It emits the rows of the last one, or the first of them unless the function
// returns a set.
func (f *frame) runSQLFunction(ctx context.Context, definition *catalog.Function, statements []*plpgsql.Expr) error {
	r := Result{}
	defer func() { r.close() }()
	for i, e := range statements {
		r.close()
		form := asWritten
		if i == len(statements)-1 && !definition.Set && definition.Returns != catalog.ReturnsVoid {
			form = asFirstRow
		}
		next, _, err := f.query(ctx, plpgsql.Query{Expr: e}, form)
		if err != nil {
			return err
		}
		r = next
	}
	if definition.Returns == catalog.ReturnsVoid { // the result is null unless the last statement selects void, which is an empty string here
		if !definition.Procedure && !definition.Set && len(r.Rows) > 0 && len(r.Columns) == 1 && r.Rows[0][0].Kind() == value.Text && r.Rows[0][0].Text() == "" {
			return f.result.emit(r.Rows[0])
		}
		return nil
	}
	if err := binder.CheckSQLResult(definition, f.result.UserCall, r.Columns); err != nil {
		return err
	}
	if !definition.Set {
		r.Rows, r.More = r.Rows[:min(len(r.Rows), 1)], nil
	}
	isWhole := binder.IsWholeResult(f.result.UserCall, r.Columns)
	_, err := readRows(r, func(row []value.Value) error {
		if !isWhole {
			return f.emitRow(ctx, newRecord(r.Columns, row))
		}
		unpacked := unpack(TypedValue{row[0], r.Columns[0].Type})
		if !unpacked.null && !f.result.Record.Anonymous() && len(unpacked.cells) == len(f.result.Columns) { // a ROW is cast to a named type
			return f.emitRow(ctx, unpacked)
		}
		return f.emitRecord(ctx, unpacked)
	})
	return err
}
