package protocol

import (
	"encoding/binary"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// ServiceExist returns for each key whether it has a value.
const ServiceExist = "txn.absent"

// ServiceGetMany returns the values of many keys of a shard.
const ServiceGetMany = "txn.get.many"

// An ExistRequest asks for the existence of many keys.
type ExistRequest struct {
	ReadView
	Keys []string
}

// Encode returns the bytes of the message.
func (q *ExistRequest) Encode() []byte {
	b := binary.AppendUvarint(q.Append(nil), uint64(len(q.Keys)))
	for _, key := range q.Keys {
		b = codec.AppendText(b, key)
	}
	return b
}

// ParseExist decodes an ExistRequest: a read view and the keys to look for.
func ParseExist(b []byte) (q ExistRequest, err error) {
	r := newReader(b)
	q.ReadView = r.readView()
	for n := r.Count(MaxKeys); n > 0 && !r.Bad; n-- {
		q.Keys = append(q.Keys, r.key())
	}
	return q, r.finish(ServiceExist)
}

// An ExistReply says for each key of an ExistRequest whether it has a value. It is its own encoding, because a request can have tens of
// thousands of keys.
type ExistReply []byte

const existHeaderBytes = 1 + hlc.Size

// NewExistReply returns the reply that none of the keys of q has a value.
func NewExistReply(q *ExistRequest) ExistReply {
	e := make(ExistReply, existHeaderBytes+len(q.Keys))
	e[0] = answerOK
	return e
}

// MarkFound records that the key with index i has a value.
func (e ExistReply) MarkFound(i int) { e[existHeaderBytes+i] = 1 }

// IsFound reports whether the key with index i has a value.
func (e ExistReply) IsFound(i int) bool { return e[existHeaderBytes+i] != 0 }

// SetLatest records the timestamp of the latest version that the transaction must see.
func (e ExistReply) SetLatest(ts hlc.Timestamp) { binary.BigEndian.PutUint64(e[1:], uint64(ts)) }

// Latest returns the timestamp of SetLatest.
func (e ExistReply) Latest() hlc.Timestamp { return hlc.Timestamp(binary.BigEndian.Uint64(e[1:])) }

// ParseExistReply checks the reply to q. The result aliases b.
func ParseExistReply(b []byte, q *ExistRequest) (ExistReply, error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceExist); err != nil {
		return nil, err
	}
	if len(b) != existHeaderBytes+len(q.Keys) {
		r.Fail()
		return nil, r.finish(ServiceExist)
	}
	return b, nil
}

// A GetManyReply has an encoded KnownRow for each key of an ExistRequest.
type GetManyReply []byte

// NewGetManyReply returns a reply without rows.
func NewGetManyReply() GetManyReply { return GetManyReply{answerOK} }

// Append adds the row of the next key of q. It leaves out one that would move the read timestamp.
func (g GetManyReply) Append(q *ExistRequest, read *KeyRead) GetManyReply {
	return appendKnownRow(g, read, read.Above <= q.At)
}

// ParseGetManyReply decodes the reply to q. A row is nil if it was left out.
func ParseGetManyReply(b []byte, q *ExistRequest) ([]*KnownRow, error) {
	r := newReader(b)
	if err := r.checkAnswer(ServiceGetMany); err != nil {
		return nil, err
	}
	rows := make([]*KnownRow, len(q.Keys))
	for i := range rows {
		if rows[i] = r.knownRow(); rows[i] != nil {
			rows[i].At = q.At
		}
	}
	return rows, r.finish(ServiceGetMany)
}

// MaxKnownRows and MaxKnownBytes bound the rows of a reply, and those that a transaction remembers.
const (
	MaxKnownRows  = 1 << 10
	MaxKnownBytes = 1 << 20
)

// A KnownRow is the latest version of a key up to a read timestamp, or for as long as a lock is held.
type KnownRow struct {
	Value []byte
	Found bool
	TS    hlc.Timestamp // of the version
	// At is the read timestamp of a row without a lock. Nothing validates the row when that moves.
	At hlc.Timestamp
	// Grant is the hold under which it was read, or 0. If that is lost, the commit fails.
	Grant lock.Grant
}

// appendKnownRow appends a row to a reply, or a mark that it is left out: on request, or if the reply is full.
func appendKnownRow(b []byte, read *KeyRead, isWanted bool) []byte {
	isWanted = isWanted && len(b)+len(read.Value) <= shortcut.KnownRows.LimitBytes(MaxKnownBytes)
	if b = codec.AppendBool(b, isWanted); isWanted {
		b = appendVersion(b, &mvcc.Version{TS: read.TS, Deleted: !read.Found, Value: read.Value})
	}
	return b
}

// KnownRow decodes what appendKnownRow has written. The value aliases the message.
func (r *reader) knownRow() *KnownRow {
	if !r.Bool() {
		return nil
	}
	row := new(KnownRow)
	if row.Value, row.TS, row.Found = r.version(); row.Found && row.Value == nil {
		row.Value = []byte{}
	}
	return row
}
