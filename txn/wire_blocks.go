package txn

import (
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A prewriteReply has the timestamps of a block of provisional versions.
type prewriteReply struct {
	lowestCommit hlc.Timestamp // the transaction must not commit below it
	stored       hlc.Timestamp // of the versions
}

func (p prewriteReply) encode() []byte {
	return appendTS(appendTS([]byte{answerOK}, p.lowestCommit), p.stored)
}

func parsePrewriteReply(b []byte) (p prewriteReply, err error) {
	r := newReader(b)
	if err := r.checkAnswer(servicePrewrite); err != nil {
		return p, err
	}
	p = prewriteReply{lowestCommit: r.ts(), stored: r.ts()}
	return p, r.finish(servicePrewrite)
}

// A resolveProvisionalRequest ends the provisional versions of a transaction. The reply is an ack.
type resolveProvisionalRequest struct {
	txn id.Key
	ts  hlc.Timestamp // of the commit, 0 for an abort
}

func (q resolveProvisionalRequest) encode() []byte { return appendTS(q.txn.Append(nil), q.ts) }

func parseResolveProvisional(b []byte) (q resolveProvisionalRequest, err error) {
	r := newReader(b)
	q = resolveProvisionalRequest{txn: r.txnKey(), ts: r.ts()}
	return q, r.finish(serviceResolveProvisional)
}
