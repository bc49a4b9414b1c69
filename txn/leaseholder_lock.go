package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// serveLock locks a key and replies with its latest version: see lock.
func (p *participant) serveLock(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := parseLock(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.prepareRead(g.at); err != nil {
		return nil, err
	}
	read, err := s.lockAndMark(ctx, &g)
	if err != nil {
		return encodeRefusal(nil, err)
	}
	return read.encodeLocked(&g), nil
}

// lockAndMark is lock, and names the hold: see markLock.
func (s *leaseholder) lockAndMark(ctx context.Context, g *lockRequest) (keyRead, error) {
	if err := s.p.admitLocks(g.txn, 1); err != nil {
		return keyRead{}, err
	}
	name, err := s.newGrant(g.fenced)
	if err != nil {
		return keyRead{}, err
	}
	read, err := s.lock(ctx, g)
	if err != nil || read.unlocked {
		return read, err
	}
	if g.existing && !read.found && s.releaseUnlessHeld(g) {
		read.unlocked = true
		return read, nil
	}
	read.grant, err = s.markLock(g, name)
	return read, err
}

// releaseUnlessHeld releases the lock that a request has just acquired, unless its transaction had one there before. It reports
// whether it has.
func (s *leaseholder) releaseUnlessHeld(g *lockRequest) bool {
	if s.locks.GrantOf(g.txn, g.key) != 0 || s.isLockPrepared(g.txn, g.key) {
		return false
	}
	s.locks.Release(g.txn, g.key)
	return true
}

// readInstead reads a key at the snapshot if a request is not to wait for its lock. done is false if it must wait.
func (s *leaseholder) readInstead(ctx context.Context, g *lockRequest) (read keyRead, done bool, err error) {
	if !g.noWait {
		var buf [256]byte
		// Looking first spares the waiters for a hot row the latch of its commit.
		if v, ok, err := s.store.Newest(g.key, buf[:0]); err != nil || ok && v.Exists() {
			return read, err != nil, err
		}
	}
	read, err = s.get(ctx, &getRequest{g.readView, g.key})
	read.unlocked = true
	return read, err != nil || g.noWait || !read.found, refusalOf(err)
}

// overtakes reports whether a shared lock of a row is granted ahead of the waiting requests.
func (s *leaseholder) overtakes(g *lockRequest) bool {
	return g.existing && !g.mode.Conflicts(g.mode) && s.locks.Overtake(g.txn, g.key, g.mode)
}

// lock waits for the lock of a key, and returns the latest version. With g.early that may be a pending version. It may be above
// the transaction's read timestamp; the client decides whether it can continue.
func (s *leaseholder) lock(ctx context.Context, g *lockRequest) (keyRead, error) {
	keys := []string{g.key}
	if !g.mayLeaveUnlocked() || !s.locks.AcquireFree(g.txn, keys, g.mode) && !s.overtakes(g) {
		if g.mayLeaveUnlocked() && s.locks.Try(g.txn, g.key, g.mode) != nil {
			if read, done, err := s.readInstead(ctx, g); done {
				return read, err
			}
		}
		if err := s.acquireLocks(ctx, g.txn, keys, g.mode, g.confined); err != nil {
			return keyRead{}, err
		}
	}
	if v := s.pendingVersion(g.key); v != nil && g.early {
		s.reads.Read(g.key, max(g.at, v.TS), g.txn)
		noteLocked(ctx, v.TS)
		read := newKeyRead(v, 0)
		read.value, read.pending = slices.Clone(read.value), true
		return read, s.confirmLease(ctx)
	}
	return s.readLocked(ctx, g)
}

// acquireLocks waits for the locks of keys, in their order, and detects deadlocks meanwhile. After an error it has released the
// new ones.
func (s *leaseholder) acquireLocks(ctx context.Context, txn id.Key, keys []string, mode lock.Mode, confined bool) error {
	if s.locks.AcquireFree(txn, keys, mode) {
		return nil
	}
	defer s.detectDeadlocks(ctx, txn, probeDelay(confined))()
	if err := s.locks.AcquireAll(ctx, txn, keys, mode); err != nil {
		return refusalOf(err)
	}
	return nil
}

// readLocked returns the latest version of a key that the transaction has locked. It first waits for the
// open provisional versions of others and checks for a conflict. It records the read and confirms the lease.
func (s *leaseholder) readLocked(ctx context.Context, g *lockRequest) (keyRead, error) {
	if !g.mode.Conflicts(lock.Exclusive) {
		return s.readBesideWriters(ctx, g)
	}
	guard, err := s.latchResolved(ctx, g.txn, g.key)
	if err != nil {
		return keyRead{}, err
	}
	defer guard.Release()
	if err := s.checkConflict(g.txn, g.key, false); err != nil {
		return keyRead{}, err
	}
	v, _, err := s.versionAt(g.txn, g.key, g.at, hlc.Max, 0) // below the GC threshold conflicts cannot be detected, see validateReads
	if err != nil {
		return keyRead{}, refusalOf(err)
	}
	s.reads.Read(g.key, max(g.at, v.TS), g.txn)
	noteLocked(ctx, v.TS)
	return newKeyRead(&v, 0), s.confirmLease(ctx)
}

// readBesideWriters is readLocked for a lock that lets others write the key. It returns no value, and finds the key only if it exists
// both at the snapshot and now. The lock keeps it from being deleted from here on.
func (s *leaseholder) readBesideWriters(ctx context.Context, g *lockRequest) (keyRead, error) {
	then, err := s.get(ctx, &getRequest{g.readView, g.key})
	if err != nil {
		return keyRead{}, refusalOf(err)
	}
	p, err := s.store.ProvisionalDeletionAt(g.key) // a large transaction holds no locks on the keys that it has written
	if p != nil && p.Txn.Key != g.txn {
		if err = s.awaitTxnLock(ctx, g.txn, p); err == nil {
			return s.readBesideWriters(ctx, g)
		}
	}
	if err != nil {
		return keyRead{}, err
	}
	now, _, err := s.versionAt(g.txn, g.key, g.at, hlc.Max, 0)
	if then.ts > now.TS { // committed, but still an intent
		return keyRead{found: then.found, ts: then.ts}, refusalOf(err)
	}
	return keyRead{found: then.found && now.Exists(), ts: max(now.TS, then.above)}, refusalOf(err)
}

// latchResolved waits until no other transaction has an open provisional version at a key, and returns a read latch on it.
func (s *leaseholder) latchResolved(ctx context.Context, txn id.Key, key string) (latch.Guard, error) {
	for {
		guard, err := s.latches.Acquire(ctx, []latch.Want{latch.Point(key, latch.Read)})
		if err != nil {
			return guard, err
		}
		p, err := s.findOpenProvisional([]string{key}, txn)
		if p == nil && err == nil {
			return guard, nil
		}
		guard.Release()
		if err == nil {
			err = s.awaitTxnLock(ctx, txn, p)
		}
		if err != nil {
			return latch.Guard{}, err
		}
	}
}

// refusalOf converts errors of the lock table, and TooOldError, to a Refusal. It returns other errors unchanged.
func refusalOf(err error) error {
	var wounded *lock.WoundedError
	var died *lock.DieError
	var conflict *lock.ConflictError
	var deadlock *lock.DeadlockError
	var full *lock.OverloadError
	var old *TooOldError
	switch {
	case errors.As(err, &wounded):
		return &Refusal{Reason: Wounded, Key: wounded.Key, By: wounded.By}
	case errors.As(err, &died):
		return &Refusal{Reason: Died, Key: died.Key, By: died.By}
	case errors.As(err, &conflict):
		return &Refusal{Reason: Conflict, Key: conflict.Key, By: conflict.Holder}
	case errors.As(err, &deadlock):
		return &Refusal{Reason: Deadlock, Key: deadlock.Key}
	case errors.As(err, &old):
		return &Refusal{Reason: Expired}
	case errors.As(err, &full):
		return &Refusal{Reason: TooManyLocks, Text: fmt.Sprintf("The shard has %d locks, and %d requests wait.", full.Locks, full.Waiting)}
	}
	return err
}
