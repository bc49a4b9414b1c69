package query

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// At READ COMMITTED each statement of a block reads what was committed before it began. UPDATE, DELETE, SELECT ... FOR
// UPDATE and INSERT ... ON CONFLICT lock the rows that they find. If one has changed since the snapshot, the statement runs
// again at a later one, and keeps its locks: so it continues with the new row, as EvalPlanQual of PostgreSQL does.

// runAtSnapshots runs a statement of a block. At READ COMMITTED it takes a new snapshot, and repeats the statement at a
// later one while it finds changed rows.
func (st *statement) runAtSnapshots(ctx context.Context, tx *txn.Tx) (*Result, error) {
	if !tx.PerStatement() {
		return st.planAndRun(ctx, tx, st.began)
	}
	mark, sent := tx.MarkStatement(), st.outbox.mark()
	for {
		if err := tx.NextSnapshot(ctx); err != nil {
			return nil, err
		}
		at := tx.At()
		r, err := st.planAndRun(ctx, tx, st.began)
		if err == nil && st.reads && tx.At() != at && st.db.leases.covering(tx) == nil {
			// It has waited for a lock, and the definition of the table may have changed meanwhile.
			err = txn.ErrStatementStale
		}
		if !errors.Is(err, txn.ErrStatementStale) {
			return r, err
		}
		if err := tx.RestartStatement(ctx, mark); err != nil {
			return nil, err
		}
		st.outbox.rollbackTo(sent)
	}
}

// planAtSnapshot compiles a statement of a block at READ COMMITTED, whose statements can see different schemas. It
// uses the leased schema if it can, and otherwise reads the catalog and renews the lease. A leased schema may lack new
// indexes. So if the statement changes or locks rows, the commit validates that its tables' definitions are unchanged.
func (st *statement) planAtSnapshot(ctx context.Context, tx *txn.Tx) (*compiled, error) {
	if st.foreign != nil { // an action of a foreign key works with the schema of its statement
		return st.compile(ctx, st.seen.schema)
	}
	if l := st.db.leases.covering(tx); l != nil {
		if p, err := st.compile(ctx, l.of); err == nil && !p.query.bound.Tells {
			if p.locks() {
				err = st.db.root.Load().HoldTablesSince(tx, p.tables, l.read)
			}
			return st.replanAfterLoads(ctx, tx, p, err)
		}
	}
	schema, err := st.schemaFor(ctx, tx)
	if err != nil {
		return nil, err
	}
	if err := tx.ReadUnvalidated(func() error { return st.db.renewLease(ctx, tx, schema) }); err != nil {
		return nil, err
	}
	p, err := st.compile(ctx, schema)
	for i := 0; err == nil && p.locks() && i < len(p.tables); i++ {
		err = catalog.HoldTableVersion(tx, p.tables[i])
	}
	return st.replanAfterLoads(ctx, tx, p, err)
}

// locks reports whether the statement changes or locks rows.
func (c *compiled) locks() bool { return c.change != nil || len(c.query.Locks) > 0 }

// forgetStaleSchema ends the lease of the schema if a commit has failed because of a change of the catalog. The next
// statements then read the catalog, and do not fail for the same reason.
func (d *database) forgetStaleSchema(err error) {
	var aborted *txn.AbortedError
	if errors.As(err, &aborted) && strings.HasPrefix(aborted.Key, catalog.Home) {
		d.leases.latest.Store(nil)
	}
}

// replanAfterLoads passes p and err on. If the plan reads tables and the block has bulk loads, it first writes their
// rows, which changes the schema, and plans again.
func (st *statement) replanAfterLoads(ctx context.Context, tx *txn.Tx, p *compiled, err error) (*compiled, error) {
	if err != nil || len(p.tables) == 0 {
		return p, err
	}
	if st.readsTables = true; len(st.loaded) == 0 {
		return p, nil
	}
	if err := st.writeLoadsInBlock(ctx); err != nil {
		return nil, err
	}
	return st.planAtSnapshot(ctx, tx)
}

// statementOptions returns the options of a transaction for one statement. There a snapshot is enough for READ COMMITTED:
// the statement is tried again if a row has changed since.
func (s *Session) statementOptions() txn.TxOptions {
	o, _ := s.defaultTxOptions()
	if o.Level == txn.ReadCommitted {
		o.Level = txn.Snapshot
	}
	return o
}

// maxLockedInserts bounds the keys that a block locks before it inserts rows there, because leaseholders keep locks in
// memory. Of two blocks that insert more rows with the same keys, the one that commits last fails with 40001.
const maxLockedInserts = 1 << 14

// checkNewKeys finds out which keys of new rows are free, with one request per shard. It returns a store for putEntries. At
// READ COMMITTED, and with lock_timeout, it locks the keys: it waits for a transaction that has inserted the same key.
// Beyond maxLockedInserts it locks none.
func checkNewKeys(ctx context.Context, tx *txn.Tx, t *catalog.Table, keys []string) (rowStore, error) {
	if !tx.PerStatement() && hasLockTimeout(ctx) && len(keys) <= maxLockedInserts && !hasHiddenKey(t) {
		if err := lockAll(ctx, tx, keys); err != nil {
			return nil, err
		}
	}
	if !tx.PerStatement() || tx.Locks()+len(keys) > maxLockedInserts {
		return tx, tx.PrefetchAbsent(ctx, keys)
	}
	var ids, named []string
	for _, key := range keys {
		if hasHiddenKey(t) && t.Has(key) {
			ids = append(ids, key) // a random row id, which no other transaction inserts
		} else {
			named = append(named, key)
		}
	}
	if err := tx.PrefetchAbsent(ctx, ids); err != nil || len(named) == 0 {
		return tx, err
	}
	taken, err := tx.LockNew(ctx, named)
	return lockedStore{tx, taken}, err
}

