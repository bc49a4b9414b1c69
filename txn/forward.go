package txn

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
)

// cancelTimeout bounds the request that cancels forwarded work.
const cancelTimeout = 500 * time.Millisecond

// A ForwardFunc runs the work of Client.Forward, in transactions that have it as Forwarding.Work. It returns the reply, or nil to
// leave the work to its origin. request is valid during the call.
type ForwardFunc func(ctx context.Context, work *ForwardedWork, request []byte) (reply []byte)

// A ForwardedWork is a call of Client.Forward at the node that runs it. It is not safe for concurrent use.
// Before a transaction commits writes, the ForwardFunc must set its Reply: see [server.ForwardedWork].
type ForwardedWork = server.ForwardedWork

// A Forwarding is the part of some transactions in forwarding. Either field may be nil.
type Forwarding struct {
	// Observer is told where they are about to read and lock, unless they read from followers.
	Observer RequestObserver
	// Work is that of another node for which they run.
	Work *ForwardedWork
}

// forwardedWork returns the work for which the transaction runs, nil if it is this node's own.
func (t *Tx) forwardedWork() *server.WorkControl {
	if t.forwarding == nil {
		return nil
	}
	return (*server.WorkControl)(t.forwarding.Work)
}

// clientNode returns the node of the client for which the transaction runs.
func (t *Tx) clientNode() NodeID {
	if w := t.forwardedWork(); w != nil {
		return NodeID(w.TicketKey().Node)
	}
	return NodeID(t.id.Node)
}

// OnForward makes fn run the work that other nodes forward to this one. It replaces an earlier function: work must run only once.
func (c *Client) OnForward(fn ForwardFunc) {
	c.p.OnForward(&server.ForwardHandler{Observed: &c.observed, Run: fn})
}

// Forward has the leaseholder of a key run a request, and returns the reply. Without writes, the work cannot commit any. Later
// transactions of c see what it has seen and committed. If ctx ends, the work is canceled, and Forward waits a few more seconds for its
// outcome. The leaseholder revokes work that has not begun to commit after about a second, apart from waits for locks.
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
	ticket := id.Txn{Key: id.Key{Node: uint64(c.n.ID()), Epoch: c.n.Epoch(), Seq: c.p.Registry().NextSeq(), Start: now}, Anchor: key}
	c.p.SetTicketOpen(ticket.Key, true)
	defer c.p.SetTicketOpen(ticket.Key, false)
	leaseholder, _ := c.n.LeaderOf(key)
	b, err := c.sendWork(ctx, ticket, (&protocol.ForwardRequest{Ticket: ticket, Writes: writes, Work: request}).Encode())
	if err != nil && !errors.Is(err, consensus.ErrUnknown) { // serveForward returns no error once the work has begun
		return nil, err
	}
	switch reply := protocol.ParseForwardReply(b); reply.Outcome {
	case protocol.ForwardDeclined: // the work has ended without a commit, so the caller may run it
		return nil, fmt.Errorf("txn: the leaseholder of %q has declined the work: %w", key, consensus.ErrRejected)
	case protocol.ForwardReplied: // the reply counts only if the client's next transaction can see what the work has seen
		if c.p.Monitor().ObserveAnnounced(c.p.Context(), reply.Seen) == nil {
			c.observe(reply.Seen)
			return reply.Result, nil
		}
	}
	defer c.revokeAt(leaseholder, ticket.Key) // after the fence, by when a failed node is known to be silent
	if !writes {                              // BeginCommit refuses such work, so it needs no fence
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
		c.p.Go(func() { _, _ = c.n.Call(c.p.Context(), protocol.ServiceForward, ticket.Anchor, body) })
		tasks.Sleep(ctx, rand.N(20*time.Millisecond))
		return nil, consensus.ErrUnknown
	}
	call, abandon := context.WithCancel(account.Of(ctx).Background())
	defer abandon()
	defer context.AfterFunc(ctx, func() {
		short, cancel := context.WithTimeout(call, cancelTimeout)
		defer cancel()
		found, err := c.n.Call(short, protocol.ServiceCancelForward, ticket.Anchor, protocol.TicketRequest(ticket.Key).Encode())
		if err == nil && protocol.ParseCancelReply(found) {
			tasks.Sleep(call, outcomeTimeout)
		}
		abandon()
	})()
	return c.n.Call(call, protocol.ServiceForward, ticket.Anchor, body)
}

