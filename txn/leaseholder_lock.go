package txn

import (
	"context"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// serveLock locks a key and replies with its latest version: see lock.
func (p *Participant) serveLock(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	g, err := parseLock(q.Body)
	if err != nil {
		return nil, err
	}
	if err := s.prepareRead(g.at); err != nil {
		return nil, err
	}
	name, err := s.newGrant(g.fenced)
	if err != nil {
		return nil, err
	}
	b, err := s.lock(ctx, &g)
	if err != nil {
		return encodeRefusal(nil, err)
	}
	grant, err := s.markLock(&g, name)
	if g.fenced {
		b = grant.append(b)
	}
	return encodeRefusal(b, err)
}

// lock waits for the lock of a key, detecting deadlocks meanwhile, and returns the latest version as an encoded reply. With
// g.early that may be a pending version. It may be above the transaction's read timestamp; the client decides whether it can
// continue.
func (s *leaseholder) lock(ctx context.Context, g *lockRequest) ([]byte, error) {
	stop := s.detectDeadlocks(ctx, g.txn)
	err := s.locks.Acquire(ctx, g.txn, g.key, g.mode)
	stop()
	if err != nil {
		return nil, refusalOf(err)
	}
	if v := s.pendingVersion(g.key); v != nil && g.early {
		s.reads.Read(g.key, max(g.at, v.TS), g.txn)
		return appendLocked(v, true), s.confirmLease(ctx)
	}
	return s.readLocked(ctx, g)
}

// readLocked returns the latest version of a key that the transaction has locked, as an encoded reply. It first waits for the
// open provisional versions of others and checks for a conflict. It records the read and confirms the lease.
func (s *leaseholder) readLocked(ctx context.Context, g *lockRequest) ([]byte, error) {
	guard, err := s.latchResolved(ctx, g.txn, g.key)
	if err != nil {
		return nil, err
	}
	defer guard.Release()
	if err := s.checkConflict(g.txn, g.key, false); err != nil {
		return nil, err
	}
	r, err := s.readerAs(g.txn, g.at) // below the GC threshold conflicts cannot be detected, see validateReads
	if err != nil {
		return nil, refusalOf(err)
	}
	v, _, err := r.Get(g.key, hlc.Max, 0)
	s.reads.Read(g.key, max(g.at, v.TS), g.txn)
	b := appendLocked(&v, false)
	return b, errors.Join(err, r.Close(), s.confirmLease(ctx))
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
