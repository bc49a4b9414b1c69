package mvcc

import (
	"encoding/binary"
	"fmt"
	"unsafe"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A table is one of the key spaces of a store. See "Layout" in the package comment.
type table byte

const (
	tableLocal table = iota // is not replicated. Releases up to 0.4.0 never read it
	tableRows
	tableIntents
	tableRecords
	tablePreventedIntents
	tableVersions
	tableAttachments
	tableEnd
)

// prefixBytes is the size of the shard and the table at the beginning of each key.
const prefixBytes = 8 + 1

// appendKey appends a Pebble key without a suffix. It sorts before the Pebble keys of the same key that have one.
func appendKey(b []byte, shard uint64, t table, key string) []byte {
	b = append(binary.BigEndian.AppendUint64(b, shard), byte(t))
	return append(append(b, key...), 0)
}

// appendVersion appends the Pebble key of a version.
func appendVersion(b []byte, space uint64, key string, ts hlc.Timestamp) []byte {
	b = ts.AppendDescending(appendKey(b, space, versionTableOf(key), key))
	return append(b, hlc.Size+1)
}

// appendTxnKey appends the Pebble key of a row that belongs to a key and a transaction.
func appendTxnKey(b []byte, shard uint64, t table, key string, txn id.Key) []byte {
	b = appendKey(b, shard, t, key)
	before := len(b)
	b = txn.Append(b)
	return append(b, byte(len(b)-before+1))
}

// bounds returns the Pebble bounds of a span of keys in a table. An empty end means no upper bound.
func bounds(shard uint64, t table, start, end string) (lower, upper []byte) {
	n := prefixBytes + len(start) + 1
	b := make([]byte, n+prefixBytes+len(end)+1)
	return appendBounds(b[:0:n], b[n:n], shard, t, start, end)
}

// appendBounds is bounds with buffers of the caller.
func appendBounds(lower, upper []byte, shard uint64, t table, start, end string) (_, _ []byte) {
	if lower = appendKey(lower, shard, t, start); end != "" {
		return lower, appendKey(upper, shard, t, end)
	}
	return lower, appendKey(upper, shard, t+1, "")
}

// cutKey splits a Pebble key into its table, user key and suffix. The suffix lacks its length byte.
func cutKey(b []byte) (t table, key string, suffix []byte, err error) {
	n := suffixOffset(b)
	if n <= prefixBytes || b[n-1] != 0 {
		return 0, "", nil, fmt.Errorf("mvcc: key %x is malformed", b)
	}
	if n < len(b) {
		suffix = b[n : len(b)-1]
	}
	return table(b[prefixBytes-1]), string(b[prefixBytes : n-1]), suffix, nil
}

// keyOf returns the user key in a Pebble key.
func keyOf(b []byte) string { return string(b[prefixBytes : suffixOffset(b)-1]) }

// borrowedKeyOf is keyOf without a copy. The result is valid as long as b.
func borrowedKeyOf(b []byte) string {
	key := b[prefixBytes : suffixOffset(b)-1]
	return unsafe.String(unsafe.SliceData(key), len(key))
}

// suffixOffset returns the length of a Pebble key without its suffix. The last byte of a key is the length of the suffix.
func suffixOffset(b []byte) int {
	if len(b) == 0 {
		return 0
	}
	return max(0, len(b)-int(b[len(b)-1]))
}
