package txn

import (
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/id"
)

// An edgesRequest asks for which transactions one waits. Its coordinator gets it by serviceWaits, and passes it on to serviceEdges.
type edgesRequest struct {
	txn     id.Key
	cycle   []id.Key // unless it is empty, the transaction is the victim of this deadlock
	relieve bool     // asks to end the deadlock without a victim instead; needs meta.FormatLockModes
}

func (q edgesRequest) encode() []byte {
	return appendFlags(appendTxnKeys(q.txn.Append(nil), q.cycle), q.relieve)
}

func parseEdges(b []byte, service string) (q edgesRequest, err error) {
	r := newReader(b)
	q = edgesRequest{txn: r.txnKey(), cycle: r.txnKeys()}
	r.flags(&q.relieve)
	return q, r.finish(service)
}

// An edgesReply has the transactions for which one waits in a shard.
type edgesReply []id.Key

func (e edgesReply) encode() []byte { return appendTxnKeys([]byte{answerOK}, e) }

func parseEdgesReply(b []byte) (edgesReply, error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceEdges); err != nil {
		return nil, err
	}
	list := r.txnKeys()
	return list, r.finish(serviceEdges)
}

// A waitsReply has the transactions for which one waits in all shards.
type waitsReply []id.Key

func (w waitsReply) encode() []byte { return appendTxnKeys(nil, w) }

func parseWaitsReply(b []byte) (waitsReply, error) {
	r := newReader(b)
	list := r.txnKeys()
	return list, r.finish(serviceWaits)
}

// A waitsElsewhereRequest asks a coordinator whether any of some transactions may wait outside of a span. A flagReply answers it.
type waitsElsewhereRequest struct {
	span meta.Span
	txns []id.Key
}

func (q waitsElsewhereRequest) encode() []byte {
	return appendTxnKeys(appendSpans(nil, []meta.Span{q.span}), q.txns)
}

func parseWaitsElsewhere(b []byte) (q waitsElsewhereRequest, err error) {
	r := newReader(b)
	if spans := r.spans(); len(spans) == 1 {
		q = waitsElsewhereRequest{span: spans[0], txns: r.txnKeys()}
	} else {
		r.Fail()
	}
	return q, r.finish(serviceWaitsElsewhere)
}
