package mvcc

import (
	"bytes"
	"encoding/binary"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
)

// pebbleOptions returns the options of Pebble.
func pebbleOptions(e *Engine) *pebble.Options {
	p := &pebble.Options{
		FS: e.fs, Comparer: comparer, DisableWAL: true,
		FormatMajorVersion: pebble.FormatColumnarBlocks,
		CacheSize:          e.opts.CacheBytes, MemTableSize: uint64(e.opts.MemTableBytes),
		MemTableStopWritesThreshold: maxMemTables, MaxOpenFiles: e.opts.OpenFiles,
		L0CompactionThreshold: 4, L0StopWritesThreshold: 1000,
		CompactionConcurrencyRange: func() (int, int) { return 1, 1 },
		Logger:                     logger{e.opts.Logger},
		EventListener:              eventListener(e),
	}
	for i := range p.Levels {
		p.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	p.BlockPropertyCollectors = append(p.BlockPropertyCollectors, newTimeCollector)
	return p
}

// comparer orders keys by the part before the suffix, and then by suffix.
var comparer = &pebble.Comparer{
	Name:  "phantomdb.mvcc.1",
	Split: suffixOffset,
	Compare: func(a, b []byte) int {
		n, m := suffixOffset(a), suffixOffset(b)
		if c := bytes.Compare(a[:n], b[:m]); c != 0 {
			return c
		}
		return bytes.Compare(a[n:], b[m:])
	},
	Equal: bytes.Equal,
	AbbreviatedKey: func(b []byte) uint64 { // the shard
		if n := suffixOffset(b); n < 8 {
			return binary.BigEndian.Uint64(append(bytes.Clone(b[:n]), make([]byte, 8-n)...))
		}
		return binary.BigEndian.Uint64(b)
	},
	ComparePointSuffixes: bytes.Compare,
	CompareRangeSuffixes: bytes.Compare,
	Separator:            func(dst, a, _ []byte) []byte { return append(dst, a...) },
	Successor:            func(dst, a []byte) []byte { return append(dst, a...) },
	ImmediateSuccessor:   func(dst, a []byte) []byte { return append(append(dst, a...), 0) },
	FormatKey:            pebble.DefaultComparer.FormatKey,
}
