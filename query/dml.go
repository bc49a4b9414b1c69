package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/bulk"
	"github.com/phantomdb/phantomdb/query/internal/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// executeChange runs an INSERT, UPDATE, DELETE or MERGE that runs no other statement: it computes all rows, and then writes them. It adds
// the row count and the RETURNING rows to r. It locks the old rows first at READ COMMITTED or under lock_timeout. A large INSERT outside
// a transaction block may become a bulk load.
func (st *statement) executeChange(ctx context.Context, tx *txn.Tx, p *compiled, now value.Value, r *Result) error {
	rows, err := st.runQuery(ctx, tx, p.query, now)
	upsertRows := st.session.running.upsertRows
	if st.session.running.upsertRows = nil; upsertRows != nil {
		defer upsertRows.Close()
	}
	if err != nil {
		st.spool.Close()
		return err
	}
	c := p.change
	st.session.cursors.NoteKeyChanges(c)
	var foreign *foreignKeys
	if p.references && !st.truncates || st.foreign != nil {
		foreign = st.foreignKeyChecker(tx, p.schema, now)
	}
	if c.Conflict != nil {
		return st.executeUpsert(ctx, tx, p, rows, upsertRows, now, r, foreign)
	}
	changed := st.spool
	changed.Rows = rows
	if err := st.prepareLocks(ctx, tx, c, changed, foreign); err != nil {
		changed.Close()
		return err
	}
	if c.Merges != nil {
		defer changed.Close()
		if r.Changed, err = st.session.writeMerge(ctx, tx, c, changed, foreign); err != nil {
			return err
		}
		return st.enforceForeignKeys(ctx, foreign)
	}
	if c.Old { // the next try may lock them
		st.session.running.matched, st.session.running.matchedBy = changed, c
	} else {
		defer changed.Close()
	}
	if c.Old && locksRows(ctx, tx) {
		if err := changed.Lock(ctx, tx, c, rowwriter.RemovedKeys(ctx, tx, c)); err != nil {
			return err
		}
	}
	if changed.ExceedsChunk() {
		if r.Changed, err = st.loadRows(ctx, tx, c, changed); r.Changed > 0 || err != nil {
			st.session.observed.changes.Add(c.Table, p.command, r.Changed)
			return err
		}
		if c.Returns {
			st.spoolReturned(r)
		}
	}
	return st.writeChange(ctx, tx, p, changed, r, foreign)
}

// prepareLocks releases the rows that a change has locked in vain. If its rows are many, it locks the tables of its foreign keys, because it
// could not run again after it has streamed writes. foreign may be nil.
func (st *statement) prepareLocks(ctx context.Context, tx *txn.Tx, c *binder.Change, changed *rowwriter.ChangedRows, foreign *foreignKeys) error {
	st.session.admitChunks(ctx, tx, changed)
	if err := st.releaseUnmatched(ctx, tx, changed); err != nil || foreign == nil || !changed.ExceedsChunk() {
		return err
	}
	return foreign.useRelated(ctx, c)
}

// locksRows reports whether a change locks its old rows before it writes.
func locksRows(ctx context.Context, tx *txn.Tx) bool {
	return tx.PerStatement() || lockwait.HasTimeout(ctx)
}

// loadRows writes the many rows of a change by a bulk load, and returns their number. That is 0 if it cannot be one.
func (st *statement) loadRows(ctx context.Context, tx *txn.Tx, c *binder.Change, changed *rowwriter.ChangedRows) (int, error) {
	s := st.session
	if st.load != nil {
		return st.load(ctx, c.Table, changed)
	}
	onlyInserts := !c.Old && c.Returned == 0 && !c.Returns && !s.mailbox.HasPending() // so nothing is left to commit after the load
	if s.block.tx != nil || !onlyInserts {
		return 0, nil
	}
	if load, err := s.canBulkLoad(ctx, c.Table); !load || err != nil {
		return 0, err
	}
	if err := s.needsOrigin(); err != nil { // a load commits by transactions of its own
		return 0, err
	}
	n, err := bulk.Insert(s.holding(ctx, tx), s.engine.runner, s.db.Database, st.sql, tx, c.Table, changed)
	if err == nil {
		s.undo.endRetries()
	}
	return n, err
}

