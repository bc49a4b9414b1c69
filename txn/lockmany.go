package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// LockOptions configures Tx.Lock. The zero value acquires exclusive locks, and waits for other lock
// holders.
type LockOptions struct {
	// Shared acquires shared locks, which exclude writes but not each other.
	Shared bool
	// NoWait skips keys that other transactions have locked or wait for.
	NoWait bool
	// Same skips keys that were written since the read timestamp. Otherwise the transaction moves
	// its read timestamp, and is aborted if its read set has changed.
	Same bool
	// Since, unless 0, is an earlier read timestamp for Same: that of unvalidated reads, which do not keep the transaction from moving.
	// It excludes Limit.
	Since hlc.Timestamp
	// Limit, unless 0, skips all keys after so many that were not skipped. It needs NoWait, Same, distinct keys, and a mode that
	// excludes writes.
	Limit int

	// Mode, if not 0, replaces Shared. With lock.KeyShared only a deletion counts as a write since the read timestamp, unless
	// AnyWrite is set.
	Mode     lock.Mode
	AnyWrite bool
	// Existing says that the keys are rows: one without a value is not locked, and a shared lock does not wait for other waiters.
	Existing bool
	// Values makes Lock also fetch the rows, so that reading or locking them again needs no request. That applies to up to about
	// a thousand keys, in a mode that keeps them from changing, and where it saves time.
	Values bool
	// Speculative is for GetAndLock: see SpeculativeGetForUpdate.
	Speculative bool
	// Yield is for LockObject. It makes the request the preferred victim of a deadlock: see MarkLocks.
	Yield bool
	_     struct{}
}

// Lock locks keys until the transaction ends. While it waits for one, it has none of the later keys; without a wait it
// takes one request per shard. It returns the keys that NoWait and Same have skipped. Those that Same has skipped are
// locked too. Commit fails with LockLost unless the transaction has held its locks without interruption.
//
// At ReadCommitted it returns ErrStatementStale, with all locks, if one of the keys was read before and has changed since.
func (t *Tx) Lock(ctx context.Context, keys []string, c LockOptions) (skipped map[string]bool, err error) {
	if c.Limit == 0 && c.Since == 0 { // otherwise such keys must count, or may have changed before they were locked
		keys = t.withoutLocked(keys, c.mode())
	}
	return t.lockMany(ctx, keys, c, nil)
}

// mode returns the mode of the locks to acquire.
func (c *LockOptions) mode() lock.Mode {
	switch {
	case c.Mode != 0:
		return c.Mode
	case c.Shared:
		return lock.Shared
	}
	return lock.Exclusive
}

// withoutLocked returns keys without those that the transaction has already locked in at least this mode. A transaction above
// ReadCommitted knows only of those that it has locked with Values.
func (t *Tx) withoutLocked(keys []string, mode lock.Mode) []string {
	if len(t.locks.guards) == 0 || t.ended != nil {
		return keys
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return (t.hasLockedSnapshot(key, mode) || t.isKnownLocked(key, mode)) && !t.locks.guards[key].fresh
	})
}

// lockMany locks keys, and returns the skipped ones. It advances the read timestamp to their latest version. If locked is
// not nil, it instead calls it for each locked key, with whether the key has a value. The locked keys join the read set,
// or the guards. A refusal aborts the transaction.
func (t *Tx) lockMany(ctx context.Context, keys []string, c LockOptions, locked func(key string, there bool)) (skipped map[string]bool, err error) {
	if err := t.checkLockable(keys); err != nil || len(keys) == 0 {
		return nil, err
	}
	if err := t.observeKeys(ctx, keys...); err != nil {
		return nil, err
	}
	t.noteLocks(keys...)
	// Two transactions that insert the same key conflict anyway, so LockNew needs no fence.
	q := protocol.LockManyRequest{Mode: c.mode(), NoWait: c.NoWait, Existence: locked != nil, Fenced: locked == nil, Existing: c.Existing, Limit: c.Limit}
	keepsValue := q.Mode.Conflicts(lock.Exclusive)
	q.Existence = q.Existence || !keepsValue
	if c.Values && keepsValue && q.Mode != lock.Add && q.Fenced && len(keys) <= protocol.MaxKnownRows && !t.readsFollowers {
		q.Values = len(keys) == 1 && !c.NoWait || slices.ContainsFunc(keys, t.isRemote)
		t.makeRoom(len(keys))
	}
	skipped, late, stale := map[string]bool{}, hlc.Timestamp(0), false
	err = t.requestLocks(ctx, keys, q, func(f protocol.LockResult) {
		if !keepsValue && f.There && !c.AnyWrite {
			f.TS = 0
		}
		switch {
		case f.Busy || (c.Same && f.TS > cmp.Or(c.Since, t.at)):
			skipped[f.Key] = true
		case locked != nil:
			if t.c.observe(f.TS); t.guarding {
				t.addGuard(f.Key, guard{since: max(t.at, f.TS), mode: q.Mode, fresh: true})
			}
			locked(f.Key, f.There)
		default:
			if since := max(t.at, f.TS); !keepsValue && f.Grant != 0 {
				t.noteGrant(f.Key, protocol.Unguarded, q.Mode, f.LockGrant)
			} else if !q.Existing || f.Grant != 0 {
				t.noteGrant(f.Key, since, q.Mode, f.LockGrant)
			}
			if f.Row != nil {
				f.Row.At, f.Row.Grant = t.at, f.Grant
				t.remember(f.Key, *f.Row)
			}
			late = max(late, f.TS)
			stale = stale || f.TS > t.at && t.PerStatement() && t.reads.has(f.Key)
		}
	})
	if err != nil {
		return nil, t.failLockRequest(ctx, err)
	}
	if stale {
		t.c.observe(late)
		return nil, ErrStatementStale
	}
	if late > t.at {
		if err := t.advanceReadTimestamp(ctx, late); err != nil {
			return nil, t.abortIfRefused(ctx, err)
		}
	}
	if !t.guarding && keepsValue {
		t.addLocksToReadSet(keys, skipped)
	}
	return skipped, nil
}

