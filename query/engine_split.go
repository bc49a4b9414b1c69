package query

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A shard that grows at its end, as with serial keys, is split there, so that the old shard stays full. That happens at three quarters of
// the size limit, since the writes go on meanwhile, and the old shard must not exceed the limit afterwards. Any other shard is halved at the
// limit.
//
// Without writes the splits come to rest: each follows a recount of the shard, and leaves rows on both sides.

// splitLargeShards splits each of the shards once if it is too large for a limit of bytes.
func (e *Engine) splitLargeShards(ctx context.Context, shards []txn.LedShard, bytes int64) error {
	sizes := map[meta.ShardID]int64{}
	dividesBuckets := e.runner.SupportsFormat(meta.FormatDividedBuckets)
	last := e.largeShards.Swap(nil)
	lastBytes := e.shardBytes.Swap(bytes)
	dividedBuckets := e.dividesBuckets.Swap(dividesBuckets)
	if lastBytes != bytes || dividedBuckets != dividesBuckets {
		last = nil
	}
	for _, h := range shards {
		size := h.Bytes("", "")
		if last != nil && size > bytes/2 {
			sizes[h.Shard] = (*last)[h.Shard]
		}
		if !mayNeedSplit(size, sizes[h.Shard], bytes) {
			continue
		}
		rowKeys, ok, err := h.Recount(ctx)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		size = h.Bytes("", "")
		at, err := e.sizeSplitKey(ctx, h, rowKeys, bytes, dividesBuckets)
		if err != nil {
			return err
		}
		if at == "" {
			sizes[h.Shard] = size
			continue
		}
		delete(sizes, h.Shard)
		if _, err := e.runner.Node.SplitUnpinned(ctx, at); err != nil {
			return fmt.Errorf("query: shard %d has grown to %d bytes: %w", h.Shard, size, err)
		}
	}
	e.largeShards.Store(&sizes)
	return nil
}

// mayNeedSplit reports whether a shard is worth a recount, which reads all of it. examined is the size at which it was last left whole, or 0.
func mayNeedSplit(size, examined, limit int64) bool {
	switch {
	case size <= limit/4*3:
		return false
	case examined > limit: // it could not be divided
		return size < examined-examined/8 || size > examined+examined/8
	case examined > limit/4*3 && size <= limit: // it does not grow at its end
		return false
	}
	return size > examined+examined/16
}

// sizeSplitKey returns where to split a shard that was just recounted, and "" if it is small enough for a limit or cannot be divided.
func (e *Engine) sizeSplitKey(ctx context.Context, h txn.LedShard, rowKeys []string, limit int64, dividesBuckets bool) (string, error) {
	size := h.Bytes("", "")
	if size <= limit/4*3 {
		return "", nil
	}
	// Beside a huge row, an eighth of the whole could be many times the limit.
	middle, err := e.middleKey(ctx, h, rowKeys, min(size, limit)/8, size > limit && dividesBuckets)
	if err != nil {
		return "", err
	}
	at, err := endSplitKey(h, rowKeys, middle, size)
	if at == "" && size > limit {
		at = middle
	}
	return at, err
}

// endSplitKey returns where to split a shard if the rows or the index that have its middle key grow at their end, and otherwise "".
func endSplitKey(h txn.LedShard, rowKeys []string, middle string, size int64) (string, error) {
	const indexAt = catalog.IndexPrefixBytes - 2
	if len(middle) <= catalog.IndexPrefixBytes || middle[indexAt] == 0xff { // the latter are pieces of large values, with random keys
		return "", nil
	}
	end := string(binary.BigEndian.AppendUint16([]byte(middle[:indexAt]), binary.BigEndian.Uint16([]byte(middle[indexAt:]))+1))
	if h.Span.End != "" && h.Span.End < end { // another shard has the end
		return "", nil
	}
	afterLast, err := h.InsertionPoint(middle, end)
	if afterLast == "" {
		return "", err
	}
	beyond, _ := slices.BinarySearch(rowKeys, end)
	if beyond < len(rowKeys) && h.Bytes(rowKeys[beyond], h.Span.End) > size/16 { // otherwise the keys beyond would fill each new shard
		return end, err
	}
	return afterLast[:len(afterLast)-1], err // the last row
}

// middleKey returns the key that comes closest to halving a shard and leaves leastBytes on each side, and "" if there is none. With
// dividesBuckets that may be inside a hash bucket, if no boundary between buckets will do.
func (e *Engine) middleKey(ctx context.Context, h txn.LedShard, rowKeys []string, leastBytes int64, dividesBuckets bool) (string, error) {
	if len(rowKeys) < 2 {
		return "", nil
	}
	// A row of a hashed table stands for the start and the end of its bucket.
	floors := slices.Clone(rowKeys)
	var bounds []*string
	for i := range floors {
		bounds = append(bounds, &floors[i])
	}
	if err := (splitRules{e: e}).Floor(ctx, bounds); err != nil {
		return "", err
	}
	candidates := slices.Clone(floors)
	for i, floor := range floors {
		if floor != rowKeys[i] && floor >= catalog.Prefix {
			group, bucket := catalog.BucketOfPrefix(floor)
			candidates = append(candidates, catalog.BucketStart(group, bucket+1))
		}
	}
	at := bestSplitKey(h, betweenRows(candidates, rowKeys), leastBytes)
	if at == "" && dividesBuckets {
		at = bestSplitKey(h, betweenRows(rowKeys, rowKeys), leastBytes)
	}
	return at, nil
}

// betweenRows returns the candidates that have one of the ascending rowKeys on each side. One in the catalog moves to the end of that.
func betweenRows(candidates, rowKeys []string) (keys []string) {
	for _, key := range candidates {
		key = max(key, catalog.BucketStart(0, 0))
		if rowKeys[0] < key && key <= rowKeys[len(rowKeys)-1] {
			keys = append(keys, key)
		}
	}
	return keys
}

// bestSplitKey returns the key that leaves most bytes on the smaller side, if these are more than leastBytes, and otherwise "".
func bestSplitKey(h txn.LedShard, keys []string, leastBytes int64) (best string) {
	for _, key := range keys {
		left, right := h.Bytes(h.Span.Start, key), h.Bytes(key, h.Span.End)
		// Bytes whose side is unknown count on both. If they are so many, the split may make neither shard smaller.
		if left+right > h.Bytes("", "")/2*3 {
			continue
		}
		if smaller := min(left, right); smaller > leastBytes {
			best, leastBytes = key, smaller
		}
	}
	return best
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
