package server

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A rider is a Decide or a Resolve of a transaction that is certainly committed. It has no command of its own: its operations follow
// those of the shard's next write. No replica checks these operations, so they cannot change that write's verdict, and their effect
// is that of a command right after it. If the write is refused, the rider fails too, and its coordinator sends an ordinary request.
//
// A rider takes no latch while it waits, so such a request can always pass it.

const (
	// riderInterval is for how long no command must have taken riders before they get one of their own.
	riderInterval = 20 * time.Millisecond
	// maxRiders bounds the riders of a command.
	maxRiders = 256
)

type rider struct {
	request commit.Request
	done    func(answer []byte, err error)

	// Set when it joins a command.
	guard latch.Guard
	reply commit.Reply
}

// A riderQueue has the riders that wait for a command.
type riderQueue struct {
	isUsed atomic.Bool // waiting is not empty

	mu       sync.Mutex
	waiting  []rider     // guarded by mu
	timer    *time.Timer // guarded by mu
	isTimed  bool        // guarded by mu; the timer is set
	wasTaken bool        // guarded by mu; a command has taken riders since then
}

var errNoRide = errors.New("txn: the request needs a command of its own")

// noWait is a context with which a request for latches fails instead of waiting.
var noWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// serveRide queues a rider.
func (p *Participant) serveRide(q *cluster.Request, done func([]byte, error)) {
	m, forgets, err := protocol.ParseCommitRequest(q.Body)
	if err != nil {
		done(nil, err)
		return
	}
	s := p.activeLeaseholder(q.Replica.Shard())
	if s == nil || s.generation != q.Generation || !s.addRider(rider{request: m, done: done}) {
		done(nil, errNoRide)
		return
	}
	s.forgetAll(forgets)
}

// addRider reports whether there was room.
func (s *Leaseholder) addRider(r rider) bool {
	q := &s.riders
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= shortcut.DeferredEnd.Limit(maxRiders) {
		return false
	}
	q.waiting = append(q.waiting, r)
	q.isUsed.Store(true)
	switch {
	case q.isTimed:
		return true
	case q.timer == nil:
		q.timer = time.AfterFunc(riderInterval, s.checkRiders)
	default:
		q.timer.Reset(riderInterval)
	}
	q.isTimed, q.wasTaken = true, false
	return true
}

// checkRiders runs when the timer expires. Stopping it for each command would cost more.
func (s *Leaseholder) checkRiders() {
	q := &s.riders
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case len(q.waiting) == 0:
		q.isTimed = false
	case q.wasTaken:
		q.wasTaken = false
		q.timer.Reset(riderInterval)
	default:
		q.isTimed = false
		s.p.background.Go(func() {
			h := s.writeHeader()
			c, riders := s.appendRiders(mvcc.AppendHeader(nil, &h))
			a, err := s.propose(s.ctx, c)
			s.endRides(riders, err == nil && a.Verdict == mvcc.Done)
		})
	}
}

// proposeWithRiders is proposeFor for a write, whose command takes the waiting riders along.
func (s *Leaseholder) proposeWithRiders(ctx context.Context, c consensus.Command, h *requestLocks) (mvcc.Answer, error) {
	if !s.riders.isUsed.Load() {
		return s.proposeFor(ctx, c, h)
	}
	loaded := c
	loaded.Data, h.riders = s.appendRiders(c.Data)
	a, err := s.proposeFor(ctx, loaded, h)
	if h.detached { // the riders keep their latches until the outcome is known, as the write does
		return a, err
	}
	sometimes("write carries riders")
	s.endRides(h.riders, err == nil && a.Verdict == mvcc.Done)
	h.riders = nil
	if errors.Is(err, protocol.ErrTooLarge) {
		return s.proposeFor(ctx, c, h)
	}
	return a, err
}

// appendRiders appends the operations of the waiting riders to a command, and the queued deletions of records. The caller must pass the
// riders to endRides.
func (s *Leaseholder) appendRiders(command []byte) ([]byte, []rider) {
	q := &s.riders
	q.mu.Lock()
	list := q.waiting
	q.waiting, q.wasTaken = nil, true
	q.isUsed.Store(false)
	q.mu.Unlock()
	command = slices.Grow(command, 128*len(list))
	riding := list[:0]
	for _, r := range list {
		e, ok := s.evaluateRider(&r)
		if !ok {
			r.guard.Release()
			r.done(nil, errNoRide)
			continue
		}
		txn, _, _ := protocol.RequestKeys(r.request)
		command, riding = appendEffect(command, txn, &e), append(riding, r)
	}
	return s.appendRecordDeletions(command), riding
}

// evaluateRider is executeOnce up to the command. It must not wait, since the write holds latches.
func (s *Leaseholder) evaluateRider(r *rider) (e commit.Effect, ok bool) {
	switch m := r.request.(type) {
	case commit.Resolve:
		r.reply = commit.ResolveReply{}
		return commit.Effect{Commit: m.Keys, CommitTS: m.TS}, m.Commit
	case commit.Decide:
		var err error
		if r.guard, err = s.latches.Acquire(noWait, s.latchesFor(m.Txn, m.Keys)); err != nil {
			return e, false
		}
		l, err := s.evaluate(s.ctx, m.Txn, m.Keys, nil, nil)
		if err != nil || !m.Commit {
			return e, false
		}
		e, r.reply = asReply(l.Decide(m))
		// A transaction's first record needs it as the writer of the command, so that a fence can refuse it.
		return e, l.Record.Status != commit.Pending || e.Empty()
	}
	return e, false
}

// endRides releases the latches and locks of riders whose command has ended, and answers them. Without isApplied it may still have been.
func (s *Leaseholder) endRides(list []rider, isApplied bool) {
	for i := range list {
		r := &list[i]
		txn, keys, _ := protocol.RequestKeys(r.request)
		if !isApplied && s.CheckActive() == nil { // a repeated Decide would not release the lock of a key without an intent
			keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return s.intentOf(txn.Key, key) != nil })
		}
		if isApplied || s.CheckActive() == nil {
			s.locks.Release(txn.Key, keys...)
		}
		r.guard.Release()
		if isApplied {
			r.done(protocol.EncodeCommitReply(r.reply), nil)
		} else {
			r.done(nil, errNoRide)
		}
	}
}
