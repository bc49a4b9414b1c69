package rowwriter

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A rowStore reads and writes rows by key: a transaction, or a WriteBuffer on top of it.
type rowStore interface {
	Get(ctx context.Context, key string) ([]byte, bool, error)
	Put(key string, value []byte) error
	Delete(key string) error
}

// maxLockedInserts bounds the keys that a transaction locks before it inserts rows there, because leaseholders keep locks in memory.
// Of two transactions that insert more rows with the same keys, the one that commits last fails with 40001.
const maxLockedInserts = 1 << 14

// checkNewKeys finds out which keys of new rows are free, with one request per shard. It returns a store for putEntries. At
// READ COMMITTED, and with lock_timeout, it locks the keys: it waits for a transaction that has inserted the same key.
// Beyond maxLockedInserts it locks none, and waits only under lock_timeout, which does not limit the waits of the commit.
func checkNewKeys(ctx context.Context, tx *txn.Tx, t *catalog.Table, keys []string) (rowStore, error) {
	if len(keys) == 0 {
		return tx, nil
	}
	mayLock := tx.Locks()+len(keys) <= maxLockedInserts
	if !tx.PerStatement() || !mayLock {
		if err := awaitInserters(ctx, tx, t, keys, mayLock); err != nil {
			return nil, err
		}
		return tx, tx.PrefetchAbsent(ctx, keys)
	}
	var ids, named []string
	for _, key := range keys {
		if hasHiddenKey(t) && t.Has(key) {
			ids = append(ids, key) // a new row id, which no other transaction inserts
		} else {
			named = append(named, key)
		}
	}
	if err := tx.PrefetchAbsent(ctx, ids); err != nil || len(named) == 0 {
		return tx, err
	}
	taken, err := lockNew(ctx, tx, t, named)
	return lockedStore{tx, taken}, err
}

// awaitInserters waits under lock_timeout, if there is one, for the transactions that insert the same keys.
func awaitInserters(ctx context.Context, tx *txn.Tx, t *catalog.Table, keys []string, mayLock bool) error {
	switch {
	case !lockwait.HasTimeout(ctx) || (hasHiddenKey(t) && !slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique })):
		return nil
	case mayLock:
		return lockwait.LockAll(ctx, tx, keys, lock.Exclusive)
	}
	return awaitWriters(ctx, tx, keys)
}

// awaitWriters is txn.Tx.AwaitWriters under lock_timeout.
func awaitWriters(ctx context.Context, tx *txn.Tx, keys []string) error {
	return lockwait.Await(ctx, func(ctx context.Context) error {
		_, err := tx.AwaitWriters(ctx, keys)
		return err
	})
}

// lockNew is txn.Tx.LockNew for keys of a table. If a row was deleted since the snapshot, so were its entries, which the new row may have
// too. That is no conflict: entries that are not unique follow from their row.
func lockNew(ctx context.Context, tx *txn.Tx, t *catalog.Table, keys []string) (taken map[string]bool, err error) {
	err = lockwait.Await(ctx, func(ctx context.Context) (err error) {
		taken, err = tx.LockNew(ctx, keys)
		return err
	})
	if len(t.Indexes) == 0 || !slices.ContainsFunc(keys, func(key string) bool { return !taken[key] && tx.HasLockedLater(key) }) {
		return taken, err
	}
	for _, x := range t.Indexes {
		if !x.Unique {
			for _, span := range t.IndexSpans(x.ID) {
				tx.WriteBlindly(span.Start, span.End)
			}
		}
	}
	return taken, err
}

// hasHiddenKey reports whether a table was declared without a primary key.
func hasHiddenKey(t *catalog.Table) bool { return t.Columns[t.Key[0]].Hidden }

// RemovedKeys returns a function for ChangedRows.Lock that adds the keys which a change removes from unique indexes. Another
// transaction that inserts such a key, or refers to it, then waits for the outcome. As in PostgreSQL, an UPDATE that changes a key also
// adds its row. It returns nil if there can be no such keys.
func RemovedKeys(ctx context.Context, tx *txn.Tx, c *binder.Change) func(list []string, row []value.Value) []string {
	t, n := c.Table, len(c.Table.Columns)
	if (!c.New || c.KeepsKeys) && !slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique }) {
		return nil
	}
	computed := t.Computed()
	return func(list []string, row []value.Value) []string {
		versions := [][]value.Value{row[:n:n], nil}
		if c.New {
			versions[1] = row[n : 2*n : 2*n]
		}
		versions, err := WithComputedOrNone(ctx, tx, t, versions)
		if err != nil {
			return list // the statement was canceled
		}
		if c.New && changesKey(computed, versions[0], versions[1]) {
			list = append(list, t.RowKey(row[:n]))
		}
		for i := range computed.Indexes {
			x := &computed.Indexes[i]
			if !x.Unique || c.New && isEntryUnchanged(x, versions[0], versions[1]) {
				continue
			}
			if e := computed.IndexEntry(x, versions[0]); e.Unique {
				list = append(list, e.Key)
			}
		}
		return list
	}
}

// changesKey reports whether two versions of a row differ in a key to which a foreign key could refer.
func changesKey(t *catalog.Table, old, next []value.Value) bool {
	return !SameColumns(t.Key, old, next) ||
		slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique && !x.Computes() && !SameColumns(x.Columns, old, next) })
}

// AwaitDuplicate returns err. If that is a unique violation, it first waits for a transaction that is changing the other row, and returns
// txn.ErrStatementStale if that has freed the key.
func AwaitDuplicate(ctx context.Context, tx *txn.Tx, err error) error {
	if _, detail := sqlerror.RowDetailOf(err); detail != nil && detail.Taken != "" {
		return cmp.Or(AwaitTaken(ctx, tx, []string{detail.Taken}), err)
	}
	return err
}

// AwaitTaken waits for the writers of keys that a statement has found taken. It returns txn.ErrStatementStale if one is free now.
func AwaitTaken(ctx context.Context, tx *txn.Tx, keys []string) error {
	return lockwait.Await(ctx, func(ctx context.Context) error {
		freed, err := tx.AwaitWriters(ctx, keys)
		if len(freed) > 0 {
			return txn.ErrStatementStale
		}
		return err
	})
}

// A lockedStore is a transaction that has locked keys before it writes there. taken records which of them have a value, which can be
// later than the snapshot of the statement.
type lockedStore struct {
	tx    *txn.Tx
	taken map[string]bool
}

// Get reports a key as present, without its value, if it had one when it was locked.
func (s lockedStore) Get(ctx context.Context, key string) ([]byte, bool, error) {
	if s.taken[key] {
		return nil, true, nil
	}
	return s.tx.Get(ctx, key)
}

func (s lockedStore) Put(key string, value []byte) error { return s.tx.Put(key, value) }
func (s lockedStore) Delete(key string) error            { return s.tx.Delete(key) }
