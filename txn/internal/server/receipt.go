package server

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction of forwarded work cannot commit before the shard of the ticket's anchor has its receipt. Usually it writes in that shard,
// and the receipt is part of the same command. An origin without a reply fences the ticket there, after which the shard takes no receipt
// for it. Then only the transaction of the last receipt can have committed, and txn.Client.Outcome settles that.

// appendReceiptRecord appends the operation that stores the receipt to a command.
func appendReceiptRecord(r *protocol.Receipt, command []byte) []byte {
	if r == nil {
		return command
	}
	content := append(r.Txn.Append(make([]byte, 0, r.Size())), r.Reply...)
	return mvcc.AppendRecord(command, &mvcc.Record{Txn: r.Ticket, Status: mvcc.Forwarded, Receipt: content})
}

// wantTicketLatch appends the latch of the receipt's ticket.
func wantTicketLatch(r *protocol.Receipt, want []latch.Want) []latch.Want {
	if r == nil {
		return want
	}
	return append(want, ticketLatch(r.Ticket))
}

// ticketLatch returns the latch that orders the receipts and the fence of a ticket. It is not that of the anchor, which may be a hot row.
func ticketLatch(ticket id.Txn) latch.Want {
	var buffer [48]byte
	return latch.Point(string(ticket.Key.Append(append(buffer[:0], "\x00ticket"...))), latch.Write)
}

func (p *Participant) serveReceipt(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	r, err := protocol.ParseReceipt(q.Body)
	if err != nil {
		return nil, err
	}
	guard, err := s.latches.Acquire(ctx, wantTicketLatch(r, nil))
	if err != nil {
		return nil, err
	}
	defer guard.Release()
	if err := s.checkReceipt(r); err != nil {
		return protocol.EncodeRefusal(nil, err)
	}
	return protocol.Ack{}.Encode(), s.proposeOperations(ctx, appendReceiptRecord(r, nil))
}

// proposeOperations proposes a command without a writer, and waits for its result.
func (s *Leaseholder) proposeOperations(ctx context.Context, operations []byte) error {
	h := s.header()
	a, err := s.propose(ctx, append(mvcc.AppendHeader(nil, &h), operations...))
	if err != nil {
		return err
	}
	return verdictError(a, nil)
}

// checkReceipt returns a Refusal unless the shard may store a receipt. The caller has the ticket's latch.
func (s *Leaseholder) checkReceipt(r *protocol.Receipt) error {
	if r == nil {
		return nil
	}
	fenced, err := s.store.IntentPrevented(r.Ticket.Key, r.Ticket.Anchor)
	if err != nil {
		return err
	}
	last, err := s.storedReceipt(r.Ticket)
	switch {
	case err != nil:
		return err
	case fenced, r.Ticket.Start <= s.store.State().Threshold: // read last: garbage collection may have removed the fence
		return &protocol.Refusal{Reason: protocol.RolledBack, Text: "the node that forwarded it has given it up"}
	case last != nil && last.Txn.Seq > r.Txn.Seq:
		// The request of an aborted try is late. Its receipt would hide the commit of a later one.
		return &protocol.Refusal{Reason: protocol.Recovered}
	}
	return nil
}

// storedReceipt returns the receipt of a ticket, nil if there is none.
func (s *Leaseholder) storedReceipt(ticket id.Txn) (*protocol.Receipt, error) {
	rec, err := s.store.Record(ticket)
	if rec == nil || err != nil {
		return nil, err
	}
	txn, reply, err := id.DecodeTxn(rec.Receipt)
	if err != nil {
		return nil, fmt.Errorf("txn: receipt of ticket %v: %w", ticket, err)
	}
	return &protocol.Receipt{Ticket: ticket, Txn: txn, Reply: reply}, nil
}

// serveFenceTicket fences a ticket by a tombstone, and replies with its receipt. The proposal also proves the lease.
func (p *Participant) serveFenceTicket(ctx context.Context, s *Leaseholder, q *cluster.Request) ([]byte, error) {
	ticket, err := protocol.ParseFence(q.Body)
	if err != nil {
		return nil, err
	}
	guard, err := s.latches.Acquire(ctx, []latch.Want{ticketLatch(ticket)})
	if err != nil {
		return nil, err
	}
	defer guard.Release()
	if err := s.proposeOperations(ctx, mvcc.AppendPreventIntent(nil, ticket.Key, ticket.Anchor)); err != nil {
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
		return protocol.FenceReply{Receipt: r}.Encode(), nil
	case ticket.Start <= st.Threshold || st.Fenced(ticket.Node, ticket.Epoch):
		return protocol.FenceReply{IsExpired: true}.Encode(), nil
	}
	return protocol.FenceReply{}.Encode(), nil // no sweep can have removed a receipt, and none can follow
}
