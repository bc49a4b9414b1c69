package query

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A jump is a transfer of control by a statement of a procedure: EXIT, CONTINUE or RETURN. The zero value continues
// with the next statement.
type jump struct {
	kind  jumpKind
	label string // of the loop, empty for the innermost
}

type jumpKind byte

const (
	noJump jumpKind = iota
	jumpExit
	jumpContinue
	jumpReturn
)

// runAll runs PL/pgSQL statements in order until one fails or jumps, and returns that jump.
func (f *frame) runAll(ctx context.Context, list []plpgsql.Node) (jump, error) {
	for i := range list {
		if err := ctx.Err(); err != nil {
			return jump{}, sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request")
		}
		if j, err := f.runOne(ctx, &list[i]); err != nil || j.kind != noJump {
			return j, err
		}
	}
	return jump{}, nil
}

// runOne runs one statement.
func (f *frame) runOne(ctx context.Context, n *plpgsql.Node) (j jump, err error) {
	s := &n.Of
	switch n.Kind {
	case plpgsql.Block:
		return f.runBlock(ctx, s)
	case plpgsql.Assign:
		return j, f.runAssign(ctx, s)
	case plpgsql.If:
		return f.runIf(ctx, s)
	case plpgsql.Case:
		return f.runCase(ctx, s)
	case plpgsql.Loop, plpgsql.While:
		return f.loop(ctx, s, func() (bool, error) {
			if s.Cond == nil {
				return true, nil
			}
			return f.evalCondition(ctx, s.Cond)
		})
	case plpgsql.ForNumbers:
		return f.runForNumbers(ctx, s)
	case plpgsql.ForRows:
		return f.runForRows(ctx, s, func() (*Result, error) { return f.query(ctx, s.Query.Text) })
	case plpgsql.ForDynamic:
		return f.runForRows(ctx, s, func() (*Result, error) { return f.runExecute(ctx, s) })
	case plpgsql.Exit:
		if s.Cond != nil {
			if is, err := f.evalCondition(ctx, s.Cond); err != nil || !is {
				return j, err
			}
		}
		j.label = s.Label
		if j.kind = jumpContinue; s.IsExit {
			j.kind = jumpExit
		}
		return j, nil
	case plpgsql.Return:
		return jump{kind: jumpReturn}, f.runReturn(ctx, s)
	case plpgsql.Raise:
		return j, f.raise(ctx, s)
	case plpgsql.SQL, plpgsql.Dynamic, plpgsql.Perform:
		return j, f.runSQL(ctx, s)
	case plpgsql.Diagnostics:
		for _, item := range s.Items {
			if item.Of.Kind != "ROW_COUNT" || s.Stacked {
				return j, sqlstate.New(sqlstate.FeatureNotSupported, "GET DIAGNOSTICS of %s is not supported", item.Of.Kind)
			}
			if err := f.assign(ctx, item.Of.Target, typedValue{value.NewInt(value.Int8, int64(f.rowCount)), value.Type{Kind: value.Int8}}); err != nil {
				return j, err
			}
		}
		return j, nil
	}
	name := strings.ToUpper(strings.TrimPrefix(n.Kind, "PLpgSQL_stmt_"))
	return j, sqlstate.New(sqlstate.FeatureNotSupported, "%s in PL/pgSQL is not supported", cmp.Or(map[string]string{
		"FOREACH_A": "FOREACH", "RETURN_NEXT": "RETURN NEXT", "RETURN_QUERY": "RETURN QUERY", "FORC": "FOR with a cursor",
	}[name], name)).In("line " + strconv.Itoa(s.Line))
}

// runReturn records the expression of RETURN and, in a function that returns a value, evaluates it. That happens inside
// the enclosing blocks, so that their handlers catch its errors and it sees their variables.
func (f *frame) runReturn(ctx context.Context, s *plpgsql.Statement) (err error) {
	if f.result = s.Expr; f.returnsValue && s.Expr != nil {
		f.returned, err = f.eval(ctx, s.Expr.Text)
	}
	return err
}

// runBlock runs BEGIN ... END. With an EXCEPTION clause the body runs under a savepoint: after an error runBlock rolls back to
// it, and runs the matching handler.
func (f *frame) runBlock(ctx context.Context, s *plpgsql.Statement) (j jump, err error) {
	if s.Exceptions == nil {
		j, err = f.runAll(ctx, s.Body)
	} else {
		var caught error
		caught, err = f.host.guard(ctx, func() (err error) {
			j, err = f.runAll(ctx, s.Body)
			return err
		})
		if caught != nil && err == nil {
			j, err = f.runExceptionHandler(ctx, s, caught)
		}
	}
	if err == nil && j.kind == jumpExit && j.label != "" && j.label == s.Label {
		j = jump{}
	}
	return j, err
}

