package server

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// The origin of forwarded work sends it once, under a ticket: an id.Txn of its own whose anchor is the key that chose the leaseholder.
// The leaseholder's node runs the work in its own transactions, of which at most one commits writes, and only together with a receipt for
// the ticket: see receipt.go. So without a reply the origin can still learn the outcome.

// A ForwardedWork is a call of txn.Client.Forward at the node that runs it. It is not safe for concurrent use.
type ForwardedWork struct {
	// Reply is called before a transaction commits writes. It returns what the origin gets if that commit succeeds and the result of the
	// ForwardFunc is lost. Each replica of a shard stores it for some seconds. An error prevents the commit.
	Reply func() ([]byte, error)

	ticket id.Txn
	writes bool          // the origin looks the outcome up
	state  atomic.Uint32 // such as workOpen
	cancel context.CancelFunc
	// isInterrupted says that this node has canceled the work in any state, so that its error is not for the client.
	isInterrupted atomic.Bool
	clock         workClock
	ctx           workContext
	// newestLocked is the next result of TakeNewestLocked. Concurrent requests of a transaction write it.
	newestLocked atomic.Uint64
}

// TakeNewestLocked returns the timestamp of the newest version that the work has locked since the last call, 0 if there is none. It
// returns hlc.Max if the work has waited for a lock, or may have at another node. So the caller can tell whether locks have ordered the
// work after a transaction that was still open at some time.
func (w *ForwardedWork) TakeNewestLocked() hlc.Timestamp {
	return hlc.Timestamp(w.newestLocked.Swap(0))
}

// workKey is the key of the ForwardedWork in the context of its requests, which reaches the leaseholders of the same node.
type workKey struct{}

// A workContext is context.WithValue for workKey. As a part of its work it needs no allocation.
type workContext struct {
	context.Context
	work *ForwardedWork
}

// Value implements context.Context.
func (c *workContext) Value(key any) any {
	if key == (workKey{}) {
		return c.work
	}
	return c.Context.Value(key)
}

// noteLocked raises the result of TakeNewestLocked if a request belongs to forwarded work.
func noteLocked(ctx context.Context, version hlc.Timestamp) {
	w, _ := ctx.Value(workKey{}).(*ForwardedWork)
	for w != nil {
		if old := w.newestLocked.Load(); old >= uint64(version) || w.newestLocked.CompareAndSwap(old, uint64(version)) {
			return
		}
	}
}

// The states of forwarded work say what its transactions have done.
const (
	workOpen      uint32 = iota // none has committed writes, or can still do so
	workInDoubt                 // one has begun to commit
	workCommitted               // and has succeeded
	workRevoked                 // none has, and none may: the ticket is fenced or too old, or see forward_revoke.go
)

// A WorkControl is a ForwardedWork with the methods for its transactions, which applications must not see.
type WorkControl ForwardedWork

// TicketKey returns the identity of the work at its origin.
func (w *WorkControl) TicketKey() id.Key { return w.ticket.Key }

// NoteRemoteLock records a request to another node that may wait for a lock: see ForwardedWork.TakeNewestLocked.
func (w *WorkControl) NoteRemoteLock() { w.newestLocked.Store(uint64(hlc.Max)) }

// BeginCommit returns the receipt for a transaction that is about to commit writes.
func (w *WorkControl) BeginCommit(txn id.Txn) (*protocol.Receipt, error) {
	if w.writes && w.state.Load() == workOpen && !(*ForwardedWork)(w).IsRevoked() {
		reply, err := w.Reply()
		if err != nil { // nothing is sent yet, so the work stays open
			return nil, err
		}
		// Either this swap or that of revokeIfOpen succeeds. So work is never declined while its commit is under way.
		if w.state.CompareAndSwap(workOpen, workInDoubt) {
			return &protocol.Receipt{Ticket: w.ticket, Txn: txn, Reply: reply}, nil
		}
	}
	// Work that has committed, or may have, keeps that state: its origin must not run it again.
	w.state.CompareAndSwap(workOpen, workRevoked)
	return nil, fmt.Errorf("%w: the work of ticket %v may not commit writes", consensus.ErrRejected, w.ticket.Key)
}

// NoteAborted records that the commit has certainly failed. It does nothing on nil.
func (w *WorkControl) NoteAborted(why protocol.Reason) {
	switch {
	case w == nil:
	case why == protocol.RolledBack: // the ticket is fenced for good: see checkReceipt
		w.endCommit(workRevoked)
	default: // the receipt of another try will replace this one
		w.endCommit(workOpen)
	}
}

// NoteCommitted records that the commit has succeeded. It does nothing on nil.
func (w *WorkControl) NoteCommitted() {
	if w != nil {
		w.endCommit(workCommitted)
	}
}

