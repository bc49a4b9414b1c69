package catalogcache

import (
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/runner"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A ChangeFunc changes the catalog in a transaction that sees schema. It may be called several times.
type ChangeFunc = func(tx *txn.Tx, schema *catalog.Schema) error

// errOpenCatalog ends a change that turns out to need a closed catalog.
var errOpenCatalog = errors.New("catalogcache: the change alters a definition")

// Change runs fn in a transaction of its own, and commits it. It first waits for other transactions that change the schema. If fn only
// adds objects, other nodes may keep using a lease of the old schema. If it changes a definition, Change runs it again like Alter. If
// the database does not exist yet, Change is a dry run.
func (d *Database) Change(ctx context.Context, fn ChangeFunc) error {
	root := d.root.Load()
	if root == nil {
		return d.DryRun(ctx, fn)
	}
	var outdated []uint32
	err := d.change(ctx, root, func(tx *txn.Tx, schema *catalog.Schema) error {
		err := fn(tx, schema)
		if err == nil && root.ChangesDefinitions(tx) {
			outdated = schema.OutdatedTables(tx)
			return errOpenCatalog
		}
		return err
	})
	if errors.Is(err, errOpenCatalog) {
		return d.changeClosed(ctx, root, outdated, fn)
	}
	if err == nil {
		d.endOwnLease(ctx)
	}
	return err
}

// endOwnLease ends this node's lease after a change, because a new function can be the better match for a call in the session's next
// statement.
func (d *Database) endOwnLease(ctx context.Context) {
	var at hlc.Timestamp
	if tx, err := d.runner.Client.Begin(ctx, txn.TxOptions{ReadOnly: true}); err == nil {
		at = tx.At().Prev()
		tx.Rollback(ctx)
	}
	d.leases.giveUp(at)
}

// changeClosed runs a change when no statement uses a lease of the old schema any more. outdated are the tables whose writers it aborts.
func (d *Database) changeClosed(ctx context.Context, root *catalog.Root, outdated []uint32, fn ChangeFunc) error {
	if err := d.awaitWritersBriefly(ctx, outdated); err != nil {
		return err
	}
	return d.cluster.WithClosedCatalog(ctx, root, root.Subject(), func(barrier *catalog.LeaseBarrier) error {
		return d.change(ctx, root, func(tx *txn.Tx, schema *catalog.Schema) error {
			if err := ReopenCatalog(ctx, tx, barrier); err != nil {
				return err
			}
			return fn(tx, schema)
		})
	})
}

// change runs fn under the lock of the schema, and commits.
func (d *Database) change(ctx context.Context, root *catalog.Root, fn ChangeFunc) error {
	if _, err := d.cluster.CreateDirectory(ctx); err != nil {
		return err
	}
	return d.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error {
		if err := lockwait.LockSchema(ctx, root, tx); err != nil {
			return err
		}
		schema, err := d.SchemaFor(ctx, tx)
		if err == nil {
			err = root.HoldSchema(tx)
		}
		if err != nil {
			return err
		}
		return fn(tx, schema)
	})
}

// Alter is Change for existing objects. It runs fn twice: in a dry run to find errors, which need no wait, and again when no statement
// uses a lease of the old schema any more.
func (d *Database) Alter(ctx context.Context, fn ChangeFunc) error {
	var outdated []uint32
	if err := d.DryRun(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		err := fn(tx, schema)
		outdated = schema.OutdatedTables(tx)
		return err
	}); err != nil {
		return err
	}
	root := d.root.Load()
	if root == nil {
		return nil // there are no tables, so there is nothing to change
	}
	return d.changeClosed(ctx, root, outdated, fn)
}

// CommitChange commits a client's transaction that has changed the schema, when no statement uses a lease of the old one any more.
func (d *Database) CommitChange(ctx context.Context, tx *txn.Tx) error {
	root := d.root.Load()
	return d.cluster.WithClosedCatalog(ctx, root, root.Subject(), func(barrier *catalog.LeaseBarrier) error {
		err := barrier.Lock(ctx, tx)
		if err == nil {
			err = ReopenCatalog(ctx, tx, barrier)
		}
		if err != nil {
			tx.Rollback(ctx) // otherwise its lock would keep WithClosedCatalog from removing the lease barrier
			return err
		}
		return tx.Finish(ctx)
	})
}

// CommitTableVersions commits a client's transaction that has called catalog.ChangeTableVersion, when no lease vouches for the old
// versions any more. Unlike CommitChange it does not move the transaction's snapshot, which could abort it. So the transaction
// cannot remove the lease barrier. Instead limit gets the latest timestamp at which it may commit, for its txn.Lease.
func (d *Database) CommitTableVersions(ctx context.Context, tx *txn.Tx, limit func(hlc.Timestamp)) error {
	root := d.root.Load()
	barrier, err := d.cluster.closeCatalog(ctx, root, root.Subject())
	if err != nil {
		return err
	}
	limit(barrier.At.Add(maxBarrierAge).Prev())
	if err = tx.Finish(ctx); !runner.IsAmbiguous(err) {
		_ = d.cluster.removeBarrier(ctx, barrier) // otherwise it expires
	}
	return err
}

