package id

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A Txn is the unique identifier of a transaction that writes. It determines where to find the outcome: at the
// coordinator, on node Node, or if that has failed in the shard of Anchor.
type Txn struct {
	Key
	// Anchor is one of the written keys. Its shard has the transaction record. Empty before the first write.
	Anchor string
}

// A Key identifies a transaction.
type Key struct {
	// Node is the coordinator, Epoch its incarnation, and Seq a number that is unique within the epoch.
	Node, Epoch, Seq uint64
	// Start is the start timestamp, which decides conflicts: the older transaction has priority. Retries keep it, so
	// that a transaction succeeds in the end.
	Start hlc.Timestamp
}

// Zero reports whether k is the zero Key, which identifies no transaction.
func (k Key) Zero() bool { return k == Key{} }

// Compare orders transactions by age: it returns a negative number if k is older than o. Equal start timestamps are
// ordered by the other fields.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Start, o.Start), cmp.Compare(k.Node, o.Node), cmp.Compare(k.Epoch, o.Epoch), cmp.Compare(k.Seq, o.Seq))
}

func (k Key) String() string { return fmt.Sprintf("%d.%d.%d@%v", k.Node, k.Epoch, k.Seq, k.Start) }

func (t Txn) String() string { return fmt.Sprintf("%v at %q", t.Key, t.Anchor) }

// Append encodes a key.
func (k Key) Append(b []byte) []byte {
	b = binary.AppendUvarint(b, k.Node)
	b = binary.AppendUvarint(b, k.Epoch)
	b = binary.AppendUvarint(b, k.Seq)
	return binary.BigEndian.AppendUint64(b, uint64(k.Start))
}

// DecodeKey decodes a key that Append has encoded, and returns the bytes after it.
func DecodeKey(b []byte) (k Key, rest []byte, err error) {
	rest = b
	if len(b) > 2 && b[0]|b[1] < 0x80 { // nodes and epochs are nearly always so small
		k.Node, k.Epoch, rest = uint64(b[0]), uint64(b[1]), b[2:]
	} else {
		for _, v := range []*uint64{&k.Node, &k.Epoch} {
			x, n := binary.Uvarint(rest)
			if n <= 0 {
				return Key{}, nil, malformed(b)
			}
			*v, rest = x, rest[n:]
		}
	}
	seq, n := binary.Uvarint(rest)
	if n <= 0 {
		return Key{}, nil, malformed(b)
	}
	k.Seq, rest = seq, rest[n:]
	if len(rest) < hlc.Size {
		return Key{}, nil, malformed(b)
	}
	k.Start = hlc.Timestamp(binary.BigEndian.Uint64(rest))
	return k, rest[hlc.Size:], nil
}

// Append encodes the identifier.
func (t Txn) Append(b []byte) []byte {
	b = binary.AppendUvarint(t.Key.Append(b), uint64(len(t.Anchor)))
	return append(b, t.Anchor...)
}

// DecodeTxn decodes an identifier that Txn.Append has encoded, and returns the bytes after it.
func DecodeTxn(b []byte) (t Txn, rest []byte, err error) {
	if t.Key, rest, err = DecodeKey(b); err != nil {
		return Txn{}, nil, err
	}
	size, n := binary.Uvarint(rest)
	if n <= 0 || size > meta.MaxKeyBytes || size > uint64(len(rest)-n) {
		return Txn{}, nil, malformed(b)
	}
	t.Anchor = string(rest[n : n+int(size)])
	return t, rest[n+int(size):], nil
}

func malformed(b []byte) error {
	return fmt.Errorf("id: transaction %x is malformed", string(b[:min(len(b), 32)])) // a copy, so that b does not escape
}
