package txn

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// serviceLockMany locks many keys of a shard.
const serviceLockMany = "txn.claim"

// serviceLockAndGetMany also returns their values.
const serviceLockAndGetMany = "txn.claim.get"

// LockOptions configures Tx.Lock. The zero value acquires exclusive locks, and waits for other lock
// holders.
type LockOptions struct {
	// Shared acquires shared locks, which exclude writes but not each other.
	Shared bool
	// Intention acquires locks that exclude shared and exclusive ones, but not each other. It needs format 3.
	Intention bool
	// NoWait skips keys that other transactions have locked or wait for.
	NoWait bool
	// Same skips keys that were written since the read timestamp. Otherwise the transaction moves
	// its read timestamp, and is aborted if its read set has changed.
	Same bool

	// Mode, if not 0, replaces Shared and Intention. Before format 4, lock.KeyShared is Shared and lock.KeyExclusive is exclusive.
	// With lock.KeyShared only a deletion counts as a write since the read timestamp, unless AnyWrite is set.
	Mode     lock.Mode
	AnyWrite bool
	// Existing says that the keys are rows: one without a value is not locked, and a shared lock does not wait for other waiters. It
	// has no effect before format 4.
	Existing bool
	// Values makes Lock also fetch the rows, so that reading or locking them again needs no request. That applies to up to about
	// a thousand keys, in a mode that keeps them from changing, and where it saves time. It has no effect before format 4.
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
	c = t.supported(c)
	return t.lockMany(ctx, t.withoutLocked(keys, c.mode()), c, nil)
}

// supported returns the options without what the cluster's format lacks.
func (t *Tx) supported(c LockOptions) LockOptions {
	if c.Mode <= lock.Add && !c.Existing || t.c.p.hasAllModes() {
		return c
	}
	switch c.Existing = false; c.Mode {
	case lock.KeyShared:
		c.Mode = lock.Shared
	case lock.KeyExclusive:
		c.Mode = lock.Exclusive
	}
	return c
}

