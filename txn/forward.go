package txn

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
)

// The origin of forwarded work sends it once, under a ticket: an id.Txn of its own whose anchor is the key that chose the leaseholder.
// The leaseholder's node runs the work in its own transactions, of which at most one commits writes, and only together with a receipt for
// the ticket: see receipt.go. So without a reply the origin can still learn the outcome.

// The services of forwarding. Nodes know them from meta.FormatForwarding on.
const (
	serviceForward       = "txn.forward"
	serviceCancelForward = "txn.forward.cancel"
)

// cancelTimeout bounds the request that cancels forwarded work.
const cancelTimeout = 500 * time.Millisecond

// A ForwardFunc runs the work of Client.Forward, in transactions that have it as Forwarding.Work. It returns the reply, or nil to
// leave the work to its origin. request is valid during the call.
type ForwardFunc func(ctx context.Context, work *ForwardedWork, request []byte) (reply []byte)

// A Forwarding is the part of some transactions in forwarding. Either field may be nil.
type Forwarding struct {
	// Observer is told where they are about to read and lock, unless they read from followers.
	Observer RequestObserver
	// Work is that of another node for which they run.
	Work *ForwardedWork
}

// forwardedWork returns the work for which the transaction runs, nil if it is this node's own.
func (t *Tx) forwardedWork() *workControl {
	if t.forwarding == nil {
		return nil
	}
	return (*workControl)(t.forwarding.Work)
}

