package query

import (
	"context"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// queryRows returns the rows of a query. It locks the rows of SELECT ... FOR UPDATE or FOR SHARE until the transaction
// ends. In a read-only transaction that fails.
func (st *statement) queryRows(ctx context.Context, tx *txn.Tx, now value.Value, into *outlet) (rows [][]value.Value, err error) {
	p, q := st.planned, st.planned.query
	switch {
	case q.Hidden == 0:
		return st.runQuery(ctx, tx, q, now, into)
	case st.session.isReadOnly():
		return nil, sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot execute SELECT FOR UPDATE in a read-only transaction")
	case plan.HasSkipLocked(q.Locks):
		rows, err = st.skipLocked(ctx, tx, q, now)
	default:
		rows, err = st.queryAndLock(ctx, tx, p, now)
	}
	for i := 0; err == nil && i < len(q.Locks); i++ {
		err = lockReferencedEntries(ctx, tx, p, i, rows)
	}
	if err != nil {
		return nil, err
	}
	if into.cursor != nil {
		into.cursor.Locked.Keep(q.Query, rows)
	}
	for i, r := range rows {
		rows[i] = r[:len(r)-q.Hidden]
	}
	return rows, nil
}

// queryAndLock returns the rows of a query and locks them. It waits for transactions that hold a lock. Rows that are read by their
// keys are locked before they are read; not with NOWAIT, which would then fail for a row that the condition excludes, nor at READ COMMITTED
// if it can exclude one. If another row has changed since it was read, the transaction is aborted. The first statement of a transaction
// block is then retried, and first locks the rows that the last attempt found.
func (st *statement) queryAndLock(ctx context.Context, tx *txn.Tx, p *compiled, now value.Value) ([][]value.Value, error) {
	q := p.query
	for i, keys := range st.session.running.lockedKeys[:min(len(q.Locks), len(st.session.running.lockedKeys))] {
		if err := lockwait.LockRows(ctx, tx, &q.Locks[i], keys); err != nil {
			return nil, err
		}
	}
	st.locks = slices.DeleteFunc(slices.Clone(q.Locks), func(l plan.Lock) bool { return l.Wait == plan.NoWait || p.rejectsRows && tx.PerStatement() })
	rows, err := st.runQuery(ctx, tx, q, now, &outlet{})
	if err != nil {
		return nil, err
	}
	st.session.running.lockedKeys = make([][]string, len(q.Locks))
	for i := range q.Locks {
		for _, r := range rows {
			if key := lockedKey(q, i, r); key != "" {
				st.session.running.lockedKeys[i] = append(st.session.running.lockedKeys[i], key)
			}
		}
		if !q.Locks[i].Ordered { // the order of the rows may differ between two runs
			slices.SortFunc(st.session.running.lockedKeys[i], catalog.CompareValues)
		}
		st.session.running.lockedKeys[i] = slices.Compact(st.session.running.lockedKeys[i])
		if err := lockwait.LockRows(ctx, tx, &q.Locks[i], st.session.running.lockedKeys[i]); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// lockReferencedEntries completes a lock FOR UPDATE on some rows: the check of a foreign key to a unique index locks its entry, and not the
// row.
func lockReferencedEntries(ctx context.Context, tx *txn.Tx, p *compiled, i int, rows [][]value.Value) error {
	l := &p.query.Locks[i]
	if l.Mode != lock.KeyExclusive || len(l.Table.Indexes) == 0 || tx.Format() < meta.FormatLockModes {
		return nil
	}
	referrers := slices.DeleteFunc(slices.Clone(p.schema.ReferencesTo(l.Table.QualifiedName())), func(r catalog.Referrer) bool { return r.Index == 0 })
	if len(referrers) == 0 {
		return nil
	}
	var entries []string
	for _, r := range rows {
		key := lockedKey(p.query, i, r)
		if key == "" {
			continue
		}
		data, found, err := tx.Get(ctx, key)
		var values []value.Value
		if found && err == nil {
			values, err = rowwriter.DecodeRow(ctx, tx, l.Table, key, string(data))
		}
		if err != nil {
			return err
		}
		for _, from := range referrers {
			if found && !slices.ContainsFunc(from.Referenced, func(i int) bool { return values[i].IsNull() }) {
				entries = append(entries, storageKey(l.Table, from.Index, values))
			}
		}
	}
	if l.Wait == plan.SkipLocked { // the rows are chosen
		_, err := tx.Lock(ctx, entries, txn.LockOptions{Mode: l.Mode, NoWait: true})
		return err
	}
	return lockwait.LockRows(ctx, tx, l, entries)
}

// releaseUnmatched releases the locks that a change has taken on rows which it has read and does not change.
func (st *statement) releaseUnmatched(ctx context.Context, tx *txn.Tx, changed *rowwriter.ChangedRows) error {
	locked, t := st.changes.Tentative, st.changes.Table
	if locked == nil || len(*locked) == 0 || changed.More != nil {
		return nil
	}
	matched := make(map[string]bool, len(changed.Rows))
	for _, r := range changed.Rows {
		matched[t.RowKey(r[:len(t.Columns)])] = true
	}
	return tx.Unlock(ctx, slices.DeleteFunc(*locked, func(key string) bool { return matched[key] }))
}

// lockedKey returns the key of the table row that the result row r locks for q.Locks[lock]. It is empty if there is
// none, as after an outer join.
func lockedKey(q *plannedQuery, lock int, r []value.Value) string {
	t, hidden := q.Locks[lock].Table, r[len(r)-q.Hidden:]
	key := make([]value.Value, 0, 4)
	for _, at := range q.Locks[lock].Key {
		if hidden[at].IsNull() {
			return ""
		}
		key = append(key, hidden[at])
	}
	return storageKeyOf(t, 0, t.Key, key)
}

// lockChanged locks the rows that the previous try of an UPDATE or DELETE matched, in key order.
// Otherwise a statement that changes many rows would fail for as long as others write any of them.
func (st *statement) lockChanged(ctx context.Context, tx *txn.Tx, p *compiled) error {
	previous := st.session.running.matched
	if previous == nil {
		return nil
	}
	st.session.running.matched = nil
	defer previous.Close()
	if st.changes.OnlyContended || p.query.rowPlan != nil && st.changes.Tentative == nil {
		return nil // a row that is locked as it is read can be taken over before the commit of its last writer is durable
	}
	return previous.Lock(ctx, tx, st.session.running.matchedBy, nil)
}

// skipLocked returns rows that no other transaction has locked, for SKIP LOCKED. In a transaction block it locks them. Rows that have
// changed since the block began count as locked. The commit does not validate the rows that were read to find them. It applies LIMIT
// and OFFSET itself, and runs the query again for more rows while too few are free.
func (st *statement) skipLocked(ctx context.Context, tx *txn.Tx, q *plannedQuery, now value.Value) (rows [][]value.Value, err error) {
	read := func() (err error) {
		rows, err = st.runQuery(ctx, tx, q, now, &outlet{})
		return err
	}
	for spare := 0; ; spare = max(4*spare, 16) {
		if i := slices.Index(q.Facts, system.Spare); i >= 0 {
			st.values[len(st.values)-len(q.Facts)+i] = value.NewInt(value.Int8, int64(spare))
		}
		if err = tx.ReadUnvalidated(read); err != nil || len(rows) == 0 {
			return nil, err
		}
		from, to, err := limitAndOffset(q, rows[0])
		if err != nil {
			return nil, err
		}
		exhausted := len(rows) < to || len(rows)-to < spare // otherwise, later rows may be free
		locked, err := lockAvailableRows(ctx, tx, q, rows, to)
		if err != nil {
			return nil, err
		}
		if exhausted || len(locked) >= to {
			return locked[min(from, len(locked)):min(to, len(locked))], nil
		}
	}
}

// limitAndOffset returns the range [from, to) of rows that LIMIT and OFFSET select. Every result row r has their values
// as hidden columns.
func limitAndOffset(q *plannedQuery, r []value.Value) (from, to int, err error) {
	n := q.Hidden
	for _, l := range q.Locks {
		n -= len(l.Key)
	}
	if n == 0 {
		return 0, math.MaxInt, nil
	}
	count, offset := r[len(r)-2], r[len(r)-1].Int()
	switch {
	case !count.IsNull() && count.Int() < 0:
		return 0, 0, sqlstate.New(sqlstate.InvalidRowsInLimit, "LIMIT must not be negative")
	case offset < 0:
		return 0, 0, sqlstate.New(sqlstate.InvalidRowsInOffset, "OFFSET must not be negative")
	case count.IsNull() || count.Int() > math.MaxInt-offset:
		return int(offset), math.MaxInt, nil
	}
	return int(offset), int(offset + count.Int()), nil
}

// lockAvailableRows locks and returns the first wanted rows that no other transaction has locked or changed.
func lockAvailableRows(ctx context.Context, tx *txn.Tx, q *plannedQuery, rows [][]value.Value, wanted int) (list [][]value.Value, err error) {
	canLimit := len(rows) > wanted && hasKeyPerRow(q, rows)
	for len(rows) > 0 && len(list) < wanted {
		size, limit := wanted-len(list), 0
		if canLimit {
			size, limit = len(rows), size
		}
		chunk := slices.Clone(rows[:min(len(rows), size, rowwriter.RowsPerWrite)])
		rows = rows[len(chunk):]
		for i := range q.Locks {
			keys := make([]string, 0, len(chunk))
			for _, r := range chunk {
				if key := lockedKey(q, i, r); key != "" {
					keys = append(keys, key)
				}
			}
			o := skipping(&q.Locks[i])
			o.Limit = limit
			left, err := tx.Lock(ctx, keys, o)
			if err != nil {
				return nil, err
			}
			chunk = slices.DeleteFunc(chunk, func(r []value.Value) bool { return left[lockedKey(q, i, r)] })
		}
		list = append(list, chunk...)
	}
	return list, nil
}

// hasKeyPerRow reports whether each row locks exactly one key of its own against writes, so that a limit of keys is one of rows.
func hasKeyPerRow(q *plannedQuery, rows [][]value.Value) bool {
	if len(q.Locks) != 1 || q.Locks[0].Mode == lock.KeyShared {
		return false
	}
	keys := make(map[string]bool, len(rows))
	for _, r := range rows {
		keys[lockedKey(q, 0, r)] = true
	}
	return len(keys) == len(rows) && !keys[""]
}

// skipping returns the options of a lock in a query with SKIP LOCKED, which skips the rows of all its tables.
func skipping(l *plan.Lock) txn.LockOptions {
	o := lockwait.RowOptions(l)
	o.NoWait, o.Same = true, true
	return o
}
