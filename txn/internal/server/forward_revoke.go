package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// Forwarded work can turn out to need its origin at any moment before its commit, and its node can stop. All that it has done is then done
// again. So its node revokes work that takes long, which runs at its origin instead. It also revokes work whose origin has given it up:
// otherwise the next run would meet its locks.

const (
	// maxWorkTime bounds the part of forwarded work that can run twice. A long wait for a lock does not count: the next run would not
	// repeat it, and revoked work would lose its place in the queue.
	maxWorkTime = time.Second
	// ticketCheckInterval is how often a node asks the origins of long-running work whether they still want it.
	ticketCheckInterval = time.Second
	// workPollInterval is how often a caller looks whether work has ended. A channel would cost all work an allocation.
	workPollInterval = 2 * time.Millisecond
)

// A workClock measures how long work runs, by samples. A timer would cost all work an allocation.
type workClock struct {
	waits   atomic.Int32 // requests under way that may wait for a lock
	hasRun  atomic.Bool  // one of them has begun or ended since the last sample
	began   time.Time
	sampled time.Time // only the workSupervisor uses this and used
	used    time.Duration
}

// sample adds the time since the last sample, unless the work is blocked: it has spent that time in the same requests for locks.
func (c *workClock) sample(now time.Time) (isBlocked bool) {
	isBlocked = !c.hasRun.Swap(false) && c.waits.Load() > 0
	if !isBlocked {
		c.used += now.Sub(c.sampled)
	}
	c.sampled = now
	return isBlocked
}

// NoteWait is called with true before a request that may wait for a lock, and with false after it. Transactions do so for their own locks.
// A long wait does not count against the time after which work is revoked. It does nothing on nil.
func (w *ForwardedWork) NoteWait(begins bool) {
	if w == nil {
		return
	}
	w.clock.hasRun.Store(true)
	if begins {
		w.clock.waits.Add(1)
	} else {
		w.clock.waits.Add(-1)
	}
}

// IsRevoked reports whether the work has committed nothing and never will. It then runs at its origin, whatever it replies.
func (w *ForwardedWork) IsRevoked() bool {
	state := w.state.Load()
	return state == workRevoked || (state == workOpen && w.isInterrupted.Load())
}

// revokeIfOpen leaves work alone that has begun to commit.
func (w *ForwardedWork) revokeIfOpen() {
	if w.state.CompareAndSwap(workOpen, workRevoked) {
		w.cancel()
	}
}

// revoke also cancels a commit, whose outcome the origin then looks up.
func (w *ForwardedWork) revoke() {
	w.isInterrupted.Store(true)
	w.cancel()
}

// A workSupervisor revokes the forwarded work that must not go on at its node.
type workSupervisor struct {
	lastCheck time.Time
	checking  sync.Mutex // held during a check of tickets
}

// run is called every MaintenanceInterval. It does not block.
func (v *workSupervisor) run(p *Participant) {
	var old []*ForwardedWork
	f := &p.forwarding
	f.mu.Lock()
	now := time.Now()
	for _, w := range f.running {
		switch isBlocked := w.clock.sample(now); {
		case isBlocked && f.isDraining: // the holder may keep its lock for longer than this node runs
			w.revoke()
		case w.clock.used >= maxWorkTime:
			w.revokeIfOpen()
		}
		if now.Sub(w.clock.began) >= ticketCheckInterval {
			old = append(old, w)
		}
	}
	f.mu.Unlock()
	if len(old) > 0 && now.Sub(v.lastCheck) >= ticketCheckInterval && v.checking.TryLock() {
		v.lastCheck = now
		v.checkTickets(p, old)
	}
}

// checkTickets revokes, in the background, the work whose ticket is closed or whose origin does not answer.
func (v *workSupervisor) checkTickets(p *Participant, list []*ForwardedWork) {
	p.background.Go(func() {
		defer v.checking.Unlock()
		origins := map[uint64]bool{}
		for _, w := range list {
			origins[w.ticket.Node] = true
		}
		open := p.askOpenTickets(slices.Sorted(maps.Keys(origins)))
		for _, w := range list {
			if !open[w.ticket.Node][w.ticket.Key] {
				w.revoke()
			}
		}
	})
}

func (p *Participant) serveRevoke(ctx context.Context, _ consensus.NodeID, request []byte) ([]byte, error) {
	ticket, err := protocol.ParseTicket(request, protocol.ServiceRevoke)
	if err != nil {
		return nil, err
	}
	for w := p.forwarding.workOf(ticket); w != nil && ctx.Err() == nil; w = p.forwarding.workOf(ticket) {
		w.revoke()
		tasks.Sleep(ctx, workPollInterval)
	}
	return nil, nil
}

// DrainForwardedWork declines further work of other nodes, and waits until none runs.
func (p *Participant) DrainForwardedWork(ctx context.Context) error {
	for f := &p.forwarding; ; tasks.Sleep(ctx, workPollInterval) {
		f.mu.Lock()
		f.isDraining = true
		left := len(f.running)
		f.mu.Unlock()
		if left == 0 {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("txn: %d transactions of other nodes' clients still run here: %w", left, context.Cause(ctx))
		}
	}
}