// A ForwardedWork is a call of Client.Forward at the node that runs it. It is not safe for concurrent use.
type ForwardedWork struct {
	// Reply is called before a transaction commits writes. It returns what the origin gets if that commit succeeds and the result of the
	// ForwardFunc is lost. Each replica of a shard stores it for a second or two. An error prevents the commit.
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

// A workControl is a ForwardedWork with the methods for its transactions, which applications must not see.
type workControl ForwardedWork

// ticketKey returns the identity of the work at its origin.
func (w *workControl) ticketKey() id.Key { return w.ticket.Key }

// noteRemoteLock records a request to another node that may wait for a lock: see ForwardedWork.TakeNewestLocked.
func (w *workControl) noteRemoteLock() { w.newestLocked.Store(uint64(hlc.Max)) }

// beginCommit returns the receipt for a transaction that is about to commit writes.
func (w *workControl) beginCommit(txn id.Txn) (*receipt, error) {
	if w.writes && w.state.Load() == workOpen && !(*ForwardedWork)(w).IsRevoked() {
		reply, err := w.Reply()
		if err != nil { // nothing is sent yet, so the work stays open
			return nil, err
		}
		// Either this swap or that of revokeIfOpen succeeds. So work is never declined while its commit is under way.
		if w.state.CompareAndSwap(workOpen, workInDoubt) {
			return &receipt{w.ticket, txn, reply}, nil
		}
	}
	// Work that has committed, or may have, keeps that state: its origin must not run it again.
	w.state.CompareAndSwap(workOpen, workRevoked)
	return nil, fmt.Errorf("%w: the work of ticket %v may not commit writes", consensus.ErrRejected, w.ticket.Key)
}

// noteAborted records that the commit has certainly failed. It does nothing on nil.
func (w *workControl) noteAborted(why Reason) {
	switch {
	case w == nil:
	case why == RolledBack: // the ticket is fenced for good: see checkReceipt
		w.endCommit(workRevoked)
	default: // the receipt of another try will replace this one
		w.endCommit(workOpen)
	}
}

// noteCommitted records that the commit has succeeded. It does nothing on nil.
func (w *workControl) noteCommitted() {
	if w != nil {
		w.endCommit(workCommitted)
	}
}

func (w *workControl) endCommit(state uint32) {
	before := w.state.Swap(state)
	if invariant.Enabled {
		invariant.Always(before == workInDoubt, "the work of ticket %v ends a commit in state %d", w.ticket.Key, before)
	}
}

// clientNode returns the node of the client for which the transaction runs.
func (t *Tx) clientNode() NodeID {
	if w := t.forwardedWork(); w != nil {
		return NodeID(w.ticketKey().Node)
	}
	return NodeID(t.id.Node)
}

// A forwardingState is a node's state of forwarding, in both directions.
type forwardingState struct {
	handler atomic.Pointer[forwardHandler]

	mu         sync.Mutex
	open       openTickets               // guarded by mu; this node's tickets whose work or receipt it still wants
	running    map[id.Key]*ForwardedWork // guarded by mu; the work of other nodes, by ticket
	isDraining bool                      // guarded by mu
}

// A forwardHandler is the client that runs forwarded work.
type forwardHandler struct {
	observed *atomic.Uint64 // its transactions begin above this timestamp, and raise it
	run      func(ctx context.Context, work *ForwardedWork, request []byte) (reply []byte)
}

// onForward replaces the node's forwardHandler.
func (p *participant) onForward(h *forwardHandler) { p.forwarding.handler.Store(h) }

func (f *forwardingState) init() {
	f.open, f.running = openTickets{}, map[id.Key]*ForwardedWork{}
}

// setTicketOpen records whether a client of this node still wants the work or the receipt of its ticket.
func (p *participant) setTicketOpen(ticket id.Key, isOpen bool) {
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

// OnForward makes fn run the work that other nodes forward to this one. It replaces an earlier function: work must run only once.
func (c *Client) OnForward(fn ForwardFunc) {
	c.p.onForward(&forwardHandler{observed: &c.observed, run: fn})
}

// Forward has the leaseholder of a key run a request, and returns the reply. Without writes, the work cannot commit any. Later
// transactions of c see what it has seen and committed. If ctx ends, the work is canceled, and Forward waits a few more seconds for its
// outcome. The leaseholder revokes work that has not begun to commit after about a second, apart from waits for locks. It needs format 4.
//
// An *UnknownError says that the work may have committed. After any other error it has not and never will, so the caller may run it.
func (c *Client) Forward(ctx context.Context, key string, request []byte, writes bool) ([]byte, error) {
	c.shared.forwards.Add(1)
	reply, err := c.forward(ctx, key, request, writes)
	if err != nil && ctx.Err() == nil {
		c.shared.forwardsWasted.Add(1)
	}
	return reply, err
}

func (c *Client) forward(ctx context.Context, key string, request []byte, writes bool) ([]byte, error) {
	now, err := c.now(ctx)
	if err != nil {
		return nil, err
	}
	ticket := id.Txn{Key: id.Key{Node: uint64(c.n.ID()), Epoch: c.n.Epoch(), Seq: c.p.registry.nextSeq(), Start: now}, Anchor: key}
	c.p.setTicketOpen(ticket.Key, true)
	defer c.p.setTicketOpen(ticket.Key, false)
	leaseholder, _ := c.n.LeaderOf(key)
	b, err := c.sendWork(ctx, ticket, (&forwardRequest{ticket: ticket, writes: writes, work: request}).encode())
	if err != nil && !errors.Is(err, consensus.ErrUnknown) { // serveForward returns no error once the work has begun
		return nil, err
	}
	switch reply := parseForwardReply(b); reply.outcome {
	case forwardDeclined: // the work has ended without a commit, so the caller may run it
		return nil, fmt.Errorf("txn: the leaseholder of %q has declined the work: %w", key, consensus.ErrRejected)
	case forwardReplied: // the reply counts only if the client's next transaction can see what the work has seen
		if c.p.clockMonitor.observeAnnounced(c.p.ctx, reply.seen) == nil {
			c.observe(reply.seen)
			return reply.result, nil
		}
	}
	defer c.revokeAt(leaseholder, ticket.Key) // after the fence, by when a failed node is known to be silent
	if !writes {                              // beginCommit refuses such work, so it needs no fence
		return nil, fmt.Errorf("txn: no reply from the leaseholder of %q: %w", key, consensus.ErrRejected)
	}
	return c.lookUpTicket(ctx, ticket)
}

// sendWork is the request of Forward. The end of ctx does not end it: canceled work still replies, with its notices and the place of
// its error, and needs no fence.
func (c *Client) sendWork(ctx context.Context, ticket id.Txn, body []byte) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if rarely("lose the connection to forwarded work") { // and its node does not notice
		c.p.background.Go(func() { _, _ = c.n.Call(c.p.ctx, serviceForward, ticket.Anchor, body) })
		sleep(ctx, rand.N(20*time.Millisecond))
		return nil, consensus.ErrUnknown
	}
	call, abandon := context.WithCancel(context.Background())
	defer abandon()
	defer context.AfterFunc(ctx, func() {
		short, cancel := context.WithTimeout(call, cancelTimeout)
		defer cancel()
		if found, err := c.n.Call(short, serviceCancelForward, ticket.Anchor, ticketRequest(ticket.Key).encode()); err == nil && parseCancelReply(found) {
			sleep(call, outcomeTimeout)
		}
		abandon()
	})()
	return c.n.Call(call, serviceForward, ticket.Anchor, body)
}

// lookUpTicket fences a ticket, and returns the reply in its receipt if the work has committed.
func (c *Client) lookUpTicket(ctx context.Context, ticket id.Txn) ([]byte, error) {
	c.shared.forwardLookups.Add(1)
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		sleep(patient, outcomeTimeout)
		cancel()
	})()
	var o Outcome
	found, err := c.fenceTicket(patient, ticket)
	if found != nil {
		o, err = c.Outcome(patient, found.txn)
	}
	if err == nil && o.Committed {
		sometimes("forwarded work has committed without a reply")
		c.observe(o.TS)
		if err = c.source.commitWait(patient, c.o.Level, o.TS); err == nil {
			return found.reply, nil
		}
	}
	if err != nil {
		return nil, &UnknownError{ticket, err}
	}
	sometimes("forwarded work is fenced")
	return nil, fmt.Errorf("txn: ticket %v was fenced before its work committed: %w", ticket.Key, consensus.ErrRejected)
}

