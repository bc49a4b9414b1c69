package rowwriter

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// LockBackfilled locks the entries that rows lose in unique indexes which are being filled. The transaction reads these entries, so the
// backfill's write of one would abort it. A lock moves the snapshot beyond an earlier write, and makes a later one wait. The rows include
// the values that indexes compute, and a new version is nil if there is none.
func LockBackfilled(ctx context.Context, tx *txn.Tx, t *catalog.Table, before, after [][]value.Value) error {
	var keys []string
	for i := range t.Indexes {
		if x := &t.Indexes[i]; !x.Filling || tx.PerStatement() || !x.Unique {
			continue
		}
		computed := t.Computed()
		x := &computed.Indexes[i]
		for row := 0; row < len(before) && tx.Locks()+len(keys) < maxLockedInserts; row++ {
			old, next := before[row], after[row]
			if next != nil && !SameColumns(t.Key, old, next) {
				next = nil
			}
			if next != nil && isEntryUnchanged(x, old, next) {
				continue
			}
			if e := computed.IndexEntry(x, old); e.Key != "" {
				keys = append(keys, e.Key)
			}
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return lockwait.LockAll(ctx, tx, keys, lock.Exclusive)
}

// ErrEntryLocked says that a writer has locked an entry which the backfill needs. The backfill must roll back, and try again later.
var ErrEntryLocked = errors.New("an entry of the index is locked")

// lockUnlessHeld locks entries for the backfill. It never waits: as the older one it could make the holder the victim of a deadlock, or
// wound it.
func lockUnlessHeld(ctx context.Context, tx *txn.Tx, keys []string) error {
	held, err := tx.Lock(ctx, keys, txn.LockOptions{NoWait: true})
	if len(held) > 0 {
		return ErrEntryLocked
	}
	return err
}
