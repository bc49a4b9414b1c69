package txn

import (
	"context"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction of forwarded work cannot commit before the shard of the ticket's anchor has its receipt. Usually it writes in that shard,
// and the receipt is part of the same command. An origin without a reply fences the ticket there, after which the shard takes no receipt
// for it. Then only the transaction of the last receipt can have committed, and Client.Outcome settles that.

// The services of receipts. Nodes know them from meta.FormatForwarding on.
const (
	serviceReceipt     = "txn.receipt"
	serviceFenceTicket = "txn.receipt.fence"
)

// A receipt names the transaction that may commit the work of a ticket, and has the reply in case it does. Methods accept nil for none.
type receipt struct {
	ticket, txn id.Txn
	reply       []byte
}

// size returns about how many bytes the receipt adds to a command.
func (r *receipt) size() int {
	if r == nil {
		return 0
	}
	return 64 + len(r.ticket.Anchor) + len(r.txn.Anchor) + len(r.reply)
}

func (r *receipt) append(b []byte) []byte {
	return codec.AppendBytes(r.txn.Append(r.ticket.Append(b)), r.reply)
}

func (r *reader) receipt() *receipt {
	return &receipt{r.txn(), r.txn(), slices.Clone(r.Bytes(mvcc.MaxValueBytes))}
}

// appendReceiptRecord appends the operation that stores the receipt to a command.
func appendReceiptRecord(r *receipt, command []byte) []byte {
	if r == nil {
		return command
	}
	content := append(r.txn.Append(make([]byte, 0, r.size())), r.reply...)
	return mvcc.AppendRecord(command, &mvcc.Record{Txn: r.ticket, Status: mvcc.Forwarded, Receipt: content})
}

// cover extends the span of a request to the anchor of the receipt's ticket.
func (r *receipt) cover(span meta.Span) meta.Span {
	if r == nil || span.Contains(r.ticket.Anchor) {
		return span
	}
	return union(span, point(r.ticket.Anchor))
}

// wantTicketLatch appends the latch of the receipt's ticket.
func wantTicketLatch(r *receipt, want []latch.Want) []latch.Want {
	if r == nil {
		return want
	}
	return append(want, ticketLatch(r.ticket))
}

// ticketLatch returns the latch that orders the receipts and the fence of a ticket. It is not that of the anchor, which may be a hot row.
func ticketLatch(ticket id.Txn) latch.Want {
	var buffer [48]byte
	return latch.Point(string(ticket.Key.Append(append(buffer[:0], "\x00ticket"...))), latch.Write)
}

// attachReceipt gives the receipt of a forwarded transaction to a part of its commit in the ticket's shard. If there is none, it stores
// the receipt by a request of its own.
func (t *Tx) attachReceipt(ctx context.Context, parts []*shardPart) error {
	if t.forwardedWork() == nil {
		return nil
	}
	r := t.history.receipt
	i := slices.IndexFunc(parts, func(p *shardPart) bool { return p.block == nil && p.bounds.Contains(r.ticket.Anchor) })
	if i < 0 || rarely("store a receipt apart") {
		return t.c.storeReceipt(ctx, r)
	}
	parts[i].hasReceipt = true
	return nil
}

// receiptIn returns the receipt that a part of the commit stores, nil for none.
func (t *Tx) receiptIn(p *shardPart) *receipt {
	if !p.hasReceipt {
		return nil
	}
	return t.history.receipt
}

// storeReceipt stores a receipt without other writes.
func (c *Client) storeReceipt(ctx context.Context, r *receipt) error {
	b, err := c.callRead(ctx, serviceReceipt, point(r.ticket.Anchor), r.append(nil)) // repeating it does no harm
	if err != nil {
		return err
	}
	return parseAck(b, serviceReceipt)
}

func (p *participant) serveReceipt(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	r, err := parseReceipt(q.Body)
	if err != nil {
		return nil, err
	}
	guard, err := s.latches.Acquire(ctx, wantTicketLatch(r, nil))
	if err != nil {
		return nil, err
	}
	defer guard.Release()
	if err := s.checkReceipt(r); err != nil {
		return encodeRefusal(nil, err)
	}
	return ack{}.encode(), s.proposeOperations(appendReceiptRecord(r, nil))
}

// proposeOperations proposes a command without a writer, and waits for its result.
func (s *leaseholder) proposeOperations(operations []byte) error {
	h := s.header()
	a, err := s.propose(append(mvcc.AppendHeader(nil, &h), operations...))
	if err != nil {
		return err
	}
	return verdictError(a, nil)
}

// checkReceipt returns a Refusal unless the shard may store a receipt. The caller has the ticket's latch.
func (s *leaseholder) checkReceipt(r *receipt) error {
	if r == nil {
		return nil
	}
	fenced, err := s.store.IntentPrevented(r.ticket.Key, r.ticket.Anchor)
	if err != nil {
		return err
	}
	last, err := s.storedReceipt(r.ticket)
	switch {
	case err != nil:
		return err
	case fenced, r.ticket.Start <= s.store.State().Threshold: // read last: garbage collection may have removed the fence
		return &Refusal{Reason: RolledBack, Text: "the node that forwarded it has given it up"}
	case last != nil && last.txn.Seq > r.txn.Seq:
		// The request of an aborted try is late. Its receipt would hide the commit of a later one.
		return &Refusal{Reason: Recovered}
	}
	return nil
}

// storedReceipt returns the receipt of a ticket, nil if there is none.
func (s *leaseholder) storedReceipt(ticket id.Txn) (*receipt, error) {
	rec, err := s.store.Record(ticket)
	if rec == nil || err != nil {
		return nil, err
	}
	txn, reply, err := id.DecodeTxn(rec.Receipt)
	if err != nil {
		return nil, fmt.Errorf("txn: receipt of ticket %v: %w", ticket, err)
	}
	return &receipt{ticket, txn, reply}, nil
}

// The first byte of the answer to serviceFenceTicket.
const (
	ticketUnused     = iota // there never was a receipt
	ticketHasReceipt        // it follows
	ticketExpired           // a receipt may have been removed
)

// fenceTicket prevents further receipts for a ticket, and returns the last one, nil if there never was one.
func (c *Client) fenceTicket(ctx context.Context, ticket id.Txn) (*receipt, error) {
	b, err := c.callRead(ctx, serviceFenceTicket, point(ticket.Anchor), fenceRequest(ticket).encode()) // repeating it does no harm
	if err != nil {
		return nil, err
	}
	reply, err := parseFenceReply(b)
	if err != nil {
		return nil, err
	}
	if reply.isExpired { // a missing receipt then does not prove that nothing was committed
		return nil, ErrOutcomeExpired
	}
	if invariant.Enabled {
		invariant.Always(reply.receipt == nil || reply.receipt.ticket == ticket, "the fence of ticket %v finds the receipt of another one", ticket)
	}
	return reply.receipt, nil
}

// serveFenceTicket fences a ticket by a tombstone, and replies with its receipt. The proposal also proves the lease.
func (p *participant) serveFenceTicket(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	ticket, err := parseFence(q.Body)
	if err != nil {
		return nil, err
	}
	guard, err := s.latches.Acquire(ctx, []latch.Want{ticketLatch(ticket)})
	if err != nil {
		return nil, err
	}
	defer guard.Release()
	if err := s.proposeOperations(mvcc.AppendPreventIntent(nil, ticket.Key, ticket.Anchor)); err != nil {
		return nil, err
	}
	r, err := s.storedReceipt(ticket)
	if err == nil {
		err = s.checkGeneration() // after a split, another shard has the receipt
	}
	switch st := s.store.State(); { // after the receipt: these are the reasons for which a sweep removes that of an open ticket
	case err != nil:
		return nil, err
	case r != nil: // the latch and the tombstone keep later receipts out, so this is the last one
		return fenceReply{receipt: r}.encode(), nil
	case ticket.Start <= st.Threshold || st.Fenced(ticket.Node, ticket.Epoch):
		return fenceReply{isExpired: true}.encode(), nil
	}
	return fenceReply{}.encode(), nil // no sweep can have removed a receipt, and none can follow
}
