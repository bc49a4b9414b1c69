package rowsource

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A statement locks a row when a plan.LockRows returns it, or when the statement changes it. As a shortcut, the one scan that feeds either
// locks a row before it reads the row by its key. Such a lock is tentative if the statement may yet leave the row out: it is then released.

// A LockPlan says which scans of a plan may lock rows. It is safe for concurrent use.
type LockPlan struct {
	// Scans feed the LockRows operators.
	Scans []plan.ScanLock
	// Changed is the table of an UPDATE or a DELETE, and ChangedColumns are the columns of the scan that reads its rows. Both may be nil.
	Changed        *catalog.Table
	ChangedColumns plan.ColumnSet
	// Schema has the foreign keys to the locked tables.
	Schema *catalog.Schema
}

// Locks are the row locks of one attempt of a statement. With the zero value, no scan locks rows. Each statement has one, so it is small.
type Locks struct {
	Plan *LockPlan
	// Found are the rows that the operators have asked to lock; may be nil.
	Found     *LockedKeys
	tentative []string
	skipsFrom hlc.Timestamp // the snapshot of the first rows that SKIP LOCKED has read; 0 before
	Change    Change
	// MayRepeat makes all new locks tentative, for a run that Restart may replace.
	MayRepeat bool
}

// LockedKeys are the keys of some rows with their lock, and those before them.
type LockedKeys struct {
	lock     *plan.Lock
	keys     []string
	previous *LockedKeys
}

// A Change says how a statement locks the rows of LockPlan.Changed while it reads them. With the zero value it does not.
type Change struct {
	Mode lock.Mode
	// OnlyContended leaves the rows unlocked that have had no conflicts.
	OnlyContended bool
	// IsRange says that the statement changes all rows in the ranges that it reads, and would lock them afterwards.
	IsRange bool
	// MayReject says that the statement may not change a row after all.
	MayReject bool
	// OnlyFree keeps such a row from making it wait. The statement must then lock its rows afterwards.
	OnlyFree bool
}

// locksAll reports whether all rows are locked as they are read. c may be nil.
func (c *Change) locksAll() bool { return c != nil && c.Mode != 0 && !c.OnlyContended }

// locksRow reports whether the changed row at a key is locked as it is read. c may be nil.
func (c *Change) locksRow(tx *txn.Tx, key string) bool {
	return c != nil && (!c.OnlyContended || tx.IsContended(key))
}

// noteTentative records those of some keys that the transaction has not locked yet.
func (l *Locks) noteTentative(tx *txn.Tx, keys ...string) {
	for _, key := range keys {
		if !tx.MayHaveLock(key) {
			l.tentative = append(l.tentative, key)
		}
	}
}

// Restart forgets which rows a run has found, because another takes its place.
func (l *Locks) Restart() { l.Found, l.MayRepeat, l.skipsFrom = nil, false, 0 }

// LockFirst locks the rows that the last attempt has found, tentatively. Otherwise others could change one of them during each attempt.
func (l *Locks) LockFirst(ctx context.Context, tx *txn.Tx, last *LockedKeys) error {
	var found []*LockedKeys
	for f := last; f != nil; f = f.previous {
		if f.lock.Wait == plan.Block {
			found = append(found, f)
		}
	}
	for _, f := range slices.Backward(found) {
		l.noteTentative(tx, f.keys...)
		if err := lockwait.LockRows(ctx, tx, f.lock, f.keys); err != nil {
			return err
		}
	}
	return nil
}

// ReleaseTentative releases the tentative locks, except on the rows that an operator has found and on changed, which are rows of
// l.Plan.Changed.
func (l *Locks) ReleaseTentative(ctx context.Context, tx *txn.Tx, changed [][]value.Value) error {
	unused := l.tentative
	if len(unused) == 0 {
		return nil
	}
	l.tentative = nil
	isUsed := map[string]bool{}
	for f := l.Found; f != nil; f = f.previous {
		for _, key := range f.keys {
			isUsed[key] = true
		}
	}
	if t := l.Plan.Changed; t != nil {
		for _, r := range changed {
			isUsed[t.RowKey(r[:len(t.Columns)])] = true
		}
	}
	if unused = slices.DeleteFunc(unused, func(key string) bool { return isUsed[key] }); len(unused) == 0 {
		return nil
	}
	return tx.Unlock(ctx, unused)
}

// ReadFor names the scan for which the next rows are read.
func (s *Transaction) ReadFor(scan *plan.Scan) { s.scan = scan }

// LocksScan reports whether all rows that a scan reads by their keys are locked first.
func (s *Transaction) LocksScan(scan *plan.Scan) bool {
	return s.changeOf(scan).locksAll() || s.lockOf(scan) != nil
}

