package mvcc

import (
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// AppendFill appends to b an operation that writes the rows of a packed Block as versions of the header's writer at
// the header's timestamp. The leaseholder must have checked that their keys have no versions and no intents.
func AppendFill(b, packed []byte) []byte {
	return append(binary.AppendUvarint(append(b, opFill), uint64(len(packed))), packed...)
}

// AppendClear appends to b an operation that removes all versions in [start, end), such as those of a dropped table.
// No transaction may read or write there at or above ts. It is refused as Protected while the GC threshold is below
// ts. An empty end means no upper bound.
func AppendClear(b []byte, start, end string, ts hlc.Timestamp) []byte {
	b = codec.AppendText(codec.AppendText(append(b, opClear), start), end)
	return binary.BigEndian.AppendUint64(b, uint64(ts))
}

// After sampledOps operations of a command, the applier reserves memory for up to maxReservedOps more.
const (
	sampledOps     = 256
	maxReservedOps = 1 << 15
)

// reserve makes room for the operations and versions of a command of which restBytes are not decoded yet. Growing step by step
// would take half of the time that applying a large command does.
func (a *applier) reserve(commandBytes, restBytes int) {
	more := min(restBytes*sampledOps/(commandBytes-restBytes)*9/8, maxReservedOps)
	a.ops, a.staged = slices.Grow(a.ops, more), slices.Grow(a.staged, sampledOps+more)
}

// A stagedBlock is a Block whose rows are staged. It replaces a stagedVersion for each row, because a batch
// rarely reads them.
type stagedBlock struct {
	block  *Block
	ts     hlc.Timestamp
	writer id.Key
}

// version returns the version at a key.
func (f *stagedBlock) version(key string) (v Version, found bool) {
	i, found := slices.BinarySearch(f.block.keys, key)
	if !found {
		return v, false
	}
	return Version{TS: f.ts, Writer: f.writer, Value: f.block.value(i)}, true
}

// stageFill applies a bulk write and reports its spans to the OnBulkWrite hook. It ingests a large block into the
// storage engine if it can, and otherwise adds the rows to the batch as versions.
func (a *applier) stageFill(h *Header, b *Block) {
	clear(a.s.counters)
	runs := b.runs()
	if note := a.s.onSpan.Load(); note != nil {
		for _, span := range runs {
			(*note)(span.Start, span.End, h.TS, h.Writer)
		}
	}
	var ingested table
	if b.isLarge() {
		a.cleared = append(a.cleared, runs...) // also if it is not ingested: it may have been before a crash
		if t, hasAttachments := b.mainTable(); a.ingest(h, b, t) {
			if !hasAttachments {
				a.s.filled.noteIngested(h, b)
				return
			}
			ingested = t
		}
	}
	a.fills = append(a.fills, stagedBlock{b, h.TS, h.Writer})
	a.setVersions(h, b, 0, ingested, func(key string, value []byte) {
		if !b.isLarge() && a.noteChange(key) {
			a.changes = append(a.changes, Change{Key: key, Version: Version{TS: h.TS, Writer: h.Writer, Value: value}})
		}
	})
}

// setVersions adds the rows of a block to the batch, as versions of h's writer at h's timestamp. A nil value is a
// tombstone, and flag is ORed into each version's kind. It leaves out the rows of the table except, which may be 0.
// If each is not nil, it is called for every other row.
func (a *applier) setVersions(h *Header, b *Block, flag byte, except table, each func(key string, value []byte)) {
	put, deleted := h.Writer.Append([]byte{byte(Put) | flag}), h.Writer.Append([]byte{byte(Delete) | flag})
	suffix := append(h.TS.AppendDescending(nil), hlc.Size+1)
	for i, key := range b.keys {
		t := versionTableOf(key)
		if t == except {
			continue
		}
		value, head := b.value(i), put
		if value == nil {
			head = deleted
		}
		d := asBatch(a.batch).SetDeferred(prefixBytes+len(key)+1+len(suffix), len(head)+len(value))
		k := append(binary.BigEndian.AppendUint64(d.Key[:0], a.space), byte(t))
		_ = append(append(append(k, key...), 0), suffix...)
		_ = append(append(d.Value[:0], head...), value...)
		_ = d.Finish() // fails only on an indexed batch
		if each != nil {
			each(key, value)
		}
	}
}

// stageClear stages the removal of all versions in a span. It clears the cache of counters, and has the observers of the
// span reset.
func (a *applier) stageClear(start, end string) error {
	clear(a.s.counters)
	a.cleared, a.deletesRange = append(a.cleared, meta.Span{Start: start, End: end}), true
	for _, t := range versionTables {
		lower, upper := a.s.claim.Load().boundsIn(t, start, end)
		a.s.garbage.ranges = append(a.s.garbage.ranges, pebble.KeyRange{Start: lower, End: upper})
		if err := asBatch(a.batch).DeleteRange(lower, upper, nil); err != nil {
			return err
		}
	}
	return nil
}

// OnBulkWrite has fn called for each bulk write and each commit of provisional versions, once or more, with spans that contain
// the keys. OnVersion reports all other versions. fn must not block. The next call of OnBulkWrite replaces fn, and stop ends
// the calls.
func (s *Store) OnBulkWrite(fn func(start, end string, ts hlc.Timestamp, by id.Key)) (stop func()) {
	s.onSpan.Store(&fn)
	return func() { s.onSpan.CompareAndSwap(&fn, nil) }
}
