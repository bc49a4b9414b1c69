package txn

import "github.com/phantomdb/phantomdb/txn/hlc"

// A protectReply says whether a shard has stored a protection.
type protectReply byte

// The replies to a protectRequest.
const (
	protectAccepted protectReply = iota
	protectTooOld                // the GC threshold is above its timestamp
	protectFull                  // the shard has maxProtections
)

func (p protectReply) encode() []byte { return []byte{byte(p)} }

func parseProtectReply(b []byte) (protectReply, error) {
	r := newReader(b)
	p := protectReply(r.Byte())
	if p > protectFull {
		r.Fail()
	}
	return p, r.finish(serviceProtect)
}

// A clearRequest removes the versions in the request's span. A flagReply says whether it has.
type clearRequest struct {
	dropped hlc.Timestamp // no transaction reads the span at or above it
	until   hlc.Timestamp // from then on the span may be in use again
}

func (q clearRequest) encode() []byte { return appendTS(appendTS(nil, q.dropped), q.until) }

func parseClear(b []byte) (q clearRequest, err error) {
	r := newReader(b)
	q = clearRequest{dropped: r.ts(), until: r.ts()}
	return q, r.finish(serviceClear)
}
