package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// ServiceRefresh validates reads at a later timestamp. The reply is an Ack.
const ServiceRefresh = "txn.check"

// A RefreshRequest validates that a transaction's reads have not changed up to a later timestamp, and
// records them there.
type RefreshRequest struct {
	Txn       id.Key
	After, At hlc.Timestamp
	Spans     []meta.Span
	Guards    []GuardedSpans
}

// Encode returns the bytes of the message.
func (c *RefreshRequest) Encode() []byte {
	return appendGuards(appendSpans(appendTS(appendTS(c.Txn.Append(nil), c.After), c.At), c.Spans), c.Guards)
}

// ParseRefresh decodes a RefreshRequest.
func ParseRefresh(b []byte) (c RefreshRequest, err error) {
	r := newReader(b)
	c = RefreshRequest{Txn: r.txnKey(), After: r.ts(), At: r.ts(), Spans: r.spans()}
	c.Guards = r.guards()
	return c, r.finish(ServiceRefresh)
}

// A GuardedSpans lists spans that must not have changed since a timestamp. If that is unguarded, they are single keys
// that must be locked under grant.
type GuardedSpans struct {
	Since hlc.Timestamp
	Grant lock.Grant
	Spans []meta.Span
}

// With returns the guard for other spans.
func (g GuardedSpans) With(spans []meta.Span) GuardedSpans {
	g.Spans = spans
	return g
}

// Unguarded is the timestamp for a written key that others may have written at any time before the commit.
const Unguarded = hlc.Max

// GuardSpans returns the spans of all guards.
func GuardSpans(guards []GuardedSpans) (list []meta.Span) {
	for _, g := range guards {
		list = append(list, g.Spans...)
	}
	return list
}

// appendGuards encodes guards at the end of a message. Without any it appends nothing.
func appendGuards(b []byte, guards []GuardedSpans) []byte {
	if len(guards) == 0 {
		return b
	}
	b = binary.AppendUvarint(b, uint64(len(guards)))
	for _, g := range guards {
		if b = appendTS(b, g.Since); g.Since == Unguarded {
			b = binary.BigEndian.AppendUint64(b, uint64(g.Grant))
		}
		b = appendSpans(b, g.Spans)
	}
	return b
}

// guards decodes guarded spans.
func (r *reader) guards() (list []GuardedSpans) {
	if len(r.Rest) == 0 {
		return nil
	}
	for n := r.Count(MaxSpans); n > 0 && !r.Bad; n-- {
		g := GuardedSpans{Since: r.ts()}
		if g.Since == Unguarded {
			g.Grant = lock.Grant(r.Uint64())
		}
		g.Spans = r.spans()
		list = append(list, g)
	}
	return list
}
