package plexec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An evaluator gives the expressions and statements of a site the variables of a frame. It implements exec.Variables.
type evaluator struct {
	*exec.Evaluator
	input exec.Input
	frame *frame
	site  *site
}

// takeEvaluator returns an evaluator that is not in use: an expression can call a function.
func (f *frame) takeEvaluator(s *site) (e *evaluator) {
	c := f.cache
	if n := len(c.evaluators); n > 0 {
		e, c.evaluators = c.evaluators[n-1], c.evaluators[:n-1]
	} else {
		e = new(evaluator)
		e.input = exec.Input{Memory: c.runner.Memory, Calls: e.call, Variables: e}
		e.Evaluator = exec.NewEvaluator(&e.input)
	}
	if e.frame != f {
		e.frame, e.input.Now = f, f.host.Now()
	}
	e.site = s
	return e
}

func (c *Cache) putEvaluator(e *evaluator) { c.evaluators = append(c.evaluators, e) }

func (e *evaluator) call(ctx context.Context, f *function.Scalar, args [][]value.Value) ([]value.Value, error) {
	return e.frame.host.Call(ctx, &e.site.Plan, f, args)
}

// Value implements exec.Variables.
func (e *evaluator) Value(param int) (value.Value, error) {
	a := &e.site.arguments[param-1]
	switch v := &e.frame.variables[a.Variable.Index]; {
	case a.Field != "":
		return v.row.cells[a.field].Value, nil
	case v.isRow:
		return v.row.packedValue()
	case v.mutable != nil:
		err := v.flatten()
		return v.Value, err
	default:
		return v.Value, nil
	}
}

// Integer implements exec.Variables.
func (e *evaluator) Integer(param int) (int64, bool) {
	a := &e.site.arguments[param-1]
	v := &e.frame.variables[a.Variable.Index]
	cell := &v.Value
	if a.Field != "" {
		cell = &v.row.cells[a.field].Value
	}
	return cell.Int(), !cell.IsNull()
}

// Elements implements exec.Variables. It decodes an array when that is subscripted for the second time.
func (e *evaluator) Elements(param int) ([]value.Value, int) {
	if param > len(e.site.arguments) { // a fact of the session
		return nil, 0
	}
	a := &e.site.arguments[param-1]
	v := &e.frame.variables[a.Variable.Index]
	switch {
	case a.Field != "" || v.mutable == nil && len(v.Value.Text()) < minExpandedBytes:
		return nil, 0
	case v.mutable == nil:
		v.mutable = new(mutableValue)
	case v.mutable.elements == nil:
		e.frame.expand(v)
	}
	return v.mutable.elements, v.mutable.lower
}

// evaluate computes the expression of a site, or a part of it.
func (f *frame) evaluate(ctx context.Context, s *site, x *exec.Expression) (value.Value, error) {
	e := f.takeEvaluator(s)
	v, err := e.Eval(ctx, x)
	if f.cache.putEvaluator(e); err != nil {
		return v, WithContext(err, s.Text)
	}
	return v, nil
}

// evaluateInteger computes the expression of a site for which isInteger is true. ok is false for null.
func (f *frame) evaluateInteger(ctx context.Context, s *site) (n int64, ok bool, err error) {
	e := f.takeEvaluator(s)
	n, ok, err = e.EvalInteger(ctx, s.direct)
	if f.cache.putEvaluator(e); err != nil {
		err = WithContext(err, s.Text)
	}
	return n, ok, err
}

// isInteger reports whether the interpreter evaluates a site as a machine word.
func (s *site) isInteger() bool { return s.direct != nil && s.direct.IsInteger() }

// assignInteger evaluates a site for a variable of its own integer type.
func (f *frame) assignInteger(ctx context.Context, target *plpgsql.Variable, s *site) error {
	n, ok, err := f.evaluateInteger(ctx, s)
	switch v := &f.variables[target.Index]; {
	case ok:
		v.Value = value.NewInt(v.declared.Kind, n)
	case err == nil:
		return f.assign(ctx, plpgsql.Target{Variable: target}, TypedValue{})
	}
	return err
}

