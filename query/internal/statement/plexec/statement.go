package plexec

import (
	"context"
	"maps"
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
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

// checkCanceled returns an error if the statement that runs a procedure was canceled.
func checkCanceled(ctx context.Context) error {
	if ctx.Err() != nil {
		return sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request")
	}
	return nil
}

// runAll runs PL/pgSQL statements in order until one fails or jumps, and returns that jump.
func (f *frame) runAll(ctx context.Context, list []plpgsql.Statement) (jump, error) {
	for _, s := range list {
		if err := checkCanceled(ctx); err != nil {
			return jump{}, err
		}
		if j, err := f.runOne(ctx, s); err != nil || j.kind != noJump {
			return j, err
		}
	}
	return jump{}, nil
}

// runOne runs one statement.
func (f *frame) runOne(ctx context.Context, s plpgsql.Statement) (j jump, err error) {
	switch s := s.(type) {
	case *plpgsql.Block:
		return f.runBlock(ctx, s)
	case *plpgsql.Choice:
		return f.runChoice(ctx, s)
	case *plpgsql.Loop:
		return f.loop(ctx, s, func() (bool, error) { return f.evalCondition(ctx, s.While) })
	case *plpgsql.ForRange:
		return f.runForRange(ctx, s)
	case *plpgsql.ForRows:
		return f.runForRows(ctx, s)
	case *plpgsql.ForCursor:
		return f.runForCursor(ctx, s)
	case *plpgsql.ForEach:
		return f.runForEach(ctx, s)
	case *plpgsql.Exit:
		return f.runExit(ctx, s)
	case *plpgsql.Return:
		return f.runReturn(ctx, s)
	case *plpgsql.ReturnQuery:
		err = f.runReturnQuery(ctx, s)
	case *plpgsql.Assign:
		err = f.runAssign(ctx, s)
	case *plpgsql.Raise:
		err = f.raise(ctx, s)
	case *plpgsql.Assert:
		err = f.assert(ctx, s)
	case *plpgsql.SQL:
		err = f.runSQL(ctx, s)
	case *plpgsql.Diagnostics:
		err = f.getDiagnostics(ctx, s)
	case *plpgsql.Open:
		err = f.openCursor(ctx, s)
	case *plpgsql.Fetch:
		err = f.fetch(ctx, s)
	case *plpgsql.Close:
		err = f.closeCursor(s.Cursor)
	case *plpgsql.EndTransaction:
		err = f.endTransaction(ctx, s)
	case *plpgsql.Unsupported:
		err = sqlstate.New(sqlstate.FeatureNotSupported, "%s in PL/pgSQL is not supported", s.Name).In("line " + strconv.Itoa(s.Line))
	}
	return j, err
}

// runBlock initializes the variables of a block, and runs it. With an EXCEPTION clause the body runs under a savepoint: after an
// error runBlock rolls back to it, and runs the matching handler.
func (f *frame) runBlock(ctx context.Context, s *plpgsql.Block) (j jump, err error) {
	for _, d := range s.Variables {
		if err := f.declare(ctx, d); err != nil {
			return j, err
		}
	}
	if s.Handlers == nil {
		j, err = f.runAll(ctx, s.Body)
	} else {
		var caught error
		open := maps.Clone(f.cursors)
		caught, err = f.host.Guard(ctx, func() (err error) {
			j, err = f.runAll(ctx, s.Body)
			return err
		})
		if caught != nil && err == nil {
			f.closeCursorsExcept(open)
			j, err = f.runExceptionHandler(ctx, s, caught)
		}
	}
	if err == nil && j.kind == jumpExit && j.label != "" && j.label == s.Label {
		j = jump{}
	}
	return j, err
}

func textValue(text string) TypedValue {
	return TypedValue{value.NewText(text), value.Type{Kind: value.Text}}
}

// runExceptionHandler runs the handler of an error, or returns the error if there is none.
func (f *frame) runExceptionHandler(ctx context.Context, s *plpgsql.Block, caught error) (jump, error) {
	code := sqlstate.Of(caught)
	for _, h := range s.Handlers {
		if !slices.ContainsFunc(h.Conditions, func(c string) bool { return catches(c, code) }) {
			continue
		}
		f.variables[s.State.Index].TypedValue, f.variables[s.Message.Index].TypedValue = textValue(string(code)), textValue(sqlstate.MessageOf(caught))
		outer := f.caught
		f.caught = caught
		j, err := f.runAll(ctx, h.Body)
		f.caught = outer
		return j, err
	}
	return jump{}, caught
}

// runAssign runs an assignment.
func (f *frame) runAssign(ctx context.Context, s *plpgsql.Assign) error {
	if !s.Subscripted {
		return f.assignExpr(ctx, s.Target, s.Value)
	}
	return f.assignForm(ctx, s.Target, s.Value, asSubscriptedValue)
}

// runChoice runs the first branch of an IF or a CASE whose condition is true, and returns that branch's jump. A CASE without one
// fails with case_not_found.
func (f *frame) runChoice(ctx context.Context, s *plpgsql.Choice) (_ jump, err error) {
	if s.Operand != nil {
		if f.variables[s.Subject.Index].TypedValue, err = f.eval(ctx, s.Operand); err != nil {
			return jump{}, err
		}
	}
	for _, b := range s.Branches {
		if holds, err := f.evalCondition(ctx, b.Condition); err != nil {
			return jump{}, err
		} else if holds {
			return f.runAll(ctx, b.Body)
		}
	}
	if s.MustMatch {
		err = sqlstate.New(sqlstate.CaseNotFound, "case not found").With("", "CASE statement is missing ELSE part.")
	}
	return jump{}, err
}

// runExit returns the jump of EXIT or CONTINUE, if its condition holds.
func (f *frame) runExit(ctx context.Context, s *plpgsql.Exit) (jump, error) {
	switch holds, err := f.evalCondition(ctx, s.When); {
	case !holds:
		return jump{}, err
	case s.Continue:
		return jump{jumpContinue, s.Label}, nil
	}
	return jump{jumpExit, s.Label}, nil
}

// runSQL runs an SQL statement, PERFORM or EXECUTE. It sets ROW_COUNT and, for a query or DML without EXECUTE, FOUND. It stores the
// first row in the targets of INTO, or in the output arguments of CALL.
func (f *frame) runSQL(ctx context.Context, s *plpgsql.SQL) error {
	form := asWritten
	if s.Strict {
		form = asFirstTwoRows
	} else if s.Into != nil {
		form = asFirstRow
	}
	r, q, err := f.query(ctx, s.Query, form)
	if err != nil {
		return err
	}
	var first []value.Value
	n, err := readRows(r, func(row []value.Value) error {
		if first == nil {
			first = row
		}
		return nil
	})
	if err != nil {
		return err
	}
	if s.Query.Dynamic && q.IsUtility && q.Node.GetSelectStmt() != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "EXECUTE of SELECT ... INTO is not implemented").With("", "Use EXECUTE ... INTO, or CREATE TABLE ... AS.")
	}
	if q.Node.GetCallStmt() != nil && !s.Query.Dynamic {
		return f.storeOutputArguments(ctx, q, r.OutputArguments, newRecord(r.Columns, first))
	}
	if f.rowCount = max(r.Changed, n); !s.Query.Dynamic && !q.IsUtility {
		f.setFound(f.rowCount > 0)
	}
	switch {
	case s.Into == nil && !s.Perform && !s.Query.Dynamic && len(r.Columns) > 0:
		return sqlstate.New(sqlstate.SyntaxError, "query has no destination for result data").With("", "If you want to discard the results of a SELECT, use PERFORM instead.")
	case s.Into == nil:
		return nil
	case !returnsRows(r):
		return sqlstate.New(sqlstate.SyntaxError, "INTO used with a command that cannot return data")
	case s.Strict && n == 0:
		return sqlstate.New(sqlstate.NoDataFound, "query returned no rows")
	case n > 1 && (s.Strict || r.Command != "SELECT" && !s.Query.Dynamic):
		return sqlstate.New(sqlstate.TooManyRows, "query returned more than one row")
	}
	return f.store(ctx, s.Into, newRecord(r.Columns, first))
}

// storeOutputArguments assigns the result of a CALL to the variables that it has passed for output.
func (f *frame) storeOutputArguments(ctx context.Context, q *Statement, arguments []*pgquery.Node, result *record) error {
	first := f.numberedIn(q)
	for i, n := range arguments {
		if fields := n.GetColumnRef().GetFields(); len(fields) > 0 {
			n = fields[len(fields)-1] // the mark
		}
		var target plpgsql.Target
		if number := int(n.GetParamRef().GetNumber()); number > first {
			target = q.references[number-first-1]
		} else if number > 0 {
			target.Variable = f.function.Variables[number-1]
		}
		if target.Variable == nil || target.Variable.Constant {
			return sqlstate.New(sqlstate.SyntaxError, "procedure parameter %q is an output parameter but corresponding argument is not writable", result.names[i])
		}
		if err := f.assign(ctx, target, result.cell(i)); err != nil {
			return err
		}
	}
	return nil
}