func (w *WorkControl) endCommit(state uint32) {
	before := w.state.Swap(state)
	if invariant.Enabled {
		invariant.Always(before == workInDoubt, "the work of ticket %v ends a commit in state %d", w.ticket.Key, before)
	}
}

// A forwardingState is a node's state of forwarding, in both directions.
type forwardingState struct {
	handler atomic.Pointer[ForwardHandler]

	mu         sync.Mutex
	open       protocol.OpenTickets      // guarded by mu; this node's tickets whose work or receipt it still wants
	running    map[id.Key]*ForwardedWork // guarded by mu; the work of other nodes, by ticket
	isDraining bool                      // guarded by mu
}

// A ForwardHandler is the client that runs forwarded work.
type ForwardHandler struct {
	Observed *atomic.Uint64 // its transactions begin above this timestamp, and raise it
	Run      func(ctx context.Context, work *ForwardedWork, request []byte) (reply []byte)
}

// OnForward replaces the node's ForwardHandler.
func (p *Participant) OnForward(h *ForwardHandler) { p.forwarding.handler.Store(h) }

func (f *forwardingState) init() {
	f.open, f.running = protocol.OpenTickets{}, map[id.Key]*ForwardedWork{}
}

// SetTicketOpen records whether a client of this node still wants the work or the receipt of its ticket.
func (p *Participant) SetTicketOpen(ticket id.Key, isOpen bool) {
	f := &p.forwarding
	f.mu.Lock()
	defer f.mu.Unlock()
	if isOpen {
		f.open[ticket] = true
	} else {
		delete(f.open, ticket)
	}
}

// admit records that work begins to run, unless the node is draining.
func (f *forwardingState) admit(w *ForwardedWork) bool {
	w.clock.began = time.Now()
	w.clock.sampled = w.clock.began
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.isDraining {
		f.running[w.ticket.Key] = w
	}
	return !f.isDraining
}

func (f *forwardingState) remove(w *ForwardedWork) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.running, w.ticket.Key)
}

// workOf returns the running work of a ticket, or nil.
func (f *forwardingState) workOf(ticket id.Key) *ForwardedWork {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.running[ticket]
}

// serveForward runs forwarded work. It must return no error once that has begun: the origin's node would send the request again.
func (p *Participant) serveForward(ctx context.Context, _ *Leaseholder, q *cluster.Request) ([]byte, error) {
	f, ok := protocol.ParseForward(q.Body)
	work := &ForwardedWork{ticket: f.Ticket, writes: f.Writes}
	h := p.forwarding.handler.Load()
	if !ok || h == nil || q.From == q.Replica.Node().ID() || p.monitor.ObserveAnnounced(ctx, work.ticket.Start) != nil {
		return protocol.ForwardReply{Outcome: protocol.ForwardDeclined}.Encode(), nil // the work has not begun
	}
	clock.Raise(h.Observed, work.ticket.Start)
	running, cancel := context.WithCancel(cluster.OnBehalfOf(ctx, q.From))
	defer cancel()
	work.ctx, work.cancel = workContext{running, work}, cancel
	if !p.forwarding.admit(work) {
		return protocol.ForwardReply{Outcome: protocol.ForwardDeclined}.Encode(), nil
	}
	defer p.forwarding.remove(work)
	reply := h.Run(&work.ctx, work, f.Work)
	switch state := work.state.Load(); {
	case state == workInDoubt, state == workCommitted && (reply == nil || work.isInterrupted.Load()):
		return protocol.ForwardReply{Outcome: protocol.ForwardInDoubt}.Encode(), nil // always safe: a commit has stored its reply in the receipt
	case state != workCommitted && (reply == nil || work.IsRevoked() || ctx.Err() != nil): // or this node's end would pass for a cancellation
		if invariant.Enabled {
			invariant.Always(state == workOpen || state == workRevoked, "the work of ticket %v is declined in state %d", work.ticket.Key, state)
		}
		return protocol.ForwardReply{Outcome: protocol.ForwardDeclined}.Encode(), nil // the work has returned, and each of its commits has certainly failed
	}
	seen := max(p.clock.Last(), hlc.Timestamp(h.Observed.Load()))
	return protocol.ForwardReply{Outcome: protocol.ForwardReplied, Seen: seen, Result: reply}.Encode(), nil
}

// serveCancelForward cancels the work of a ticket, if that runs here.
func (p *Participant) serveCancelForward(_ context.Context, _ *Leaseholder, q *cluster.Request) ([]byte, error) {
	ticket, err := protocol.ParseTicket(q.Body, protocol.ServiceCancelForward)
	if err != nil {
		return nil, err
	}
	work := p.forwarding.workOf(ticket)
	if work != nil {
		work.cancel()
	}
	return protocol.CancelReply(work != nil).Encode(), nil
}