// mode returns the mode of the locks to acquire.
func (c *LockOptions) mode() lock.Mode {
	switch {
	case c.Mode != 0:
		return c.Mode
	case c.Shared:
		return lock.Shared
	case c.Intention:
		return lock.Add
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
	q := lockManyRequest{mode: c.mode(), noWait: c.NoWait, existence: locked != nil, fenced: locked == nil && t.c.p.canFence(), existing: c.Existing}
	keepsValue := q.mode.Conflicts(lock.Exclusive)
	q.existence = q.existence || !keepsValue
	if c.Values && keepsValue && q.mode != lock.Add && q.fenced && len(keys) <= maxKnownRows && t.readsBatches() {
		q.values = len(keys) == 1 && !c.NoWait || slices.ContainsFunc(keys, t.isRemote)
		t.makeRoom(len(keys))
	}
	skipped, late, stale := map[string]bool{}, hlc.Timestamp(0), false
	err = t.requestLocks(ctx, keys, q, func(f lockResult) {
		if !keepsValue && f.there && !c.AnyWrite {
			f.ts = 0
		}
		switch {
		case f.busy || c.Same && f.ts > t.at:
			skipped[f.key] = true
		case locked != nil:
			if t.c.observe(f.ts); t.guarding {
				t.addGuard(f.key, guard{since: max(t.at, f.ts), mode: q.mode, fresh: true})
			}
			locked(f.key, f.there)
		default:
			if since := max(t.at, f.ts); !keepsValue && f.grant != 0 {
				t.noteGrant(f.key, unguarded, q.mode, f.lockGrant)
			} else if !q.existing || f.grant != 0 {
				t.noteGrant(f.key, since, q.mode, f.lockGrant)
			}
			if f.row != nil {
				f.row.at, f.row.grant = t.at, f.grant
				t.remember(f.key, *f.row)
			}
			late = max(late, f.ts)
			stale = stale || f.ts > t.at && t.PerStatement() && t.reads.has(f.key)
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
func (t *Tx) requestLocks(ctx context.Context, keys []string, q lockManyRequest, visit func(lockResult)) error {
	if len(keys) > 1 && !q.noWait && t.c.p.canFence() {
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
func (t *Tx) lockShards(ctx context.Context, keys []string, q lockManyRequest) (all []lockResult, err error) {
	if len(keys) == 1 { // no split can divide that
		return t.lockShard(ctx, point(keys[0]), keys, q)
	}
	todo := make([]meta.Span, len(keys))
	for i, key := range keys {
		todo[i] = point(key)
	}
	for len(todo) > 0 {
		parts := t.groupByShard(todo)
		todo = nil
		found, errs := make([][]lockResult, len(parts)), make([]error, len(parts))
		t.c.p.parallel.forEach(len(parts), func(i int) {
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

// A lockResult reports whether another transaction has locked a key, or else when the key was last
// written.
type lockResult struct {
	lockGrant // only known if the request is fenced
	key       string
	ts        hlc.Timestamp
	busy      bool
	there     bool      // it has a value; only known if the request asks for that
	row       *knownRow // likewise; nil if it was left out
}

// lockShard sends q for the keys of one shard.
func (t *Tx) lockShard(ctx context.Context, span meta.Span, keys []string, q lockManyRequest) ([]lockResult, error) {
	q.readView, q.keys = readView{txn: t.id.Key, at: t.at, horizon: t.horizon}, keys
	q.confined = !q.noWait && t.isConfinedAt(q.keys[0])
	defer t.noteWaiting(q.keys[0]).end()
	return t.c.sendLocks(ctx, span, &q)
}

// sendLocks sends a request to the shard of a span that has all its keys.
func (c *Client) sendLocks(ctx context.Context, span meta.Span, q *lockManyRequest) ([]lockResult, error) {
	service := serviceLockMany
	if q.values {
		service = serviceLockAndGetMany
	}
	b, err := c.callRead(ctx, service, span, q.encode())
	if err != nil {
		return nil, err
	}
	return parseLockManyReply(b, q)
}

// A lockManyRequest locks many keys.
type lockManyRequest struct {
	readView
	mode   lock.Mode
	noWait bool
	keys   []string
	// existence asks whether the keys have values. Nodes of format 1 do not know it.
	existence bool
	// fenced asks for a lockGrant of each key. probe, with noWait, reports a lock as busy even if its holder has ended.
	// confined is as in lockRequest. Nodes before formatLockFence know none of them.
	fenced, probe, confined bool
	// existing and yields are as in LockOptions. brief releases each lock at once. transfer takes it ahead of all waiters, and reads
	// nothing. Nodes before meta.FormatLockModes know none of them.
	existing, yields, brief, transfer bool
	// values asks for the rows. It is not encoded: the service says it.
	values bool
}

func (q *lockManyRequest) encode() []byte {
	size := 64
	for _, key := range q.keys {
		size += len(key) + 2
	}
	b := codec.AppendBool(append(q.append(make([]byte, 0, size)), byte(q.mode)), q.noWait)
	b = binary.AppendUvarint(b, uint64(len(q.keys)))
	for _, key := range q.keys {
		b = codec.AppendText(b, key)
	}
	return appendFlags(b, q.existence, q.fenced, q.probe, q.confined, q.existing, q.yields, q.brief, q.transfer)
}

func parseLockMany(b []byte) (q lockManyRequest, err error) {
	r := newReader(b)
	q.readView, q.mode, q.noWait = r.readView(), lock.Mode(r.Byte()), r.Bool()
	if !isMode(q.mode) {
		r.Fail()
	}
	q.keys = make([]string, r.Count(maxKeys))
	for i := 0; i < len(q.keys) && !r.Bad; i++ {
		q.keys[i] = r.key()
	}
	r.flags(&q.existence, &q.fenced, &q.probe, &q.confined, &q.existing, &q.yields, &q.brief, &q.transfer)
	return q, r.finish(serviceLockMany)
}

// serveLockMany locks the requested keys, and replies with a lockResult for each.
func (p *participant) serveLockMany(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	return s.answerLockMany(ctx, q, false)
}

// serveLockAndGetMany is serveLockMany whose results have the rows.
func (p *participant) serveLockAndGetMany(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	return s.answerLockMany(ctx, q, true)
}

func (s *leaseholder) answerLockMany(ctx context.Context, q *cluster.Request, values bool) ([]byte, error) {
	c, err := parseLockMany(q.Body)
	if c.values = values; err != nil {
		return nil, err
	}
	if err := s.prepareRead(c.at); err != nil {
		return nil, err
	}
	return encodeRefusal(s.lockMany(ctx, q.Span, &c))
}

// lockMany acquires locks in the order of the request, and returns the encoded lockResult of each key.
func (s *leaseholder) lockMany(ctx context.Context, span meta.Span, q *lockManyRequest) ([]byte, error) {
	if !q.transfer && !q.brief { // the owner has a transferred lock already
		if err := s.p.admitLocks(q.txn, len(q.keys)); err != nil {
			return nil, err
		}
	}
	name, err := s.newGrant(q.fenced)
	if err != nil {
		return nil, err
	}
	reply := newLockManyReply(q)
	for _, key := range q.keys {
		if !span.Contains(key) {
			return nil, errors.New("txn: the key to lock is in another shard")
		}
		g := lockRequest{readView: q.readView, key: key, mode: q.mode, fenced: q.fenced, confined: q.confined, existing: q.existing}
		one, busy, err := s.lockKey(ctx, &g, q)
		isLocked := err == nil && !busy && !one.unlocked
		isUnwanted := q.brief || (q.existing && !one.found)
		if isLocked && !(isUnwanted && s.releaseUnlessHeld(&g)) { // a lock from an earlier request stays, since the commit may depend on it
			one.grant, err = s.markLock(&g, name)
			if invariant.Enabled {
				invariant.Always(err != nil || !q.fenced || one.grant.grant != 0, "%v gets a fenced lock on %q without a grant", q.txn, key)
			}
		}
		if err != nil {
			return nil, err
		}
		reply = reply.append(q, &one, busy)
	}
	return reply, nil
}

// lockKey locks one key of q, and returns its latest version. With q.noWait it reports busy instead of waiting for another transaction.
// The result is unlocked if it has not waited for a key without a value.
func (s *leaseholder) lockKey(ctx context.Context, g *lockRequest, q *lockManyRequest) (one keyRead, busy bool, err error) {
	switch {
	case q.transfer:
		busy = !s.locks.Overtake(g.txn, g.key, g.mode) && s.locks.Try(g.txn, g.key, g.mode) != nil
		return one, busy, s.confirmLease(ctx)
	case q.noWait:
		if !s.overtakes(g) {
			if busy, err = s.tryLock(ctx, g, q.probe); busy || err != nil {
				return one, busy, refusalOf(err)
			}
		}
		if busy, err = s.hasOpenWriter(ctx, g); busy || err != nil {
			return one, busy, err
		}
		one, err = s.readLocked(ctx, g)
	case q.yields:
		stop := s.detectDeadlocks(ctx, g.txn, detectAfter)
		err = s.locks.AcquireYielding(ctx, g.txn, g.key, g.mode)
		if stop(); err != nil {
			return one, false, refusalOf(err)
		}
		one, err = s.readLocked(ctx, g)
	default:
		one, err = s.lock(ctx, g)
	}
	return one, false, err
}

// hasOpenWriter reports whether another open transaction has a provisional version at the key. If so, it releases the
// lock. A transaction whose coordinator does not answer does not count as open.
func (s *leaseholder) hasOpenWriter(ctx context.Context, g *lockRequest) (bool, error) {
	find := s.store.ProvisionalAt
	if !g.mode.Conflicts(lock.Exclusive) {
		find = s.store.ProvisionalDeletionAt
	}
	p, err := find(g.key)
	if p == nil || p.Txn.Key == g.txn || err != nil {
		return false, err
	}
	if st, err := s.p.askStatus(ctx, p.Txn.Key, 0); err != nil || !st.open() {
		return false, ctx.Err() // it ends in a moment
	}
	s.locks.Release(g.txn, g.key)
	return true, nil
}

// maxLockTries bounds the attempts to get a lock whose holder has ended.
const maxLockTries = 16

// tryLock acquires a lock unless an open transaction holds it. A holder that has ended, or commits
// in this shard only, releases the lock in a moment, so it retries up to maxLockTries times. It aborts
// a holder whose coordinator is gone. With once it does neither.
func (s *leaseholder) tryLock(ctx context.Context, g *lockRequest, once bool) (busy bool, err error) {
	var conflict *lock.ConflictError
	for n := range maxLockTries {
		if err = s.locks.Try(g.txn, g.key, g.mode); !errors.As(err, &conflict) {
			return false, err
		}
		if once {
			break
		}
		holder, err := s.p.askHolder(ctx, conflict.Holder)
		if err == nil && holder.open() || ctx.Err() != nil {
			break
		}
		if err != nil || holder.state == txnUnknown && n > 0 {
			// Its coordinator is gone. A waiting request would leave this to abortAbandonedBlockers.
			s.locks.Abort(conflict.Holder, &lock.WoundedError{Owner: conflict.Holder, By: g.txn, Key: g.key})
		}
		sleep(ctx, 100*time.Microsecond<<min(n, 6))
	}
	return true, ctx.Err()
}
