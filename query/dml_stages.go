package query

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A stageRunner takes rows through the stages of a change.
type stageRunner struct {
	*rowSteps
	st     *statement
	tx     *txn.Tx
	change *binder.Change
	now    value.Value
	firing *triggerList  // nil until a trigger fires
	params []value.Value // those of the change, and then a buffer for the row
}

// castArguments gives the stages the statement's own parameters.
func (s *stageRunner) castArguments() error {
	types := s.change.Rows.Params
	params, err := s.st.castArguments(types[:min(len(s.st.values), len(types))], s.now)
	s.params = slices.Clip(params)
	return err
}

// run runs a stage with some parameters, and returns its row, nil if it has none.
func (s *stageRunner) run(ctx context.Context, q *plannedQuery, params []value.Value) (_ []value.Value, err error) {
	rows, err := [][]value.Value(nil), exec.ErrNeedsProgram
	if q.rowPlan != nil {
		rows, err = s.st.evalRowPlan(ctx, rowsource.Transaction{Tx: s.tx, Before: s.st.readsBefore()}, q.rowPlan, params, s.now)
	}
	if errors.Is(err, exec.ErrNeedsProgram) {
		from := s.st.rowSource(s.tx)
		if q.program.NeedsSpools(true) {
			from.Spools = s.st.sharedSpools()
		}
		rows, err = from.RunQuery(ctx, q.program, params, s.now, nil)
	}
	if err == nil && s.st.verify {
		err = s.st.verifyResult(ctx, s.tx, q, params, s.now, rows)
	}
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return rows[0], nil
}

// runFor runs a stage for a row of the stage before.
func (s *stageRunner) runFor(ctx context.Context, q *plannedQuery, row []value.Value) ([]value.Value, error) {
	s.params = append(s.params[:len(s.change.Rows.Params)], row...)
	return s.run(ctx, q, s.params)
}

// fireBefore fires the BEFORE triggers, which change the new version in place. It returns false if one skips the row or fails.
func (s *stageRunner) fireBefore(ctx context.Context, versions changedRow) (proceeds bool, err error) {
	if s.firing == nil {
		if s.firing, err = s.st.command.loadTriggers(s.change.Table, s.triggers); err != nil {
			return false, err
		}
	}
	firing := s.firing
	if c := s.change; c.Merges != nil {
		firing = firing.only(c.Table.TriggersFor(versions.event(), true, true, c.Sets))
	}
	return firing.fireBefore(ctx, versions)
}

// runCompletion replaces the row of a batch by the result of its plan after the BEFORE triggers.
func (s *stageRunner) runCompletion(ctx context.Context, b *rowBatch) {
	if len(b.rows) == 0 {
		return
	}
	if row, err := s.runFor(ctx, s.completion, b.rows[0]); err != nil {
		b.drop(err)
	} else {
		b.rows[0] = row
	}
}

// checkViews returns the number of rows before the first one that violates a check option, and its error.
func (s *stageRunner) checkViews(ctx context.Context, rows [][]value.Value) (int, error) {
	if s.viewCheck == nil {
		return binder.FirstViolation(s.change, binder.ViewRule, rows)
	}
	// An upsert only tests the rows that it inserts, so its source cannot.
	if _, err := s.run(ctx, s.viewCheck, slices.Concat(s.params[:len(s.st.values)], rows[0][:len(s.change.Table.Columns)])); err != nil {
		return 0, err
	}
	return 1, nil
}

// A compiledCompletion computes the generated columns of a table, or checks its domains, for rows whose plan has not.
type compiledCompletion struct {
	columns []int
	program *exec.RowExpressions
	calls   exec.Caller
	err     error
}

// compileCompletion compiles some parts of the completion of a table. An error is part of the result. The style of the session applies to
// the checks only.
func compileCompletion(t *catalog.Table, parts binder.CompletionParts, style settings.TextStyle) *compiledCompletion {
	bound, err := binder.BindCompletionParts(t, parts)
	if err != nil {
		return &compiledCompletion{err: err}
	}
	for i, place := range bound.Places {
		if t.Columns[place].Generated == "" {
			bound.List[i] = style.ApplyToExpr(bound.List[i])
		}
	}
	c := &compiledCompletion{columns: bound.Places, calls: plexec.CallsOf(t)}
	c.program, c.err = exec.CompileRowExpressions(bound.List, bound.Columns, bound.Types)
	return c
}

// completionOf returns what a writer must complete after the BEFORE triggers of a table that the plan does not know.
func completionOf(c *binder.Change) binder.CompletionParts {
	if !c.New || !c.Table.CompletesRows() {
		return 0
	}
	return binder.GeneratedColumns
}

// completeRows completes the new versions in rows, which begin at the column first. It returns the number of rows before the first one that
// fails, and its error.
func (s *stageRunner) completeRows(ctx context.Context, t *catalog.Table, parts binder.CompletionParts, rows [][]value.Value, first int) (int, error) {
	if len(rows) == 0 {
		return 0, nil
	}
	style := s.st.session.settings.Now().TextStyle()
	key := style.Key([...]string{"", "domains", "generated columns", "completion"}[parts])
	compiled := t.Derive(key, func() any { return compileCompletion(t, parts, style) }).(*compiledCompletion) //nolint:forcetypeassert // the callback returns this type
	if compiled.err != nil {
		return 0, compiled.err
	}
	if len(compiled.columns) == 0 {
		return len(rows), nil
	}
	in := exec.Input{Now: s.now, Bucket: -1, Calls: compiled.calls}
	lists := make([][]value.Value, 2*len(rows))
	next, computed := lists[:len(rows)], lists[len(rows):]
	for i, row := range rows {
		next[i] = row[first:]
	}
	valid, err := len(rows), compiled.program.Eval(ctx, &in, next, computed)
	if err != nil && len(rows) > 1 { // it may be that of any row
		clear(computed)
		for valid = range rows {
			if failure := compiled.program.Eval(ctx, &in, next[valid:valid+1], computed[valid:valid+1]); failure != nil {
				err = failure
				break
			}
		}
	} else if err != nil {
		valid = 0
	}
	for i, row := range next[:valid] {
		for j, place := range compiled.columns {
			row[place] = computed[i][j]
		}
	}
	return valid, err
}
