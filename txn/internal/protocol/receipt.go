package protocol

import (
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// The services of receipts.
const (
	ServiceReceipt     = "txn.receipt"
	ServiceFenceTicket = "txn.receipt.fence"
)

// A Receipt names the transaction that may commit the work of a ticket, and has the reply in case it does. Methods accept nil for none.
type Receipt struct {
	Ticket, Txn id.Txn
	Reply       []byte
}

// Size returns about how many bytes the receipt adds to a command.
func (r *Receipt) Size() int {
	if r == nil {
		return 0
	}
	return 64 + len(r.Ticket.Anchor) + len(r.Txn.Anchor) + len(r.Reply)
}

// Append appends the encoded receipt, which must not be nil, to b.
func (r *Receipt) Append(b []byte) []byte {
	return codec.AppendBytes(r.Txn.Append(r.Ticket.Append(b)), r.Reply)
}

// Cover extends the span of a request to the anchor of the receipt's ticket.
func (r *Receipt) Cover(span meta.Span) meta.Span {
	if r == nil || span.Contains(r.Ticket.Anchor) {
		return span
	}
	return Union(span, Point(r.Ticket.Anchor))
}

func (r *reader) receipt() *Receipt {
	return &Receipt{r.txn(), r.txn(), slices.Clone(r.Bytes(mvcc.MaxValueBytes))}
}

// ParseReceipt decodes a request to ServiceReceipt, which is only a receipt. The reply is an ack.
func ParseReceipt(b []byte) (*Receipt, error) {
	r := newReader(b)
	found := r.receipt()
	return found, r.finish(ServiceReceipt)
}

// A FenceRequest names the ticket for which a shard must take no further receipt.
type FenceRequest id.Txn

// Encode returns the bytes of the message.
func (q FenceRequest) Encode() []byte { return id.Txn(q).Append(nil) }

// ParseFence returns the ticket of a FenceRequest.
func ParseFence(b []byte) (id.Txn, error) {
	r := newReader(b)
	ticket := r.txn()
	return ticket, r.finish(ServiceFenceTicket)
}

// A FenceReply has the last receipt of a fenced ticket. The zero value says that there never was one.
type FenceReply struct {
	Receipt   *Receipt
	IsExpired bool // there is none, but one may have been removed
}

// Encode returns the bytes of the message.
func (f FenceReply) Encode() []byte {
	switch {
	case f.Receipt != nil:
		return f.Receipt.Append([]byte{ticketHasReceipt})
	case f.IsExpired:
		return []byte{ticketExpired}
	}
	return []byte{ticketUnused}
}

// ParseFenceReply decodes a FenceReply. One of an unknown kind counts as expired, which promises nothing.
func ParseFenceReply(b []byte) (f FenceReply, err error) {
	r := newReader(b)
	switch r.Byte() {
	case ticketUnused:
	case ticketHasReceipt:
		f.Receipt = r.receipt()
	default:
		return FenceReply{IsExpired: true}, nil
	}
	return f, r.finish(ServiceFenceTicket)
}

// The first byte of the answer to ServiceFenceTicket.
const (
	ticketUnused     = iota // there never was a receipt
	ticketHasReceipt        // it follows
	ticketExpired           // a receipt may have been removed
)
