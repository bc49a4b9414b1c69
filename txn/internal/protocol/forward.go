package protocol

import (
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// The services of forwarding.
const (
	ServiceForward       = "txn.forward"
	ServiceCancelForward = "txn.forward.cancel"
)

// ServiceRevoke revokes the work of a ticket at a node, and answers when that has ended.
const ServiceRevoke = "txn.forward.revoke"

// ServiceOpenTickets returns the tickets whose work or receipt a node still wants.
const ServiceOpenTickets = "txn.tickets"

// A ForwardRequest has a leaseholder run some work.
type ForwardRequest struct {
	Ticket id.Txn
	Writes bool // the work may commit writes, because its origin looks the outcome up
	Work   []byte
}

// Encode returns the bytes of the message.
func (q *ForwardRequest) Encode() []byte {
	b := q.Ticket.Append(make([]byte, 0, 48+len(q.Ticket.Anchor)+len(q.Work)))
	return append(codec.AppendBool(b, q.Writes), q.Work...)
}

// ParseForward decodes a ForwardRequest, whose work aliases b. ok is false if it is malformed.
func ParseForward(b []byte) (q ForwardRequest, ok bool) {
	r := newReader(b)
	q = ForwardRequest{Ticket: r.txn(), Writes: r.Bool()}
	q.Work = r.Rest
	return q, !r.Bad
}

// A ForwardOutcome says what has become of forwarded work.
type ForwardOutcome byte

// The outcomes of forwarded work.
const (
	ForwardReplied  ForwardOutcome = iota // it has run to its end
	ForwardDeclined                       // it has committed nothing, and never will
	ForwardInDoubt                        // the receipt tells
)

// A ForwardReply answers a ForwardRequest.
type ForwardReply struct {
	Outcome ForwardOutcome
	// The rest is for ForwardReplied.
	Seen   hlc.Timestamp // the work has read and committed at or below it
	Result []byte
}

// Encode returns the bytes of the message.
func (f ForwardReply) Encode() []byte {
	if f.Outcome != ForwardReplied {
		return []byte{byte(f.Outcome)}
	}
	return append(appendTS(append(make([]byte, 0, 2+hlc.Size+len(f.Result)), byte(f.Outcome)), f.Seen), f.Result...)
}

// ParseForwardReply decodes a ForwardReply, whose result aliases b. A missing or malformed one leaves the work in doubt.
func ParseForwardReply(b []byte) ForwardReply {
	r := newReader(b)
	f := ForwardReply{Outcome: ForwardOutcome(r.Byte())}
	if f.Outcome == ForwardReplied {
		f.Seen = r.ts()
		f.Result = r.Rest
	}
	if r.Bad || f.Outcome > ForwardInDoubt {
		return ForwardReply{Outcome: ForwardInDoubt}
	}
	return f
}

// A TicketRequest names the work that ServiceCancelForward or ServiceRevoke is to end.
type TicketRequest id.Key

// Encode returns the bytes of the message.
func (q TicketRequest) Encode() []byte { return id.Key(q).Append(nil) }

// ParseTicket decodes the TicketRequest to a service.
func ParseTicket(b []byte, service string) (id.Key, error) {
	r := newReader(b)
	ticket := r.txnKey()
	return ticket, r.finish(service)
}

// A CancelReply says whether the canceled work was running at the node, and so will still reply.
type CancelReply bool

// Encode returns the bytes of the message.
func (c CancelReply) Encode() []byte {
	if !c {
		return nil
	}
	return Ack{}.Encode()
}

// ParseCancelReply decodes a CancelReply.
func ParseCancelReply(b []byte) CancelReply { return len(b) > 0 }

// OpenTickets is the reply of ServiceOpenTickets: a set.
type OpenTickets map[id.Key]bool

// Encode returns the bytes of the message.
func (o OpenTickets) Encode() (b []byte) {
	for ticket := range o {
		b = ticket.Append(b)
	}
	return b
}

// ParseOpenTickets decodes the reply of ServiceOpenTickets.
func ParseOpenTickets(b []byte) (OpenTickets, error) {
	r, open := newReader(b), OpenTickets{}
	for len(r.Rest) > 0 {
		open[r.txnKey()] = true
	}
	return open, r.finish(ServiceOpenTickets)
}
