package txn

import (
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A forwardRequest has a leaseholder run some work.
type forwardRequest struct {
	ticket id.Txn
	writes bool // the work may commit writes, because its origin looks the outcome up
	work   []byte
}

func (q *forwardRequest) encode() []byte {
	b := q.ticket.Append(make([]byte, 0, 48+len(q.ticket.Anchor)+len(q.work)))
	return append(codec.AppendBool(b, q.writes), q.work...)
}

// parseForward decodes a forwardRequest, whose work aliases b. ok is false if it is malformed.
func parseForward(b []byte) (q forwardRequest, ok bool) {
	r := newReader(b)
	q = forwardRequest{ticket: r.txn(), writes: r.Bool()}
	q.work = r.Rest
	return q, !r.Bad
}

// A forwardOutcome says what has become of forwarded work.
type forwardOutcome byte

// The outcomes of forwarded work.
const (
	forwardReplied  forwardOutcome = iota // it has run to its end
	forwardDeclined                       // it has committed nothing, and never will
	forwardInDoubt                        // the receipt tells
)

// A forwardReply answers a forwardRequest.
type forwardReply struct {
	outcome forwardOutcome
	// The rest is for forwardReplied.
	seen   hlc.Timestamp // the work has read and committed at or below it
	result []byte
}

func (f forwardReply) encode() []byte {
	if f.outcome != forwardReplied {
		return []byte{byte(f.outcome)}
	}
	return append(appendTS(append(make([]byte, 0, 2+hlc.Size+len(f.result)), byte(f.outcome)), f.seen), f.result...)
}

// parseForwardReply decodes a forwardReply, whose result aliases b. A missing or malformed one leaves the work in doubt.
func parseForwardReply(b []byte) forwardReply {
	r := newReader(b)
	f := forwardReply{outcome: forwardOutcome(r.Byte())}
	if f.outcome == forwardReplied {
		f.seen = r.ts()
		f.result = r.Rest
	}
	if r.Bad || f.outcome > forwardInDoubt {
		return forwardReply{outcome: forwardInDoubt}
	}
	return f
}

// A ticketRequest names the work that serviceCancelForward or serviceRevoke is to end.
type ticketRequest id.Key

func (q ticketRequest) encode() []byte { return id.Key(q).Append(nil) }

// parseTicket decodes the ticketRequest to a service.
func parseTicket(b []byte, service string) (id.Key, error) {
	r := newReader(b)
	ticket := r.txnKey()
	return ticket, r.finish(service)
}

// A cancelReply says whether the canceled work was running at the node, and so will still reply.
type cancelReply bool

func (c cancelReply) encode() []byte {
	if !c {
		return nil
	}
	return ack{}.encode()
}

func parseCancelReply(b []byte) cancelReply { return len(b) > 0 }

// openTickets is the reply of serviceOpenTickets: a set.
type openTickets map[id.Key]bool

func (o openTickets) encode() (b []byte) {
	for ticket := range o {
		b = ticket.Append(b)
	}
	return b
}

// parseOpenTickets decodes the reply of serviceOpenTickets.
func parseOpenTickets(b []byte) (openTickets, error) {
	r, open := newReader(b), openTickets{}
	for len(r.Rest) > 0 {
		open[r.txnKey()] = true
	}
	return open, r.finish(serviceOpenTickets)
}
