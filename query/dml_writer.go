package query

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/statement/bulk"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A writer changes the rows of one table, for INSERT, UPDATE, DELETE, MERGE and COPY. writeRows has the steps of a row. This file has
// what concerns all rows: their old versions are locked before the first is stored, and their foreign keys and AFTER triggers are queued
// after the last.
//
// Without a command nothing can watch single rows, so they take the steps in batches, and are stored at once. With a command a row is
// pending after its checks, and is stored when another statement could see it. A MERGE stores its checked rows by their action.
//
// The writer is no package of its own: it needs about twenty operations of the session, for stages, triggers, foreign keys and loads.
type writer struct {
	stageRunner
	schema  *catalog.Schema
	command *command // may be nil
	result  *Result  // nil for the deletions of rows that move
	events  rowEvents
	router  *router      // nil unless the table is that of a family
	member  *member      // nil unless its rows come from a router
	upsert  *upsert      // nil without ON CONFLICT
	load    *bulk.Writer // nil unless a bulk load stores the rows

	pending *rowwriter.ChangedRows // nil until the first
	seen    map[string]bool        // the keys of the old rows so far, if the source can repeat them
	passed  int                    // for checkMerged: how many rows have passed their checks
	// hasRowLocks and hasKeyLocks tell whether all old rows are locked, and the unique keys that they lose.
	hasRowLocks, hasKeyLocks bool
	isMember                 bool // it belongs to a router
	isCopy                   bool // each message of the client has its own context, which pending rows outlive
}

// planned returns the stages of the change that has computed the writer's rows.
func (w *writer) planned() *stageRunner {
	if w.member != nil {
		return w.member.plan
	}
	return &w.stageRunner
}

// namedTable returns the table that the statement names.
func (w *writer) namedTable() *catalog.Table {
	if w.router != nil {
		return w.router.family.Parent
	}
	return w.change.Table
}

// newVersionAt returns the first column of the new version in a row of the writer's change.
func (w *writer) newVersionAt() int {
	if w.change.Old {
		return len(w.change.Table.Columns)
	}
	return 0
}

// keepsPending reports whether checked rows wait for flush.
func (w *writer) keepsPending() bool { return w.command != nil || w.change.Merges != nil }

// initEvents prepares the queue of stored rows. references is true if the table has foreign keys, or others refer to it.
func (w *writer) initEvents(references bool) {
	w.events = rowEvents{table: w.change.Table, position: -1}
	switch {
	case !references && !w.change.Table.HasExclusions():
	case w.command != nil:
		w.events.foreign = w.command.foreignKeys()
	default:
		w.events.foreign = w.st.foreignKeyChecker(w.tx, w.schema, w.now)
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
	if rows.More == nil && st.planned != nil {
		if err := st.releaseUnused(ctx, w.tx, rows.Rows); err != nil {
			return err
		}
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
	case isLarge:
		if isLoaded, err := w.loadAll(ctx, rows); isLoaded || err != nil {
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
			err = w.writeRow(ctx, chunk[i:i+1])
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
	if w.router == nil && w.change.Old && !w.change.Once && w.isRepeated(row) {
		return nil
	}
	return w.writeRow(ctx, [][]value.Value{row})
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

// addPending keeps a checked row for flush.
func (w *writer) addPending(ctx context.Context, row []value.Value) error {
	if w.pending == nil {
		if w.isCopy {
			ctx = context.WithoutCancel(ctx)
		}
		w.pending = rowwriter.NewChangedRows(ctx, w.st.session.engine.runner, nil)
	}
	n := binder.StoredColumns(w.change)
	row = row[:n:n]
	if w.change.Returns { // the values of RETURNING follow it in memory, and are not counted
		row = slices.Clone(row)
	}
	return w.pending.Append(row, w.change.Rows.Columns[:n])
}

// withEarlierError returns the error of a pending row, which PostgreSQL would have met first, or else err.
func (w *writer) withEarlierError(ctx context.Context, err error) error {
	if w.command == nil || w.command.failedFlush || w.checksKeysLast || !followsEarlierErrors(ctx, err) {
		return err
	}
	if failure := w.command.flush(ctx, false); isErrorOfRow(failure) {
		return failure
	}
	return err
}

// followsEarlierErrors reports whether the statement would fail with err anyway, so that it may store the rows before for their errors.
func followsEarlierErrors(ctx context.Context, err error) bool {
	known, ok := errors.AsType[*sqlstate.Error](err)
	return ok && ctx.Err() == nil && known.Code != sqlstate.SerializationFailure
}

// isErrorOfRow reports whether a row has broken a constraint, or was changed twice.
func isErrorOfRow(err error) bool {
	code := sqlstate.Of(err)
	return err != nil && (strings.HasPrefix(string(code), "23") || code == sqlstate.CardinalityViolation)
}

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
	c := w.change
	if !c.Once { // their repeats are gone
		c = new(*c)
		c.Once = true
	}
	return w.st.session.discloseRow(w.write(ctx, c, w.pending, last && w.st.kind != byForeignKey), c.Rows.Needs)
}

// write locks rows, stores them in the transaction, and queues their foreign keys and AFTER triggers. last is true if the statement writes no others.
func (w *writer) write(ctx context.Context, c *binder.Change, rows *rowwriter.ChangedRows, last bool) (err error) {
	if c.Merges != nil {
		return w.writeMerge(ctx, rows)
	}
	if err = w.lock(ctx, c, rows); err == nil {
		err = w.store(ctx, c, rows)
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

// lock takes the locks of the old rows that are still missing.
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

// store writes rows of one kind in the transaction, and counts them. Pending rows have taken the other steps, and others take them now.
func (w *writer) store(ctx context.Context, c *binder.Change, rows *rowwriter.ChangedRows) error {
	var ahead *foreignKeys
	if w.command == nil && !w.isCopy { // otherwise a trigger or a later row may yet write the parents
		ahead = w.events.foreign
	}
	n := 0
	err := ahead.whileLockingParents(ctx, c, rows, func() error {
		store, err := w.st.session.engine.rows.OpenStore(ctx, w.tx, c, rows)
		if err != nil {
			return err
		}
		put := func(chunk [][]value.Value) error {
			n += len(chunk)
			if w.keepsPending() {
				_, err := store.Put(ctx, chunk)
				return err
			}
			return w.writeRows(ctx, &rowBatch{event: c.Event(), rows: chunk, own: chunk}, &store)
		}
		if w.checksKeysLast && w.command == nil { // the rows are the buffer of a COPY, which is checked as a whole
			return put(rows.Rows)
		}
		return rows.EachDistinctChunk(c, put)
	})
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
