package mvcc

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A Status is the state of a transaction.
type Status byte

// The statuses of a record. Their numbers are stored.
const (
	Staging   Status = 1 // committed if all promised keys have intents
	Committed Status = 2 // at TS; the record is removed when no intents are left
	Aborted   Status = 3
	Forwarded Status = 4 // the record is that of a ticket, and has its Receipt
)

func (s Status) String() string {
	if s < Staging || s > Forwarded {
		return fmt.Sprintf("status %d", byte(s))
	}
	return [...]string{"staging", "committed", "aborted", "forwarded"}[s-Staging]
}

// A Record is the state of a transaction in the shard of its anchor.
type Record struct {
	Txn    id.Txn
	Status Status
	// TS is the commit timestamp. In a Staging record it is the highest permitted one, unless Float is set, which
	// permits any.
	TS    hlc.Timestamp
	Float bool
	// Promised lists the keys that the transaction writes, including the anchor. An Aborted record has none.
	Promised []string
	// Receipt is the content of a Forwarded record. The store does not interpret it.
	Receipt []byte
}

// maxPromised is the largest number of keys in a record.
const maxPromised = 1 << 20

// append appends the encoded record to b.
func (r *Record) append(b []byte) []byte {
	float := byte(0)
	if r.Float {
		float = 1
	}
	b = append(r.Txn.Append(b), byte(r.Status), float)
	b = binary.BigEndian.AppendUint64(b, uint64(r.TS))
	b = binary.AppendUvarint(b, uint64(len(r.Promised)))
	for _, key := range r.Promised {
		b = codec.AppendText(b, key)
	}
	if r.Status == Forwarded {
		b = codec.AppendBytes(b, r.Receipt)
	}
	return b
}

// record decodes what Record.append wrote. It marks r as bad if the bytes are malformed.
func (r *reader) record() *Record {
	both := &struct {
		Record
		few [2]string
	}{Record: Record{Txn: r.txn(), Status: Status(r.Byte())}}
	rec := &both.Record
	switch r.Byte() {
	case 0:
	case 1:
		rec.Float = true
	default:
		r.Fail()
	}
	rec.TS = r.timestamp()
	n := r.Uvarint()
	if n > maxPromised || n > uint64(len(r.Rest)) || rec.Status < Staging || rec.Status > Forwarded {
		r.Fail()
	}
	if r.Bad {
		return rec
	}
	if n > 0 {
		rec.Promised = slices.Grow(both.few[:0], int(n))
	}
	for range n {
		rec.Promised = append(rec.Promised, r.repeatedKey())
	}
	if rec.Status == Forwarded {
		rec.Receipt = slices.Clone(r.Bytes(MaxValueBytes))
	}
	return rec
}

// parseRecord decodes what append wrote.
func parseRecord(b []byte) (*Record, error) {
	r := read(b)
	rec := r.record()
	if r.Bad || len(r.Rest) > 0 {
		return nil, fmt.Errorf("mvcc: record is %w", errMalformed)
	}
	return rec, nil
}

// Flags in the first byte of a version.
const (
	flagOthers      = 0x80 // the version has more than one writer
	flagProvisional = 0x40 // see Provisional
)

// counterBytes is the size of a counter.
const counterBytes = 8