// WithoutLocks returns a source of the same rows whose scans lock none of them.
func (s *Transaction) WithoutLocks() exec.Source {
	if s.lockPlan() == nil {
		return s
	}
	c := *s
	c.onlyReads, c.prefetched = true, nil
	return &c
}

// lockPlan returns nil if no scan locks rows.
func (s *Transaction) lockPlan() *LockPlan {
	if s.Locks == nil || s.onlyReads {
		return nil
	}
	return s.Locks.Plan
}

// hasColumnOf reports whether a scan, which may be nil, reads the rows of a table into one of some columns.
func hasColumnOf(scan *plan.Scan, t *catalog.Table, columns plan.ColumnSet) bool {
	return scan != nil && scan.Table.ID == t.ID && scan.Table.Index == 0 && slices.ContainsFunc(scan.Columns, columns.Has)
}

// changeOf returns the change that a scan feeds, nil if there is none.
func (s *Transaction) changeOf(scan *plan.Scan) *Change {
	if p := s.lockPlan(); p == nil || s.Locks.Change.Mode == 0 || !hasColumnOf(scan, p.Changed, p.ChangedColumns) {
		return nil
	}
	return &s.Locks.Change
}

// lockOf returns the lock that a scan takes for a LockRows, nil if there is none. At READ COMMITTED a row that may be left out must not
// make the statement wait.
func (s *Transaction) lockOf(scan *plan.Scan) *plan.ScanLock {
	p := s.lockPlan()
	for i := 0; p != nil && i < len(p.Scans); i++ {
		if l := &p.Scans[i]; hasColumnOf(scan, l.Table, l.Columns) && (!l.MayReject || !s.Tx.PerStatement()) {
			return l
		}
	}
	return nil
}

// lockBeforeRead takes the lock that the current scan has for a LockRows, and reports whether there is one. keys are of one table or index.
func (s *Transaction) lockBeforeRead(ctx context.Context, keys ...string) (bool, error) {
	l := s.lockOf(s.scan)
	if l == nil || !l.Table.Has(keys[0]) {
		return false, nil
	}
	if l.MayReject {
		s.Locks.noteTentative(s.Tx, keys...)
	}
	return true, lockwait.LockRows(ctx, s.Tx, l.Lock, keys)
}

// getChanged reads and locks a row that the statement is likely to change.
func (s *Transaction) getChanged(ctx context.Context, key string) ([]byte, bool, error) {
	c := &s.Locks.Change
	if c.MayReject {
		s.Locks.noteTentative(s.Tx, key)
	}
	return lockwait.GetAndLock(ctx, s.Tx, key, txn.LockOptions{Mode: c.Mode, Existing: true, Speculative: true, NoWait: c.OnlyFree})
}

// ReadUnvalidated is txn.Tx.ReadUnvalidated for the rows of SKIP LOCKED.
func (s *Transaction) ReadUnvalidated(fn func() error) error {
	err := s.Tx.ReadUnvalidated(fn)
	if s.Locks != nil && s.Locks.skipsFrom == 0 {
		s.Locks.skipsFrom = s.Tx.At()
	}
	return err
}

// earlierSnapshot returns the snapshot of the rows of SKIP LOCKED if the transaction has moved on since, and otherwise 0. Nothing has
// validated these rows then.
func (s *Transaction) earlierSnapshot() hlc.Timestamp {
	if s.Locks == nil || s.Locks.skipsFrom >= s.Tx.At() {
		return 0
	}
	return s.Locks.skipsFrom
}

// LockRows locks rows until the transaction ends. It waits for other holders, or fails with NOWAIT. If a row has changed since it was read,
// the statement or its transaction must start again. keys has a list for each lock, in which an empty key stands for no row.
func (s *Transaction) LockRows(ctx context.Context, locks []plan.Lock, keys [][]string) error {
	for i := range locks {
		keys[i] = slices.DeleteFunc(keys[i], isNoRow)
		if !locks[i].Ordered { // the order of the rows may differ between two runs
			slices.SortFunc(keys[i], catalog.CompareValues)
		}
		keys[i] = slices.Compact(keys[i])
		s.noteRequest(keys[i])
		s.noteFound(&locks[i], keys[i])
		if err := lockwait.LockRows(ctx, s.Tx, &locks[i], keys[i]); err != nil {
			return err
		}
		if err := s.lockReferencedEntries(ctx, &locks[i], keys[i]); err != nil {
			return err
		}
	}
	return nil
}

func isNoRow(key string) bool { return key == "" }

// noteRequest precedes a request for the locks of an operator.
func (s *Transaction) noteRequest(keys []string) {
	if s.Locks != nil && s.Locks.Plan != nil && s.Locks.MayRepeat {
		s.Locks.noteTentative(s.Tx, keys...)
	}
}

func (s *Transaction) noteFound(l *plan.Lock, keys []string) {
	if s.Locks != nil && len(keys) > 0 {
		s.Locks.Found = &LockedKeys{l, keys, s.Locks.Found}
	}
}