// soleRow runs an expression, and returns its row, which has nulls if there is none.
func (f *frame) soleRow(ctx context.Context, s *site) (*record, error) {
	r, err := f.run(ctx, s)
	if err != nil {
		return nil, err
	}
	var first []value.Value
	_, err = readRows(r, func(row []value.Value) error {
		if first != nil {
			return sqlstate.New(sqlstate.CardinalityViolation, "query returned more than one row: %s", s.Text)
		}
		first = row
		return nil
	})
	if len(r.Columns) != 1 && !s.isRowConstructor {
		err = sqlstate.New(sqlstate.SyntaxError, "query returned %d columns, expected 1: %s", len(r.Columns), s.Text)
	}
	return newRecord(r.Columns, first), err
}

// evalSite evaluates the expression of a site.
func (f *frame) evalSite(ctx context.Context, s *site) (TypedValue, error) {
	if s.direct == nil {
		r, err := f.soleRow(ctx, s)
		return r.cell(0), err
	}
	v, err := f.evaluate(ctx, s, s.direct)
	return TypedValue{v, s.Columns[0].Type}, err
}

// evalForm evaluates an expression in some form.
func (f *frame) evalForm(ctx context.Context, e *plpgsql.Expr, form sqlForm) (TypedValue, error) {
	s, err := f.site(ctx, e, form)
	if err != nil {
		return TypedValue{}, err
	}
	return f.evalSite(ctx, s)
}

// assignForm evaluates an expression in some form, and assigns its value to a target that is no record.
func (f *frame) assignForm(ctx context.Context, target plpgsql.Target, e *plpgsql.Expr, form sqlForm) error {
	s, err := f.site(ctx, e, form)
	if err != nil {
		return err
	}
	if t := &f.variables[target.Variable.Index].declared; s.isInteger() && target.Field == "" && t.Kind.Integer() && *t == s.Columns[0].Type {
		return f.assignInteger(ctx, target.Variable, s)
	}
	if s.update != nil && f.updatesInPlace(target, s) {
		return f.updateInPlace(ctx, target, s)
	}
	v, err := f.evalSite(ctx, s)
	if err != nil {
		return err
	}
	return f.assign(ctx, target, v)
}

// eval evaluates an expression.
func (f *frame) eval(ctx context.Context, e *plpgsql.Expr) (TypedValue, error) {
	return f.evalForm(ctx, e, asWritten)
}

// evalAs evaluates an expression, and converts its value as an assignment does.
func (f *frame) evalAs(ctx context.Context, e *plpgsql.Expr, k value.Kind) (value.Value, error) {
	v, err := f.eval(ctx, e)
	if err == nil && v.Value.Kind() != k {
		v, err = f.convert(ctx, v, value.Type{Kind: k})
	}
	return v.Value, err
}

// evalCondition evaluates a condition. Null counts as false, and a nil condition as true.
func (f *frame) evalCondition(ctx context.Context, e *plpgsql.Expr) (bool, error) {
	if e == nil {
		return true, nil
	}
	s, err := f.site(ctx, e, asWritten)
	if err != nil {
		return false, err
	}
	if s.isInteger() && s.Columns[0].Type.Kind == value.Bool {
		n, ok, err := f.evaluateInteger(ctx, s)
		return ok && n != 0, err
	}
	v, err := f.evalAs(ctx, e, value.Bool)
	return err == nil && !v.IsNull() && v.Bool(), err
}

// evalRow evaluates an expression whose value is a row, or the text form of one if a composite type is wanted. The result may be nil
// for null. The caller must not change it.
func (f *frame) evalRow(ctx context.Context, e *plpgsql.Expr, want value.Type) (*record, error) {
	s, err := f.site(ctx, e, asRow)
	if err != nil {
		return nil, err
	}
	if s.isRowVariable {
		return f.variables[s.references[0].Variable.Index].row, nil
	}
	r, err := f.soleRow(ctx, s)
	if err != nil || s.isRowConstructor {
		return r, err
	}
	v := r.cells[0]
	if v.Type.Kind != value.Record && want.Kind == value.Record && !want.Anonymous() {
		if v, err = f.convert(ctx, v, want); err != nil {
			return nil, err
		}
	}
	return recordOf(v)
}
