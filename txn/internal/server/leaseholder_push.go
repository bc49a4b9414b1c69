package server

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// How long a request that meets an intent waits for the
// transaction to finish, before it recovers the transaction.
//
// On an overloaded machine a commit may take longer. If waiting transactions aborted each other
// then, none would complete, and recoveries would increase the load. So the time grows with the
// transaction's age, which retries keep, up to maxGrace.
const (
	graceOlderWaiter       = 5 * time.Millisecond // if an older transaction waits
	maxGraceLargeTxn       = 5 * time.Second      // maximum for a large transaction, which gets an eighth of its age
	grace                  = time.Second
	graceSilentCoordinator = 200 * time.Millisecond // if the coordinator does not answer
	maxGrace               = 30 * time.Second
	statusRetry            = 10 * time.Millisecond // for reads, after the coordinator did not answer
)

// A push finds out the outcome of a transaction that other requests wait for.
type push struct {
	txn       id.Txn
	known     chan struct{} // closed when the commit timestamp is known
	ts        hlc.Timestamp // commit timestamp; set before known is closed
	resolved  chan struct{} // closed when the transaction has no intents here any more
	older     bool          // guarded by the leaseholder's mu; an older transaction waits
	nextQuery *statusQuery  // guarded by the leaseholder's mu; next query to the coordinator, nil if no read waits
	wake      chan struct{} // has a token when there is a new query
	// fixed is set if the coordinator has refused to raise the commit timestamp for a read, and
	// pushable if it has agreed. Guarded by the leaseholder's mu.
	fixed, pushable bool
}

// A statusQuery asks a transaction's coordinator whether the transaction will commit above the
// timestamps of waiting reads. Reads that arrive during a query share the next one.
type statusQuery struct {
	above        hlc.Timestamp // highest read timestamp
	horizon      hlc.Timestamp // highest end of an uncertainty interval
	answered     chan struct{} // closed after commitsAbove and failed are set
	commitsAbove bool          // the transaction will commit above horizon, if at all
	failed       bool          // the coordinator did not answer
}

// knownCommit returns the commit timestamp of a transaction with unresolved intents, if this
// leaseholder knows it.
func (s *Leaseholder) knownCommit(txn id.Key) (hlc.Timestamp, bool) {
	s.mu.Lock()
	p := s.pushing[txn]
	s.mu.Unlock()
	if p == nil {
		return 0, false
	}
	select {
	case <-p.known:
		return p.ts, true
	default:
		return 0, false
	}
}

// push starts to find out the outcome of holder, for whose lock the transaction by waits: see runPush. It does not
// block. If the holder's prepared writes are not applied yet, a goroutine waits for them first.
func (s *Leaseholder) push(holder, by id.Key) {
	pushHolder := func() bool {
		txn, holds := s.store.OpenTransaction(holder)
		if holds {
			s.pushTxn(txn, by)
		}
		return holds
	}
	if pushHolder() {
		return
	}
	// The holder's intent is not applied yet. If it never is, its request releases the lock.
	s.p.background.Go(func() {
		for s.ctx.Err() == nil && s.locks.Prepared(holder) && !pushHolder() {
			tasks.Sleep(s.ctx, graceOlderWaiter)
		}
	})
}

// pushTxn returns the push of a transaction that holds a lock, and starts it if there is none. by is the waiting
// transaction, or zero. If by is the older one, the push recovers txn sooner: see shouldRecover.
func (s *Leaseholder) pushTxn(txn id.Txn, by id.Key) *push {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.pushing[txn.Key]
	if p == nil {
		p = &push{txn: txn, known: make(chan struct{}), resolved: make(chan struct{}), wake: make(chan struct{}, 1)}
		s.pushing[txn.Key] = p
		s.p.background.Go(func() { s.runPush(p) })
	}
	p.older = p.older || !by.Zero() && by.Compare(txn.Key) < 0
	return p
}

// pushRead adds a read to the next statusQuery, which asks the coordinator of txn to commit above the read. It starts
// the push if needed. The query is nil if the commit timestamp is fixed; then the read must wait for the outcome.
func (s *Leaseholder) pushRead(txn id.Txn, l *protocol.ReadView) (*push, *statusQuery) {
	p := s.pushTxn(txn, id.Key{})
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.fixed {
		return p, nil
	}
	if p.nextQuery == nil {
		p.nextQuery = &statusQuery{answered: make(chan struct{})}
	}
	q := p.nextQuery
	q.above, q.horizon = max(q.above, l.At), max(q.horizon, l.At, l.Horizon)
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return p, q
}

