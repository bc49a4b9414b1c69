package plexec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// query runs a statement of the procedure. For EXECUTE it first evaluates the query string and the arguments.
func (f *frame) query(ctx context.Context, source plpgsql.Query, form sqlForm) (Result, *Statement, error) {
	if source.Dynamic {
		return f.execute(ctx, source, form)
	}
	s, err := f.site(ctx, source.Expr, form)
	if err != nil {
		return Result{}, nil, err
	}
	if command := s.misplacedCommand(form); command != "" {
		return Result{Command: command}, s.Statement, nil
	}
	r, err := f.run(ctx, s)
	return r, s.Statement, err
}

// misplacedCommand returns the command of a statement that must not run where rows are needed, and otherwise "". The caller fails for the
// lack of rows, which undoes any other statement.
func (q *Statement) misplacedCommand(form sqlForm) string {
	switch {
	case form != asCursor && form != asResult:
	case q.Node.GetPrepareStmt() != nil:
		return "PREPARE"
	case q.Node.GetDeallocateStmt() != nil:
		return "DEALLOCATE"
	case q.Node.GetClosePortalStmt() != nil:
		return "CLOSE CURSOR"
	}
	return ""
}

// run runs a statement with the current values of the variables.
func (f *frame) run(ctx context.Context, s *site) (_ Result, err error) {
	if s.direct != nil {
		v, err := f.evaluate(ctx, s, s.direct)
		return Result{Command: "SELECT", Columns: s.Columns, Rows: [][]value.Value{{v}}}, err
	}
	e := f.takeEvaluator(s)
	defer f.cache.putEvaluator(e)
	args := make([]value.Value, len(s.arguments))
	for i := range args {
		if args[i], err = e.Value(i + 1); err != nil {
			return Result{}, err
		}
	}
	return f.runPlan(ctx, &s.Plan, args, e)
}

// runPlan runs a statement with the given parameters. A function that is not VOLATILE can only run queries.
func (f *frame) runPlan(ctx context.Context, p *Plan, args []value.Value, variables exec.Variables) (Result, error) {
	switch {
	case p.Node == nil:
		return Result{}, nil
	case f.readOnly && p.IsUtility:
		return Result{}, WithContext(sqlstate.New(sqlstate.FeatureNotSupported, "this command is not allowed in a non-volatile function"), p.Text)
	case p.locks:
		return Result{}, WithContext(sqlstate.New(sqlstate.FeatureNotSupported, "locking rows is not allowed in a non-volatile function"), p.Text)
	case f.readOnly && p.Writes:
		return Result{}, WithContext(sqlstate.New(sqlstate.FeatureNotSupported, "changing rows is not allowed in a non-volatile function"), p.Text)
	}
	return f.host.Run(ctx, p, args, variables)
}

// execute runs the statements of EXECUTE, and returns the result of the last one. A syntax error in any keeps all from running.
func (f *frame) execute(ctx context.Context, source plpgsql.Query, form sqlForm) (r Result, last *Statement, err error) {
	text, err := f.evalAs(ctx, source.Expr, value.Text)
	if err != nil {
		return r, nil, err
	}
	if text.IsNull() {
		return r, nil, sqlstate.New(sqlstate.NullNotAllowed, "query string argument of EXECUTE is null")
	}
	using := make([]TypedValue, len(source.Using))
	for i, e := range source.Using {
		if using[i], err = f.eval(ctx, e); err != nil {
			return r, nil, err
		}
	}
	list, err := f.parseCommands(text.Text())
	for i := 0; err == nil && i < len(list); i++ {
		r.close()
		last = list[i]
		if command := last.misplacedCommand(form); command != "" {
			return Result{Command: command}, last, nil
		}
		r, err = f.executeOne(ctx, last, using, form == asCursor && i == len(list)-1)
	}
	return r, last, err
}

// parseCommands parses the query string of EXECUTE, which has at least one statement, if only an empty one.
func (f *frame) parseCommands(sql string) (list []*Statement, err error) {
	parts := parse.Split(sql)
	list = make([]*Statement, max(len(parts), 1))
	for i := 0; err == nil && i < len(list); i++ {
		text := sql
		if len(parts) > 1 {
			text = sql[parts[i].Start:parts[i].End]
		}
		if list[i], err = f.parseText(text); err == nil {
			list[i].IsDynamic = true
		}
	}
	return list, err
}

// executeOne runs a statement of EXECUTE with the values of USING.
func (f *frame) executeOne(ctx context.Context, q *Statement, using []TypedValue, onDemand bool) (Result, error) {
	for _, t := range f.addTransitionTables(q.Node, len(using)) {
		using = append(slices.Clip(using), f.variables[t.Variable.Index].TypedValue)
	}
	p, args := &Plan{Statement: q, OnDemand: onDemand}, make([]value.Value, len(using))
	for i, v := range using {
		p.Types, args[i] = append(p.Types, v.Type), v.Value
	}
	return f.runPlan(ctx, p, args, nil)
}

// rowReader returns a function that returns the next row of a result, nil after the last one. The caller closes the result.
func rowReader(r Result) func() ([]value.Value, error) {
	rows, more := r.Rows, r.More
	return func() (row []value.Value, err error) {
		if len(rows) == 0 && more != nil {
			if rows, err = more(); len(rows) == 0 {
				more = nil
			}
		}
		if len(rows) == 0 || err != nil {
			return nil, err
		}
		if row, rows = rows[0], rows[1:]; row == nil { // it has no columns
			row = []value.Value{}
		}
		return row, nil
	}
}

// readRows passes the rows of a result to visit, and closes it. It returns their number.
func readRows(r Result, visit func(row []value.Value) error) (n int, err error) {
	defer r.close()
	for next := rowReader(r); ; n++ {
		row, err := next()
		if row != nil {
			err = visit(row)
		}
		if row == nil || err != nil {
			return n, err
		}
	}
}