// serveForward runs forwarded work. It must return no error once that has begun: the origin's node would send the request again.
func (p *participant) serveForward(ctx context.Context, _ *leaseholder, q *cluster.Request) ([]byte, error) {
	f, ok := parseForward(q.Body)
	work := &ForwardedWork{ticket: f.ticket, writes: f.writes}
	h := p.forwarding.handler.Load()
	if !ok || h == nil || q.From == q.Replica.Node().ID() || p.clockMonitor.observeAnnounced(ctx, work.ticket.Start) != nil {
		return forwardReply{outcome: forwardDeclined}.encode(), nil // the work has not begun
	}
	raise(h.observed, work.ticket.Start)
	running, cancel := context.WithCancel(cluster.OnBehalfOf(ctx, q.From))
	defer cancel()
	work.ctx, work.cancel = workContext{running, work}, cancel
	if !p.forwarding.admit(work) {
		return forwardReply{outcome: forwardDeclined}.encode(), nil
	}
	defer p.forwarding.remove(work)
	reply := h.run(&work.ctx, work, f.work)
	switch state := work.state.Load(); {
	case state == workInDoubt, state == workCommitted && (reply == nil || work.isInterrupted.Load()):
		return forwardReply{outcome: forwardInDoubt}.encode(), nil // always safe: a commit has stored its reply in the receipt
	case state != workCommitted && (reply == nil || work.IsRevoked() || ctx.Err() != nil): // or this node's end would pass for a cancellation
		if invariant.Enabled {
			invariant.Always(state == workOpen || state == workRevoked, "the work of ticket %v is declined in state %d", work.ticket.Key, state)
		}
		return forwardReply{outcome: forwardDeclined}.encode(), nil // the work has returned, and each of its commits has certainly failed
	}
	seen := max(p.clock.Last(), hlc.Timestamp(h.observed.Load()))
	return forwardReply{outcome: forwardReplied, seen: seen, result: reply}.encode(), nil
}

// serveCancelForward cancels the work of a ticket, if that runs here.
func (p *participant) serveCancelForward(_ context.Context, _ *leaseholder, q *cluster.Request) ([]byte, error) {
	ticket, err := parseTicket(q.Body, serviceCancelForward)
	if err != nil {
		return nil, err
	}
	work := p.forwarding.workOf(ticket)
	if work != nil {
		work.cancel()
	}
	return cancelReply(work != nil).encode(), nil
}
