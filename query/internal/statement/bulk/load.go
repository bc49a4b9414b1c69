package bulk

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

const (
	// loadAge is how long the rows of a load are kept after its node last renewed it, and loadRenewal
	// how often the node does.
	loadAge     = 5 * time.Minute
	loadRenewal = time.Minute
	// mergeRows and mergeBytes bound the rows of other statements that a load copies to its own
	// rows, while the database's statements wait. If there are more, it copies its own rows to theirs.
	mergeRows  = 20_000
	mergeBytes = 16 << 20
	// publishPatience is how long a load waits for the other writers of its table. An INSERT of PostgreSQL does not wait for them, so
	// afterwards it copies its rows to theirs too.
	publishPatience = time.Second
)

// A Load writes the rows of a statement into an empty table: in separate transactions, several at a time, under a table number that no
// query reads yet. The rows appear at once when Publish returns.
type Load struct {
	runner *runner.Runner
	db     *catalogcache.Database
	target *catalog.Table
	Rows   *Writer // the writer of the statement that adds rows
	cancel context.CancelFunc
	idle   chan struct{} // closed when renewLoop has returned
	ended  bool
}

// IsLoadable reports whether the definition of a table permits a load. Foreign keys, exclusion constraints, triggers,
// a move or an index backfill rule it out.
func IsLoadable(t *catalog.Table) bool {
	return t.Moving == nil && len(t.ForeignKeys)+len(t.Triggers) == 0 && !t.HasExclusions() && !hasIndexBackfill(t) && shortcut.BulkLoad.On()
}

// CanLoad reports whether a statement that writes many rows into a table can be a load: the table must be loadable and empty.
func CanLoad(ctx context.Context, r *runner.Runner, t *catalog.Table) (bool, error) {
	if !IsLoadable(t) {
		return false, nil
	}
	found := false
	err := r.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		found, err = rowwriter.HasRows(ctx, tx, t)
		return err
	})
	return shortcut.BulkLoad.Count(!found), err
}

// hasIndexBackfill reports whether an index of a table is being built.
func hasIndexBackfill(t *catalog.Table) bool {
	return slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Filling })
}

// Begin records a bulk load of t in the catalog, creates its writer, and starts renewLoop in a goroutine. The caller must call Publish
// or Abandon.
func Begin(ctx context.Context, r *runner.Runner, db *catalogcache.Database, t *catalog.Table, sql string) (*Load, error) {
	l := &Load{runner: r, db: db}
	err := db.Change(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		current, err := tableForLoad(schema, t)
		if err == nil {
			schema, err = schema.Reserve(ctx, tx, 1)
		}
		if err == nil {
			l.target, err = schema.BeginLoad(tx, current, l.runner.Client.ClusterTime().Add(loadAge))
		}
		return err
	})
	if err != nil {
		return nil, runner.ErrOfPreparation(ctx, err)
	}
	l.start(ctx, sql)
	return l, nil
}

// start creates the writer of a load that the catalog has, and starts renewLoop in a goroutine.
func (l *Load) start(ctx context.Context, sql string) {
	l.BeginRows(ctx, sql)
	l.idle = make(chan struct{})
	ctx, l.cancel = context.WithCancel(context.WithoutCancel(ctx)) // in a transaction block, a load outlives its statement
	go l.renewLoop(account.Without(ctx))
}

// errStale ends the transaction that publishes a load if the rows from which the load was computed have changed.
var errStale = errors.New("the source rows of a bulk load have changed")

// tableForLoad returns the current table. It fails if the table has changed so that the rows no longer
// fit.
func tableForLoad(schema *catalog.Schema, planned *catalog.Table) (*catalog.Table, error) {
	if current := schema.Table(planned.QualifiedName()); current != nil && catalog.SameDefinition(current, planned) {
		return current, nil
	}
	return nil, sqlstate.New(sqlstate.ObjectInUse, "table %q was changed while rows were written into it", planned.Name)
}

