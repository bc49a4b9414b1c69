package mvcc

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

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
