package query

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A shard that grows at its end, as with serial keys, is split there, so that the old shard stays full. That happens at three quarters of
// the size limit, since the writes go on meanwhile, and the old shard must not exceed the limit afterwards. Any other shard is halved at the
// limit.
//
// Without writes the splits come to rest: each follows a recount of the shard, and leaves rows on both sides.

// An examination is what the last look at a large shard has found.
type examination struct {
	size     int64  // 0 if there was none
	splitKey string // empty if the shard is left whole
}

// splitUntilSmall splits the shards, and then their parts. The parts spread once the splits pause, and a part that is split only
// afterwards would be copied again.
func (e *Engine) splitUntilSmall(ctx context.Context, shards []txn.LedShard, bytes int64) error {
	for {
		if err := e.splitLargeShards(ctx, shards, bytes); err != nil {
			return err
		}
		before := len(shards)
		shards = e.runner.Client.LedShards()
		if len(shards) <= before {
			return nil
		}
	}
}

// splitLargeShards splits each of the shards once if it is too large for a limit of bytes.
func (e *Engine) splitLargeShards(ctx context.Context, shards []txn.LedShard, bytes int64) error {
	last := e.largeShards.Swap(nil)
	lastBytes := e.shardBytes.Swap(bytes)
	if lastBytes != bytes {
		last = nil
	}
	large := map[meta.ShardID]examination{}
	defer e.largeShards.Store(&large)
	for _, h := range shards {
		if last != nil && h.Bytes("", "") > bytes/2 {
			large[h.Shard] = (*last)[h.Shard]
		}
	}
	var splits errgroup.Group
	splits.SetLimit(maxSizeSplits)
	isSplit := make([]bool, len(shards))
	var err error
	for i, h := range shards {
		var found examination
		if found, err = e.examineShard(ctx, h, large[h.Shard], bytes); err != nil {
			break
		}
		large[h.Shard] = found
		if found.splitKey == "" {
			continue
		}
		splits.Go(func() error {
			if _, err := e.runner.Node.SplitUnpinned(ctx, found.splitKey); err != nil {
				return fmt.Errorf("query: shard %d has grown to %d bytes: %w", h.Shard, found.size, err)
			}
			isSplit[i] = true
			return nil
		})
	}
	err = cmp.Or(splits.Wait(), err)
	for i, h := range shards {
		if isSplit[i] {
			delete(large, h.Shard)
		}
	}
	return err
}

// maxSizeSplits bounds the splits by size that a node has under way. Each mostly waits, for flushes and an election.
const maxSizeSplits = 8

// examineShard decides whether to split a shard for a limit, and where. It recounts only if neither the last examination nor the stored
// histogram settles that.
func (e *Engine) examineShard(ctx context.Context, h txn.LedShard, last examination, limit int64) (examination, error) {
	size := h.Bytes("", "")
	if last.splitKey != "" { // the split has failed
		if size == last.size {
			return last, nil
		}
		last = examination{}
	}
	if !mayNeedSplit(size, last.size, limit) {
		return last, nil
	}
	// Above the limit a histogram without a key proves nothing: a split may have left just one of its cells.
	if size <= limit {
		rowKeys, counted, ok := e.storedHistogram(h)
		if !ok { // there is time to wait for the node's own recount, which is paced
			return last, nil
		}
		if !mayNeedSplit(size, counted, limit) {
			if at, err := e.sizeSplitKey(ctx, h, rowKeys, limit); at == "" {
				return examination{size: counted}, err
			}
		}
	}
	rowKeys, ok, err := h.Recount(ctx)
	if !ok || err != nil {
		return last, err
	}
	size = h.Bytes("", "")
	at, err := e.sizeSplitKey(ctx, h, rowKeys, limit)
	if at == "" { // that says nothing about the writes during the recount
		size = countedBytes(h, rowKeys)
	}
	return examination{size, at}, err
}

// countedBytes returns the size that the recount with these row keys has found. Only the later writes can be before the first row.
func countedBytes(h txn.LedShard, rowKeys []string) int64 {
	if len(rowKeys) == 0 {
		return 0
	}
	return h.Bytes("", "") - h.Bytes("", rowKeys[0])
}

// storedHistogram returns the row keys and the bytes that a shard has from its last recount. ok is false if another one is due.
func (e *Engine) storedHistogram(h txn.LedShard) (rowKeys []string, counted int64, ok bool) {
	r, err := e.runner.Node.Replica(h.Shard)
	if err != nil { // it was removed
		return nil, 0, false
	}
	store, ok := r.Store().(*mvcc.Store)
	if !ok || store.NeedsRecount(h.Span) {
		return nil, 0, false
	}
	rowKeys = store.RowKeys()
	return rowKeys, countedBytes(h, rowKeys), true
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

// sizeSplitKey returns where to split a shard with these row keys, and "" if it is small enough for a limit or cannot be divided.
func (e *Engine) sizeSplitKey(ctx context.Context, h txn.LedShard, rowKeys []string, limit int64) (string, error) {
	size := h.Bytes("", "")
	if size <= limit/4*3 {
		return "", nil
	}
	// Beside a huge row, an eighth of the whole could be many times the limit.
	middle, err := e.middleKey(ctx, h, rowKeys, min(size, limit)/8, size > limit)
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
