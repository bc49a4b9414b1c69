package protocol

import "github.com/phantomdb/phantomdb/txn/hlc"

// ServiceProtect protects old versions of a shard from garbage collection.
const ServiceProtect = "txn.protect"

// ServiceClear removes all keys in a span.
const ServiceClear = "txn.clear"

// MaxProtections bounds the protections of a shard. Every replica has them in memory.
const MaxProtections = 1024

// A ProtectRequest keeps the versions that a read at a timestamp needs, until another timestamp. An
// until of 0 ends the protection with that name.
type ProtectRequest struct {
	Name      uint64
	At, Until hlc.Timestamp
}

// Encode returns the bytes of the message.
func (g *ProtectRequest) Encode() []byte {
	return appendTS(appendTS(appendTS(nil, hlc.Timestamp(g.Name)), g.At), g.Until)
}

// ParseProtect decodes a ProtectRequest.
func ParseProtect(b []byte) (g ProtectRequest, err error) {
	r := newReader(b)
	g = ProtectRequest{Name: r.Uint64(), At: r.ts(), Until: r.ts()}
	return g, r.finish(ServiceProtect)
}

// A ProtectReply says whether a shard has stored a protection.
type ProtectReply byte

// The replies to a ProtectRequest.
const (
	ProtectAccepted ProtectReply = iota
	ProtectTooOld                // the GC threshold is above its timestamp
	ProtectFull                  // the shard has MaxProtections
)

// Encode returns the bytes of the message.
func (p ProtectReply) Encode() []byte { return []byte{byte(p)} }

// ParseProtectReply decodes a ProtectReply.
func ParseProtectReply(b []byte) (ProtectReply, error) {
	r := newReader(b)
	p := ProtectReply(r.Byte())
	if p > ProtectFull {
		r.Fail()
	}
	return p, r.finish(ServiceProtect)
}

// A ClearRequest removes the versions in the request's span. A FlagReply says whether it has.
type ClearRequest struct {
	Dropped hlc.Timestamp // no transaction reads the span at or above it
	Until   hlc.Timestamp // from then on the span may be in use again
}

// Encode returns the bytes of the message.
func (q ClearRequest) Encode() []byte { return appendTS(appendTS(nil, q.Dropped), q.Until) }

// ParseClear decodes a ClearRequest.
func ParseClear(b []byte) (q ClearRequest, err error) {
	r := newReader(b)
	q = ClearRequest{Dropped: r.ts(), Until: r.ts()}
	return q, r.finish(ServiceClear)
}