// runExceptionHandler runs the handler of an error, or returns the error if there is none.
func (f *frame) runExceptionHandler(ctx context.Context, s *plpgsql.Statement, caught error) (jump, error) {
	for _, h := range s.Exceptions.Of.List {
		for _, c := range h.Of.Conditions {
			if !catches(c.Of.Name, sqlstate.Of(caught)) {
				continue
			}
			before, outer := f.constants, f.caught
			defer func() { f.constants, f.caught = before, outer }()
			text := value.Type{Kind: value.Text}
			f.constants = map[string]typedValue{
				"sqlstate": {value.NewText(string(sqlstate.Of(caught))), text}, "sqlerrm": {value.NewText(sqlstate.MessageOf(caught)), text},
			}
			for name, v := range before {
				if _, there := f.constants[name]; !there {
					f.constants[name] = v
				}
			}
			f.caught = caught
			return f.runAll(ctx, h.Of.Action)
		}
	}
	return jump{}, caught
}

// runAssign runs an assignment, whose text begins with its target.
func (f *frame) runAssign(ctx context.Context, s *plpgsql.Statement) error {
	target, text, _ := strings.Cut(s.Expr.Text, "=")
	if strings.Contains(target, "[") {
		return sqlstate.New(sqlstate.FeatureNotSupported, "an assignment to an element of an array is not supported").In("line " + strconv.Itoa(s.Line))
	}
	v, err := f.eval(ctx, text)
	if err != nil {
		return err
	}
	return f.assign(ctx, s.Number, v)
}

// runIf runs the first branch of an IF whose condition is true, or else its ELSE part, and returns that branch's jump.
func (f *frame) runIf(ctx context.Context, s *plpgsql.Statement) (jump, error) {
	is, err := f.evalCondition(ctx, s.Cond)
	if err != nil || is {
		if err != nil {
			return jump{}, err
		}
		return f.runAll(ctx, s.Then)
	}
	for i := range s.ElseIfs {
		part := &s.ElseIfs[i].Of
		if is, err := f.evalCondition(ctx, part.Cond); err != nil {
			return jump{}, err
		} else if is {
			return f.runAll(ctx, part.Stmts)
		}
	}
	return f.runAll(ctx, s.Else)
}

// runCase runs the first WHEN of a CASE that matches, or else its ELSE part, and returns that branch's jump. Without a match
// and without ELSE it fails with case_not_found.
func (f *frame) runCase(ctx context.Context, s *plpgsql.Statement) (jump, error) {
	if s.Test != nil {
		v, err := f.eval(ctx, s.Test.Text)
		if err != nil {
			return jump{}, err
		}
		f.values[s.TestVar] = v
	}
	for i := range s.Whens {
		part := &s.Whens[i].Of
		if is, err := f.evalCondition(ctx, part.Expr); err != nil {
			return jump{}, err
		} else if is {
			return f.runAll(ctx, part.Stmts)
		}
	}
	if !s.HasElse {
		return jump{}, sqlstate.New(sqlstate.CaseNotFound, "case not found").With("", "CASE statement is missing ELSE part.")
	}
	return f.runAll(ctx, s.ElseStmts)
}

// loop runs the body of a loop as long as continues returns true. It handles its own EXIT and CONTINUE, and returns
// other jumps.
func (f *frame) loop(ctx context.Context, s *plpgsql.Statement, continues func() (bool, error)) (jump, error) {
	for {
		if err := ctx.Err(); err != nil {
			return jump{}, sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request")
		}
		if more, err := continues(); err != nil || !more {
			return jump{}, err
		}
		j, err := f.runAll(ctx, s.Body)
		switch own := j.label == "" || j.label == s.Label; {
		case err != nil || j.kind == jumpReturn || j.kind != noJump && !own:
			return j, err
		case j.kind == jumpExit:
			return jump{}, nil
		}
	}
}

