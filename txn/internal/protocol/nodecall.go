package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// ServiceCall runs the functions of txn.Client.OnCall.
const ServiceCall = "txn.call"

// ServiceLeaseholderCall runs the function of txn.Client.OnLeaseholderCall, whose bytes are the request and the reply.
const ServiceLeaseholderCall = "txn.call.leaseholder"

// maxCallBytes bounds an answer to a call.
const maxCallBytes = 64 << 20

// A CallRequest runs the functions that a node has registered for a topic.
type CallRequest struct {
	At    hlc.Timestamp // above the caller's commits
	Topic []byte        // a string would cost the receiver an allocation
	Body  []byte
}

// Encode returns the bytes of the message.
func (q CallRequest) Encode() []byte {
	return append(codec.AppendBytes(appendTS(nil, q.At), q.Topic), q.Body...)
}

// ParseCall decodes a CallRequest, which aliases b.
func ParseCall(b []byte) (q CallRequest, err error) {
	r := newReader(b)
	q = CallRequest{At: r.ts(), Topic: r.Bytes(maxSubject)}
	q.Body, r.Rest = r.Rest, nil
	return q, r.finish(ServiceCall)
}

// A CallReply has the answer of each function.
type CallReply struct {
	Answers [][]byte
	At      hlc.Timestamp // above the commits of their clients
}

// Encode returns the bytes of the message.
func (c CallReply) Encode() []byte {
	b := binary.AppendUvarint(nil, uint64(len(c.Answers)))
	for _, answer := range c.Answers {
		b = codec.AppendBytes(b, answer)
	}
	return appendTS(b, c.At)
}

// ParseCallReply decodes a CallReply, with copies of the answers.
func ParseCallReply(b []byte) (c CallReply, err error) {
	r := newReader(b)
	for n := r.Count(MaxKeys); n > 0 && !r.Bad; n-- {
		c.Answers = append(c.Answers, []byte(r.Text(maxCallBytes)))
	}
	c.At = r.ts()
	return c, r.finish(ServiceCall)
}
