package txn

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A clockRequest asks a node for its cluster time.
type clockRequest struct {
	ask         byte // such as askForTime
	wantsReport bool // 0.3.0 ignores it, and 0.2.0 takes it for askToMeasure
}

func (q clockRequest) encode() []byte {
	switch {
	case q.wantsReport:
		return []byte{q.ask, 1}
	case q.ask != askForTime:
		return []byte{q.ask}
	}
	return nil
}

// parseClock decodes a clockRequest. It ignores what a later release may append.
func parseClock(b []byte) clockRequest {
	if len(b) == 0 {
		return clockRequest{}
	}
	return clockRequest{ask: b[0], wantsReport: len(b) > 1}
}

// A clockReply has a node's cluster time, and what else the request has asked for.
type clockReply struct {
	time    time.Time
	slowest uint64 // the node's peer with the slowest clock, for askForSlowest

	hasReport bool          // the rest is set
	shift     time.Duration // of cluster time against the wall clock
	serving   bool          // other nodes may follow its time
	floor     hlc.Timestamp // a time that the cluster has reached; 0 while the node serves
	void      hlc.Timestamp // transactions that began below it must not read
}

func (c *clockReply) encode(q clockRequest) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(c.time.UnixNano()))
	if q.ask == askForSlowest {
		b = binary.AppendUvarint(b, c.slowest)
	}
	if !c.hasReport {
		return b
	}
	b = codec.AppendBool(binary.AppendVarint(b, int64(c.shift)), c.serving)
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.floor)), uint64(c.void))
}

// parseClockReply decodes the reply to q. That of 0.3.0 has no report.
func parseClockReply(b []byte, q clockRequest) (c clockReply, err error) {
	r := newReader(b)
	c.time = time.Unix(0, int64(r.Uint64()))
	if q.ask == askForSlowest {
		c.slowest = r.Uvarint()
	}
	c.hasReport = len(r.Rest) > 0
	if c.hasReport {
		c.shift, c.serving = time.Duration(r.Varint()), r.Bool()
		c.floor, c.void = hlc.Timestamp(r.Uvarint()), hlc.Timestamp(r.Uvarint())
	}
	return c, r.finish(serviceClock)
}

// An announceRequest advances the receiver's clock to a timestamp.
type announceRequest struct {
	at      hlc.Timestamp
	notify  bool   // the receiver also runs its callbacks
	subject string // for the callbacks; must be empty in format 1
}

func (q announceRequest) encode() []byte {
	b := codec.AppendBool(appendTS(nil, q.at), q.notify)
	if q.subject != "" {
		b = codec.AppendText(b, q.subject)
	}
	return b
}

func parseAnnounce(b []byte) (q announceRequest, err error) {
	r := newReader(b)
	q = announceRequest{at: r.ts(), notify: r.Bool()}
	if len(r.Rest) > 0 {
		q.subject = r.Text(maxSubject)
	}
	return q, r.finish(serviceAnnounce)
}

// An announceReply has the receiver's clock, and the highest result of its callbacks.
type announceReply struct{ now, until hlc.Timestamp }

func (a announceReply) encode() []byte { return appendTS(appendTS(nil, a.now), a.until) }

func parseAnnounceReply(b []byte) (a announceReply, err error) {
	r := newReader(b)
	a = announceReply{now: r.ts(), until: r.ts()}
	return a, r.finish(serviceAnnounce)
}

// A timestampsRequest asks the oracle for that many timestamps. A timestampReply has the first.
type timestampsRequest int

func (q timestampsRequest) encode() []byte { return binary.AppendUvarint(nil, uint64(q)) }

// parseTimestamps decodes a timestampsRequest for at most hlc.MaxBatch.
func parseTimestamps(b []byte) (int, error) {
	count, n := binary.Uvarint(b)
	if n != len(b) || count == 0 || count > hlc.MaxBatch {
		return 0, fmt.Errorf("txn: %s: %x, expected a number of 1 to %d", serviceTimestamps, b, hlc.MaxBatch)
	}
	return int(count), nil
}
