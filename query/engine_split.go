package query

import (
	"context"
	"encoding/binary"
	"fmt"
	"sort"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A shard that grows at its end, as with serial keys, is split there, so that the old shard stays full. That happens at three quarters of
// the size limit, since sizes lag behind the writes, and the old shard must not exceed the limit afterwards. Any other shard is halved at the
// limit.

// splitLargeShards splits each of the shards once if it is too large for a limit of bytes.
func (e *Engine) splitLargeShards(ctx context.Context, shards []txn.LedShard, bytes int64) error {
	sizes := map[meta.ShardID]int64{}
	dividesBuckets := e.runner.SupportsFormat(meta.FormatDividedBuckets)
	last := e.largeShards.Swap(nil)
	if e.shardBytes.Swap(bytes) != bytes {
		last = nil
	}
	for _, h := range shards {
		if h.Bytes("", "") <= bytes/4*3 { // costs far less than the size of a span
			continue
		}
		size := h.Bytes(h.Span.Start, h.Span.End)
		if size <= bytes/4*3 {
			continue
		}
		if last != nil && size <= (*last)[h.Shard] { // it has not grown since it was examined
			sizes[h.Shard] = size
			continue
		}
		middle, err := e.middleKey(ctx, h, size > bytes && dividesBuckets)
		if err != nil {
			return err
		}
		at, err := endSplitKey(h, middle, size)
		if err != nil {
			return err
		}
		if at == "" && size > bytes {
			at = middle
		}
		if at == "" {
			if size <= bytes || dividesBuckets { // otherwise a later format permits more keys
				sizes[h.Shard] = size
			}
		} else if _, err := e.runner.Node.SplitUnpinned(ctx, at); err != nil {
			return fmt.Errorf("query: shard %d has grown to %d bytes: %w", h.Shard, size, err)
		}
	}
	e.largeShards.Store(&sizes)
	return nil
}

// endSplitKey returns where to split a shard if the rows or the index that have its middle key grow at their end, and otherwise "".
func endSplitKey(h txn.LedShard, middle string, size int64) (string, error) {
	const indexAt = catalog.IndexPrefixBytes - 2
	if len(middle) <= catalog.IndexPrefixBytes || middle[indexAt] == 0xff { // the latter are pieces of large values, with random keys
		return "", nil
	}
	end := string(binary.BigEndian.AppendUint16([]byte(middle[:indexAt]), binary.BigEndian.Uint16([]byte(middle[indexAt:]))+1))
	if h.Span.End != "" && h.Span.End < end { // another shard has the end
		return "", nil
	}
	at, err := h.InsertionPoint(middle, end)
	if at != "" && h.Bytes(end, h.Span.End) > size/16 { // otherwise the keys beyond would fill each new shard
		at = end
	} else if at != "" {
		at = at[:len(at)-1] + "\xff" // after the attachments of the last row
	}
	return at, err
}

// middleKey returns the key at which a shard can be halved, and "" if there is none. With dividesBuckets that may be inside a hash bucket,
// if no boundary between buckets will do.
func (e *Engine) middleKey(ctx context.Context, h txn.LedShard, dividesBuckets bool) (string, error) {
	var err error
	at, ok := splitKey(h.Span, h.Bytes, func(group uint32) (ranged bool) {
		ranged, err = e.isRangeSharded(ctx, group)
		return ranged
	})
	if err == nil && !ok && dividesBuckets {
		at, ok = splitKey(h.Span, h.Bytes, func(uint32) bool { return true })
	}
	if err != nil || !ok {
		return "", err
	}
	return at, nil
}

// maxSplitKeyBytes bounds the length of split keys. Rows that only differ after so many bytes are not split.
const maxSplitKeyBytes = 256

// splitKey returns a key that splits a span into halves of about the same size: the start of a bucket, or any key of an ordered
// index or in a group for which isRanged returns true. It returns false if no key leaves at least an eighth on each side. size returns
// the bytes between two keys.
func splitKey(span meta.Span, size func(start, end string) int64, isRanged func(group uint32) bool) (string, bool) {
	total := size(span.Start, span.End)
	below := func(key string) int64 {
		if key <= span.Start {
			return 0
		}
		if span.End != "" && key >= span.End {
			return total
		}
		return size(span.Start, key)
	}
	key := []byte(nil)
	for len(key) < maxSplitKeyBytes && below(string(key)) < total*7/16 {
		// Find the greatest next key byte that leaves at most half of the span's data below the key.
		next := sort.Search(256, func(b int) bool { return below(string(append(key, byte(b)))) > total/2 })
		key = append(key, byte(max(next-1, 0)))
	}
	at := max(string(key), catalog.BucketStart(0, 0))
	if group, bucket := catalog.BucketOfPrefix(at); bucket < catalog.OrderedBucket && !isRanged(group) {
		at = catalog.BucketStart(group, bucket)
		if after := catalog.BucketStart(group, bucket+1); total/2-below(at) > below(after)-total/2 {
			at = after
		}
	}
	return at, below(at) > total/8 && below(at) < total*7/8 && (span.End == "" || at < span.End)
}

// isRangeSharded reports whether a group is sharded by range, so that it may be split at any key.
func (e *Engine) isRangeSharded(ctx context.Context, group uint32) (ranged bool, err error) {
	err = e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		root, err := catalog.Owner(ctx, tx, group)
		if err != nil || root == nil {
			return err
		}
		s, err := e.databaseOf(root).SchemaFor(ctx, tx)
		if sqlstate.Of(err) == sqlstate.UndefinedDatabase {
			return nil
		}
		if err != nil {
			return err
		}
		for t := range s.AllTables() {
			ranged = ranged || t.Group.ID == group && t.Group.Method == catalog.Range
		}
		return nil
	})
	return ranged, err
}
