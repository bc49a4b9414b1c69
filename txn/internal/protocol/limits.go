package protocol

import (
	"slices"

	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Limits of one request.
const (
	MaxSpans     = 1 << 16
	MaxKeys      = 1 << 20
	MaxScanBytes = 4 << 20 // size of a scan's response
)

// A transaction in one shard commits by one command, which is the cheapest way. The size of a
// command and the number of latches per request are limited. A larger transaction is divided into
// parts, which are prepared like those of different shards. Leaseholders accept several parts of
// one transaction in any case, because shards may merge during a commit.
const (
	// MaxCommandBytes and MaxCommandWrites bound the writes of one command. They leave space for headers in
	// the 8 MiB of consensus.Options.MaxCommandBytes.
	MaxCommandBytes  = 7 << 20
	MaxCommandWrites = 1 << 15
	// MaxPartBytes and MaxPartWrites bound the parts of a larger transaction. A single write may be larger.
	MaxPartBytes  = 2 << 20
	MaxPartWrites = 1 << 13
	// writeOverheadBytes is the approximate size of a write in a command without its key and value.
	writeOverheadBytes = 16
)

// SizeOf returns the approximate bytes of a write in a command.
func SizeOf(w *mvcc.Write) int { return len(w.Key) + len(w.Value) + writeOverheadBytes }

// SizeOfAll returns the approximate size of writes in a request or a command, to allocate buffers.
func SizeOfAll(writes []mvcc.Write) (bytes int) {
	for i := range writes {
		bytes += SizeOf(&writes[i])
	}
	return bytes
}

// Limits of a large transaction.
const (
	// BlockBytes and BlockWrites bound a block before compression. The shard evaluates and applies
	// nothing else while it handles one.
	BlockBytes  = 2 << 20
	BlockWrites = 1 << 13
	// StreamBytes and StreamWrites are the size of the buffered writes from which Stream sends
	// them.
	StreamBytes  = 32 << 20
	StreamWrites = 1 << 17
)

// ManyReads is the number of spans from which a read set is sorted and joined before its validation, and leaseholders latch and record
// wider spans in their place.
const ManyReads = 256

// ManyWrites is the number of writes from which a commit latches its keys as a set. Each other request is compared with each set.
const ManyWrites = 256

// AppendFew is append that begins with room for a small transaction, instead of doubling from one element. It keeps doubling up to
// the size at which writes are streamed: append grows long lists by a quarter, and would copy each element five times.
func AppendFew[T any](list []T, more ...T) []T {
	switch n := len(list); {
	case list == nil:
		list = make([]T, 0, max(4, len(more)))
	case n == cap(list) && n >= ManyWrites && n < StreamWrites/2:
		list = slices.Grow(list, n+1)
	}
	return append(list, more...)
}
