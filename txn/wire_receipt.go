package txn

import "github.com/phantomdb/phantomdb/txn/id"

// parseReceipt decodes a request to serviceReceipt, which is only a receipt. The reply is an ack.
func parseReceipt(b []byte) (*receipt, error) {
	r := newReader(b)
	found := r.receipt()
	return found, r.finish(serviceReceipt)
}

// A fenceRequest names the ticket for which a shard must take no further receipt.
type fenceRequest id.Txn

func (q fenceRequest) encode() []byte { return id.Txn(q).Append(nil) }

// parseFence returns the ticket of a fenceRequest.
func parseFence(b []byte) (id.Txn, error) {
	r := newReader(b)
	ticket := r.txn()
	return ticket, r.finish(serviceFenceTicket)
}

// A fenceReply has the last receipt of a fenced ticket. The zero value says that there never was one.
type fenceReply struct {
	receipt   *receipt
	isExpired bool // there is none, but one may have been removed
}

func (f fenceReply) encode() []byte {
	switch {
	case f.receipt != nil:
		return f.receipt.append([]byte{ticketHasReceipt})
	case f.isExpired:
		return []byte{ticketExpired}
	}
	return []byte{ticketUnused}
}

// parseFenceReply decodes a fenceReply. One of an unknown kind counts as expired, which promises nothing.
func parseFenceReply(b []byte) (f fenceReply, err error) {
	r := newReader(b)
	switch r.Byte() {
	case ticketUnused:
	case ticketHasReceipt:
		f.receipt = r.receipt()
	default:
		return fenceReply{isExpired: true}, nil
	}
	return f, r.finish(serviceFenceTicket)
}
