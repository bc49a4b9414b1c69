package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// ServiceLock locks and reads one key.
const ServiceLock = "txn.lock"

// A LockRequest locks and reads one key. A KeyRead answers it.
type LockRequest struct {
	ReadView
	Key  string
	Mode lock.Mode
	// Early accepts a version that is not committed yet.
	Early bool
	// Fenced asks for a LockGrant after the response.
	Fenced bool
	// Confined says that the transaction has no locks in other shards: see server.probeDelay.
	Confined bool
	// Existing and NoWait are as in LockOptions. With either, the response ends with whether the key is locked.
	Existing, NoWait bool
}

// MayLeaveUnlocked reports whether the request can succeed without a lock.
func (l *LockRequest) MayLeaveUnlocked() bool { return l.Existing || l.NoWait }

// Encode returns the bytes of the message.
func (l *LockRequest) Encode() []byte {
	b := codec.AppendBool(append(codec.AppendText(l.Append(make([]byte, 0, MaxReadView+len(l.Key)+16)), l.Key), byte(l.Mode)), l.Early)
	return appendFlags(b, l.Fenced, l.Confined, l.Existing, l.NoWait)
}

// ParseLock decodes a LockRequest.
func ParseLock(b []byte) (l LockRequest, err error) {
	r := newReader(b)
	l.ReadView, l.Key, l.Mode, l.Early = r.readView(), r.key(), lock.Mode(r.Byte()), r.Bool()
	if !isMode(l.Mode) || l.Mode == lock.Add {
		r.Fail()
	}
	r.flags(&l.Fenced, &l.Confined, &l.Existing, &l.NoWait)
	return l, r.finish(ServiceLock)
}

// isMode reports whether a byte of a request is a lock mode.
func isMode(m lock.Mode) bool { return m >= lock.Shared && m <= lock.ReadExclusive }

// A LockGrant is the part of a reply that a fenced lock request adds.
type LockGrant struct {
	Grant lock.Grant
	Floor hlc.Timestamp // earlier holders commit at or below it, or not at all
}

func (g LockGrant) append(b []byte) []byte {
	return appendTS(binary.BigEndian.AppendUint64(b, uint64(g.Grant)), g.Floor)
}

func (r *reader) lockGrant() LockGrant { return LockGrant{lock.Grant(r.Uint64()), r.ts()} }

// appendGrants encodes the holds on which writes depend.
func appendGrants(b []byte, list []lock.Grant) []byte {
	for _, g := range list {
		b = binary.BigEndian.AppendUint64(b, uint64(g))
	}
	return b
}

// grants decodes the holds for n writes.
func (r *reader) grants(n int) []lock.Grant {
	if 8*n > len(r.Rest) {
		r.Fail()
		return nil
	}
	list := make([]lock.Grant, n)
	for i := range list {
		list[i] = lock.Grant(r.Uint64())
	}
	return list
}

// ServiceUnlock releases or weakens locks. The reply is an Ack.
const ServiceUnlock = "txn.unlock"

// An UnlockRequest releases a transaction's locks at keys, except prepared ones.
type UnlockRequest struct {
	Txn  id.Key
	Keys []string
	Keep lock.Mode // if not 0, the locks are only weakened to it
}

// Encode returns the bytes of the message.
func (u *UnlockRequest) Encode() []byte {
	b := appendKeys(u.Txn.Append(nil), u.Keys)
	if u.Keep != 0 {
		b = append(b, byte(u.Keep))
	}
	return b
}

// ParseUnlock decodes an UnlockRequest.
func ParseUnlock(b []byte) (u UnlockRequest, err error) {
	r := newReader(b)
	u = UnlockRequest{Txn: r.txnKey(), Keys: r.keys()}
	if len(r.Rest) > 0 {
		u.Keep = lock.Mode(r.Byte())
		if !isMode(u.Keep) {
			r.Fail()
		}
	}
	return u, r.finish(ServiceUnlock)
}
