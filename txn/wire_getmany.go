package txn

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// An existReply says for each key of an existRequest whether it has a value. It is its own encoding, because a request can have tens of
// thousands of keys.
type existReply []byte

const existHeaderBytes = 1 + hlc.Size

// newExistReply returns the reply that none of the keys of q has a value.
func newExistReply(q *existRequest) existReply {
	e := make(existReply, existHeaderBytes+len(q.keys))
	e[0] = answerOK
	return e
}

// markFound records that the key with index i has a value.
func (e existReply) markFound(i int) { e[existHeaderBytes+i] = 1 }

// isFound reports whether the key with index i has a value.
func (e existReply) isFound(i int) bool { return e[existHeaderBytes+i] != 0 }

// setLatest records the timestamp of the latest version that the transaction must see.
func (e existReply) setLatest(ts hlc.Timestamp) { binary.BigEndian.PutUint64(e[1:], uint64(ts)) }

// latest returns the timestamp of setLatest.
func (e existReply) latest() hlc.Timestamp { return hlc.Timestamp(binary.BigEndian.Uint64(e[1:])) }

// parseExistReply checks the reply to q. The result aliases b.
func parseExistReply(b []byte, q *existRequest) (existReply, error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceExist); err != nil {
		return nil, err
	}
	if len(b) != existHeaderBytes+len(q.keys) {
		r.Fail()
		return nil, r.finish(serviceExist)
	}
	return b, nil
}

// A getManyReply has an encoded knownRow for each key of an existRequest.
type getManyReply []byte

// newGetManyReply returns a reply without rows.
func newGetManyReply() getManyReply { return getManyReply{answerOK} }

// append adds the row of the next key of q. It leaves out one that would move the read timestamp.
func (g getManyReply) append(q *existRequest, read *keyRead) getManyReply {
	return appendKnownRow(g, read, read.above <= q.at)
}

// parseGetManyReply decodes the reply to q. A row is nil if it was left out.
func parseGetManyReply(b []byte, q *existRequest) ([]*knownRow, error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceGetMany); err != nil {
		return nil, err
	}
	rows := make([]*knownRow, len(q.keys))
	for i := range rows {
		if rows[i] = r.knownRow(); rows[i] != nil {
			rows[i].at = q.at
		}
	}
	return rows, r.finish(serviceGetMany)
}
