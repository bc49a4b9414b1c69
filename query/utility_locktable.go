package query

import (
	"cmp"
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// The modes of LOCK TABLE, by PostgreSQL's numbers.
const (
	accessShareLock = 1 + iota
	rowShareLock
	rowExclusiveLock
	shareUpdateExclusiveLock
	shareLock
	shareRowExclusiveLock
	exclusiveLock
	accessExclusiveLock
)

// tableLockModes are these modes in package lock.
var tableLockModes = [...]lock.Mode{
	accessShareLock: lock.KeyShared, rowShareLock: lock.RowShare, rowExclusiveLock: lock.Add, shareUpdateExclusiveLock: lock.ShareUpdateExclusive,
	shareLock: lock.Shared, shareRowExclusiveLock: lock.Exclusive, exclusiveLock: lock.TableExclusive, accessExclusiveLock: lock.ReadExclusive,
}

// tableLocks returns the holder of the strong table locks of the session's transaction.
func (s *Session) tableLocks(tx *txn.Tx) *tablelock.Holder {
	s.holder.DB, s.holder.Tx = &s.db.Locks, tx
	return &s.holder
}

// holding returns a context in which changes of the catalog that commit on their own take their locks for the session's transaction.
func (s *Session) holding(ctx context.Context, tx *txn.Tx) context.Context {
	return tablelock.WithHolder(s.watched(ctx), s.tableLocks(tx))
}

// lockTable runs LOCK TABLE, after it has written the transaction block's bulk loads.
func (st *statement) lockTable(ctx context.Context) (*Result, error) {
	s := st.node.GetLockStmt()
	ctx = st.session.watched(ctx)
	if !st.session.isInBlock() {
		return nil, sqlstate.New(sqlstate.NoActiveTransaction, "LOCK TABLE can only be used in transaction blocks")
	}
	if err := cmp.Or(st.session.beginShared(ctx), st.session.writeLoadsInBlock(ctx)); err != nil {
		return nil, err
	}
	return st.runAttempts(ctx, retryLoop{scope: st.session.blockScope()}, func(tx *txn.Tx) (r *Result, err error) {
		r = &Result{Command: "LOCK TABLE"}
		if tx.Format() < meta.FormatLockModes {
			return r, st.lockTableParts(ctx, s)
		}
		for i := 0; err == nil && i < len(s.Relations); i++ {
			err = st.lockRelation(ctx, s.Relations[i].GetRangeVar(), s)
		}
		return r, err
	})
}

// lockRelation checks the privilege on a table, and locks it. As in PostgreSQL, that does not fix the snapshot, and the name is resolved
// again after the wait.
func (st *statement) lockRelation(ctx context.Context, name *pgquery.RangeVar, s *pgquery.LockStmt) error {
	for tx := st.session.block.tx; ; {
		schema, err := st.session.schemaWithLease(ctx, tx)
		if err != nil {
			return err
		}
		t, err := binder.Table(st.session.underSearchPath(schema), st.sql, name)
		if err == nil {
			err = st.permitLock(ctx, schema, t, s.Mode)
		}
		if err != nil {
			return err
		}
		var requests []tablelock.Request
		for i, t := range inheritance.Tree(schema, t) {
			if i == 0 || name.Inh {
				requests = append(requests, tablelock.Of(t, tableLockModes[s.Mode]))
			}
		}
		acquired, err := st.session.tableLocks(tx).Lock(ctx, requests, s.Nowait)
		if !acquired || err != nil || !tx.PerStatement() && st.session.block.has(readTables) {
			return err
		}
		if err := catalogcache.TakeSnapshot(ctx, tx); err != nil {
			return err
		}
	}
}

// A tableLockPart is one of the locks that make up a mode before format 4. The part without a name is on the table's version.
type tableLockPart struct {
	name              string
	shared, intention bool // otherwise it is exclusive
}

// tableLockParts lists the locks of each mode, so that the modes conflict as in PostgreSQL. All lists are in the same order.
var tableLockParts = map[int32][]tableLockPart{
	accessShareLock:          {{name: "/access", shared: true}},
	rowShareLock:             {{name: "/rows", shared: true}},
	rowExclusiveLock:         {{intention: true}},
	shareUpdateExclusiveLock: {{intention: true}, {name: "/update"}},
	shareLock:                {{shared: true}},
	shareRowExclusiveLock:    {{}},
	exclusiveLock:            {{name: "/rows"}, {}},
	accessExclusiveLock:      {{name: "/access"}, {name: "/rows"}, {}},
}

// lockTableParts runs LOCK TABLE before format 4. Transactions that lock a table in conflicting modes wait for each other, but writers do
// not. Instead, from SHARE on, the rows that the block finds must be the same at its commit, and above SHARE the commit aborts the
// transactions that have written to the table since.
func (st *statement) lockTableParts(ctx context.Context, s *pgquery.LockStmt) error {
	b := &st.session.block
	b.note(lockedTables)
	schema, err := st.session.schemaFor(ctx, b.tx)
	for i := 0; err == nil && i < len(s.Relations); i++ {
		schema, err = st.lockTableNamed(ctx, schema, s.Relations[i].GetRangeVar(), s)
	}
	if err == nil && !b.tx.PerStatement() && !b.has(readTables) && st.takesTableLock(s.Mode) {
		err = b.tx.AdvanceSnapshot(ctx)
	}
	if s.Mode >= shareLock {
		b.tx.KeepSnapshot()
	}
	return err
}

// lockTableNamed checks the privilege on a table and locks it. At READ COMMITTED the transaction block then sees what other
// transactions have written while it waited. They may also have given the table another ID, and with it another lock. It returns the
// latest schema.
func (st *statement) lockTableNamed(ctx context.Context, schema *catalog.Schema, name *pgquery.RangeVar, s *pgquery.LockStmt) (*catalog.Schema, error) {
	for locked := uint32(0); ; {
		t, err := binder.Table(st.session.underSearchPath(schema), st.sql, name)
		if err == nil {
			err = st.permitLock(ctx, schema, t, s.Mode)
		}
		if err == nil && (!st.session.block.tx.PerStatement() || t.ID == locked && s.Mode < shareLock) {
			err = catalog.HoldTableVersion(st.session.block.tx, t) // the commit fails if the table is replaced
		}
		if err != nil || t.ID == locked {
			return schema, err
		}
		if err := st.lockOne(ctx, t, s); err != nil || !st.session.block.tx.PerStatement() {
			return schema, err
		}
		locked = t.ID
		if err := st.session.block.tx.NextSnapshot(ctx); err != nil {
			return nil, err
		}
		if schema, err = st.session.schemaFor(ctx, st.session.block.tx); err != nil {
			return nil, err
		}
	}
}

// takesTableLock reports whether LOCK TABLE acquires locks in a mode. Those below SHARE do not in a read-only transaction, such as
// that of pg_dump: its snapshot needs no protection.
func (st *statement) takesTableLock(mode int32) bool {
	return mode >= shareLock || !st.session.block.tx.ReadOnly() && st.session.engine.runner.SupportsFormat(meta.FormatLockTables)
}

// lockOne locks one table in the mode of s. Modes above SHARE also change the table's version, unless the transaction is read-only.
func (st *statement) lockOne(ctx context.Context, t *catalog.Table, s *pgquery.LockStmt) error {
	if !st.takesTableLock(s.Mode) {
		return nil
	}
	for _, part := range tableLockParts[s.Mode] {
		var busy bool
		err := lockwait.Await(ctx, func(ctx context.Context) (err error) {
			busy, err = catalog.LockTablePart(ctx, st.session.block.tx, t, part.name, txn.LockOptions{Shared: part.shared, Intention: part.intention, NoWait: s.Nowait})
			return err
		})
		if err != nil {
			return err
		}
		if busy {
			return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on relation %q", t.Name).On(t.QualifiedName(), "", "")
		}
	}
	if st.session.block.tx.ReadOnly() || s.Mode <= shareLock {
		return nil
	}
	return st.session.block.changeTableVersion(t)
}

// permitLock checks the privileges for LOCK TABLE.
func (st *statement) permitLock(ctx context.Context, schema *catalog.Schema, t *catalog.Table, mode int32) error {
	a, err := st.session.authority(ctx)
	if err == nil {
		err = a.RequireUse(schema, t.SchemaName())
	}
	if err != nil {
		return err
	}
	anyOf := catalog.MayUpdate | catalog.MayDelete | catalog.MayTruncate
	switch mode {
	case accessShareLock:
		anyOf = catalog.MaySelect
	case rowExclusiveLock:
		anyOf |= catalog.MayInsert
	}
	return a.RequireAny(acl.TableObject(t), anyOf)
}