// runForNumbers runs FOR over a range of integers. It sets FOUND to whether the body has run.
func (f *frame) runForNumbers(ctx context.Context, s *plpgsql.Statement) (jump, error) {
	bound := func(e *plpgsql.Expr) (int64, error) {
		v, err := f.eval(ctx, e.Text)
		if err == nil {
			v, err = f.convert(ctx, v, value.Type{Kind: value.Int4})
		}
		if err == nil && v.v.IsNull() {
			err = sqlstate.New(sqlstate.NullNotAllowed, "the bounds and the step of a FOR loop cannot be null")
		}
		if err != nil {
			return 0, err
		}
		return v.v.Int(), nil
	}
	from, err := bound(s.Lower)
	if err != nil {
		return jump{}, err
	}
	to, err := bound(s.Upper)
	if err != nil {
		return jump{}, err
	}
	step := int64(1)
	if s.Step != nil {
		if step, err = bound(s.Step); err == nil && step <= 0 {
			err = sqlstate.New(sqlstate.InvalidParameterValue, "BY value of FOR loop must be greater than zero")
		}
		if err != nil {
			return jump{}, err
		}
	}
	i := f.datumIndex(&s.Var.Of)
	defer f.bindLoopVariable(s.Var.Of.Name, i)()
	n, first := from, true
	j, err := f.loop(ctx, s, func() (bool, error) {
		if !first && s.Reverse {
			n -= step
		} else if !first {
			n += step
		}
		first = false
		f.values[i] = typedValue{value.NewInt(value.Int4, n), value.Type{Kind: value.Int4}}
		return !s.Reverse && n <= to || s.Reverse && n >= to, nil
	})
	if err == nil {
		f.setFound(from == to || (from < to) != s.Reverse)
	}
	return j, err
}

// bindLoopVariable makes a name refer to variable i. The function that it returns undoes that.
func (f *frame) bindLoopVariable(name string, i int) (undo func()) {
	was, there := f.names[name]
	f.names[name] = i
	return func() {
		if f.names[name] = was; !there {
			delete(f.names, name)
		}
	}
}

// runForRows runs FOR over the rows of a query, and then sets FOUND.
func (f *frame) runForRows(ctx context.Context, s *plpgsql.Statement, rows func() (*Result, error)) (jump, error) {
	r, err := rows()
	if err != nil {
		return jump{}, err
	}
	i := -1
	j, err := f.loop(ctx, s, func() (bool, error) {
		if i++; i >= len(r.Rows) {
			return false, nil
		}
		return true, f.store(ctx, s.Var, r, r.Rows[i])
	})
	if err == nil && j.kind != jumpReturn {
		f.setFound(len(r.Rows) > 0)
	}
	return j, err
}

// runExecute evaluates the query string and the USING arguments of an EXECUTE, and runs that SQL.
func (f *frame) runExecute(ctx context.Context, s *plpgsql.Statement) (*Result, error) {
	v, err := f.eval(ctx, s.Query.Text)
	if err != nil {
		return nil, err
	}
	if v.v.IsNull() {
		return nil, sqlstate.New(sqlstate.NullNotAllowed, "query string argument of EXECUTE is null")
	}
	args := make([]typedValue, len(s.Params))
	for i, e := range s.Params {
		if args[i], err = f.eval(ctx, e.Text); err != nil {
			return nil, err
		}
	}
	n, err := parseOne(v.v.Text())
	if err != nil || n == nil {
		return &Result{}, err
	}
	return f.host.run(ctx, v.v.Text(), n, args)
}

// runSQL runs an SQL statement, PERFORM or EXECUTE. It sets ROW_COUNT and, except for EXECUTE, FOUND. With INTO it
// stores the first row in the target.
func (f *frame) runSQL(ctx context.Context, s *plpgsql.Statement) error {
	var r *Result
	var err error
	switch {
	case s.SQL != nil:
		r, err = f.query(ctx, s.SQL.Text)
	case s.Expr != nil:
		r, err = f.query(ctx, s.Expr.Text)
	default:
		r, err = f.runExecute(ctx, s)
	}
	if err != nil {
		return err
	}
	if f.rowCount = r.Changed; r.Columns != nil && f.rowCount == 0 {
		f.rowCount = len(r.Rows)
	}
	if s.Query == nil { // EXECUTE does not set it
		f.setFound(f.rowCount > 0)
	}
	if !s.Into {
		if s.SQL != nil && len(r.Columns) > 0 && r.Command == "SELECT" {
			return sqlstate.New(sqlstate.SyntaxError, "query has no destination for result data").With("", "If you want to discard the results of a SELECT, use PERFORM instead.")
		}
		return nil
	}
	switch {
	case s.Strict && len(r.Rows) == 0:
		return sqlstate.New(sqlstate.NoDataFound, "query returned no rows")
	case s.Strict && len(r.Rows) > 1:
		return sqlstate.New(sqlstate.TooManyRows, "query returned more than one row")
	case len(r.Rows) == 0:
		return f.store(ctx, s.Target, r, nil)
	}
	return f.store(ctx, s.Target, r, r.Rows[0])
}