// renewLoop extends the load's expiry every loadRenewal until ctx ends, so that its rows are not removed.
func (l *Load) renewLoop(ctx context.Context) {
	defer close(l.idle)
	for {
		select {
		case <-time.After(loadRenewal):
		case <-ctx.Done():
			return
		}
		// If this fails for loadAge, the next transaction of the load fails too.
		_ = l.setExpiry(ctx, l.runner.Client.ClusterTime().Add(loadAge))
	}
}

// setExpiry sets the time after which the rows of the load are removed. It fails if they have expired already.
func (l *Load) setExpiry(ctx context.Context, until time.Time) error {
	return l.runner.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		if err := catalog.HoldLoad(ctx, tx, l.target); err != nil {
			return err
		}
		return catalog.ExtendLoad(tx, l.target, until)
	})
}

// BeginRows creates the writer for the rows of one statement. Several statements of a transaction can add to one load.
func (l *Load) BeginRows(ctx context.Context, sql string) {
	l.Rows = NewWriter(ctx, l.runner, sql, l.target, Target{Hold: func(ctx context.Context, tx *txn.Tx) error { return catalog.HoldLoad(ctx, tx, l.target) }})
}

// Publish waits for the writes, and makes all rows visible at once. Rows that other transactions have written to the table meanwhile
// stay. If there are many of those, it copies the load's rows into the table in one transaction instead of replacing the table. reads
// is the transaction that read the data for the rows; it may be nil.
func (l *Load) Publish(ctx context.Context, reads *txn.Tx) error {
	if err := l.Rows.Finish(); err != nil {
		return err
	}
	if done, err := publishAll(ctx, []*Load{l}, reads); done || err != nil {
		return err
	}
	// Another load of the same table may have published first, for example.
	var stale error
	err := l.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
		if err := dependOn(ctx, tx, reads, &stale); err != nil {
			return err
		}
		return l.copyInto(ctx, tx)
	})
	return cmp.Or(stale, err)
}

// dependOn makes tx fail if a row in the read set of the transaction reads changes before tx commits. reads may be nil. If one has
// changed already, dependOn returns errStale, which ends tx, and sets stale to the error that makes the statement run again.
func dependOn(ctx context.Context, tx, reads *txn.Tx, stale *error) error {
	if *stale = nil; reads == nil {
		return nil
	}
	err := tx.DependOn(ctx, reads)
	var aborted *txn.AbortedError
	if errors.As(err, &aborted) && aborted.Txn == reads.ID().Key {
		*stale = err
		return errStale
	}
	return err
}

