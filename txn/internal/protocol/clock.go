package protocol

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// ServiceClock returns a node's cluster time: see ClockRequest.
const ServiceClock = "txn.clock"

// ServiceAnnounce advances a node's clock to a timestamp. Transactions that begin there later are
// above it.
const ServiceAnnounce = "txn.announce"

// ServiceTimestamps requests timestamps from a shard's leaseholder. See NewOracle.
const ServiceTimestamps = "txn.timestamps"

// maxSubject bounds the length of a subject in bytes.
const maxSubject = 1 << 10

// What a ClockRequest asks for.
const (
	askForTime    = 0
	AskToMeasure  = 1 // the node measures the caller's clock anew
	AskForSlowest = 2 // the reply also names the peer with the slowest clock
)

// A ClockRequest asks a node for its cluster time.
type ClockRequest struct {
	Ask         byte // such as askForTime
	WantsReport bool
}

// Encode returns the bytes of the message.
func (q ClockRequest) Encode() []byte {
	switch {
	case q.WantsReport:
		return []byte{q.Ask, 1}
	case q.Ask != askForTime:
		return []byte{q.Ask}
	}
	return nil
}

// ParseClock decodes a ClockRequest. It ignores what a later release may append.
func ParseClock(b []byte) ClockRequest {
	if len(b) == 0 {
		return ClockRequest{}
	}
	return ClockRequest{Ask: b[0], WantsReport: len(b) > 1}
}

// A ClockReply has a node's cluster time, and what else the request has asked for.
type ClockReply struct {
	Time    time.Time
	Slowest uint64 // the node's peer with the slowest clock, for AskForSlowest

	HasReport bool          // the rest is set
	Shift     time.Duration // of cluster time against the wall clock
	Serving   bool          // other nodes may follow its time
	Floor     hlc.Timestamp // a time that the cluster has reached; 0 while the node serves
	Void      hlc.Timestamp // transactions that began below it must not read
}

// Encode returns the bytes of the message.
func (c *ClockReply) Encode(q ClockRequest) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(c.Time.UnixNano()))
	if q.Ask == AskForSlowest {
		b = binary.AppendUvarint(b, c.Slowest)
	}
	if !c.HasReport {
		return b
	}
	b = codec.AppendBool(binary.AppendVarint(b, int64(c.Shift)), c.Serving)
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.Floor)), uint64(c.Void))
}

// ParseClockReply decodes the reply to q.
func ParseClockReply(b []byte, q ClockRequest) (c ClockReply, err error) {
	r := newReader(b)
	c.Time = time.Unix(0, int64(r.Uint64()))
	if q.Ask == AskForSlowest {
		c.Slowest = r.Uvarint()
	}
	c.HasReport = len(r.Rest) > 0
	if c.HasReport {
		c.Shift, c.Serving = time.Duration(r.Varint()), r.Bool()
		c.Floor, c.Void = hlc.Timestamp(r.Uvarint()), hlc.Timestamp(r.Uvarint())
	}
	return c, r.finish(ServiceClock)
}

// An AnnounceRequest advances the receiver's clock to a timestamp.
type AnnounceRequest struct {
	At      hlc.Timestamp
	Notify  bool   // the receiver also runs its callbacks
	Subject string // for the callbacks
}

// Encode returns the bytes of the message.
func (q AnnounceRequest) Encode() []byte {
	b := codec.AppendBool(appendTS(nil, q.At), q.Notify)
	if q.Subject != "" {
		b = codec.AppendText(b, q.Subject)
	}
	return b
}

// ParseAnnounce decodes an AnnounceRequest.
func ParseAnnounce(b []byte) (q AnnounceRequest, err error) {
	r := newReader(b)
	q = AnnounceRequest{At: r.ts(), Notify: r.Bool()}
	if len(r.Rest) > 0 {
		q.Subject = r.Text(maxSubject)
	}
	return q, r.finish(ServiceAnnounce)
}

// An AnnounceReply has the receiver's clock, and the highest result of its callbacks.
type AnnounceReply struct{ Now, Until hlc.Timestamp }

// Encode returns the bytes of the message.
func (a AnnounceReply) Encode() []byte { return appendTS(appendTS(nil, a.Now), a.Until) }

// ParseAnnounceReply decodes an AnnounceReply.
func ParseAnnounceReply(b []byte) (a AnnounceReply, err error) {
	r := newReader(b)
	a = AnnounceReply{Now: r.ts(), Until: r.ts()}
	return a, r.finish(ServiceAnnounce)
}

// A TimestampsRequest asks the oracle for that many timestamps. A TimestampReply has the first.
type TimestampsRequest int

// Encode returns the bytes of the message.
func (q TimestampsRequest) Encode() []byte { return binary.AppendUvarint(nil, uint64(q)) }

// ParseTimestamps decodes a TimestampsRequest for at most hlc.MaxBatch.
func ParseTimestamps(b []byte) (int, error) {
	count, n := binary.Uvarint(b)
	if n != len(b) || count == 0 || count > hlc.MaxBatch {
		return 0, fmt.Errorf("txn: %s: %x, expected a number of 1 to %d", ServiceTimestamps, b, hlc.MaxBatch)
	}
	return int(count), nil
}
