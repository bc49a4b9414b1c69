package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// ServiceFill commits a transaction that writes packed rows.
const ServiceFill = "txn.fill"

// A FillRequest commits a transaction with Fill. See WriteRequest.
type FillRequest struct {
	Txn            id.Txn
	At, Read       hlc.Timestamp
	FixedTimestamp bool
	Spans          []meta.Span
	Block          []byte
}

// Encode returns the bytes of the message.
func (f *FillRequest) Encode() []byte {
	b := appendTS(appendTS(f.Txn.Append(make([]byte, 0, 128+len(f.Block))), f.At), f.Read)
	return append(appendSpans(codec.AppendBool(b, f.FixedTimestamp), f.Spans), f.Block...)
}

// ParseFill decodes a FillRequest. Its block aliases the rest of b.
func ParseFill(b []byte) (f FillRequest, err error) {
	r := newReader(b)
	f = FillRequest{Txn: r.txn(), At: r.ts(), Read: r.ts(), FixedTimestamp: r.Bool(), Spans: r.spans()}
	f.Block, r.Rest = r.Rest, nil
	return f, r.finish(ServiceFill)
}

// The services for provisional versions.
const (
	ServicePrewrite           = "txn.prewrite" // writes provisional versions
	ServiceResolveProvisional = "txn.conclude" // sends the outcome of a transaction with provisional versions
)

const (
	// prewriteSince replaces FirstCommitterWins in a PrewriteRequest if timestamps follow.
	prewriteSince = 2
	// prewriteGrants precedes either if grants follow.
	prewriteGrants = 3
)

// A PrewriteRequest writes provisional versions.
type PrewriteRequest struct {
	Txn  id.Txn
	At   hlc.Timestamp // lowest timestamp of the versions
	Read hlc.Timestamp // read timestamp of the transaction
	// FirstCommitterWins rejects the request if another transaction has written the keys since
	// read.
	FirstCommitterWins bool
	Since              []hlc.Timestamp // for each key of the block: see WriteRequest
	Grants             []lock.Grant    // likewise
	Block              []byte
}

// Encode returns the bytes of the message.
func (q *PrewriteRequest) Encode() []byte {
	b := appendTS(appendTS(q.Txn.Append(make([]byte, 0, 128+len(q.Block))), q.At), q.Read)
	if len(q.Grants) > 0 {
		b = appendGrants(binary.AppendUvarint(append(b, prewriteGrants), uint64(len(q.Grants))), q.Grants)
	}
	if len(q.Since) > 0 {
		return append(appendTimestamps(append(b, prewriteSince), q.Since), q.Block...)
	}
	return append(codec.AppendBool(b, q.FirstCommitterWins), q.Block...)
}

// ParsePrewrite decodes a PrewriteRequest. Its block aliases the rest of b.
func ParsePrewrite(b []byte) (q PrewriteRequest, err error) {
	r := newReader(b)
	q = PrewriteRequest{Txn: r.txn(), At: r.ts(), Read: r.ts()}
	kind := r.Byte()
	if kind == prewriteGrants {
		q.Grants, kind = r.grants(r.Count(BlockWrites)), r.Byte()
	}
	switch kind {
	case 0:
	case 1:
		q.FirstCommitterWins = true
	case prewriteSince:
		for n := r.Count(BlockWrites); n > 0 && !r.Bad; n-- {
			q.Since = append(q.Since, r.ts())
		}
	default:
		r.Fail()
	}
	q.Block, r.Rest = r.Rest, nil
	return q, r.finish(ServicePrewrite)
}

// A PrewriteReply has the timestamps of a block of provisional versions.
type PrewriteReply struct {
	LowestCommit hlc.Timestamp // the transaction must not commit below it
	Stored       hlc.Timestamp // of the versions
}

// Encode returns the bytes of the message.
func (p PrewriteReply) Encode() []byte {
	return appendTS(appendTS([]byte{answerOK}, p.LowestCommit), p.Stored)
}

// ParsePrewriteReply decodes a PrewriteReply.
func ParsePrewriteReply(b []byte) (p PrewriteReply, err error) {
	r := newReader(b)
	if err := r.checkAnswer(ServicePrewrite); err != nil {
		return p, err
	}
	p = PrewriteReply{LowestCommit: r.ts(), Stored: r.ts()}
	return p, r.finish(ServicePrewrite)
}

// A ResolveProvisionalRequest ends the provisional versions of a transaction. The reply is an ack.
type ResolveProvisionalRequest struct {
	Txn id.Key
	TS  hlc.Timestamp // of the commit, 0 for an abort
}

// Encode returns the bytes of the message.
func (q ResolveProvisionalRequest) Encode() []byte { return appendTS(q.Txn.Append(nil), q.TS) }

// ParseResolveProvisional decodes a ResolveProvisionalRequest.
func ParseResolveProvisional(b []byte) (q ResolveProvisionalRequest, err error) {
	r := newReader(b)
	q = ResolveProvisionalRequest{Txn: r.txnKey(), TS: r.ts()}
	return q, r.finish(ServiceResolveProvisional)
}
