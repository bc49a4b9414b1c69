package mvcc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/consensus/folder"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A ClosedSpan is a timestamp that was closed outside the log: every write in Span at or below At is among the entries up to Index of Shard,
// which had Generation then.
type ClosedSpan struct {
	Shard             meta.ShardID
	Span              meta.Span
	Generation, Index uint64
	At                hlc.Timestamp
}

// ClosedUpTo returns the timestamp that list proves closed for all keys of a replica with a header and an applied index, or 0.
//
// Each split and merge raises the generation of its keys, and passes on all their writes. So a replica with a later generation has the
// entries that a ClosedSpan names, whichever shard had the keys then.
func ClosedUpTo(list []ClosedSpan, h *shard.Header, applied uint64) hlc.Timestamp {
	if applied == 0 { // a destroyed replica keeps its header, but has no rows
		return 0
	}
	for key, closed := h.Span.Start, hlc.Max; ; {
		var best ClosedSpan
		for i := range list {
			c := &list[i]
			isReached := h.Generation > c.Generation || (h.Generation == c.Generation && h.Shard == c.Shard && applied >= c.Index)
			if isReached && c.At > best.At && c.Span.Contains(key) {
				best = *c
			}
		}
		closed = min(closed, best.At)
		key = best.Span.End
		if key == "" || !h.Span.Contains(key) {
			return closed
		}
	}
}

// closedSpansFile has the ClosedSpans of a node, and then their CRC-32. They are not rows in Pebble, which makes a row durable only by
// flushing the memtable of all shards.
const closedSpansFile = "closed-timestamps"

// SaveClosedSpans replaces the stored ClosedSpans atomically and durably.
func (e *Engine) SaveClosedSpans(list []ClosedSpan) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	var b []byte
	for _, c := range list {
		b = codec.AppendText(codec.AppendText(b, c.Span.Start), c.Span.End)
		for _, n := range []uint64{uint64(c.Shard), c.Generation, c.Index, uint64(c.At)} {
			b = binary.AppendUvarint(b, n)
		}
	}
	return folder.ReplaceFile(e.opts.FS, e.opts.Dir, closedSpansFile, binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// ClosedSpans returns what SaveClosedSpans has stored, if anything.
func (e *Engine) ClosedSpans() (list []ClosedSpan, err error) {
	b, err := folder.ReadFile(e.opts.FS, e.opts.FS.PathJoin(e.opts.Dir, closedSpansFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	body := b[:max(0, len(b)-crc32.Size)]
	r := codec.Read(body)
	for len(r.Rest) > 0 {
		list = append(list, ClosedSpan{
			Span:  meta.Span{Start: r.Text(meta.MaxKeyBytes), End: r.Text(meta.MaxKeyBytes)},
			Shard: meta.ShardID(r.Uvarint()), Generation: r.Uvarint(), Index: r.Uvarint(), At: hlc.Timestamp(r.Uvarint()),
		})
	}
	if r.Bad || !slices.Equal(b[len(body):], binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(body))) {
		return nil, fmt.Errorf("mvcc: the file %s is %w", closedSpansFile, errMalformed)
	}
	return list, nil
}
