package server

import (
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// serveLockMany locks the requested keys, and replies with a protocol.LockResult for each.
func (p *Participant) serveLockMany(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	return s.answerLockMany(ctx, q, false)
}

// serveLockAndGetMany is serveLockMany whose results have the rows.
func (p *Participant) serveLockAndGetMany(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	return s.answerLockMany(ctx, q, true)
}

func (s *Leaseholder) answerLockMany(ctx context.Context, q *cluster.Request, values bool) ([]byte, error) {
	c, err := protocol.ParseLockMany(q.Body)
	if c.Values = values; err != nil {
		return nil, err
	}
	if err := s.PrepareRead(ctx, c.At); err != nil {
		return nil, err
	}
	return protocol.EncodeRefusal(s.lockMany(ctx, q.Span, &c, q.From))
}

// LockMany is serveLockMany for a plain call from this node.
func (s *Leaseholder) LockMany(ctx context.Context, q *protocol.LockManyRequest) ([]protocol.LockResult, error) {
	reply, err := s.lockMany(ctx, s.span, q, 0)
	if err != nil {
		return nil, err
	}
	return protocol.ParseLockManyReply(reply, q)
}

// lockMany acquires locks in the order of the request, and returns the encoded protocol.LockResult of each key.
func (s *Leaseholder) lockMany(ctx context.Context, span meta.Span, q *protocol.LockManyRequest, from consensus.NodeID) ([]byte, error) {
	if !q.Transfer && !q.Brief { // the owner has a transferred lock already
		if err := s.p.admitLocks(q.Txn, len(q.Keys)); err != nil {
			return nil, err
		}
	}
	unchanged := 0
	name, err := s.newGrant(ctx)
	if err != nil {
		return nil, err
	}
	reply := protocol.NewLockManyReply(q)
	attachments := attachmentSender{ctx: ctx, s: s, to: from}
	for _, key := range q.Keys {
		if !span.Contains(key) {
			return nil, errors.New("txn: the key to lock is in another shard")
		}
		if q.Limit > 0 && unchanged == q.Limit {
			reply = reply.Append(q, &protocol.KeyRead{}, true)
			continue
		}
		g := protocol.LockRequest{ReadView: q.ReadView, Key: key, Mode: q.Mode, Fenced: q.Fenced, Confined: q.Confined, Existing: q.Existing}
		one, busy, err := s.lockKey(ctx, &g, q)
		isLocked := err == nil && !busy && !one.Unlocked
		if !busy && one.TS <= q.At {
			unchanged++
		}
		isUnwanted := q.Brief || (q.Existing && !one.Found)
		if isLocked && !(isUnwanted && s.releaseUnlessHeld(&g)) { // a lock from an earlier request stays, since the commit may depend on it
			one.Grant, err = s.markLock(&g, name)
			if invariant.Enabled {
				invariant.Always(err != nil || !q.Fenced || one.Grant.Grant != 0, "%v gets a fenced lock on %q without a grant", q.Txn, key)
			}
		}
		if err != nil {
			return nil, err
		}
		reply = reply.Append(q, &one, busy)
		if q.Values {
			attachments.add(key, one.Value)
		}
	}
	return attachments.prependTo(reply), nil
}

// lockKey locks one key of q, and returns its latest version. With q.noWait it reports busy instead of waiting for another transaction.
// The result is unlocked if it has not waited for a key without a value.
func (s *Leaseholder) lockKey(ctx context.Context, g *protocol.LockRequest, q *protocol.LockManyRequest) (one protocol.KeyRead, busy bool, err error) {
	switch {
	case q.Transfer:
		busy = !s.locks.Overtake(g.Txn, g.Key, g.Mode) && s.locks.Try(g.Txn, g.Key, g.Mode) != nil
		return one, busy, s.confirmLease(ctx)
	case q.NoWait:
		if !s.overtakes(g) {
			if busy, err = s.tryLock(ctx, g, q.Probe); busy || err != nil {
				return one, busy, RefusalOf(err)
			}
		}
		if busy, err = s.hasOpenWriter(ctx, g); busy || err != nil {
			return one, busy, err
		}
		one, err = s.readLocked(ctx, g)
	case q.Yields:
		stop := s.detectDeadlocks(ctx, g.Txn, detectAfter)
		err = s.locks.AcquireYielding(ctx, g.Txn, g.Key, g.Mode)
		if stop(); err != nil {
			return one, false, RefusalOf(err)
		}
		one, err = s.readLocked(ctx, g)
	default:
		one, err = s.lock(ctx, g)
	}
	return one, false, err
}

// hasOpenWriter reports whether another open transaction has a provisional version at the key. If so, it releases the
// lock. A transaction whose coordinator does not answer does not count as open.
func (s *Leaseholder) hasOpenWriter(ctx context.Context, g *protocol.LockRequest) (bool, error) {
	find := s.store.ProvisionalAt
	if !g.Mode.Conflicts(lock.Exclusive) {
		find = s.store.ProvisionalDeletionAt
	}
	p, err := find(g.Key)
	if p == nil || p.Txn.Key == g.Txn || err != nil {
		return false, err
	}
	if st, err := s.p.askStatus(ctx, p.Txn.Key, 0); err != nil || !st.Open() {
		return false, ctx.Err() // it ends in a moment
	}
	s.locks.Release(g.Txn, g.Key)
	return true, nil
}

// maxLockTries bounds the attempts to get a lock whose holder has ended.
const maxLockTries = 16

// tryLock acquires a lock unless an open transaction holds it. A holder that has ended, or commits
// in this shard only, releases the lock in a moment, so it retries up to maxLockTries times. It aborts
// a holder whose coordinator is gone. With once it does neither.
func (s *Leaseholder) tryLock(ctx context.Context, g *protocol.LockRequest, once bool) (busy bool, err error) {
	var conflict *lock.ConflictError
	for n := range maxLockTries {
		if err = s.locks.Try(g.Txn, g.Key, g.Mode); !errors.As(err, &conflict) {
			return false, err
		}
		if once {
			break
		}
		holder, err := s.p.askHolder(ctx, conflict.Holder)
		if err == nil && holder.Open() || ctx.Err() != nil {
			break
		}
		if err != nil || holder.State == protocol.TxnUnknown && n > 0 {
			// Its coordinator is gone. A waiting request would leave this to abortAbandonedBlockers.
			s.locks.Abort(conflict.Holder, &lock.WoundedError{Owner: conflict.Holder, By: g.Txn, Key: g.Key})
		}
		pause := account.Begin(ctx)
		tasks.Sleep(ctx, 100*time.Microsecond<<min(n, 6))
		pause.End(account.Locks)
	}
	return true, ctx.Err()
}
