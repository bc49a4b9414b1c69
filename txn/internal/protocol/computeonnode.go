package protocol

import (
	"encoding/binary"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// ServiceComputeOnNode runs a program on a node's own replicas, leaseholder or not.
const ServiceComputeOnNode = "txn.compute.near"

// MaxNodeComputeBytes bounds a request to a node and its response. The leaseholders run the remaining
// calls.
const MaxNodeComputeBytes = 16 << 20

// A Call is a call of a program for the rows with keys in [Start, End).
type Call struct {
	Start, End string
	Arg        []byte
}

// CallSpan returns the span of a call. Applications would see a method.
func CallSpan(c *Call) meta.Span { return meta.Span{Start: c.Start, End: c.End} }

// A NodeComputeRequest calls a program for several spans of one node.
type NodeComputeRequest struct {
	ReadView
	Program string
	Calls   []Call
}

// Encode returns the bytes of the message.
func (q *NodeComputeRequest) Encode() []byte {
	size := 128
	for i := range q.Calls {
		size += 16 + len(q.Calls[i].Start) + len(q.Calls[i].End) + len(q.Calls[i].Arg)
	}
	b := codec.AppendText(q.Append(make([]byte, 0, size)), q.Program)
	b = binary.AppendUvarint(b, uint64(len(q.Calls)))
	for i := range q.Calls {
		c := &q.Calls[i]
		b = codec.AppendBytes(codec.AppendText(codec.AppendText(b, c.Start), c.End), c.Arg)
	}
	return b
}

// ParseNodeCompute decodes a request. The arguments alias b.
func ParseNodeCompute(b []byte) (q NodeComputeRequest, err error) {
	r := newReader(b)
	q.ReadView, q.Program = r.readView(), r.Text(MaxText)
	for n := r.Count(MaxSpans); n > 0 && !r.Bad; n-- {
		q.Calls = append(q.Calls, Call{Start: r.key(), End: r.key(), Arg: r.Bytes(MaxNodeComputeBytes)})
	}
	return q, r.finish(ServiceComputeOnNode)
}

// NodeResults is the reply to a NodeComputeRequest: the result of each call, or nil if it has none.
type NodeResults [][]byte

// Encode omits the results that exceed MaxNodeComputeBytes in total.
func (n NodeResults) Encode() (b []byte) {
	remaining := MaxNodeComputeBytes
	for _, a := range n {
		there := a != nil && len(a) <= remaining
		if b = codec.AppendBool(b, there); there {
			b, remaining = codec.AppendBytes(b, a), remaining-len(a)
		}
	}
	return b
}

// ParseNodeResults decodes the answers to the n calls of a NodeComputeRequest. A call without an answer has nil.
func ParseNodeResults(b []byte, n int) ([][]byte, error) {
	r, answers := newReader(b), make([][]byte, n)
	for i := range answers {
		if r.Bool() {
			answers[i] = r.Bytes(MaxNodeComputeBytes)
		}
	}
	if err := r.finish(ServiceComputeOnNode); err != nil {
		return nil, fmt.Errorf("%w: expected %d answers", err, n)
	}
	return answers, nil
}
