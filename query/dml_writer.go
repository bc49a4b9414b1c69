package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A writer changes the rows of one table, for INSERT, UPDATE, DELETE, MERGE and COPY. Each row takes PostgreSQL's steps:
//
//  1. Its old version is locked.
//  2. Its BEFORE triggers fire, and its generated columns and checks are completed.
//  3. It is written, or its conflict is resolved.
//  4. The checks of its foreign keys and its AFTER triggers are queued.
//  5. RETURNING is computed.
//
// Without a command nothing can watch single rows. The source has then done steps 2 and 5, and all rows take the others together. With a
// command a row is pending after step 2, and is written when another statement could see it.
type writer struct {
	stageRunner
	command *command // may be nil
	result  *Result  // nil for COPY
	events  rowEvents
	router  *router // nil unless the table is that of a family
	upsert  *upsert // nil without ON CONFLICT

	pending *rowwriter.ChangedRows // nil until the first
	seen    map[string]bool        // the keys of the old rows so far, if the source can repeat them
	// hasRowLocks and hasKeyLocks tell whether all old rows are locked, and the unique keys that they lose.
	hasRowLocks, hasKeyLocks bool
	isMember                 bool // it belongs to a router
}

// initEvents prepares step 4. references is true if the table has foreign keys, or others refer to it.
func (w *writer) initEvents(schema *catalog.Schema, references bool) {
	w.events = rowEvents{table: w.change.Table, position: -1}
	switch {
	case !references && !w.change.Table.HasExclusions():
	case w.command != nil:
		w.events.foreign = w.command.foreignKeys()
	default:
		w.events.foreign = w.st.foreignKeyChecker(w.tx, schema, w.now)
	}
}

// join makes the command write some pending rows when they are needed, and fire the writer's AFTER triggers.
func (w *writer) join(ctx context.Context, rows pendingRows) error {
	c := w.command
	if slices.ContainsFunc(c.pending, func(p pendingRows) bool { return p.changedTable().ID == w.change.Table.ID }) {
		if err := c.flush(ctx, false); err != nil { // the changes of a WITH clause must find each other's rows
			return err
		}
	}
	c.queueRowTriggers(ctx, w.change, &w.events, w.isMember)
	c.pending = append(c.pending, rows)
	return nil
}

// boundReturned lets the destination bound the memory of the RETURNING rows.
func (w *writer) boundReturned() {
	if w.change.Returns && w.result.returning == nil {
		w.result.returning = w.st.to.returning(w.st.session)
	}
}

// addAll takes all rows of the source.
func (w *writer) addAll(ctx context.Context, rows *rowwriter.ChangedRows) (err error) {
	st, c, isLarge := w.st, w.change, rows.ExceedsChunk()
	st.session.grant.admitChunks(ctx, w.tx, rows)
	if err := st.releaseUnmatched(ctx, w.tx, rows); err != nil {
		return err
	}
	if isLarge {
		w.boundReturned()
		if f := w.events.foreign; f != nil { // it could not run again for a stale table once it has streamed writes
			if err := f.useRelated(ctx, c); err != nil {
				return err
			}
		}
	}
	switch {
	case w.upsert != nil:
		return w.upsert.addAll(ctx, rows)
	case w.command != nil:
		return w.addEach(ctx, rows)
	}
	if err := w.checkBounds(ctx, rows); err != nil {
		return err
	}
	if isLarge {
		if w.result.Changed, err = st.loadRows(ctx, w.tx, c, rows); w.result.Changed > 0 || err != nil {
			w.count(catalog.Insert, w.result.Changed)
			return err
		}
	}
	return w.write(ctx, c, rows, st.kind != byForeignKey)
}

// addEach locks the old rows before any trigger sees them, and then adds them one by one.
func (w *writer) addEach(ctx context.Context, rows *rowwriter.ChangedRows) error {
	c := w.change
	add := func(chunk [][]value.Value) (err error) {
		for i := 0; err == nil && i < len(chunk); i++ {
			err = w.add(ctx, chunk[i])
		}
		return err
	}
	if rows.IsEmpty() { // addNext may have got them, which leaves their locks to write
		return nil
	}
	if c.Table.IsView() {
		return rows.EachChunk(add)
	}
	if c.Old && locksRows(ctx, w.tx) {
		if err := rows.LockKeys(ctx, w.tx, rowwriter.RowMode(c), w.appendOldKey); err != nil {
			return err
		}
	}
	if c.Merges != nil || w.router != nil { // a deleted row needs a stronger lock
		return rows.EachChunk(add)
	}
	w.hasRowLocks = true
	if len(w.triggers) == 0 { // a trigger can change the keys of the new row
		if err := w.lock(ctx, c, rows); err != nil {
			return err
		}
		w.hasKeyLocks = true
	}
	return rows.EachDistinctChunk(c, add)
}

func (w *writer) appendOldKey(keys []string, row []value.Value) []string {
	if old := versionsOf(w.change, row).before; old != nil {
		return append(keys, binder.OldRowKey(w.change, old))
	}
	return keys
}

// addNext takes a row of a source that is still running.
func (w *writer) addNext(ctx context.Context, row []value.Value) error {
	stored, err := w.st.session.engine.runner.ToStoredForm([][]value.Value{row})
	if err != nil {
		return err
	}
	if w.router == nil && w.change.Old && !w.change.Once && w.isRepeated(stored[0]) {
		return nil
	}
	return w.add(ctx, stored[0])
}