// checkLockable returns an error if the transaction cannot lock keys.
func (t *Tx) checkLockable(keys []string) error {
	if err := t.checkOpen("lock"); err != nil {
		return err
	}
	if t.readOnly {
		return fmt.Errorf("txn: lock in %v: %w", t.id.Key, ErrReadOnly)
	}
	for _, key := range keys {
		if err := checkKey(key); err != nil {
			return err
		}
	}
	return nil
}

// requestLocks sends q for keys, and calls visit for each result. A shard locks its keys in ascending order, so other lists
// that may wait need lockInOrder.
func (t *Tx) requestLocks(ctx context.Context, keys []string, q protocol.LockManyRequest, visit func(protocol.LockResult)) error {
	if q.Limit > 0 {
		return t.lockFirstAvailable(ctx, keys, q, visit)
	}
	if len(keys) > 1 && !q.NoWait {
		if route, _ := t.c.n.Locate(keys[0]); !slices.IsSorted(keys) || !route.Span.Contains(keys[len(keys)-1]) {
			return t.lockInOrder(ctx, keys, q, visit)
		}
	}
	found, err := t.lockShards(ctx, keys, q)
	for _, f := range found {
		visit(f)
	}
	return err
}

// lockShards sends q for keys, in parallel to their shards. The results are in no particular order.
func (t *Tx) lockShards(ctx context.Context, keys []string, q protocol.LockManyRequest) (all []protocol.LockResult, err error) {
	if len(keys) == 1 { // no split can divide that
		return t.lockShard(ctx, protocol.Point(keys[0]), keys, q)
	}
	todo := make([]meta.Span, len(keys))
	for i, key := range keys {
		todo[i] = protocol.Point(key)
	}
	for len(todo) > 0 {
		parts := t.groupByShard(todo)
		todo = nil
		found, errs := make([][]protocol.LockResult, len(parts)), make([]error, len(parts))
		t.c.p.Parallel().ForEach(len(parts), func(i int) {
			keys := make([]string, len(parts[i].spans))
			for j, span := range parts[i].spans {
				keys[j] = span.Start
			}
			found[i], errs[i] = t.lockShard(ctx, parts[i].span, keys, q)
		})
		for i, err := range errs {
			switch {
			case errors.Is(err, cluster.ErrSplit):
				todo = append(todo, parts[i].spans...)
			case err != nil:
				return nil, err
			case all == nil:
				all = found[i]
			default:
				all = append(all, found[i]...)
			}
		}
	}
	return all, nil
}

// addLocksToReadSet records the keys that were not skipped as granted and as read, so that the commit validates them.
func (t *Tx) addLocksToReadSet(keys []string, skipped map[string]bool) {
	for _, key := range keys {
		if !skipped[key] {
			t.limitReadSet()
			t.reads.points.add(key)
			t.locks.granted = append(t.locks.granted, key)
		}
	}
}

// lockShard sends q for the keys of one shard.
func (t *Tx) lockShard(ctx context.Context, span meta.Span, keys []string, q protocol.LockManyRequest) ([]protocol.LockResult, error) {
	q.ReadView = t.readView()
	q.Confined = !q.NoWait && t.isConfinedAt(keys[0])
	defer t.noteWaiting(keys[0]).End()
	s := t.leaseholder
	if !s.Serves(span.Start) {
		s = t.c.p.LeaseholderOf(span.Start) // leaseholderOf would change t, which the requests for other shards share
	}
	if s != nil && !q.Values && s.AdmitsLocal(t.clientNode(), span.Start, slices.Max(keys)) && s.PrepareRead(ctx, q.At) == nil {
		q.Keys = slices.Clone(keys) // or those of all callers would escape to the heap
		if found, err := s.LockMany(ctx, &q); isFinal(err) {
			return found, err
		}
	}
	routed := q
	routed.Keys = keys
	return t.c.sendLocks(ctx, span, &routed)
}

// sendLocks sends a request to the shard of a span that has all its keys.
func (c *Client) sendLocks(ctx context.Context, span meta.Span, q *protocol.LockManyRequest) ([]protocol.LockResult, error) {
	service := protocol.ServiceLockMany
	if q.Values {
		service = protocol.ServiceLockAndGetMany
	}
	b, err := c.callRead(ctx, service, span, q.Encode())
	if err != nil {
		return nil, err
	}
	return protocol.ParseLockManyReply(b, q)
}