// awaitIntent waits until an intent is resolved, until the commit timestamp of its transaction is known,
// or until that will certainly be above the read. In the last case the read skips all intents of
// the transaction.
func (s *Leaseholder) awaitIntent(ctx context.Context, in *mvcc.Intent, l *protocol.ReadView) error {
	return s.awaitTxn(ctx, in.Txn, in.Write.Kind == mvcc.Add, l)
}

// awaitTxn pushes a transaction for the read l. It waits until the transaction's writes in this shard are resolved,
// its commit timestamp is known, or it will commit above the read, which it records in l.passed. If ended is set, a
// commit timestamp that is known already does not end the wait.
func (s *Leaseholder) awaitTxn(ctx context.Context, txn id.Txn, ended bool, l *protocol.ReadView) error {
	defer account.Begin(ctx).End(account.Locks)
	p, q := s.pushRead(txn, l)
	known := p.known
	if ended {
		select {
		case <-known:
			known = nil
		default:
		}
	}
	for watched := l.Txn.Zero(); ; {
		var answered chan struct{}
		if q != nil {
			answered = q.answered
		} else if !watched {
			watched = true
			defer s.watchWaitingRead(ctx, l.Txn, txn)()
		}
		select {
		case <-answered:
			switch {
			case q.commitsAbove:
				l.Passed = &protocol.PassedTxn{Txn: txn.Key, Next: l.Passed}
				return nil
			case q.failed:
				tasks.Sleep(ctx, statusRetry)
				_, q = s.pushRead(txn, l)
			default:
				q = nil
			}
		case <-known:
			return nil
		case <-p.resolved:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.ctx.Done():
			return errLeaseEnded
		}
	}
}

// takeQuery removes the next query to a transaction's coordinator from p and returns it, or nil. Later reads start a new
// query.
func (s *Leaseholder) takeQuery(p *push) *statusQuery {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := p.nextQuery
	p.nextQuery = nil
	return q
}

// answerReads passes the coordinator's status, or the error of asking for it, to the reads that wait for q, which may
// be nil.
func (s *Leaseholder) answerReads(p *push, q *statusQuery, st protocol.TxnStatus, err error) {
	if q == nil {
		return
	}
	q.failed = err != nil
	// A transaction in the state protocol.TxnDeciding may be committed already, and other reads may have
	// seen it. A read whose uncertainty interval contains its commit timestamp must wait.
	q.commitsAbove = !q.failed && st.CommitsAbove(q.horizon)
	s.mu.Lock()
	p.pushable, p.fixed = q.commitsAbove, !q.commitsAbove && !q.failed
	s.mu.Unlock()
	close(q.answered)
}

// commitsAbove pushes a transaction above ts, and reports whether it can now only commit there. It asks the coordinator
// only if a read has pushed the transaction before, or if the transaction is large. Otherwise it returns false.
func (s *Leaseholder) commitsAbove(txn id.Key, ts hlc.Timestamp) bool {
	s.mu.Lock()
	p := s.pushing[txn]
	pushable := p != nil && p.pushable
	s.mu.Unlock()
	if !pushable && s.store.Provisional(txn) == nil {
		return false
	}
	st, err := s.p.askStatus(s.ctx, txn, ts)
	return err == nil && st.CommitsAbove(ts)
}

// runPush polls the coordinator of a pushed transaction until that has no intents here. It answers the waiting
// reads, publishes the commit timestamp, and recovers the transaction if its coordinator is silent or
// shouldRecover says so.
func (s *Leaseholder) runPush(p *push) {
	defer func() {
		s.mu.Lock()
		delete(s.pushing, p.txn.Key)
		s.mu.Unlock()
		close(p.resolved)
	}()
	known, older, silent, began := false, false, time.Time{}, time.Now()
	age := s.p.monitor.Wall().Sub(p.txn.Start)
	next := began // when to ask the coordinator again; the interval grows with the waiting time, up to grace
	for wait := 200 * time.Microsecond; s.ctx.Err() == nil && s.hasWrites(p.txn.Key); {
		newlyOlder, q, above := !older && s.olderWaits(p), s.takeQuery(p), hlc.Timestamp(0)
		if q != nil {
			above = q.above
		}
		older = older || newlyOlder
		if (!known || time.Since(began) > grace) && (newlyOlder || q != nil || !time.Now().Before(next)) {
			asked := time.Now()
			st, err := s.p.askStatus(s.ctx, p.txn.Key, above)
			s.answerReads(p, q, st, err)
			if err == nil {
				silent, next = time.Time{}, time.Now().Add(min(time.Since(began)/8, grace))
			} else if silent.IsZero() {
				silent = asked
			}
			if !s.hasWrites(p.txn.Key) {
				return // they were resolved during the request
			}
			if err == nil && st.State == protocol.TxnCommitted && !known {
				p.ts, known = st.TS, true
				close(p.known)
				continue
			}
			lost := err != nil && time.Since(silent) > s.silentGrace(p.txn)
			if lost || err == nil && shouldRecover(older, st, time.Since(began), age) {
				s.recoverTxn(p.txn)
			}
		} else {
			s.answerReads(p, q, protocol.TxnStatus{}, nil)
		}
		if s.pausePush(p, wait) {
			wait = min(2*wait, 20*time.Millisecond)
		}
	}
}