// DryRun runs a schema change and rolls it back, to find errors before the catalog is closed.
func (d *Database) DryRun(ctx context.Context, fn ChangeFunc) error {
	return d.runner.DryRun(ctx, func(tx *txn.Tx) error {
		if root := d.Root(); root != nil { // wait for transactions with DDL before the catalog is closed
			if err := lockwait.LockSchema(ctx, root, tx); err != nil {
				return err
			}
		}
		schema, err := d.SchemaFor(ctx, tx)
		if err != nil {
			return err
		}
		return fn(tx, schema)
	})
}

// WithClosedCatalog runs a change of the catalog below a root while no statement uses a lease of it. It
// closes the catalog, so that no new lease begins, and waits until all leases have ended. Then it calls
// change, which must call ReopenCatalog in the transaction that makes the change. subject identifies the leases that the
// nodes must end. If change fails, WithClosedCatalog reopens the catalog.
func (c *Cluster) WithClosedCatalog(ctx context.Context, root *catalog.Root, subject string, change func(barrier *catalog.LeaseBarrier) error) error {
	barrier, err := c.closeCatalog(ctx, root, subject)
	if err != nil {
		return err
	}
	if err = change(barrier); err != nil {
		return errors.Join(err, c.removeBarrier(ctx, barrier))
	}
	return nil
}

// closeCatalog writes a lease barrier, and waits until all leases of a subject have ended.
func (c *Cluster) closeCatalog(ctx context.Context, root *catalog.Root, subject string) (*catalog.LeaseBarrier, error) {
	var barrier catalog.LeaseBarrier
	err := c.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) (err error) {
		barrier, err = root.Close(tx, tx.At())
		return err
	})
	if err != nil {
		return nil, runner.ErrOfPreparation(ctx, err)
	}
	if err = c.endLeases(ctx, subject); err != nil {
		return nil, errors.Join(err, c.removeBarrier(ctx, &barrier))
	}
	return &barrier, nil
}

// removeBarrier reopens the catalog in a transaction of its own, even if ctx has ended.
func (c *Cluster) removeBarrier(ctx context.Context, barrier *catalog.LeaseBarrier) error {
	undo, cancel := runner.WithUndoTimeout(ctx)
	defer cancel()
	err := c.runner.Run(undo, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
		_, err := barrier.Remove(undo, tx)
		return err
	})
	return runner.ErrOfPreparation(ctx, err)
}

// ReopenCatalog removes a lease barrier in the transaction that makes the change.
func ReopenCatalog(ctx context.Context, tx *txn.Tx, c *catalog.LeaseBarrier) error {
	found, err := c.Remove(ctx, tx)
	if err == nil && !found {
		err = sqlstate.New(sqlstate.ObjectInUse, "the schema change took longer than %v", maxBarrierAge)
	}
	return err
}

// endLeases waits until all leases of a subject have ended. It asks the nodes to revoke them. If one
// does not answer, it waits until the lease expires. It fails if a node refuses.
func (c *Cluster) endLeases(ctx context.Context, subject string) error {
	var due hlc.Timestamp
	for {
		tx, err := c.runner.Client.Begin(ctx, txn.TxOptions{ReadOnly: true})
		if err != nil {
			return err
		}
		at := tx.At()
		tx.Rollback(ctx)
		if due == 0 {
			due = at.Add(c.runner.Client.MaxUncertainty() + leaseSlack)
			short, cancel := context.WithTimeout(ctx, due.Sub(at))
			until, err := c.runner.Client.AnnounceSubject(short, subject, at)
			if cancel(); until == InUse {
				return ErrInUse
			}
			if err == nil {
				due = max(at, until)
			}
			continue
		}
		if at > due {
			return nil // the last lease has expired, and no new one can begin
		}
		t := time.NewTimer(due.Sub(at) + time.Millisecond)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return ctx.Err()
		}
	}
}

// keptChanges is how many versions of the schema the log of changes has at least.
const keptChanges = 256

// TrimChanges shortens the log of changes, once in keptChanges versions.
func (d *Database) TrimChanges(ctx context.Context) (err error) {
	version, last := d.LastSchemaOrEmpty().Version, d.trimmed.Load()
	if version < last+keptChanges || !d.trimmed.CompareAndSwap(last, version) {
		return nil
	}
	for more := true; more && err == nil; {
		err = d.runner.Run(ctx, txn.TxOptions{Level: txn.Snapshot, Set: true}, func(tx *txn.Tx) (err error) {
			more, err = d.Root().TrimChanges(ctx, tx, version-keptChanges)
			return err
		})
	}
	return err
}
