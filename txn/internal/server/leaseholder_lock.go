package server

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// serveLock locks a key and replies with its latest version: see lock.
func (p *Participant) serveLock(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := protocol.ParseLock(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.PrepareRead(ctx, g.At); err != nil {
		return nil, err
	}
	read, err := s.LockAndMark(ctx, &g)
	if err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	attachments := attachmentSender{ctx: ctx, s: s, to: q.From}
	attachments.add(g.Key, read.Value)
	return attachments.prependTo(read.EncodeLocked(&g)), nil
}

// LockAndMark is lock, and names the hold: see markLock.
func (s *Leaseholder) LockAndMark(ctx context.Context, g *protocol.LockRequest) (protocol.KeyRead, error) {
	if err := s.p.admitLocks(g.Txn, 1); err != nil {
		return protocol.KeyRead{}, err
	}
	name, err := s.newGrant(ctx)
	if err != nil {
		return protocol.KeyRead{}, err
	}
	read, err := s.lock(ctx, g)
	if err != nil || read.Unlocked {
		return read, err
	}
	if g.Existing && !read.Found && s.releaseUnlessHeld(g) {
		read.Unlocked = true
		return read, nil
	}
	read.Grant, err = s.markLock(g, name)
	return read, err
}

// releaseUnlessHeld releases the lock that a request has just acquired, unless its transaction had one there before. It reports
// whether it has.
func (s *Leaseholder) releaseUnlessHeld(g *protocol.LockRequest) bool {
	if s.locks.GrantOf(g.Txn, g.Key) != 0 || s.isLockPrepared(g.Txn, g.Key) {
		return false
	}
	s.locks.Release(g.Txn, g.Key)
	return true
}

// readInstead reads a key at the snapshot if a request is not to wait for its lock. done is false if it must wait.
func (s *Leaseholder) readInstead(ctx context.Context, g *protocol.LockRequest) (read protocol.KeyRead, done bool, err error) {
	if !g.NoWait {
		var buf [256]byte
		// Looking first spares the waiters for a hot row the latch of its commit.
		if v, ok, err := s.store.NewestFor(ctx, g.Key, buf[:0]); err != nil || (ok && v.Exists()) {
			return read, err != nil, err
		}
	}
	read, err = s.Get(ctx, &protocol.GetRequest{ReadView: g.ReadView, Key: g.Key})
	read.Unlocked = true
	return read, err != nil || g.NoWait || !read.Found, RefusalOf(err)
}

// overtakes reports whether a shared lock of a row is granted ahead of the waiting requests.
func (s *Leaseholder) overtakes(g *protocol.LockRequest) bool {
	return g.Existing && !g.Mode.Conflicts(g.Mode) && s.locks.Overtake(g.Txn, g.Key, g.Mode)
}

// lock waits for the lock of a key, and returns the latest version. With g.early that may be a pending version. It may be above
// the transaction's read timestamp; the client decides whether it can continue.
func (s *Leaseholder) lock(ctx context.Context, g *protocol.LockRequest) (protocol.KeyRead, error) {
	keys := []string{g.Key}
	if !g.MayLeaveUnlocked() || !s.locks.AcquireFree(g.Txn, keys, g.Mode) && !s.overtakes(g) {
		if g.MayLeaveUnlocked() && s.locks.Try(g.Txn, g.Key, g.Mode) != nil {
			if read, done, err := s.readInstead(ctx, g); done {
				return read, err
			}
		}
		if err := s.acquireLocks(ctx, g.Txn, keys, g.Mode, g.Confined); err != nil {
			return protocol.KeyRead{}, err
		}
	}
	if v := s.pendingVersion(g.Key); v != nil && g.Early {
		s.reads.Read(g.Key, max(g.At, v.TS), g.Txn)
		noteLocked(ctx, v.TS)
		read := protocol.NewKeyRead(v, 0)
		read.Value, read.Pending = slices.Clone(read.Value), true
		return read, s.confirmLease(ctx)
	}
	return s.readLocked(ctx, g)
}

// acquireLocks waits for the locks of keys, in their order, and detects deadlocks meanwhile. After an error it has released the
// new ones.
func (s *Leaseholder) acquireLocks(ctx context.Context, txn id.Key, keys []string, mode lock.Mode, confined bool) error {
	if s.locks.AcquireFree(txn, keys, mode) {
		return nil
	}
	defer s.detectDeadlocks(ctx, txn, probeDelay(confined))()
	if err := s.locks.AcquireAll(ctx, txn, keys, mode); err != nil {
		return RefusalOf(err)
	}
	return nil
}

// readLocked returns the latest version of a key that the transaction has locked. It first waits for the
// open provisional versions of others and checks for a conflict. It records the read and confirms the lease.
func (s *Leaseholder) readLocked(ctx context.Context, g *protocol.LockRequest) (protocol.KeyRead, error) {
	if !g.Mode.Conflicts(lock.Exclusive) {
		return s.readBesideWriters(ctx, g)
	}
	guard, err := s.latchResolved(ctx, g.Txn, g.Key)
	if err != nil {
		return protocol.KeyRead{}, err
	}
	defer guard.Release()
	if err := s.checkConflict(g.Txn, g.Key, false); err != nil {
		return protocol.KeyRead{}, err
	}
	v, _, err := s.versionAt(ctx, g.Txn, g.Key, g.At, hlc.Max, 0) // below the GC threshold conflicts cannot be detected, see validateReads
	if err != nil {
		return protocol.KeyRead{}, RefusalOf(err)
	}
	s.reads.Read(g.Key, max(g.At, v.TS), g.Txn)
	noteLocked(ctx, v.TS)
	return protocol.NewKeyRead(&v, 0), s.confirmLease(ctx)
}

// readBesideWriters is readLocked for a lock that lets others write the key. It returns no value, and finds the key only if it exists
// both at the snapshot and now. The lock keeps it from being deleted from here on.
func (s *Leaseholder) readBesideWriters(ctx context.Context, g *protocol.LockRequest) (protocol.KeyRead, error) {
	if read, ok := s.existsUnlatched(g.Key, &g.ReadView); ok {
		return read, s.confirmLease(ctx)
	}
	then, err := s.Get(ctx, &protocol.GetRequest{ReadView: g.ReadView, Key: g.Key})
	if err != nil {
		return protocol.KeyRead{}, RefusalOf(err)
	}
	p, err := s.store.ProvisionalDeletionAt(g.Key) // a large transaction holds no locks on the keys that it has written
	if p != nil && p.Txn.Key != g.Txn {
		if err = s.awaitTxnLock(ctx, g.Txn, p); err == nil {
			return s.readBesideWriters(ctx, g)
		}
	}
	if err != nil {
		return protocol.KeyRead{}, err
	}
	now, _, err := s.versionAt(ctx, g.Txn, g.Key, g.At, hlc.Max, 0)
	if then.TS > now.TS { // committed, but still an intent
		return protocol.KeyRead{Found: then.Found, TS: then.TS}, RefusalOf(err)
	}
	return protocol.KeyRead{Found: then.Found && now.Exists(), TS: max(now.TS, then.Above)}, RefusalOf(err)
}

// latchResolved waits until no other transaction has an open provisional version at a key, and returns a read latch on it.
func (s *Leaseholder) latchResolved(ctx context.Context, txn id.Key, key string) (latch.Guard, error) {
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

// RefusalOf converts errors of the lock table, and TooOldError, to a Refusal. It returns other errors unchanged.
func RefusalOf(err error) error {
	if err == nil { // the targets below are allocated
		return nil
	}
	var wounded *lock.WoundedError
	var died *lock.DieError
	var conflict *lock.ConflictError
	var deadlock *lock.DeadlockError
	var full *lock.OverloadError
	var old *protocol.TooOldError
	switch {
	case errors.As(err, &wounded):
		return &protocol.Refusal{Reason: protocol.Wounded, Key: wounded.Key, By: wounded.By}
	case errors.As(err, &died):
		return &protocol.Refusal{Reason: protocol.Died, Key: died.Key, By: died.By}
	case errors.As(err, &conflict):
		return &protocol.Refusal{Reason: protocol.Conflict, Key: conflict.Key, By: conflict.Holder}
	case errors.As(err, &deadlock):
		return &protocol.Refusal{Reason: protocol.Deadlock, Key: deadlock.Key}
	case errors.As(err, &old):
		return &protocol.Refusal{Reason: protocol.Expired}
	case errors.As(err, &full):
		return &protocol.Refusal{Reason: protocol.TooManyLocks, Text: fmt.Sprintf("The shard has %d locks, and %d requests wait.", full.Locks, full.Waiting)}
	}
	return err
}
