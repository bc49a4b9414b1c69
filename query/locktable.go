package query

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// shareLock is the number of the mode SHARE of LOCK TABLE. The modes below it exclude only changes of the
// table's definition, which each transaction that uses a table does anyway.
const shareLock = 5

// lockTable runs LOCK TABLE, after it has written the block's bulk loads. In the modes from SHARE on, blocks that lock a
// table wait for each other, unless both use SHARE. Writers that do not lock it need no request for it: instead, the rows
// that the block finds must be the same at its commit, and above SHARE the commit aborts the transactions that have written
// to the table since.
func (st *statement) lockTable(ctx context.Context, s *pgquery.LockStmt) (*Result, error) {
	if st.tx == nil || st.implicit {
		return nil, sqlstate.New(sqlstate.NoActiveTransaction, "LOCK TABLE can only be used in transaction blocks")
	}
	if err := st.writeLoadsInBlock(ctx); err != nil { // publishing them would wait for the lock
		return nil, err
	}
	st.locksTables = true
	err := st.retryInBlock(ctx, func() error {
		schema, err := st.schemaFor(ctx, st.tx)
		if err != nil {
			return err
		}
		for _, n := range s.Relations {
			if schema, err = st.lockTableNamed(ctx, schema, n.GetRangeVar(), s); err != nil {
				return err
			}
		}
		if s.Mode < shareLock {
			return nil
		}
		if !st.tx.PerStatement() && !st.readsTables { // as in PostgreSQL, LOCK TABLE does not fix the snapshot
			err = st.tx.AdvanceSnapshot(ctx)
		}
		st.tx.KeepSnapshot()
		return err
	})
	return &Result{Command: "LOCK TABLE"}, err
}

// lockTableNamed checks the privilege on a table and locks it. At READ COMMITTED the block then sees what others have
// written while it waited. They may also have given the table another ID, and with it another lock. It returns the
// latest schema.
func (st *statement) lockTableNamed(ctx context.Context, schema *catalog.Schema, name *pgquery.RangeVar, s *pgquery.LockStmt) (*catalog.Schema, error) {
	for locked := uint32(0); ; {
		t, err := plan.Table(st.underSearchPath(schema), st.sql, name)
		if err == nil {
			err = st.permitLock(ctx, schema, t, s.Mode)
		}
		if err != nil || t.ID == locked {
			return schema, err
		}
		if err := st.lockOne(ctx, t, s); err != nil || !st.tx.PerStatement() {
			return schema, err
		}
		locked = t.ID
		if err := st.tx.NextSnapshot(ctx); err != nil {
			return nil, err
		}
		if schema, err = st.schemaFor(ctx, st.tx); err != nil {
			return nil, err
		}
	}
}

// lockOne locks one table in the mode of s. Modes below SHARE take no lock, and only make the commit fail if the table
// was replaced by then. Modes above SHARE also change the table's version, unless the transaction is read-only.
func (st *statement) lockOne(ctx context.Context, t *catalog.Table, s *pgquery.LockStmt) error {
	if !st.tx.PerStatement() || s.Mode < shareLock {
		if err := catalog.HoldTableVersion(st.tx, t); err != nil || s.Mode < shareLock {
			return err
		}
	}
	var left bool
	err := awaitLock(ctx, func(ctx context.Context) (err error) {
		left, err = catalog.LockTableVersion(ctx, st.tx, t, txn.LockOptions{Shared: s.Mode == shareLock, NoWait: s.Nowait})
		return err
	})
	if err != nil {
		return err
	}
	if left {
		return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on relation %q", t.Name).On(t.QualifiedName(), "", "")
	}
	if st.tx.ReadOnly() || s.Mode == shareLock {
		return nil
	}
	return catalog.ChangeTableVersion(st.tx, t)
}
