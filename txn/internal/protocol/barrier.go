package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// ServiceReadBarrier returns the ReadBarrier of a read timestamp in one shard.
const ServiceReadBarrier = "txn.barrier"

// ServiceBarriers returns the read barriers of some shards that a node leads.
const ServiceBarriers = "txn.barriers"

// A ReadBarrier is valid for one read timestamp.
type ReadBarrier struct {
	Shard             meta.ShardID
	Generation, Index uint64
}

func (b *ReadBarrier) append(out []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(out, uint64(b.Shard)), b.Generation), b.Index)
}

func (r *reader) barrier() ReadBarrier {
	return ReadBarrier{meta.ShardID(r.Uvarint()), r.Uvarint(), r.Uvarint()}
}

// ParseBarrierRequest decodes a request to ServiceReadBarrier, which is only a ReadView.
func ParseBarrierRequest(b []byte) (ReadView, error) {
	r := newReader(b)
	v := r.readView()
	return v, r.finish(ServiceReadBarrier)
}

// Encode returns the reply of ServiceReadBarrier.
func (b *ReadBarrier) Encode() []byte { return b.append([]byte{answerOK}) }

// ParseReadBarrier decodes the reply of ServiceReadBarrier.
func ParseReadBarrier(b []byte) (ReadBarrier, error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceReadBarrier); err != nil {
		return ReadBarrier{}, err
	}
	barrier := r.barrier()
	return barrier, r.finish(ServiceReadBarrier)
}

// A BarriersRequest asks a node for barriers on behalf of several transactions.
type BarriersRequest struct {
	At       hlc.Timestamp // their latest read timestamp
	Earliest hlc.Timestamp // when the first of them began
	Shards   []meta.ShardID
}

// Encode returns the bytes of the message.
func (q *BarriersRequest) Encode() []byte {
	b := appendTS(appendTS(make([]byte, 0, 32), q.At), q.Earliest)
	for _, id := range q.Shards {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return b
}

// ParseBarriers decodes a BarriersRequest. It appends the shards to buffer.
func ParseBarriers(b []byte, buffer []meta.ShardID) (BarriersRequest, error) {
	r := newReader(b)
	q := BarriersRequest{At: r.ts(), Earliest: r.ts(), Shards: buffer}
	for len(r.Rest) > 0 {
		q.Shards = append(q.Shards, meta.ShardID(r.Uvarint()))
	}
	return q, r.finish(ServiceBarriers)
}

// A BarriersReply has the encoded barrier of each requested shard, or of none.
type BarriersReply []byte

// Append adds the barrier of the next shard.
func (b BarriersReply) Append(barrier ReadBarrier) BarriersReply { return barrier.append(b) }

// Cut returns the first barrier and the rest of the reply. The barrier is zero if it is missing or malformed.
func (b BarriersReply) Cut() (ReadBarrier, BarriersReply) {
	r := newReader(b)
	barrier := r.barrier()
	if r.Bad {
		return ReadBarrier{}, nil
	}
	return barrier, r.Rest
}
