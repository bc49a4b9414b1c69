package query

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// changeStages are the steps of a change after its source: see binder.Stages.
type changeStages struct {
	triggers              []*catalog.Trigger
	completion, returning *plannedQuery // may be nil
}

// A stageRunner takes rows through the stages of a change.
type stageRunner struct {
	changeStages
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
		rows, err = s.st.rowSource(s.tx, params).RunQuery(ctx, q.program, params, s.now, nil)
	}
	if err == nil && s.st.verify {
		err = s.st.verifyResult(ctx, s.tx, q, params, s.now, rows)
	}
	if err == nil {
		rows, err = s.st.session.engine.runner.ToStoredForm(rows)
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

// complete fires the BEFORE triggers for a row of the source, and computes the rest of it. It returns nil if a trigger skips the row.
func (s *stageRunner) complete(ctx context.Context, row []value.Value) (_ []value.Value, err error) {
	if len(s.triggers) == 0 {
		return row, nil
	}
	if proceeds, err := s.fireBefore(ctx, versionsOf(s.change, row)); !proceeds {
		return nil, err
	}
	return s.runCompletion(ctx, row)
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

// runCompletion computes the rest of a row after its BEFORE triggers.
func (s *stageRunner) runCompletion(ctx context.Context, row []value.Value) ([]value.Value, error) {
	if s.completion != nil {
		return s.runFor(ctx, s.completion, row)
	}
	rows, err := s.st.session.engine.runner.ToStoredForm([][]value.Value{row})
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// report adds a row that has been written to the result.
func (s *stageRunner) report(ctx context.Context, row []value.Value, r *Result) (err error) {
	if s.returning != nil {
		if row, err = s.runFor(ctx, s.returning, row); err != nil {
			return err
		}
	}
	return r.addWritten(s.change, [][]value.Value{row})
}