// silentGrace returns how long a transaction's coordinator may be silent before others recover the
// transaction. A large one has done much work, so it gets an eighth of its age, unless its node is
// dead.
func (s *Leaseholder) silentGrace(txn id.Txn) time.Duration {
	if s.store.Provisional(txn.Key) == nil || s.store.State().Fenced(txn.Node, txn.Epoch) {
		return graceSilentCoordinator
	}
	age := s.p.monitor.Wall().Sub(txn.Start)
	return max(graceSilentCoordinator, min(age/8, maxGraceLargeTxn))
}

// hasWrites reports whether a transaction has intents or open provisional versions here.
func (s *Leaseholder) hasWrites(txn id.Key) bool {
	_, holds := s.store.OpenTransaction(txn)
	return holds
}

// pausePush sleeps until d has passed or a new query arrives, and reports whether d has passed.
func (s *Leaseholder) pausePush(p *push, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-p.wake:
		return false
	case <-t.C:
	case <-s.ctx.Done():
	}
	return true
}

// olderWaits reports whether an older transaction waits.
func (s *Leaseholder) olderWaits(p *push) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return p.older
}

// shouldRecover reports whether a transaction must be recovered although its coordinator answers.
// waited is how long others have waited for it, older whether one of them is older, and age its age
// when they began to wait.
func shouldRecover(older bool, st protocol.TxnStatus, waited, age time.Duration) bool {
	switch older = older && !st.KeepsLocks; {
	case st.State == protocol.TxnUnknown:
		return true // it has ended without resolving its intents
	case st.State == protocol.TxnDeciding:
		return false // it waits for no lock
	case st.State == protocol.TxnPushable && older: // a large transaction has done much work, and rarely waits for locks
		return waited > max(graceOlderWaiter, min(age/8, maxGraceLargeTxn))
	case st.Open() && older:
		return waited > graceOlderWaiter
	case st.State == protocol.TxnOpen:
		return waited > max(grace, min(age, maxGrace))
	}
	return false // the coordinator resolves the intents, or gives up after coordinatorIdleTimeout
}

// recoverTxn waits for the recovery of a transaction, and then resolves its provisional versions in this shard. It reports
// no failure, so the caller must check whether writes remain.
func (s *Leaseholder) recoverTxn(txn id.Txn) {
	r := s.p.recover(txn, s.recoveryHint(txn))
	select {
	case <-r.resolved:
	case <-s.ctx.Done():
		return
	}
	if p := s.store.Provisional(txn.Key); p == nil || !p.Open() || r.err != nil {
		return
	}
	ts := hlc.Timestamp(0) // also if the outcome has expired: the record of a commit is kept until all shards know it
	switch r.outcome.Status {
	case commit.Committed:
		ts = r.outcome.TS
	case commit.Pending, commit.Staging:
		return
	}
	if err := s.resolveProvisional(s.ctx, txn.Key, ts); err != nil {
		s.p.o.Logger.Debug("txn: cannot resolve the provisional versions of a transaction", "txn", txn, "err", err)
	}
}

// recoveryHint returns the commit.Hint with which to recover an abandoned transaction: the keys of its intents in this
// shard.
func (s *Leaseholder) recoveryHint(txn id.Txn) commit.Hint {
	h := commit.Hint{Abort: commit.Abandoned}
	for _, i := range s.store.IntentsOf(txn.Key) {
		h.Keys = append(h.Keys, i.Write.Key)
	}
	return h
}
