package txn

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A callRequest runs the functions that a node has registered for a topic.
type callRequest struct {
	at    hlc.Timestamp // above the caller's commits
	topic string
	body  []byte
}

func (q callRequest) encode() []byte {
	return append(codec.AppendText(appendTS(nil, q.at), q.topic), q.body...)
}

// parseCall decodes a callRequest, whose body aliases b.
func parseCall(b []byte) (q callRequest, err error) {
	r := newReader(b)
	q = callRequest{at: r.ts(), topic: r.Text(maxSubject)}
	q.body, r.Rest = r.Rest, nil
	return q, r.finish(serviceCall)
}

// A callReply has the answer of each function.
type callReply struct {
	answers [][]byte
	at      hlc.Timestamp // above the commits of their clients
}

func (c callReply) encode() []byte {
	b := binary.AppendUvarint(nil, uint64(len(c.answers)))
	for _, answer := range c.answers {
		b = codec.AppendBytes(b, answer)
	}
	return appendTS(b, c.at)
}

// parseCallReply decodes a callReply, with copies of the answers.
func parseCallReply(b []byte) (c callReply, err error) {
	r := newReader(b)
	for n := r.Count(maxKeys); n > 0 && !r.Bad; n-- {
		c.answers = append(c.answers, []byte(r.Text(maxCallBytes)))
	}
	c.at = r.ts()
	return c, r.finish(serviceCall)
}
