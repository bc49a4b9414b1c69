package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
)

// ServiceComputeBatch has several requests of ServiceCompute, ServiceComputeLogged and ServiceComputeOverWrites, each after the name of its
// service and its span. The reply has theirs.
const ServiceComputeBatch = "txn.compute.batch"

const (
	// MaxBatchedCalls bounds the calls of a request.
	MaxBatchedCalls = 64
	// MaxBatchedArgBytes bounds their arguments.
	MaxBatchedArgBytes = 1 << 20
	// maxBatchReplyBytes bounds a reply, well below the limit of a message. The replies beyond it are empty, and their calls are repeated alone.
	maxBatchReplyBytes = 32 << 20
)

// A BatchedCall is a part of a request to ServiceComputeBatch.
type BatchedCall struct {
	Span                meta.Span
	Body                []byte // the request, and then its reply
	Err                 error
	IsLogged, HasWrites bool
}

// ParseComputeBatch decodes a ComputeBatch. The bodies alias b.
func ParseComputeBatch(b []byte) ([]BatchedCall, error) {
	r := newReader(b)
	parts := make([]BatchedCall, r.Count(MaxBatchedCalls))
	for i := range parts {
		c := &parts[i]
		switch string(r.Bytes(MaxText)) {
		case ServiceCompute:
		case ServiceComputeLogged:
			c.IsLogged = true
		case ServiceComputeOverWrites:
			c.HasWrites = true
		default:
			r.Fail()
		}
		c.Span, c.Body = meta.Span{Start: r.Text(len(b)), End: r.Text(len(b))}, r.Bytes(len(b))
		if c.Span.End == "" {
			r.Fail()
		}
	}
	return parts, r.finish(ServiceComputeBatch)
}

// A ComputeBatch is an encoded request to ServiceComputeBatch.
type ComputeBatch []byte

// NewComputeBatch begins a request for that many calls in the memory of buffer.
func NewComputeBatch(buffer []byte, calls int) ComputeBatch {
	return binary.AppendUvarint(buffer[:0], uint64(calls))
}

// Append adds the request that a call would send to a service on its own.
func (c ComputeBatch) Append(service string, span meta.Span, body []byte) ComputeBatch {
	return codec.AppendBytes(codec.AppendText(codec.AppendText(codec.AppendText(c, service), span.Start), span.End), body)
}

// A BatchReply has the calls of a ComputeBatch after they have run.
type BatchReply []BatchedCall

// Encode returns the first error of a call, if there is one. It empties the replies beyond maxBatchReplyBytes.
func (calls BatchReply) Encode() ([]byte, error) {
	size := 0
	for i := range calls {
		c := &calls[i]
		if c.Err != nil {
			return nil, c.Err
		}
		if size+len(c.Body) > shortcut.BatchedCalls.LimitBytes(maxBatchReplyBytes) {
			c.Body = nil
		}
		size += len(c.Body) + binary.MaxVarintLen32
	}
	b := make([]byte, 0, size+1)
	for i := range calls {
		b = codec.AppendBytes(b, calls[i].Body)
	}
	return b, nil
}

// ParseBatchReply decodes a BatchReply into the elements of replies with some indexes. These alias b.
func ParseBatchReply(b []byte, indexes []int, replies [][]byte) error {
	r := newReader(b)
	for _, i := range indexes {
		replies[i] = r.Bytes(len(b))
	}
	return r.finish(ServiceComputeBatch)
}
