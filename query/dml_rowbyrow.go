package query

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A change whose statement has a command takes each row through PostgreSQL's steps before the next: its expressions, its BEFORE triggers,
// generated columns and checks, the write, and RETURNING. Its plan is cut into stages for that: see binder.Stages. Unless the source calls
// volatile functions, nothing can tell when its rows are computed, so it runs vectorized and to its end first.

// changeStages are the steps of a change after its source.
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
	given  int           // the number of the former
}

func (st *statement) newStageRunner(tx *txn.Tx, c *binder.Change, stages changeStages, now value.Value) (stageRunner, error) {
	params, err := st.castArguments(st.argumentTypes(c), now)
	return stageRunner{changeStages: stages, st: st, tx: tx, change: c, now: now, params: slices.Clip(params), given: len(c.Rows.Params)}, err
}

// argumentTypes returns the types of the statement's own parameters in a plan of a change.
func (st *statement) argumentTypes(c *binder.Change) []value.Type {
	return c.Rows.Params[:min(len(st.args), len(c.Rows.Params))]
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
	s.params = append(s.params[:s.given], row...)
	return s.run(ctx, q, s.params)
}

// complete fires the BEFORE triggers for a row of the source, and computes the rest of it. It returns nil if a trigger skips the row.
func (s *stageRunner) complete(ctx context.Context, row []value.Value) (_ []value.Value, err error) {
	if len(s.triggers) == 0 {
		return row, nil
	}
	if s.firing == nil {
		if s.firing, err = s.st.command.loadTriggers(s.change.Table, s.triggers); err != nil {
			return nil, err
		}
	}
	versions := versionsOf(s.change, row)
	if proceeds, err := s.firing.fireBefore(ctx, versions); !proceeds || err != nil {
		return nil, err
	}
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

// A rowSink receives the rows of a change's source.
type rowSink interface {
	pendingRows
	// addAll takes all rows of the source, and add the next one.
	addAll(ctx context.Context, rows *rowwriter.ChangedRows) error
	add(ctx context.Context, row []value.Value) error
}

// changeRowByRow runs the change of a statement that has a command. It adds the row count and the RETURNING rows to r.
func (st *statement) changeRowByRow(ctx context.Context, p *compiled, now value.Value, r *Result) error {
	c, command := p.change, st.command
	st.session.cursors.NoteKeyChanges(c)
	if slices.ContainsFunc(command.pending, func(p pendingRows) bool { return p.changedTable().ID == c.Table.ID }) {
		if err := command.flush(ctx, false); err != nil { // the changes of a WITH clause must find each other's rows
			return err
		}
	}
	sink, err := st.newRowSink(ctx, p, now, r)
	if err != nil {
		return err
	}
	if command.pending = append(command.pending, sink); c.Returns {
		st.spoolReturned(r)
	}
	if err := st.feed(ctx, p, sink, now); err != nil {
		return command.withEarlierError(ctx, err)
	}
	if command.hasParts {
		return nil
	}
	return command.finish(ctx, st)
}

// newRowSink returns the sink for the rows of a plan.
func (st *statement) newRowSink(ctx context.Context, p *compiled, now value.Value, r *Result) (rowSink, error) {
	events := st.command.queueRowTriggers(ctx, p.change, p.references)
	if p.change.Conflict != nil {
		return st.newUpsert(st.command.tx, p, now, r, events)
	}
	stages, err := st.newStageRunner(st.command.tx, p.change, p.stages, now)
	return &rowChange{stageRunner: &stages, command: st.command, result: r, events: events, rows: rowwriter.NewChangedRows(ctx, st.session.engine.runner, nil)}, err
}

// feed runs the source of a change, and passes its rows to a sink.
func (st *statement) feed(ctx context.Context, p *compiled, sink rowSink, now value.Value) error {
	interleaved, spool := p.query.calls&plan.CallsWriter != 0, st.spool
	if interleaved {
		st.spool, st.eachRow = nil, func(row []value.Value) error {
			rows, err := st.session.engine.runner.ToStoredForm([][]value.Value{row})
			if err != nil {
				return err
			}
			return sink.add(ctx, rows[0])
		}
	}
	rows, err := st.runQuery(ctx, st.command.tx, p.query, now)
	if spool == nil {
		spool = rowwriter.NewChangedRows(ctx, st.session.engine.runner, nil)
	}
	if spool.Rows = rows; err == nil && p.change.Old && p.change.Merges == nil && !st.command.hasParts && !interleaved { // the next try may lock them
		st.session.running.matched, st.session.running.matchedBy = spool, p.change
	} else {
		defer spool.Close()
	}
	var foreign *foreignKeys
	if p.references {
		foreign = st.command.foreignKeys()
	}
	if p.query.calls != 0 { // its functions may have locked the same rows
		st.changes.Tentative = nil
	}
	if err == nil {
		err = st.prepareLocks(ctx, st.command.tx, p.change, spool, foreign)
	}
	if err != nil {
		return err
	}
	return sink.addAll(ctx, spool)
}

// withEarlierError returns the error of a pending row, which PostgreSQL would have met first, or else err.
func (c *command) withEarlierError(ctx context.Context, err error) error {
	if known, ok := errors.AsType[*sqlstate.Error](err); !ok || ctx.Err() != nil || known.Code == sqlstate.SerializationFailure || c.failedFlush {
		return err
	}
	if earlier, ok := errors.AsType[*sqlstate.Error](c.flush(ctx, false)); ok && strings.HasPrefix(string(earlier.Code), "23") {
		return earlier
	}
	return err
}

// A rowChange is the sink of an INSERT without ON CONFLICT, an UPDATE, a DELETE or a MERGE.
type rowChange struct {
	*stageRunner
	command *command
	result  *Result
	events  *rowEvents
	rows    *rowwriter.ChangedRows // the pending ones
	seen    map[string]bool        // the keys of the old rows so far, if the source can repeat them
	// hasRowLocks and hasKeyLocks tell whether the old rows are locked, and the unique keys that they lose.
	hasRowLocks, hasKeyLocks bool
}

func (w *rowChange) changedTable() *catalog.Table { return w.change.Table }

func (w *rowChange) close() { w.rows.Close() }

// addAll locks the old rows before any trigger sees them.
func (w *rowChange) addAll(ctx context.Context, rows *rowwriter.ChangedRows) error {
	c, each := w.change, rows.EachChunk
	if c.Merges == nil && w.seen == nil && !rows.IsEmpty() {
		each = func(visit func([][]value.Value) error) error { return rows.EachDistinctChunk(c, visit) }
		if w.hasRowLocks, w.hasKeyLocks = true, len(w.triggers) == 0; c.Old && locksRows(ctx, w.tx) {
			keys := rowwriter.RemovedKeys(ctx, w.tx, c)
			if !w.hasKeyLocks { // a trigger can change the new row
				keys = nil
			}
			if err := rows.Lock(ctx, w.tx, c, keys); err != nil {
				return err
			}
		}
	}
	return each(func(chunk [][]value.Value) (err error) {
		for i := 0; err == nil && i < len(chunk); i++ {
			err = w.changeRow(ctx, chunk[i])
		}
		return err
	})
}

func (w *rowChange) add(ctx context.Context, row []value.Value) error {
	if c := w.change; c.Old && !c.Once && c.Merges == nil {
		key := c.Table.RowKey(row)
		if w.seen[key] {
			return nil
		}
		if w.seen == nil {
			w.seen = map[string]bool{}
		}
		w.seen[key] = true
	}
	return w.changeRow(ctx, row)
}

// changeRow takes a row of the source through the other stages.
func (w *rowChange) changeRow(ctx context.Context, row []value.Value) (err error) {
	c, old := w.change, versionsOf(w.change, row).before
	if current, err := w.isCurrent(ctx, old); !current || err != nil {
		return err
	}
	if len(w.triggers) > 0 {
		if row, err = w.complete(ctx, row); row == nil || err != nil {
			return err
		}
		if current, err := w.isCurrent(ctx, old); !current || err != nil {
			return err
		}
	}
	width := len(c.Rows.Columns)
	if c.Merges == nil {
		width -= c.Returned
		w.command.session.observed.changes.Add(c.Table, string(c.Event()), 1)
	}
	if err := w.rows.Append(row[:width:width], c.Rows.Columns[:width]); err != nil {
		return err
	}
	return w.report(ctx, row, w.result)
}

// isCurrent reports whether the version of a row that the source has read is still the latest, or is nil. It is not if another part of
// the statement has changed the row, which then stays as that has left it. If a function or a trigger has, the statement fails: either
// change would silently undo the other.
func (w *rowChange) isCurrent(ctx context.Context, old []value.Value) (bool, error) {
	if old == nil {
		return true, nil
	}
	t := w.change.Table
	key := t.RowKey(old)
	last, exact := w.tx.LastWrite(key)
	switch {
	case last < w.command.number:
		return true, nil
	case !exact:
		if same, err := rowwriter.HasRow(ctx, w.tx, t, key, old); same || err != nil {
			return same, err
		}
	case last == w.command.number && w.change.Merges != nil:
		return false, errMergedTwice()
	case last == w.command.number:
		return false, nil
	}
	return false, errChangedByTrigger(w.change.New)
}

func errChangedByTrigger(updates bool) error {
	verb := "deleted"
	if updates {
		verb = "updated"
	}
	return sqlstate.New(triggeredDataChange, "tuple to be %s was already modified by an operation triggered by the current command", verb).
		With("", "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")
}

const triggeredDataChange sqlstate.Code = "27000"

func (w *rowChange) flush(ctx context.Context, last bool) error {
	if w.rows.IsEmpty() {
		return nil
	}
	defer w.rows.Reset()
	s, c := w.command.session, *w.change
	if c.Once = true; c.Merges != nil {
		_, err := s.writeMerge(ctx, w.tx, &c, w.rows, w.events.foreign)
		return err
	}
	err := w.lock(ctx)
	if err == nil {
		err = s.engine.rows.ApplyChange(ctx, w.tx, &c, w.rows, ignoreWritten)
	}
	if err != nil {
		return s.discloseRow(err, c.Rows.Needs)
	}
	return w.events.addAll(ctx, &c, w.rows, last && !w.command.isAction)
}

// lock takes the locks on the pending rows that addAll has not taken.
func (w *rowChange) lock(ctx context.Context) error {
	c := w.change
	if !c.Old || w.hasKeyLocks || !locksRows(ctx, w.tx) {
		return nil
	}
	keys := rowwriter.RemovedKeys(ctx, w.tx, c)
	switch {
	case !w.hasRowLocks:
		return w.rows.Lock(ctx, w.tx, c, keys)
	case keys != nil:
		return w.rows.LockKeys(ctx, w.tx, lock.KeyExclusive, keys)
	}
	return nil
}
