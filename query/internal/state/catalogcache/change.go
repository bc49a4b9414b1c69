package catalogcache

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A ChangeFunc changes the catalog in a transaction that sees schema. It may be called several times.
type ChangeFunc = func(tx *txn.Tx, schema *catalog.Schema) error

// Change runs fn in a transaction of its own, and commits it. It first waits for the locks that the changes of fn need. If fn only adds
// objects, other nodes may keep using a lease of the old schema.
func (d *Database) Change(ctx context.Context, fn ChangeFunc) error { return d.change(ctx, fn, false) }

// Alter is Change that commits only when no statement uses a lease of the old schema any more, even if fn only adds objects.
func (d *Database) Alter(ctx context.Context, fn ChangeFunc) error { return d.change(ctx, fn, true) }

func (d *Database) change(ctx context.Context, fn ChangeFunc, endsLeases bool) error {
	if _, err := d.cluster.CreateDirectory(ctx); err != nil {
		return err
	}
	return d.Locks.Holding(ctx, func(ctx context.Context, h *tablelock.Holder) error {
		for mark, hasTables := h.Tx.MarkLocks(), false; ; {
			c := directChange{db: d, holder: h, endsLeases: endsLeases}
			err := c.commit(ctx, fn)
			if !errors.Is(err, tablelock.ErrBusy) {
				return err
			}
			// Not under the lock of the schema, which the holders of these locks need in order to commit.
			switch {
			case len(c.tables) > 0:
				hasTables = true
				_, err = h.Lock(ctx, c.tables, false)
			case hasTables: // writers need not wait for the holder of a name, nor that for the table's writers
				if err = h.Tx.ReleaseLocks(ctx, mark); err == nil {
					err = c.lockNames(ctx, false)
				}
				err = cmp.Or(err, h.Tx.ReleaseLocks(ctx, mark))
			default:
				err = c.lockNames(ctx, false)
			}
			if err != nil {
				return err
			}
		}
	})
}

// A directChange is one attempt of Database.Change.
type directChange struct {
	db         *Database
	holder     *tablelock.Holder
	endsLeases bool

	barrier *catalog.LeaseBarrier // nil while the catalog is open
	// The locks that the change needs.
	tables                   []tablelock.Request
	roles, exclusive, shared []string
}

// commit runs fn under the lock of the schema, and commits. It fails with tablelock.ErrBusy if it would have to wait for other locks.
func (c *directChange) commit(ctx context.Context, fn ChangeFunc) error {
	d := c.db
	var next *catalog.Schema // which this node would otherwise read from another one
	err := d.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error {
		log := &catalogedit.Log{Direct: true}
		committed, schema, err := d.lockSchema(ctx, tx, log)
		reopened := c.barrier != nil
		if err == nil && reopened { // before fn, which may replace the whole catalog
			err = c.reopenCatalog(ctx, tx)
		}
		if err == nil {
			err = fn(tx, schema)
		}
		if err == nil {
			err = c.tryLocks(ctx, committed, log)
		}
		if err == nil && !d.runner.IsSingleNode() {
			next, err = committed.AfterCommit(ctx, tx, log)
		}
		if err != nil || reopened || !d.Root().ChangesDefinitions(tx) && !(c.endsLeases && tx.Wrote("", "")) {
			return err
		}
		return c.closeCatalog(ctx, tx)
	})
	if err == nil && next != nil {
		d.remember(next)
	}
	switch {
	case err == nil && c.barrier == nil:
		d.endOwnLease(ctx)
	case err != nil && c.barrier != nil:
		return errors.Join(err, d.cluster.removeBarrier(ctx, c.barrier))
	}
	return err
}

// tryLocks takes the locks of some changes if that needs no wait. Table locks must be older than the transaction, which has read the rows.
func (c *directChange) tryLocks(ctx context.Context, committed *catalog.Schema, log *catalogedit.Log) error {
	changed, err := committed.WithEdits(log)
	if err != nil {
		return err
	}
	if c.roles, err = roleLocks(c.holder.Tx, log.Edits); err != nil {
		return err
	}
	c.exclusive, c.shared = changed.NameLocks(committed, log.Edits)
	if c.tables = c.holder.Lacks(log.TableLocks); len(c.tables) > 0 {
		return tablelock.ErrBusy
	}
	return c.lockNames(ctx, true)
}

// lockNames takes the locks of the change on roles and names.
func (c *directChange) lockNames(ctx context.Context, noWait bool) error {
	err := lockRoles(ctx, c.holder, c.roles, noWait)
	if err == nil {
		_, err = c.holder.LockNames(ctx, c.exclusive, c.shared, noWait)
	}
	return err
}

