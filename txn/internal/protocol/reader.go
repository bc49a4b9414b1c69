package protocol

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A reader decodes messages.
type reader struct {
	codec.Reader
	anchor string // of the latest transaction, whose request names it several times
}

// newReader returns a reader of the message b.
func newReader(b []byte) *reader { return &reader{Reader: codec.Read(b)} }

// finish returns an error if the message was malformed or has trailing bytes.
func (r *reader) finish(service string) error {
	if err := r.End(); err != nil {
		return fmt.Errorf("txn: %s: message is %w", service, err)
	}
	return nil
}

func appendTS(b []byte, ts hlc.Timestamp) []byte {
	return binary.BigEndian.AppendUint64(b, uint64(ts))
}

func (r *reader) ts() hlc.Timestamp { return hlc.Timestamp(r.Uint64()) }

// appendFlags ends a message with a byte of flags, the first one in the lowest bit. It omits the byte if none is set, because a node of an
// older version refuses it.
func appendFlags(b []byte, flags ...bool) []byte {
	var bits byte
	for i, set := range flags {
		if set {
			bits |= 1 << i
		}
	}
	if bits == 0 {
		return b
	}
	return append(b, bits)
}

// flags reads what appendFlags has written. It fails for an unknown flag.
func (r *reader) flags(flags ...*bool) {
	if len(r.Rest) == 0 {
		return
	}
	bits := r.Byte()
	if bits == 0 || bits>>len(flags) != 0 {
		r.Fail()
	}
	for i, f := range flags {
		*f = bits&(1<<i) != 0
	}
}

// MaxText bounds the text of a refusal in bytes.
const MaxText = 1 << 10

// key reads the key of a row, of at most mvcc.MaxKeyBytes.
func (r *reader) key() string {
	if b := r.Bytes(mvcc.MaxKeyBytes); string(b) != r.anchor {
		return string(b)
	}
	return r.anchor
}

func appendKeys(b []byte, keys []string) []byte {
	size := binary.MaxVarintLen32
	for _, k := range keys {
		size += 2 + len(k) // the length of a key takes two bytes at most
	}
	b = binary.AppendUvarint(slices.Grow(b, size), uint64(len(keys))) // growing to megabytes by appends copies five times as much
	for _, k := range keys {
		b = codec.AppendText(b, k)
	}
	return b
}

// keys reads a count, at most MaxKeys, and that many keys.
func (r *reader) keys() (list []string) {
	for n := r.Count(MaxKeys); n > 0 && !r.Bad; n-- {
		list = append(slices.Grow(list, min(n, 16)), r.key())
	}
	return list
}

func appendSpans(b []byte, spans []meta.Span) []byte {
	b = binary.AppendUvarint(b, uint64(len(spans)))
	for _, s := range spans {
		b = codec.AppendText(codec.AppendText(b, s.Start), s.End)
	}
	return b
}

// spans reads a count, at most MaxSpans, and that many key spans.
func (r *reader) spans() (list []meta.Span) {
	for n := r.Count(MaxSpans); n > 0 && !r.Bad; n-- {
		start, end := r.Bytes(mvcc.MaxKeyBytes), r.Text(mvcc.MaxKeyBytes)
		sp := meta.Span{Start: end[:min(len(start), len(end))], End: end} // as for a single key
		if sp.Start != string(start) {
			sp.Start = string(start)
		}
		list = append(list, sp)
	}
	return list
}

func appendTimestamps(b []byte, list []hlc.Timestamp) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, ts := range list {
		b = appendTS(b, ts)
	}
	return b
}

// timestamps decodes the timestamps for n keys, or none.
func (r *reader) timestamps(n int) []hlc.Timestamp {
	has := r.Count(n)
	if has != 0 && has != n || has*hlc.Size > len(r.Rest) {
		r.Fail()
	}
	if r.Bad || has == 0 {
		return nil
	}
	list := make([]hlc.Timestamp, n)
	for i := range list {
		list[i] = r.ts()
	}
	return list
}

// txnKey reads the id.Key of a transaction. If it is malformed, the reader fails.
func (r *reader) txnKey() id.Key {
	k, rest, err := id.DecodeKey(r.Rest)
	if err != nil {
		r.Fail()
		return id.Key{}
	}
	r.Rest = rest
	return k
}

func appendTxnKeys(b []byte, list []id.Key) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, k := range list {
		b = k.Append(b)
	}
	return b
}

// txnKeys decodes a list that appendTxnKeys has encoded.
func (r *reader) txnKeys() (list []id.Key) {
	for n := r.Count(MaxKeys); n > 0 && !r.Bad; n-- {
		list = append(list, r.txnKey())
	}
	return list
}

// txn reads an id.Txn: a transaction's key with its anchor. If it is malformed, the reader fails.
func (r *reader) txn() id.Txn {
	t, rest, err := id.DecodeTxn(r.Rest)
	if err != nil {
		r.Fail()
		return id.Txn{}
	}
	r.Rest, r.anchor = rest, t.Anchor
	return t
}

// AppendTxns encodes a list of transactions: see ParseTxns.
func AppendTxns(b []byte, list []id.Txn) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, txn := range list {
		b = txn.Append(b)
	}
	return b
}

// ParseTxns decodes a request to a service that is a list of at most limit transactions.
func ParseTxns(b []byte, service string, limit int) (list []id.Txn, err error) {
	r := newReader(b)
	for n := r.Count(limit); n > 0 && !r.Bad; n-- {
		list = append(list, r.txn())
	}
	return list, r.finish(service)
}

// appendVersion encodes a version for the client.
func appendVersion(b []byte, v *mvcc.Version) []byte {
	b = codec.AppendBool(appendTS(b, v.TS), v.Exists())
	if !v.Exists() {
		return b
	}
	return codec.AppendBytes(b, v.Value)
}

// version decodes a version. there is false if the key has no value. The value aliases the message.
func (r *reader) version() (value []byte, ts hlc.Timestamp, there bool) {
	ts, there = r.ts(), r.Bool()
	if there {
		value = r.Bytes(mvcc.MaxValueBytes)
	}
	return value, ts, there
}
