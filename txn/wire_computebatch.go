package txn

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// A computeBatch is an encoded request to serviceComputeBatch.
type computeBatch []byte

// newComputeBatch begins a request for that many calls in the memory of buffer.
func newComputeBatch(buffer []byte, calls int) computeBatch {
	return binary.AppendUvarint(buffer[:0], uint64(calls))
}

// append adds the request that a call would send to a service on its own.
func (c computeBatch) append(service string, span meta.Span, body []byte) computeBatch {
	return codec.AppendBytes(codec.AppendText(codec.AppendText(codec.AppendText(c, service), span.Start), span.End), body)
}

// A batchReply has the calls of a computeBatch after they have run.
type batchReply []batchedCall

// encode returns the first error of a call, if there is one. It empties the replies beyond maxBatchReplyBytes.
func (calls batchReply) encode() ([]byte, error) {
	size := 0
	for i := range calls {
		c := &calls[i]
		if c.err != nil {
			return nil, c.err
		}
		if size+len(c.body) > shortcut.BatchedCalls.LimitBytes(maxBatchReplyBytes) {
			c.body = nil
		}
		size += len(c.body) + binary.MaxVarintLen32
	}
	b := make([]byte, 0, size+1)
	for i := range calls {
		b = codec.AppendBytes(b, calls[i].body)
	}
	return b, nil
}

// parseBatchReply decodes a batchReply into the elements of replies with some indexes. These alias b.
func parseBatchReply(b []byte, indexes []int, replies [][]byte) error {
	r := newReader(b)
	for _, i := range indexes {
		replies[i] = r.Bytes(len(b))
	}
	return r.finish(serviceComputeBatch)
}
