package query

import (
	"cmp"
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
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
