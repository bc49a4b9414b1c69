package rowsource

import (
	"context"
	"encoding/binary"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// SizeProgram is the txn.Program that estimates the bytes of a span on a node.
const SizeProgram = "query.size"

const (
	// smallSpanBytes is the size in the storage files below which estimateSpanBytes reads a span.
	smallSpanBytes = 64 << 10
	// countedBytes bounds the rows that it reads.
	countedBytes = 4 << 20
)

// estimateSpanBytes implements SizeProgram. It returns the size of a span in the storage files, as a varint. That omits
// rows that are only in the memtable, so for a small span it also scans up to countedBytes, and returns the larger
// size.
func estimateSpanBytes(_ context.Context, rows *txn.Rows, _ []byte) ([]byte, error) {
	start, end := rows.Span()
	size := rows.Store().SizeOf(start, end)
	if size >= smallSpanBytes {
		return binary.AppendVarint(nil, size), nil
	}
	counted := int64(0)
	err := rows.Scan(start, end, func(key string, value []byte) bool {
		counted += int64(len(key) + len(value) + mvcc.AttachedBytes(value))
		return counted < countedBytes
	})
	return binary.AppendVarint(nil, max(size, counted)), err
}
