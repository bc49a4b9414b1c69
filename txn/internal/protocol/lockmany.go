package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// ServiceLockMany locks many keys of a shard.
const ServiceLockMany = "txn.claim"

// ServiceLockAndGetMany also returns their values.
const ServiceLockAndGetMany = "txn.claim.get"

// A LockManyRequest locks many keys.
type LockManyRequest struct {
	ReadView
	Mode   lock.Mode
	NoWait bool
	Keys   []string
	// Existence asks whether the keys have values.
	Existence bool
	// Fenced asks for a LockGrant of each key. Probe, with NoWait, reports a lock as busy even if its holder has ended.
	// Confined is as in LockRequest.
	Fenced, Probe, Confined bool
	// Existing and Yields are as in LockOptions. Brief releases each lock at once. Transfer takes it ahead of all waiters, and reads
	// nothing.
	Existing, Yields, Brief, Transfer bool
	// Limit, unless 0, ends the request after so many locked keys that have not changed since At. The others count as busy. It needs
	// Fenced: it follows the byte of flags.
	Limit int
	// Values asks for the rows. It is not encoded: the service says it.
	Values bool
}

// Encode returns the bytes of the message.
func (q *LockManyRequest) Encode() []byte {
	size := 64
	for _, key := range q.Keys {
		size += len(key) + 2
	}
	b := codec.AppendBool(append(q.Append(make([]byte, 0, size)), byte(q.Mode)), q.NoWait)
	b = binary.AppendUvarint(b, uint64(len(q.Keys)))
	for _, key := range q.Keys {
		b = codec.AppendText(b, key)
	}
	b = appendFlags(b, q.Existence, q.Fenced, q.Probe, q.Confined, q.Existing, q.Yields, q.Brief, q.Transfer)
	if q.Limit > 0 {
		b = binary.AppendUvarint(b, uint64(q.Limit))
	}
	return b
}

// ParseLockMany decodes a LockManyRequest.
func ParseLockMany(b []byte) (q LockManyRequest, err error) {
	r := newReader(b)
	q.ReadView, q.Mode, q.NoWait = r.readView(), lock.Mode(r.Byte()), r.Bool()
	if !isMode(q.Mode) {
		r.Fail()
	}
	q.Keys = make([]string, r.Count(MaxKeys))
	for i := 0; i < len(q.Keys) && !r.Bad; i++ {
		q.Keys[i] = r.key()
	}
	r.flags(&q.Existence, &q.Fenced, &q.Probe, &q.Confined, &q.Existing, &q.Yields, &q.Brief, &q.Transfer)
	if len(r.Rest) > 0 {
		q.Limit = int(min(r.Uvarint(), MaxKeys))
		r.Bad = r.Bad || q.Limit == 0
	}
	return q, r.finish(ServiceLockMany)
}

// A LockResult reports whether another transaction has locked a key, or else when the key was last
// written.
type LockResult struct {
	LockGrant // only known if the request is fenced
	Key       string
	TS        hlc.Timestamp
	Busy      bool
	There     bool      // it has a value; only known if the request asks for that
	Row       *KnownRow // likewise; nil if it was left out
}

// A LockManyReply has an encoded LockResult for each key of a LockManyRequest.
type LockManyReply []byte

// NewLockManyReply returns a reply with room for the results of q.
func NewLockManyReply(q *LockManyRequest) LockManyReply {
	return append(make([]byte, 0, 8+32*len(q.Keys)), answerOK)
}

// Append adds the result for the next key, as far as q asks for it. busy says that another transaction has the lock.
func (l LockManyReply) Append(q *LockManyRequest, read *KeyRead, busy bool) LockManyReply {
	b := appendTS(codec.AppendBool(l, busy), read.TS)
	if q.Existence {
		b = codec.AppendBool(b, read.Found)
	}
	if q.Fenced {
		b = read.Grant.append(b)
	}
	if q.Values {
		b = appendKnownRow(b, read, !busy && read.Above <= q.At)
	}
	return b
}

// ParseLockManyReply decodes the reply to q. The rows alias b.
func ParseLockManyReply(b []byte, q *LockManyRequest) ([]LockResult, error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceLockMany); err != nil {
		return nil, err
	}
	list := make([]LockResult, len(q.Keys))
	for i := range list {
		f := LockResult{Key: q.Keys[i], Busy: r.Bool(), TS: r.ts(), There: q.Existence && r.Bool()}
		if q.Fenced {
			f.LockGrant = r.lockGrant()
		}
		if q.Values {
			f.Row = r.knownRow()
		}
		list[i] = f
	}
	return list, r.finish(ServiceLockMany)
}
