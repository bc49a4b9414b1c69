package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// ServiceGet reads one key at its leaseholder.
const ServiceGet = "txn.get"

// ServiceGetClosing is ServiceGet that also closes the read timestamp, so that followers can serve later requests.
const ServiceGetClosing = "txn.get.closing"

// A GetRequest reads the first key of the request's span, so its message contains only the
// ReadView.
type GetRequest struct {
	ReadView
	Key string
}

// ParseGet decodes a GetRequest: the read view is in the body, and the key is the start of the request's span.
func ParseGet(q *cluster.Request) (g GetRequest, err error) {
	r := newReader(q.Body)
	g.ReadView, g.Key = r.readView(), q.Span.Start
	return g, r.finish(ServiceGet)
}

// A KeyRead is the result of reading or locking one key.
type KeyRead struct {
	Value []byte // not shared
	Found bool
	TS    hlc.Timestamp // of the version, 0 if there is none
	Above hlc.Timestamp // of the latest version in the uncertainty interval, 0 if there is none

	// The rest is only sent for locks.
	Writer   id.Key
	Pending  bool // the version is not committed yet
	Grant    LockGrant
	Unlocked bool // see LockRequest.MayLeaveUnlocked
}

// NewKeyRead returns the result for a version, whose value it takes over.
func NewKeyRead(v *mvcc.Version, above hlc.Timestamp) KeyRead {
	read := KeyRead{Found: v.Exists(), TS: v.TS, Above: above, Writer: v.Writer}
	if read.Found {
		if read.Value = v.Value; read.Value == nil {
			read.Value = []byte{}
		}
	}
	return read
}

// Encode returns the response to a GetRequest. It has room for what EncodeLocked and the cluster layer append.
func (k *KeyRead) Encode() []byte {
	b := make([]byte, 0, 1+2*hlc.Size+1+binary.MaxVarintLen32+len(k.Value)+MaxReadView)
	return appendVersion(appendTS(append(b, answerOK), k.Above), &mvcc.Version{TS: k.TS, Deleted: !k.Found, Value: k.Value})
}

// EncodeLocked returns the response to a LockRequest.
func (k *KeyRead) EncodeLocked(g *LockRequest) []byte {
	b := codec.AppendBool(k.Writer.Append(k.Encode()), k.Pending)
	if g.Fenced {
		b = k.Grant.append(b)
	}
	if g.MayLeaveUnlocked() {
		b = codec.AppendBool(b, k.Unlocked)
	}
	return b
}

// ParseKeyRead decodes the response to a request of service. The value aliases b.
func ParseKeyRead(b []byte, service string, fenced bool) (k KeyRead, err error) {
	r := newReader(b)
	if err := r.checkAnswer(service); err != nil {
		return k, err
	}
	k.Above = r.ts()
	if k.Value, k.TS, k.Found = r.version(); service == ServiceLock {
		k.Writer, k.Pending = r.txnKey(), r.Bool()
	}
	if fenced {
		k.Grant = r.lockGrant()
	}
	k.Unlocked = service == ServiceLock && len(r.Rest) > 0 && r.Bool()
	return k, r.finish(service)
}