// hasHiddenKey reports whether a table was declared without a primary key.
func hasHiddenKey(t *catalog.Table) bool { return t.Columns[t.Key[0]].Hidden }

// removedKeys returns a function for changedRows.lock that adds the keys which a change removes from unique indexes.
// Another transaction that inserts such a key then waits for the outcome. It returns nil if the table has no unique
// index.
func removedKeys(ctx context.Context, tx *txn.Tx, c *plan.Change) func(list []string, row []value.Value) []string {
	t, n := c.Table, len(c.Table.Columns)
	if !slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique }) {
		return nil
	}
	of := t.Computed()
	return func(list []string, row []value.Value) []string {
		versions := [][]value.Value{row[:n:n], nil}
		if c.New {
			versions[1] = row[n : 2*n : 2*n]
		}
		versions, err := withComputedOrNone(ctx, tx, t, versions)
		if err != nil {
			return list // the statement was canceled
		}
		for i := range of.Indexes {
			x := &of.Indexes[i]
			if !x.Unique || c.New && isEntryUnchanged(x, versions[0], versions[1]) {
				continue
			}
			if e := of.IndexEntry(x, versions[0]); e.Unique {
				list = append(list, e.Key)
			}
		}
		return list
	}
}

// A lockedStore is a transaction that has locked keys before it writes there. taken says which of them have a value,
// which can be later than the snapshot of the statement.
type lockedStore struct {
	*txn.Tx
	taken map[string]bool
}

// Get reports a key as present, without its value, if it had one when it was locked.
func (s lockedStore) Get(ctx context.Context, key string) ([]byte, bool, error) {
	if s.taken[key] {
		return nil, true, nil
	}
	return s.Tx.Get(ctx, key)
}

// lockNewRows locks the keys of rows that INSERT ... ON CONFLICT is about to write, at READ COMMITTED or for DO UPDATE under
// lock_timeout. Existing rows that DO NOTHING skips need no lock. arbiters are the indexes of the entries that can conflict.
// The rows include the values that indexes compute: see withComputed. updates says that the statement has DO UPDATE, which
// locks the keys of all rows.
func (d *writeBuffer) lockNewRows(ctx context.Context, t *catalog.Table, arbiters []int, rows [][]value.Value, updates bool) error {
	var keys []string     // of all rows
	var first []string    // of the arbiters
	var groups [][]int    // by row: its arbiters in first
	var others [][]string // by row: all of its keys
	of := t.Computed()
	for _, row := range rows {
		values := row[:len(of.Columns)]
		if completeRow(t, values, true, rand.Int64()) != nil {
			break // the statement fails at this row, or before it
		}
		var own []string
		var places []int
		for i, e := range of.EntriesWith(values, nil) {
			if !e.Unique || i == 0 && hasHiddenKey(t) {
				continue
			}
			if own = append(own, e.Key); slices.Contains(arbiters, i) {
				places, first = append(places, len(first)), append(first, e.Key)
			}
		}
		keys, groups, others = append(keys, own...), append(groups, places), append(others, own)
	}
	if updates {
		return d.lockToUpdate(ctx, keys)
	}
	there, err := d.tx.Exist(ctx, first)
	if err != nil {
		return err
	}
	keys = nil
	for i, places := range groups {
		if !slices.ContainsFunc(places, func(at int) bool { return there[at] }) {
			keys = append(keys, others[i]...)
		}
	}
	var taken map[string]bool
	err = awaitLock(ctx, func(ctx context.Context) (err error) {
		taken, err = d.tx.LockNew(ctx, keys)
		return err
	})
	if err != nil {
		return err
	}
	for key, there := range taken {
		d.locked[key] = bufferedWrite{key: key, gone: !there}
	}
	return nil
}

// lockToUpdate locks keys for an update. If there is only one, the same request reads its value into d.locked.
func (d *writeBuffer) lockToUpdate(ctx context.Context, keys []string) error {
	if len(keys) != 1 {
		return lockAll(ctx, d.tx, keys)
	}
	b, there, err := getToWrite(ctx, d.tx, keys[0])
	d.locked[keys[0]] = bufferedWrite{key: keys[0], value: b, gone: !there}
	return err
}

// getToUpdate returns a row that the statement will change, and whether it exists. At READ COMMITTED it locks the row.
func (d *writeBuffer) getToUpdate(ctx context.Context, key string) ([]byte, bool, error) {
	_, wrote := d.latest[key]
	if _, locked := d.locked[key]; wrote || locked || !d.tx.PerStatement() {
		return d.Get(ctx, key)
	}
	return getToWrite(ctx, d.tx, key)
}