// lookUpTicket fences a ticket, and returns the reply in its receipt if the work has committed.
func (c *Client) lookUpTicket(ctx context.Context, ticket id.Txn) ([]byte, error) {
	c.shared.forwardLookups.Add(1)
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		tasks.Sleep(patient, outcomeTimeout)
		cancel()
	})()
	var o Outcome
	found, err := c.fenceTicket(patient, ticket)
	if found != nil {
		o, err = c.Outcome(patient, found.Txn)
	}
	if err == nil && o.Committed {
		sometimes("forwarded work has committed without a reply")
		c.observe(o.TS)
		if err = c.source.commitWait(patient, c.o.Level, o.TS); err == nil {
			return found.Reply, nil
		}
	}
	if err != nil {
		return nil, &UnknownError{ticket, err}
	}
	sometimes("forwarded work is fenced")
	return nil, fmt.Errorf("txn: ticket %v was fenced before its work committed: %w", ticket.Key, consensus.ErrRejected)
}

// revokeAt ends the work of a ticket at a node, with its locks. If the node does not answer, its server.workSupervisor does so, and leaseholders
// release the locks of a coordinator that is gone.
func (c *Client) revokeAt(node NodeID, ticket id.Key) {
	if _, isLate, _ := c.n.Silence(node); isLate || node == 0 || rarely("lose the revocation of forwarded work") {
		return
	}
	ctx, cancel := context.WithTimeout(c.p.Context(), cancelTimeout)
	defer cancel()
	_, _ = c.n.CallNode(ctx, node, protocol.ServiceRevoke, protocol.TicketRequest(ticket).Encode())
}

// attachReceipt gives the receipt of a forwarded transaction to a part of its commit in the ticket's shard. If there is none, it stores
// the receipt by a request of its own.
func (t *Tx) attachReceipt(ctx context.Context, parts []*shardPart) error {
	if t.forwardedWork() == nil {
		return nil
	}
	r := t.history.receipt
	i := slices.IndexFunc(parts, func(p *shardPart) bool { return p.block == nil && p.bounds.Contains(r.Ticket.Anchor) })
	if i < 0 || rarely("store a receipt apart") {
		return t.c.storeReceipt(ctx, r)
	}
	parts[i].hasReceipt = true
	return nil
}

// receiptIn returns the receipt that a part of the commit stores, nil for none.
func (t *Tx) receiptIn(p *shardPart) *protocol.Receipt {
	if !p.hasReceipt {
		return nil
	}
	return t.history.receipt
}

// storeReceipt stores a receipt without other writes.
func (c *Client) storeReceipt(ctx context.Context, r *protocol.Receipt) error {
	b, err := c.callRead(ctx, protocol.ServiceReceipt, protocol.Point(r.Ticket.Anchor), r.Append(nil)) // repeating it does no harm
	if err != nil {
		return err
	}
	return protocol.ParseAck(b, protocol.ServiceReceipt)
}

// fenceTicket prevents further receipts for a ticket, and returns the last one, nil if there never was one.
func (c *Client) fenceTicket(ctx context.Context, ticket id.Txn) (*protocol.Receipt, error) {
	b, err := c.callRead(ctx, protocol.ServiceFenceTicket, protocol.Point(ticket.Anchor), protocol.FenceRequest(ticket).Encode()) // repeating it does no harm
	if err != nil {
		return nil, err
	}
	reply, err := protocol.ParseFenceReply(b)
	if err != nil {
		return nil, err
	}
	if reply.IsExpired { // a missing receipt then does not prove that nothing was committed
		return nil, ErrOutcomeExpired
	}
	if invariant.Enabled {
		invariant.Always(reply.Receipt == nil || reply.Receipt.Ticket == ticket, "the fence of ticket %v finds the receipt of another one", ticket)
	}
	return reply.Receipt, nil
}
