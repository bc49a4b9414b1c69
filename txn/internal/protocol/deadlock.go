package protocol

import (
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/id"
)

// Under lock.Detect transactions of several shards can wait for each other in a cycle. A request
// that has waited for server.detectAfter sends a probe (see lock.Probe). A transaction's coordinator knows
// the shards at which it waits; their leaseholders know the lock holders.
const (
	ServiceWaits          = "txn.waits" // sent to a coordinator: for which transactions one waits
	ServiceEdges          = "txn.edges" // sent to a shard: the same for this shard
	ServiceWaitsElsewhere = "txn.roams" // sent to a coordinator: whether any of its transactions may wait elsewhere
)

// An EdgesRequest asks for which transactions one waits. Its coordinator gets it by ServiceWaits, and passes it on to ServiceEdges.
type EdgesRequest struct {
	Txn     id.Key
	Cycle   []id.Key // unless it is empty, the transaction is the victim of this deadlock
	Relieve bool     // asks to end the deadlock without a victim instead
}

// Encode returns the bytes of the message.
func (q EdgesRequest) Encode() []byte {
	return appendFlags(appendTxnKeys(q.Txn.Append(nil), q.Cycle), q.Relieve)
}

// ParseEdges decodes an EdgesRequest.
func ParseEdges(b []byte, service string) (q EdgesRequest, err error) {
	r := newReader(b)
	q = EdgesRequest{Txn: r.txnKey(), Cycle: r.txnKeys()}
	r.flags(&q.Relieve)
	return q, r.finish(service)
}

// An EdgesReply has the transactions for which one waits in a shard.
type EdgesReply []id.Key

// Encode returns the bytes of the message.
func (e EdgesReply) Encode() []byte { return appendTxnKeys([]byte{answerOK}, e) }

// ParseEdgesReply decodes an EdgesReply.
func ParseEdgesReply(b []byte) (EdgesReply, error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceEdges); err != nil {
		return nil, err
	}
	list := r.txnKeys()
	return list, r.finish(ServiceEdges)
}

// A WaitsReply has the transactions for which one waits in all shards.
type WaitsReply []id.Key

// Encode returns the bytes of the message.
func (w WaitsReply) Encode() []byte { return appendTxnKeys(nil, w) }

// ParseWaitsReply decodes a WaitsReply.
func ParseWaitsReply(b []byte) (WaitsReply, error) {
	r := newReader(b)
	list := r.txnKeys()
	return list, r.finish(ServiceWaits)
}

// A WaitsElsewhereRequest asks a coordinator whether any of some transactions may wait outside of a span. A FlagReply answers it.
type WaitsElsewhereRequest struct {
	Span meta.Span
	Txns []id.Key
}

// Encode returns the bytes of the message.
func (q WaitsElsewhereRequest) Encode() []byte {
	return appendTxnKeys(appendSpans(nil, []meta.Span{q.Span}), q.Txns)
}

// ParseWaitsElsewhere decodes a WaitsElsewhereRequest.
func ParseWaitsElsewhere(b []byte) (q WaitsElsewhereRequest, err error) {
	r := newReader(b)
	if spans := r.spans(); len(spans) == 1 {
		q = WaitsElsewhereRequest{Span: spans[0], Txns: r.txnKeys()}
	} else {
		r.Fail()
	}
	return q, r.finish(ServiceWaitsElsewhere)
}
