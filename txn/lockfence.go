package txn

import (
	"context"
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A lock is in the memory of a leaseholder, so it is lost if that node dies, or if it takes the holder for dead. The fence
// keeps locks exclusive all the same:
//
//  1. The reply to a lock request names the hold (lock.Grant). The commit is refused unless each hold is still there.
//  2. At a written key the leaseholder checks that while it writes the intent or version, which then protects the key.
//  3. A key that is only locked is validated like a read, at the commit timestamp, which the timestamp cache records.
//     The transaction, and its recovery, commit at no other timestamp without another validation.
//  4. The next holder reads above that timestamp. So it sees each write of the commit, or pushes it to a later
//     timestamp, at which step 3 fails.

// formatLockFence is the cluster format in which locks are fenced, and leaseholders take them over.
const formatLockFence = meta.FormatLockTables

// A Lease limits the commit timestamps of transactions that rely on a lock outside of this package. The next holder of such
// a lock must read above the expiry, or above the commits of the last holder.
type Lease interface {
	// Expiry returns the latest timestamp at which the lock is certainly held, or hlc.Max if there is no such lock. It is
	// called by the goroutine that commits, for each timestamp that is tried.
	Expiry() hlc.Timestamp
}

// isLeased reports whether a Lease limits the commit timestamp. Shards then must not raise it.
func (t *Tx) isLeased() bool { return t.lease != nil && t.lease.Expiry() != hlc.Max }

// checkLease returns a Refusal if the transaction must not commit at a timestamp because of its Lease.
func (t *Tx) checkLease(at hlc.Timestamp) error {
	if !t.isLeased() {
		return nil
	}
	if at > t.lease.Expiry() {
		return &Refusal{Reason: LockLost}
	}
	t.c.observe(at) // the release of the lock must be later, even if the outcome stays unknown
	return nil
}

// canFence reports whether all nodes know the fence.
func (p *participant) canFence() bool {
	return p.node.Load().Format() >= formatLockFence
}

// hasAllModes reports whether all nodes know the lock modes after lock.Add, and the options of requests that came with them.
func (p *participant) hasAllModes() bool {
	return p.node.Load().Format() >= meta.FormatLockModes
}

// fencesWriteLocks reports whether the commit depends on the locks of GetForUpdate. If it validates all reads, they
// only make writers wait in a queue: the transaction is the same as one that locks at its commit.
func (t *Tx) fencesWriteLocks() bool { return (t.guarding || t.level == Snapshot) && t.c.p.canFence() }

// A lockGrant is the part of a reply that a fenced lock request adds.
type lockGrant struct {
	grant lock.Grant
	floor hlc.Timestamp // earlier holders commit at or below it, or not at all
}

func (g lockGrant) append(b []byte) []byte {
	return appendTS(binary.BigEndian.AppendUint64(b, uint64(g.grant)), g.floor)
}

func (r *reader) lockGrant() lockGrant { return lockGrant{lock.Grant(r.Uint64()), r.ts()} }

// noteGrant records a lock in the guards if the commit validates it or its key. since is the later one of the read
// timestamp and the key's latest version.
func (t *Tx) noteGrant(key string, since hlc.Timestamp, mode lock.Mode, g lockGrant) {
	switch {
	case t.guarding:
	case g.grant != 0:
		since = unguarded // the read set has the key
	default:
		return
	}
	t.addGuard(key, guard{since: since, mode: mode, grant: g.grant})
	t.c.observe(g.floor)
}

// grantsOf returns the holds on which writes depend, by index, or nil if there are none.
func (ls *lockSet) grantsOf(writes []mvcc.Write) (list []lock.Grant) {
	for i := 0; i < len(writes) && len(ls.guards) > 0; i++ {
		if g := ls.guards[writes[i].Key].grant; g != 0 {
			if list == nil {
				list = make([]lock.Grant, len(writes))
			}
			list[i] = g
		}
	}
	return list
}

// locksToValidate returns the fenced locks of keys that are not written, grouped by their grant.
func (t *Tx) locksToValidate() (list []guardedSpans) {
	var byGrant map[lock.Grant]int
	for key, g := range t.locks.guards {
		if _, writes := t.buffer.latest[key]; writes || g.grant == 0 {
			continue
		}
		i, known := byGrant[g.grant]
		if !known {
			if i = len(list); byGrant == nil {
				byGrant = map[lock.Grant]int{}
			}
			byGrant[g.grant], list = i, append(list, guardedSpans{since: unguarded, grant: g.grant})
		}
		list[i].spans = append(list[i].spans, point(key))
	}
	return list
}

// confirmLocks is the commit of a transaction without writes: it returns a Refusal unless it has held all its locks. The
// client may have done something elsewhere that they were to protect.
func (t *Tx) confirmLocks(ctx context.Context) error {
	locks := t.locksToValidate()
	if len(locks) == 0 && !t.isLeased() {
		return nil
	}
	at, err := t.c.now(ctx)
	if err == nil {
		err = t.checkLease(at)
	}
	if err != nil {
		return err
	}
	return t.refreshGuards(ctx, locks, at)
}

// appendGrants encodes the holds on which writes depend.
func appendGrants(b []byte, list []lock.Grant) []byte {
	for _, g := range list {
		b = binary.BigEndian.AppendUint64(b, uint64(g))
	}
	return b
}

// grants decodes the holds for n writes.
func (r *reader) grants(n int) []lock.Grant {
	if 8*n > len(r.Rest) {
		r.Fail()
		return nil
	}
	list := make([]lock.Grant, n)
	for i := range list {
		list[i] = lock.Grant(r.Uint64())
	}
	return list
}

// markLock names the lock that a request has just acquired name, so that it outlives the lease. It returns the
// lockGrant for a fenced request.
func (s *leaseholder) markLock(g *lockRequest, name lock.Grant) (lockGrant, error) {
	if name == 0 {
		return lockGrant{}, nil
	}
	grant := s.locks.Mark(g.txn, g.key, name)
	switch {
	case !g.fenced:
		return lockGrant{}, s.checkActive()
	case grant == 0:
		return lockGrant{}, s.lockLost(g.key)
	}
	return lockGrant{grant, s.reads.Max(g.key, g.txn)}, nil
}

// lockLost returns the error for a hold that the lock table does not have. After the lease the next leaseholder may have it.
func (s *leaseholder) lockLost(key string) error {
	if err := s.checkActive(); err != nil {
		return err
	}
	sometimes("fence refuses a lost lock")
	return &Refusal{Reason: LockLost, Key: key}
}

// validateLocks returns a Refusal unless a transaction has held the locks of keys since grant. Later holders read above at.
func (s *leaseholder) validateLocks(txn id.Key, keys []meta.Span, grant lock.Grant, at hlc.Timestamp) error {
	for _, key := range keys {
		s.reads.Read(key.Start, at, txn) // first: the lock can be lost right after the check
		if s.locks.GrantOf(txn, key.Start) != grant {
			return s.lockLost(key.Start)
		}
	}
	return nil
}

// validateWriteLocks returns a Refusal unless the transaction has held the locks of the keys that it writes. It skips keys
// that an earlier copy of the request has written. The caller has latches on the keys.
func (s *leaseholder) validateWriteLocks(w *writeRequest) error {
	for i, grant := range w.grants {
		key := w.writes[i].Key
		if grant == 0 || s.locks.GrantOf(w.txn.Key, key) == grant || s.intentOf(w.txn.Key, key) != nil {
			continue
		}
		p, err := s.store.ProvisionalAt(key)
		if err != nil {
			return err
		}
		if p == nil || p.Txn.Key != w.txn.Key {
			return s.lockLost(key)
		}
	}
	return nil
}
