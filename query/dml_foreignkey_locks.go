package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A transaction that refers to a key locks it FOR KEY SHARE, with the request that looks it up. One that removes a key locks it FOR UPDATE,
// and at READ COMMITTED searches for referring rows at a later snapshot. At higher levels its snapshot stays, so its commit validates that
// search.

// useTable locks a table that a check or an action will use.
func (f *foreignKeys) useTable(ctx context.Context, t *catalog.Table, mode lock.Mode) error {
	if f.validates {
		return nil
	}
	stale, err := f.session.useTable(ctx, f.tx, f.plannedAt, txn.ObjectLock{Key: t.LockKey(), Mode: mode})
	if stale && err == nil && f.tx.PerStatement() { // other levels hold the versions of all related tables
		return txn.ErrStatementStale
	}
	return err
}

// useRelated locks all tables that the foreign keys of a change can use.
func (f *foreignKeys) useRelated(ctx context.Context, c *binder.Change) error {
	removes := c.Old && !c.KeepsKeys
	for _, t := range f.schema.Related(c.Table) {
		acts := func(k catalog.ForeignKey) bool {
			return k.OnDelete != catalog.NoAction || k.OnUpdate != catalog.NoAction
		}
		mode, isParent := lock.RowShare, func(k catalog.ForeignKey) bool { return k.References == t.QualifiedName() }
		if removes && slices.ContainsFunc(t.ForeignKeys, acts) {
			mode = lock.Add
		} else if !removes && !slices.ContainsFunc(c.Table.ForeignKeys, isParent) {
			continue
		}
		if err := f.useTable(ctx, t, mode); err != nil {
			return err
		}
	}
	return nil
}

// maxKeyShares is how many referenced keys a transaction locks, as leaseholders keep locks in memory. Beyond that it locks their tables in
// SHARE mode.
const maxKeyShares = 1 << 17

// lookUp reports which of the keys of some checks exist. It keeps others from removing those that new rows refer to.
func (f *foreignKeys) lookUp(ctx context.Context, checks []*foreignKeyCheck, keys []string) (exists []bool, err error) {
	read := func() (err error) {
		exists, err = f.tx.Exist(ctx, keys)
		return err
	}
	switch {
	case len(keys) == 0:
		return nil, nil
	case f.validates:
		err = read()
	case checks[0].event != keyReferenced: // the transaction has written the keys itself
		err = f.tx.ReadUnvalidated(read)
	case f.session.holder.KeyShares+len(keys) > maxKeyShares:
		err = f.readUnderShareLocks(ctx, checks, read)
	default:
		before := f.tx.Locks()
		err = lockwait.Await(ctx, func(ctx context.Context) (err error) {
			exists, err = f.tx.LockExisting(ctx, keys)
			return err
		})
		f.session.holder.KeyShares += f.tx.Locks() - before
	}
	return exists, err
}

// maxRowsLockedAhead bounds the rows of whileLockingParents. A saved round trip does not matter to more.
const maxRowsLockedAhead = 256

// whileLockingParents calls write, which writes the rows of a change. For an INSERT it locks the rows that they refer to in the round trip
// that checks their keys. f may be nil.
func (f *foreignKeys) whileLockingParents(ctx context.Context, c *binder.Change, changed *rowwriter.ChangedRows, write func() error) error {
	if f == nil || c.Old || len(c.Table.ForeignKeys) == 0 || changed.More != nil || len(changed.Rows) > shortcut.LocksAhead.Limit(maxRowsLockedAhead) {
		return write()
	}
	s := f.session
	if s.engine.runner.IsSingleNode() || s.engine.leadsAllRows() || s.holder.KeyShares > maxKeyShares/2 {
		return write()
	}
	var keys []string
	for i := range c.Table.ForeignKeys {
		k := &c.Table.ForeignKeys[i]
		check := foreignKeyCheck{Referrer: catalog.Referrer{ForeignKey: k, From: c.Table}, referenced: f.schema.Table(k.References)}
		isGenerated := func(i int) bool { return c.Table.Columns[i].Generated != "" }
		if f.isDeferred(check.Referrer) || k.References == c.Table.QualifiedName() || slices.ContainsFunc(k.Columns, isGenerated) { // write may make the key
			continue
		}
		if check.dependsOnZone() {
			continue
		}
		for _, row := range changed.Rows {
			if refers, _ := refersToRow(c.Table, k, row); refers { // the check reports the error
				keys = append(keys, check.referencedKey(pickColumns(row, k.Columns)))
			}
		}
	}
	before := f.tx.Locks()
	defer func() { s.holder.KeyShares += f.tx.Locks() - before }()
	return f.tx.WhileLockingExisting(ctx, slices.DeleteFunc(keys, func(key string) bool { return key == "" }), write)
}

// readUnderShareLocks calls read when no other transaction can change the referenced tables of some checks.
func (f *foreignKeys) readUnderShareLocks(ctx context.Context, checks []*foreignKeyCheck, read func() error) error {
	var tables []tablelock.Request
	for _, c := range checks {
		tables = append(tables, tablelock.Of(c.referenced, lock.Shared))
	}
	if _, err := f.session.tableLocks(f.tx).Lock(f.session.watched(ctx), tables, false); err != nil {
		return err
	}
	if !f.tx.PerStatement() {
		return f.tx.HoldReads(read) // the snapshot is older than the locks
	}
	return f.tx.Nest(func() error {
		if err := f.tx.NextSnapshot(ctx); err != nil {
			return err
		}
		return read()
	})
}

// excludeReferrers keeps other transactions from referring to the removed keys of a check, and takes a snapshot with those that have done
// so. It returns false if it cannot: the commit must then validate the search for referring rows.
func (f *foreignKeys) excludeReferrers(ctx context.Context, c *foreignKeyCheck) (bool, error) {
	if !f.tx.PerStatement() {
		return false, nil
	}
	if c.event == keyReferenced { // the rows to find are those of this transaction
		return true, nil
	}
	var keys []string
	for _, v := range c.keys {
		if !f.tx.LockMode(v.row).Conflicts(lock.KeyShared) {
			keys = append(keys, v.row)
		}
	}
	if len(keys) > 0 && f.tx.Locks()+len(keys) > maxKeyShares {
		return false, nil
	}
	if err := lockwait.LockAll(ctx, f.tx, keys, lock.KeyExclusive); err != nil {
		return false, err
	}
	if err := f.tx.NextSnapshot(ctx); err != nil {
		return false, err
	}
	return true, f.followSnapshot(ctx)
}

// followSnapshot replaces the schema by that of a later snapshot. The table locks let indexes come and go, and a search must not use one
// that writers no longer maintain.
func (f *foreignKeys) followSnapshot(ctx context.Context) error {
	if f.session.db.IsUnchangedSince(f.tx, f.plannedAt) {
		return nil
	}
	schema, err := f.session.schemaWithLease(ctx, f.tx)
	if err == nil {
		f.schema, f.plannedAt = f.session.underSearchPath(schema), f.tx.At()
	}
	return err
}

// search calls read, which searches for the rows that refer to the keys of a check, after excludeReferrers.
func (f *foreignKeys) search(excluded bool, read func() error) error {
	if excluded {
		return read()
	}
	return f.tx.HoldReads(read)
}
