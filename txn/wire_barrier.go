package txn

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// parseBarrierRequest decodes a request to serviceReadBarrier, which is only a readView.
func parseBarrierRequest(b []byte) (readView, error) {
	r := newReader(b)
	v := r.readView()
	return v, r.finish(serviceReadBarrier)
}

// encode returns the reply of serviceReadBarrier.
func (b *readBarrier) encode() []byte { return b.append([]byte{answerOK}) }

// parseReadBarrier decodes the reply of serviceReadBarrier.
func parseReadBarrier(b []byte) (readBarrier, error) {
	r := newReader(b)
	if err := r.checkAnswer(serviceReadBarrier); err != nil {
		return readBarrier{}, err
	}
	barrier := r.barrier()
	return barrier, r.finish(serviceReadBarrier)
}

// A barriersRequest asks a node for barriers on behalf of several transactions.
type barriersRequest struct {
	at       hlc.Timestamp // their latest read timestamp
	earliest hlc.Timestamp // when the first of them began
	shards   []meta.ShardID
}

func (q *barriersRequest) encode() []byte {
	b := appendTS(appendTS(make([]byte, 0, 32), q.at), q.earliest)
	for _, id := range q.shards {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return b
}

// parseBarriers decodes a barriersRequest. It appends the shards to buffer.
func parseBarriers(b []byte, buffer []meta.ShardID) (barriersRequest, error) {
	r := newReader(b)
	q := barriersRequest{at: r.ts(), earliest: r.ts(), shards: buffer}
	for len(r.Rest) > 0 {
		q.shards = append(q.shards, meta.ShardID(r.Uvarint()))
	}
	return q, r.finish(serviceBarriers)
}

// A barriersReply has the encoded barrier of each requested shard, or of none.
type barriersReply []byte

// append adds the barrier of the next shard.
func (b barriersReply) append(barrier readBarrier) barriersReply { return barrier.append(b) }

// cut returns the first barrier and the rest of the reply. The barrier is zero if it is missing or malformed.
func (b barriersReply) cut() (readBarrier, barriersReply) {
	r := newReader(b)
	barrier := r.barrier()
	if r.Bad {
		return readBarrier{}, nil
	}
	return barrier, r.Rest
}