// publishAll replaces the tables by the rows of the loads, and copies the few rows that other transactions have written meanwhile. It
// fails if a row in the read set of the transaction reads has changed; reads may be nil. It returns false, and changes nothing, if
// others have written many rows to one of the tables, or keep writing. ctx must have the tablelock.Holder of the loading transaction.
func publishAll(ctx context.Context, loads []*Load, reads *txn.Tx) (done bool, err error) {
	var stale error
	db := loads[0].db
	publish := func(tx *txn.Tx, schema *catalog.Schema) (err error) {
		if err := dependOn(ctx, tx, reads, &stale); err != nil {
			return err
		}
		for _, l := range loads {
			current, err := tableForLoad(schema, l.target)
			if err != nil {
				return err
			}
			if done, err = hasFewRows(ctx, tx, current); err != nil || !done {
				return err
			}
		}
		for _, l := range loads {
			current := schema.Table(l.target.QualifiedName())
			err := catalog.HoldLoad(ctx, tx, l.target)
			if err == nil {
				err = rowwriter.New(l.runner).CopyTable(ctx, tx, tx, current, l.target)
			}
			if err == nil {
				schema, err = schema.EndLoad(tx, current, l.target)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	err = db.Locks.Holding(ctx, func(ctx context.Context, h *tablelock.Holder) error {
		if locked, err := lockTables(ctx, h, loads); !locked {
			return err
		}
		return db.Alter(ctx, publish)
	})
	if errors.Is(err, errStale) {
		return false, stale // runs the whole statement again
	}
	if err != nil || !done {
		return false, err
	}
	for _, l := range loads {
		l.ended = true
		l.stopRenewal()
	}
	loads[0].runner.RemoveDropped(ctx)
	return true, nil
}

// lockTables locks the tables of some loads, unless others write to them for publishPatience. It does not queue for the locks, because a
// second load of a table would do the same, and the two would be in a deadlock.
func lockTables(ctx context.Context, h *tablelock.Holder, loads []*Load) (locked bool, err error) {
	var tables []tablelock.Request
	for _, l := range loads {
		tables = append(tables, tablelock.Of(l.target, lock.TableExclusive))
	}
	for pause := time.Millisecond; pause < publishPatience && err == nil; pause *= 2 {
		if _, err = h.Lock(ctx, tables, true); sqlstate.Of(err) != sqlstate.LockNotAvailable {
			return err == nil, err
		}
		err = runner.Sleep(ctx, pause)
	}
	return false, err
}

// copyInto writes the rows of a load to the current table in a transaction.
func (l *Load) copyInto(ctx context.Context, tx *txn.Tx) error {
	schema, err := l.db.SchemaFor(ctx, tx)
	if err != nil {
		return err
	}
	current, err := tableForLoad(schema, l.target)
	if err != nil {
		return err
	}
	if err := catalog.HoldTableVersion(tx, current); err != nil {
		return err
	}
	reader, err := l.runner.Client.Begin(ctx, txn.TxOptions{ReadOnly: true}) // later than tx, which may be too old to see the rows
	if err != nil {
		return err
	}
	defer reader.Rollback(ctx)
	if err := rowwriter.New(l.runner).CopyTable(ctx, reader, tx, l.target, current); err != nil {
		return err
	}
	return l.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error { // checks that no rows were removed meanwhile
		return catalog.HoldLoad(ctx, tx, l.target)
	})
}

// A Source passes the rows of an INSERT to the writer of a load.
type Source func(*Writer) error

// Insert writes and publishes the rows of an INSERT as a bulk load. tx has read them.
func Insert(ctx context.Context, r *runner.Runner, db *catalogcache.Database, sql string, tx *txn.Tx, t *catalog.Table, rows Source) (err error) {
	l, err := Begin(ctx, r, db, t, sql)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, l.Abandon(ctx)) }() // also after a panic, which ends only the statement
	if err := rows(l.Rows); err != nil {
		return err
	}
	return l.Publish(ctx, tx)
}

// hasFewRows reports whether a table is within mergeRows and mergeBytes, so that a load can copy its rows and replace
// it.
func hasFewRows(ctx context.Context, tx *txn.Tx, t *catalog.Table) (bool, error) {
	n, bytes := 0, 0
	for rows, err := range rowwriter.ScanTable(ctx, tx, t) {
		if err != nil {
			return false, err
		}
		n, bytes = n+len(rows), bytes+rowwriter.StoredBytes(rows)
		if n > mergeRows || bytes > mergeBytes {
			return false, nil
		}
	}
	return true, nil
}

// stopRenewal ends renewLoop, and waits for it.
func (l *Load) stopRenewal() {
	l.cancel()
	<-l.idle
}

// Abandon stops a load's renewal, waits for its writes in flight and removes its rows, unless the load has replaced its table.
// It returns the first error of those writes. It can be called twice.
func (l *Load) Abandon(ctx context.Context) error {
	if l.ended {
		return nil
	}
	l.ended = true
	l.stopRenewal()
	err := l.Rows.Abort()
	ctx, cancel := runner.WithUndoTimeout(ctx)
	defer cancel()
	if l.setExpiry(ctx, time.Time{}) == nil { // otherwise they are removed after loadAge
		l.runner.RemoveDropped(ctx)
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