// closeCatalog ends the leases of the schema, and calls reopenCatalog.
func (c *directChange) closeCatalog(ctx context.Context, tx *txn.Tx) (err error) {
	d := c.db
	c.barrier, err = d.cluster.closeCatalog(ctx, d.Root(), d.Root().Subject())
	if err != nil {
		return err
	}
	return c.reopenCatalog(ctx, tx)
}

// reopenCatalog makes the commit of tx remove the barrier.
func (c *directChange) reopenCatalog(ctx context.Context, tx *txn.Tx) error {
	if err := c.barrier.Lock(ctx, tx); err != nil {
		return err
	}
	return ReopenCatalog(ctx, tx, c.barrier)
}

// lockSchema makes other changes of the schema wait for tx. It returns the latest schema, and the same for changes that go to a direct log.
func (d *Database) lockSchema(ctx context.Context, tx *txn.Tx, log *catalogedit.Log) (committed, schema *catalog.Schema, err error) {
	if err = lockwait.LockSchema(ctx, d.Root(), tx); err == nil {
		committed, err = d.SchemaFor(ctx, tx)
	}
	if err == nil {
		err = d.Root().HoldSchema(tx)
	}
	if err == nil {
		schema, err = committed.WithDirectEdits(ctx, tx, log)
	}
	return committed, schema, err
}

// endOwnLease ends this node's lease after a change, because a new function can be the better match for a call in the session's next
// statement.
func (d *Database) endOwnLease(ctx context.Context) {
	var at hlc.Timestamp
	if tx, err := d.runner.Client.Begin(ctx, txn.TxOptions{ReadOnly: true}); err == nil {
		at = tx.At().Prev()
		tx.Rollback(ctx)
	}
	giveUpLease(&d.leases, at)
}

// abortWriters aborts the open transactions of some nodes that write or lock rows: see Database.HoldFence.
func (d *Database) abortWriters(ctx context.Context, nodes []txn.NodeID) error {
	root := d.Root()
	return d.cluster.WithClosedCatalog(ctx, root, root.Subject(), func(barrier *catalog.LeaseBarrier) error {
		return d.runner.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true}, func(tx *txn.Tx) error {
			err := ReopenCatalog(ctx, tx, barrier)
			for i := 0; err == nil && i < len(nodes); i++ {
				err = tx.Delete(fenceKey(root, nodes[i]))
			}
			return err
		})
	})
}

// commitChange commits a client's transaction that has changed the schema, when no statement uses a lease of the old one any more.
func (d *Database) commitChange(ctx context.Context, tx *txn.Tx) error {
	root := d.root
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

// DryRun runs a schema change and rolls it back, to find its errors.
func (d *Database) DryRun(ctx context.Context, fn ChangeFunc) error {
	return d.runner.DryRun(ctx, func(tx *txn.Tx) error {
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
	for began := time.Now(); ; {
		tx, err := c.runner.Client.Begin(ctx, txn.TxOptions{ReadOnly: true})
		if err != nil {
			return err
		}
		at := tx.At()
		tx.Rollback(ctx)
		if due == 0 {
			if due, err = c.revokeLeases(ctx, subject, at, began); err != nil {
				return err
			}
			continue
		}
		if at > due {
			return nil // the last lease has expired, and no new one can begin
		}
		t := time.NewTimer(due.Sub(at) + time.Millisecond)
		wait := account.Begin(ctx)
		select {
		case <-t.C:
			wait.End(account.Locks)
		case <-ctx.Done():
			t.Stop()
			return ctx.Err()
		}
	}
}

// revokeLeases asks all nodes to give up their leases of a subject, whose lease barrier is below at. It returns the timestamp up to which
// statements may still use one. began is a moment before at was chosen.
func (c *Cluster) revokeLeases(ctx context.Context, subject string, at hlc.Timestamp, began time.Time) (hlc.Timestamp, error) {
	short, cancel := context.WithTimeout(ctx, c.leaseLength())
	defer cancel()
	until, err := c.runner.Client.AnnounceSubject(short, subject, at)
	switch {
	case until == InUse:
		return 0, ErrInUse
	case err == nil && !c.runner.MayMissRemovedNode(began, c.shortLeaseLength()+longLeaseExtension):
		return max(at, until), nil
	case ctx.Err() != nil:
		return 0, ctx.Err()
	}
	length, err := c.longestLease(ctx)
	return max(at.Add(length), until), runner.ErrOfPreparation(ctx, err)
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