// writeChange writes rows in the transaction, and enforces foreign keys. foreign may be nil.
func (st *statement) writeChange(ctx context.Context, tx *txn.Tx, p *compiled, changed *rowwriter.ChangedRows, r *Result, foreign *foreignKeys) error {
	c := p.change
	err := foreign.whileLockingParents(ctx, c, changed, func() error { return st.session.engine.rows.ApplyChange(ctx, tx, c, changed, r.addWritten) })
	if err != nil {
		return err
	}
	if st.session.observed.changes.Add(c.Table, p.command, r.Changed); foreign == nil {
		return nil
	}
	if err := foreign.addWritten(ctx, c, changed, st.foreign == nil); err != nil {
		return err
	}
	return st.enforceForeignKeys(ctx, foreign)
}

// canBulkLoad reports whether a statement that writes many rows can be a load. The transaction must have written nothing except other
// loads, and have no savepoints. Before format 4 it must not have locked tables either, for which publishing the load would wait.
func (s *Session) canBulkLoad(ctx context.Context, t *catalog.Table) (bool, error) {
	if s.block.tx != nil && (s.block.has(lockedTables) || s.block.tx.Wrote("", "") || len(s.block.savepoints) > 0) || !s.isShared(t) {
		return false, nil
	}
	if slices.ContainsFunc(s.suspended, (*suspendedQuery).reads) { // a load has no command number, and may be written at any time
		return false, nil
	}
	return bulk.CanLoad(ctx, s.engine.runner, t)
}

// isShared reports whether other transactions see a table as the session does, and so can write rows for it.
func (s *Session) isShared(t *catalog.Table) bool {
	return !s.overlay.IsEditing() && !(s.overlay.HasTemporary() && catalog.IsTemporary(t.Namespace))
}

// writeMerge writes the rows of a MERGE as a DELETE, an UPDATE and an INSERT. In that order each can take the keys that the one before
// has freed. At READ COMMITTED or with a lock timeout it first locks the old rows. It queues the checks of foreign keys, and returns the
// number of rows. foreign may be nil.
func (s *Session) writeMerge(ctx context.Context, tx *txn.Tx, c *binder.Change, changed *rowwriter.ChangedRows, foreign *foreignKeys) (n int, _ error) {
	var held exec.Hold
	defer held.Release()
	byEvent, err := splitMerge(c, changed, &held)
	if err != nil {
		return 0, err
	}
	events := []catalog.Event{catalog.Delete, catalog.Update, catalog.Insert}
	part := func(e catalog.Event) (*binder.Change, *rowwriter.ChangedRows) {
		return &binder.Change{Table: c.Table, Old: e != catalog.Insert, New: e != catalog.Delete, Once: true}, rowwriter.NewChangedRows(ctx, s.engine.runner, byEvent[e])
	}
	for _, e := range events {
		if change, rows := part(e); change.Old && locksRows(ctx, tx) {
			if err := rows.Lock(ctx, tx, change, rowwriter.RemovedKeys(ctx, tx, change)); err != nil {
				return 0, err
			}
		}
	}
	for _, e := range events {
		change, rows := part(e)
		err := s.engine.rows.ApplyChange(ctx, tx, change, rows, ignoreWritten)
		if err == nil && foreign != nil {
			err = foreign.addWritten(ctx, change, rows, false)
		}
		if err != nil {
			return 0, err
		}
		s.observed.changes.Add(c.Table, string(e), len(rows.Rows))
		n += len(rows.Rows)
	}
	return n, nil
}

func ignoreWritten(*binder.Change, [][]value.Value) error { return nil }

func errMergedTwice() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "MERGE command cannot affect row a second time").
		With("", "Ensure that not more than one source row matches any one target row.")
}

// splitMerge groups the rows of a MERGE by their action, in memory, which held counts. An insert keeps only the new values, the others
// the old and the new ones. It returns an error if the statement affects a target row twice.
func splitMerge(c *binder.Change, changed *rowwriter.ChangedRows, held *exec.Hold) (map[catalog.Event][][]value.Value, error) {
	n, byEvent, seen := len(c.Table.Columns), map[catalog.Event][][]value.Value{}, map[string]bool{}
	kept := rowsource.Collector{Runner: changed.Runner, Held: held}
	return byEvent, changed.EachChunk(func(rows [][]value.Value) error {
		if err := kept.Reserve(rowsource.BoxedRowBytes(rows)); err != nil {
			return err
		}
		for _, row := range rows {
			e := c.Merges[row[2*n].Int()]
			if e == catalog.Insert {
				byEvent[e] = append(byEvent[e], row[n:2*n])
				continue
			}
			key := c.Table.RowKey(row[:n])
			if seen[key] {
				return errMergedTwice()
			}
			seen[key], byEvent[e] = true, append(byEvent[e], row[:2*n])
		}
		return nil
	})
}
