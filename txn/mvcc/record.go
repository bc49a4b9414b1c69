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
)

func (s Status) String() string {
	if s < Staging || s > Aborted {
		return fmt.Sprintf("status %d", byte(s))
	}
	return [...]string{"staging", "committed", "aborted"}[s-Staging]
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
	return b
}

// record decodes what Record.append wrote. It marks r as bad if the bytes are malformed.
func (r *reader) record() *Record {
	rec := &Record{Txn: r.txn(), Status: Status(r.Byte())}
	switch r.Byte() {
	case 0:
	case 1:
		rec.Float = true
	default:
		r.Fail()
	}
	rec.TS = r.timestamp()
	n := r.Uvarint()
	if n > maxPromised || n > uint64(len(r.Rest)) || rec.Status < Staging || rec.Status > Aborted {
		r.Fail()
	}
	if r.Bad {
		return rec
	}
	for range n {
		rec.Promised = append(rec.Promised, string(r.Bytes(MaxKeyBytes)))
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

// An Intent is a write of a transaction that has not committed yet.
type Intent struct {
	Txn   id.Txn
	TS    hlc.Timestamp // lowest permitted commit timestamp
	Write Write
}

func (i *Intent) encode() []byte {
	b := binary.BigEndian.AppendUint64(i.Txn.Append(nil), uint64(i.TS))
	return appendWrite(b, &i.Write)
}

func parseIntent(b []byte) (*Intent, error) {
	r := read(b)
	i := &Intent{Txn: r.txn(), TS: r.timestamp(), Write: r.write()}
	if r.Bad || len(r.Rest) > 0 {
		return nil, fmt.Errorf("mvcc: intent is %w", errMalformed)
	}
	return i, nil
}

// A Version is the value of a key from a timestamp on.
type Version struct {
	TS     hlc.Timestamp // zero: there is no version
	Writer id.Key
	// Others are further transactions that have added to the same counter at the same timestamp.
	Others  []id.Key
	Deleted bool // the version is a tombstone
	Added   bool // the value is that of the version before plus an addition
	Value   []byte

	provisional bool // the commit table has its outcome and commit timestamp
}

// By reports whether a transaction has written the version.
func (v *Version) By(txn id.Key) bool { return v.Writer == txn || slices.Contains(v.Others, txn) }

// Exists reports whether the version exists and has a value.
func (v *Version) Exists() bool { return v.TS != 0 && !v.Deleted }

// Flags in the first byte of a version.
const (
	flagOthers      = 0x80 // the version has more than one writer
	flagProvisional = 0x40 // see Provisional
)

// appendVersionValue appends a version as Pebble stores it.
func appendVersionValue(b []byte, v *Version) []byte {
	kind := byte(Put)
	switch {
	case v.Deleted:
		kind = byte(Delete)
	case v.Added:
		kind = byte(Add)
	}
	if len(v.Others) > 0 {
		kind |= flagOthers
	}
	b = v.Writer.Append(append(b, kind))
	if len(v.Others) > 0 {
		b = binary.AppendUvarint(b, uint64(len(v.Others)))
		for _, o := range v.Others {
			b = o.Append(b)
		}
	}
	return append(b, v.Value...)
}

// parseVersion decodes a version that Pebble has stored. Its value aliases b.
func parseVersion(ts hlc.Timestamp, b []byte) (v Version, err error) {
	err = v.decode(ts, b)
	return v, err
}

// decode is parseVersion into v.
func (v *Version) decode(ts hlc.Timestamp, b []byte) error {
	r := read(b)
	kind := r.Byte()
	v.TS, v.Writer, v.provisional = ts, r.txnKey(), kind&flagProvisional != 0
	v.Deleted, v.Added, v.Others = false, false, nil
	switch Kind(kind &^ (flagOthers | flagProvisional)) {
	case Put:
	case Delete:
		v.Deleted = true
	case Add:
		v.Added = true
	default:
		r.Fail()
	}
	if kind&flagOthers != 0 {
		n := r.Uvarint()
		for ; n > 0 && !r.Bad; n-- {
			v.Others = append(v.Others, r.txnKey())
		}
	}
	if r.Bad {
		return fmt.Errorf("mvcc: version at %v is %w", ts, errMalformed)
	}
	v.Value = r.Rest
	return nil
}

// counterBytes is the size of a counter.
const counterBytes = 8

// Counter returns the value of a counter, zero if the key has no value. It returns false if the value is not
// a counter.
func Counter(v *Version) (n int64, ok bool) {
	if !v.Exists() {
		return 0, true
	}
	if len(v.Value) != counterBytes {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(v.Value)), true
}

// AppendCounter appends the value of a counter.
func AppendCounter(b []byte, n int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(n)) }
