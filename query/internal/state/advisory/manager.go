package advisory

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Advisory locks are rows of the catalog, so they survive a change of leader. A row names the sessions that hold the lock, and
// those that wait for it. Each change is a transaction. The session that releases a lock grants it to the next waiter, and
// notifies the waiter's node.
//
// The locks of a node that has died become free when its lease expires: see lease.go.

const (
	// pollInterval is how often a waiting session checks whether the holder's node has died.
	pollInterval = time.Second
	// wakeTimeout bounds how long a session that releases a lock waits until the node of the next holder knows.
	wakeTimeout = 250 * time.Millisecond
)

// A Manager acquires and releases advisory locks for the sessions of a node, and renews the node's lease while they hold any. It is
// safe for concurrent use.
type Manager struct {
	runner *runner.Runner

	mu            sync.Mutex
	waiting       map[string][]waiter // by key
	sessions      map[*Locks]bool     // the sessions that request locks, and whether they hold any
	abandoned     []abandonedClaim    // the claims that could not be removed yet
	removing      chan struct{}       // holds a token while abandoned claims are removed
	leaseDuration time.Duration       // defaultLeaseDuration, or less in a test
	leaseExpiry   time.Time           // when the node's lease expires
	term          *leaseTerm          // nil before the first lease
	renewing      chan struct{}       // holds a token during a renewal
	stop          context.CancelFunc  // ends keepLease; nil if it does not run

	isLeased     atomic.Bool // the node may have written its lease
	seenExpiries sync.Map    // the hlc.Timestamp of each other node's lease when it was last read, which saves most reads
}

// register records that a session requests a lock, and starts keepLease if it is not running.
func (a *Manager) register(s *Locks) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sessions[s] = len(s.held) > 0
	if a.stop == nil {
		var ctx context.Context
		ctx, a.stop = context.WithCancel(context.Background())
		go a.keepLease(ctx)
	}
}

// noteHolder records that a session has acquired a lock in a term of the lease. If that term has ended, so has the session.
func (a *Manager) noteHolder(s *Locks, term *leaseTerm) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.sessions[s] {
		a.sessions[s], s.term = true, term
	}
	if s.term != a.term {
		s.Lose()
	}
}

// unregister removes a session that has no locks any more, and stops keepLease if that is then idle.
func (a *Manager) unregister(s *Locks) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.sessions, s)
	a.stopIfIdle()
}

// stopIfIdle stops keepLease if no sessions and no abandoned claims remain. The caller holds mu.
func (a *Manager) stopIfIdle() {
	if len(a.sessions)+len(a.abandoned) == 0 && a.stop != nil {
		a.stop()
		a.stop = nil
	}
}

// A waiter is a session that requests a lock.
type waiter struct {
	session uint64
	signal  chan struct{}
}

// IsWaiting reports whether a session of the node requests a lock.
func (a *Manager) IsWaiting(session uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, list := range a.waiting {
		if slices.ContainsFunc(list, func(w waiter) bool { return w.session == session }) {
			return true
		}
	}
	return false
}

// Wake signals the sessions of the node that wait for a lock.
func (a *Manager) Wake(key string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, w := range a.waiting[key] {
		select {
		case w.signal <- struct{}{}:
		default:
		}
	}
}

// subscribe returns a channel that receives a signal when a session of the node may have got a lock.
func (a *Manager) subscribe(key string, session uint64) (ch chan struct{}, end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	ch = make(chan struct{}, 1)
	a.waiting[key] = append(a.waiting[key], waiter{session, ch})
	return ch, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.waiting[key] = slices.DeleteFunc(a.waiting[key], func(w waiter) bool { return w.signal == ch }); len(a.waiting[key]) == 0 {
			delete(a.waiting, key)
		}
	}
}

// keepLease renews the node's lease and retries failed releases, until ctx ends. If a renewal fails, it ends
// the sessions whose locks are about to expire.
func (a *Manager) keepLease(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.runner.Node.Done():
			return
		case <-time.After(a.leaseDuration / 5):
		}
		if err := a.RenewLease(ctx); err == nil {
			a.RemoveAbandonedClaims(ctx)
		} else if ctx.Err() == nil {
			a.endExpiredSessions()
		}
	}
}

// changeLock changes a lock in a transaction. It first removes the sessions of dead
// nodes, and afterwards wakes the new holders.
func (a *Manager) changeLock(ctx context.Context, key string, alwaysWrite bool, change func(l *Lock)) error {
	var l, before Lock
	var at hlc.Timestamp
	err := a.runOnLocks(ctx, nil, func(tx *txn.Tx) error {
		b, found, err := tx.GetForUpdate(ctx, key)
		if err != nil {
			return err
		}
		at, l, before = tx.At(), Lock{}, Lock{}
		if found {
			if err := errors.Join(json.Unmarshal(b, &l), json.Unmarshal(b, &before)); err != nil {
				return fmt.Errorf("query: advisory lock at %q: %w", key, err)
			}
		}
		if err := a.removeDeadSessions(ctx, tx, &l); err != nil {
			return err
		}
		change(&l)
		next, err := json.Marshal(&l)
		switch {
		case err != nil:
			return err
		case l.Free() && (found || alwaysWrite):
			return tx.Delete(key)
		case l.Free() || string(next) == string(b) && !alwaysWrite:
			return nil
		}
		return tx.Put(key, next)
	})
	if err == nil {
		a.wakeHolders(ctx, key, at, before.Holders, l.Holders)
	}
	return err
}

