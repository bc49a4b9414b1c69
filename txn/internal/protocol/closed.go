package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// ServiceClose closes a timestamp in shards that a node leads, without a command.
const ServiceClose = "txn.close"

// ServiceClosed receives a CloseReply for which the node has not asked.
const ServiceClosed = "txn.closed"

// A CloseRequest lists the shards.
type CloseRequest []meta.ShardID

// Encode returns the bytes of the message.
func (q CloseRequest) Encode() (b []byte) {
	for _, id := range q {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return b
}

// ParseClose decodes a CloseRequest.
func ParseClose(b []byte) (q CloseRequest, err error) {
	r := newReader(b)
	for len(r.Rest) > 0 {
		q = append(q, meta.ShardID(r.Uvarint()))
	}
	return q, r.finish(ServiceClose)
}

// A CloseReply has the barriers of those shards that have closed At.
type CloseReply struct {
	At       hlc.Timestamp
	Barriers []ReadBarrier
}

// Encode returns the bytes of the message.
func (c *CloseReply) Encode() []byte {
	b := appendTS(nil, c.At)
	for i := range c.Barriers {
		b = c.Barriers[i].append(b)
	}
	return b
}

// ParseCloseReply decodes a CloseReply.
func ParseCloseReply(b []byte) (c CloseReply, err error) {
	r := newReader(b)
	c.At = r.ts()
	for len(r.Rest) > 0 {
		c.Barriers = append(c.Barriers, r.barrier())
	}
	return c, r.finish(ServiceClose)
}