// isRepeated reports whether the source has returned the old version of a row before.
func (w *writer) isRepeated(row []value.Value) bool {
	if w.change.Once && w.change.Merges == nil {
		return false
	}
	if w.seen == nil {
		w.seen = map[string]bool{}
	}
	n := len(w.seen)
	w.seen[binder.OldRowKey(w.change, row)] = true
	return len(w.seen) == n
}

// checkBounds returns an error if a change puts a row into a partition to which it does not belong. A router has checked its own.
func (w *writer) checkBounds(ctx context.Context, rows *rowwriter.ChangedRows) error {
	c := w.change
	if !c.Table.IsPartition() || !c.New || w.isMember {
		return nil
	}
	schema := w.st.planned.schema
	if c.Old && c.Merges == nil && !binder.MayLeaveBounds(schema, c.Table, c.Sets) {
		return nil
	}
	return rows.EachChunk(func(chunk [][]value.Value) (err error) {
		rowwriter.MarkReferences(c, chunk)
		for i := 0; err == nil && i < len(chunk); i++ {
			if next := versionsOf(c, chunk[i]).after; next != nil {
				err = rowwriter.CheckBounds(ctx, schema, c.Table, next)
			}
		}
		return err
	})
}

// add takes one row through steps 2 and 5, and leaves it pending.
func (w *writer) add(ctx context.Context, row []value.Value) (err error) {
	if w.router != nil {
		return w.router.add(ctx, row)
	}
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
	if w.upsert != nil {
		return w.upsert.proposeMany(ctx, [][]value.Value{row})
	}
	if c.Table.IsView() { // its triggers have made the change
		return w.report(ctx, row, w.result)
	}
	width := len(c.Rows.Columns)
	if c.Returns {
		width -= c.Returned
	}
	if w.pending == nil {
		w.pending = rowwriter.NewChangedRows(ctx, w.st.session.engine.runner, nil)
	}
	if err := w.pending.Append(row[:width:width], c.Rows.Columns[:width]); err != nil {
		return err
	}
	return w.report(ctx, row, w.result)
}

// isCurrent reports whether the version of a row that the source has read is still the latest, or is nil. It is not if another part of
// the statement has changed the row, which then stays as that has left it. If a function or a trigger has, the statement fails: either
// change would silently undo the other.
func (w *writer) isCurrent(ctx context.Context, old []value.Value) (bool, error) {
	if old == nil || w.change.Table.IsView() {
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

func (w *writer) changedTable() *catalog.Table { return w.change.Table }

func (w *writer) close() { w.pending.Close() }

// flush implements pendingRows.
func (w *writer) flush(ctx context.Context, last bool) error {
	if w.upsert != nil {
		return w.upsert.flush(ctx, last)
	}
	if w.pending == nil || w.pending.IsEmpty() {
		return nil
	}
	defer w.pending.Reset()
	if err := w.checkBounds(ctx, w.pending); err != nil {
		return err
	}
	distinct := *w.change
	distinct.Once = true
	return w.st.session.discloseRow(w.write(ctx, &distinct, w.pending, last && !w.command.isAction), distinct.Rows.Needs)
}

// write takes complete rows through steps 3 and 4. last is true if the statement writes no others.
func (w *writer) write(ctx context.Context, c *binder.Change, rows *rowwriter.ChangedRows, last bool) (err error) {
	if c.Merges != nil {
		return w.writeMerge(ctx, rows)
	}
	if err = w.lock(ctx, c, rows); err == nil {
		err = w.apply(ctx, c, rows)
	}
	if err != nil {
		return err
	}
	return w.events.addAll(ctx, c, rows, last)
}

// locksRows reports whether a change locks its old rows before it writes.
func locksRows(ctx context.Context, tx *txn.Tx) bool {
	return tx.PerStatement() || lockwait.HasTimeout(ctx)
}

// lock takes the locks of step 1 that are still missing.
func (w *writer) lock(ctx context.Context, c *binder.Change, rows *rowwriter.ChangedRows) error {
	if !c.Old || w.hasKeyLocks || !locksRows(ctx, w.tx) {
		return nil
	}
	keys := rowwriter.RemovedKeys(ctx, w.tx, c)
	switch {
	case !w.hasRowLocks:
		return rows.Lock(ctx, w.tx, c, keys)
	case keys != nil:
		return rows.LockKeys(ctx, w.tx, lock.KeyExclusive, keys)
	}
	return nil
}

// apply writes rows of one kind in the transaction, and counts them.
func (w *writer) apply(ctx context.Context, c *binder.Change, rows *rowwriter.ChangedRows) error {
	n, isBatch := 0, w.command == nil && w.result != nil
	written := func(c *binder.Change, chunk [][]value.Value) error {
		n += len(chunk)
		if !isBatch { // add has reported them
			return nil
		}
		return w.result.addWritten(c, chunk)
	}
	var ahead *foreignKeys
	if isBatch { // otherwise a trigger may yet write the parents
		ahead = w.events.foreign
	}
	err := ahead.whileLockingParents(ctx, c, rows, func() error { return w.st.session.engine.rows.ApplyChange(ctx, w.tx, c, rows, written) })
	if err == nil {
		w.count(c.Event(), n)
	}
	return err
}

// count adds rows to the statistics of the table.
func (w *writer) count(e catalog.Event, n int) {
	w.st.session.observed.changes.Add(w.change.Table, string(e), n)
}

// finish ends the statement: it writes what is pending, enforces the foreign keys and fires the AFTER triggers.
func (w *writer) finish(ctx context.Context) error {
	if w.command != nil {
		return w.command.finish(ctx, w.st)
	}
	if err := w.flush(ctx, true); err != nil {
		return err
	}
	return w.st.enforceForeignKeys(ctx, w.events.foreign)
}