// wakeHolders wakes the sessions, on any node, that are among the holders now and were not before.
func (a *Manager) wakeHolders(ctx context.Context, key string, at hlc.Timestamp, before, after []Claim) {
	local, elsewhere := false, false
	for _, c := range after {
		if !slices.Contains(before, c) {
			isLocal := c.Node == uint64(a.runner.Node.ID())
			local, elsewhere = local || isLocal, elsewhere || !isLocal
		}
	}
	if local {
		a.Wake(key)
	}
	if elsewhere {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wakeTimeout)
		defer cancel()
		_, _ = a.runner.Client.AnnounceSubject(ctx, key, at) // otherwise they notice when they poll
	}
}

// removeDeadSessions removes the sessions of dead nodes from a lock. The commit validates only the leases that have expired.
// Renewals of the others must not abort the transaction, or it might never commit. But a node that begins another term
// takes up the claims that it still finds, so their removal must not commit after that.
func (a *Manager) removeDeadSessions(ctx context.Context, tx *txn.Tx, l *Lock) error {
	view, _ := a.runner.Node.View()
	dead := map[Owner]bool{} // by node and epoch
	for _, c := range slices.Concat(l.Holders, l.Waiters) {
		o := Owner{Node: c.Node, Epoch: c.Epoch}
		if _, known := dead[o]; known {
			continue
		}
		var latest storedLease
		err := tx.ReadUnvalidated(func() (err error) {
			if dead[o], err = a.hasLostLocks(ctx, tx, view, o); dead[o] && err == nil {
				latest, err = readLease(ctx, tx, catalog.AdvisoryLease(o.Node))
			}
			return err
		})
		if err == nil && dead[o] && latest.epoch <= o.Epoch { // a later epoch takes up no claim of this one
			_, err = readLease(ctx, tx, catalog.AdvisoryLease(o.Node))
		}
		if err != nil {
			return err
		}
	}
	l.RemoveAll(func(c Claim) bool { return dead[Owner{Node: c.Node, Epoch: c.Epoch}] })
	return nil
}

// request acquires a lock that the session does not hold, and reports whether it was granted. With wait it blocks until then, or until
// the end of ctx; after an error it removes the claim. It renews the node's lease if necessary.
func (l *Locks) request(ctx context.Context, name Name, wait bool) (granted bool, err error) {
	if l.held == nil {
		l.held = map[Name]*lockCount{}
	}
	defer func() { err = lockRequestError(ctx, err) }()
	a, key, c := l.manager, name.key, l.claim(name)
	a.register(l)
	if err := a.finishRemoval(ctx, abandonedClaim{key, c}); err != nil {
		return false, err
	}
	signal, end := a.subscribe(key, l.id)
	defer end()
	defer func() {
		if !granted && (wait || err != nil) {
			a.removeClaim(ctx, abandonedClaim{key, c})
		}
	}()
	for {
		term := a.freshTerm()
		if term == nil {
			if err := a.RenewLease(ctx); err != nil {
				return false, err
			}
			term = a.currentTerm()
		}
		var refusal error
		err := a.changeLock(ctx, key, false, func(lock *Lock) { granted, refusal = l.claimLock(lock, c, wait) })
		err = cmp.Or(err, refusal)
		granted = granted && err == nil
		if granted && a.freshTerm() != term { // others may have removed the session since
			granted = false
			continue
		}
		if granted {
			a.noteHolder(l, term)
		}
		if granted || err != nil || !wait {
			return granted, err
		}
		pause := account.Begin(ctx)
		select {
		case <-signal:
		case <-time.After(pollInterval):
		case <-ctx.Done():
		}
		pause.End(account.Locks)
		if ctx.Err() != nil {
			return false, context.Cause(ctx)
		}
	}
}

// lockRequestError converts the error of a transaction that a lock request has run on its own into the statement's error.
// Neither the timeout of that transaction nor its unknown outcome is the statement's: the claim is removed, and the client can retry.
func lockRequestError(ctx context.Context, err error) error {
	err = runner.ErrOfPreparation(ctx, err)
	if err != nil && ctx.Err() == nil && sqlstate.Of(sqlerror.From(err)) == sqlstate.QueryCanceled {
		return fmt.Errorf("%w: the request for an advisory lock timed out", txn.ErrRejected)
	}
	return err
}

// NewManager returns the manager of a node. It starts no goroutine until a session requests a lock.
func NewManager(r *runner.Runner) *Manager {
	return &Manager{
		runner: r, leaseDuration: defaultLeaseDuration, sessions: map[*Locks]bool{}, waiting: map[string][]waiter{},
		renewing: make(chan struct{}, 1), removing: make(chan struct{}, 1),
	}
}