// LockFreeRows is LockRows for SKIP LOCKED. It locks the first wanted rows that no other transaction has locked, or has changed since they
// were read, and returns their positions.
func (s *Transaction) LockFreeRows(ctx context.Context, locks []plan.Lock, keys [][]string, wanted int) (free []int32, err error) {
	rows := len(keys[0])
	canLimit := rows > wanted && s.earlierSnapshot() == 0 && hasKeyPerRow(locks, keys[0])
	for next := 0; next < rows && len(free) < wanted; {
		size, limit := wanted-len(free), 0
		if canLimit { // the leaseholder passes the taken rows
			size, limit = rows, size
		}
		chunk := make([]int32, min(rows-next, size, rowwriter.RowsPerWrite))
		for i := range chunk {
			chunk[i] = int32(next + i)
		}
		next += len(chunk)
		for i := range locks {
			skipped, err := s.tryLocks(ctx, &locks[i], keysAt(keys[i], chunk), limit)
			if err != nil {
				return nil, err
			}
			chunk = slices.DeleteFunc(chunk, func(row int32) bool { return skipped[keys[i][row]] })
			s.noteFound(&locks[i], keysAt(keys[i], chunk)) // as in PostgreSQL, they stay locked if a later table skips the row
		}
		free = append(free, chunk...)
	}
	for i := 0; err == nil && i < len(locks); i++ {
		err = s.lockReferencedEntries(ctx, &locks[i], keysAt(keys[i], free))
	}
	return free, err
}

// keysAt returns the keys of those of some rows that have one.
func keysAt(keys []string, rows []int32) []string {
	list := make([]string, len(rows))
	for i, row := range rows {
		list[i] = keys[row]
	}
	return slices.DeleteFunc(list, isNoRow)
}

// hasKeyPerRow reports whether each row locks exactly one key of its own against writes, so that a limit of keys is one of rows.
func hasKeyPerRow(locks []plan.Lock, keys []string) bool {
	if len(locks) != 1 || locks[0].Mode == lock.KeyShared {
		return false
	}
	distinct := make(map[string]bool, len(keys))
	for _, key := range keys {
		distinct[key] = true
	}
	return len(distinct) == len(keys) && !distinct[""]
}

// tryLocks takes one of the locks of a query with SKIP LOCKED, and returns the keys that it has skipped. The reads of that query are not
// validated, so it skips a changed row also for a table whose own clause waits. limit is txn.LockOptions.Limit.
func (s *Transaction) tryLocks(ctx context.Context, l *plan.Lock, keys []string, limit int) (skipped map[string]bool, err error) {
	o := lockwait.RowOptions(l)
	o.Same, o.Since, o.Limit = true, s.earlierSnapshot(), limit
	s.noteRequest(keys)
	if l.Wait == plan.SkipLocked {
		return s.Tx.Lock(ctx, keys, o)
	}
	err = lockwait.Await(ctx, func(ctx context.Context) (err error) {
		skipped, err = s.Tx.Lock(ctx, keys, o)
		return err
	})
	if err == nil && len(skipped) > 0 && l.Wait == plan.NoWait {
		return nil, lockwait.ErrRowLocked(l.Table)
	}
	return skipped, err
}

// lockReferencedEntries completes a lock FOR UPDATE on some rows: the check of a foreign key to a unique index locks its entry, and not the
// row.
func (s *Transaction) lockReferencedEntries(ctx context.Context, l *plan.Lock, keys []string) error {
	t, tx := l.Table, s.Tx
	if l.Mode != lock.KeyExclusive || len(t.Indexes) == 0 || s.Locks == nil || s.Locks.Plan == nil {
		return nil
	}
	referrers := slices.DeleteFunc(slices.Clone(s.Locks.Plan.Schema.ReferencesTo(t.QualifiedName())), func(r catalog.Referrer) bool { return r.Index == 0 })
	if len(referrers) == 0 {
		return nil
	}
	var entries []string
	for _, key := range keys {
		data, found, err := tx.Get(ctx, key)
		var values []value.Value
		if found && err == nil {
			values, err = rowwriter.DecodeRow(ctx, tx, t, key, string(data))
		}
		if err != nil {
			return err
		}
		for _, from := range referrers {
			if found && !slices.ContainsFunc(from.Referenced, func(i int) bool { return values[i].IsNull() }) {
				i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.ID == from.Index })
				entries = append(entries, t.UniqueKey(&t.Indexes[i], values))
			}
		}
	}
	s.noteRequest(entries)
	s.noteFound(l, entries)
	if l.Wait == plan.SkipLocked { // the rows are chosen
		_, err := tx.Lock(ctx, entries, txn.LockOptions{Mode: l.Mode, NoWait: true})
		return err
	}
	return lockwait.LockRows(ctx, tx, l, entries)
}
