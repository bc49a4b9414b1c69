package runner

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// EnsureShards creates shards for the catalog, and for all tables if they share one.
func (r *Runner) EnsureShards(ctx context.Context) error {
	now, _ := r.Node.View()
	if now.Placed != 0 && r.covered.Load() == now.Placed { // 0: the node has no view of its cluster yet
		return nil
	}
	span := meta.Span{Start: catalog.Home, End: catalog.Prefix}
	if r.Buckets == 0 {
		span.End = ""
	}
	err := r.CreateShards(ctx, span)
	if now, _ = r.Node.View(); err == nil && len(r.uncoveredSpans(span)) == 0 {
		r.covered.Store(now.Placed)
	}
	return err
}

// CreateShards creates shards for the parts of a span that have none.
func (r *Runner) CreateShards(ctx context.Context, span meta.Span) error {
	for retry := true; retry; {
		retry = false
		for _, m := range r.uncoveredSpans(span) {
			_, err := r.Node.CreateShard(ctx, cluster.ShardSpec{Span: m})
			if errors.Is(err, meta.ErrOverlap) { // another node has created one meanwhile, perhaps for a part of the span
				retry = true
				_, err = r.Node.Await(ctx, func(s *meta.State) bool { return len(s.In(m)) > 0 })
			}
			if err != nil {
				return fmt.Errorf("query: a shard for [%q, %q): %w", m.Start, m.End, err)
			}
		}
	}
	return nil
}

// uncoveredSpans returns the parts of a span without a shard, as far as this node knows.
func (r *Runner) uncoveredSpans(span meta.Span) (list []meta.Span) {
	splitKey := span.Start
	for _, r := range r.Node.Parts(span) {
		if r.Span.Start > splitKey {
			list = append(list, meta.Span{Start: splitKey, End: r.Span.Start})
		}
		splitKey = r.Span.End
		if splitKey == "" {
			break
		}
	}
	if splitKey != "" && (splitKey < span.End || span.End == "") {
		list = append(list, meta.Span{Start: splitKey, End: span.End})
	}
	return list
}

// CreateGroupShards makes sure that shards cover a table group: with perBucket, one for each bucket. Then it
// continues after ctx has ended, because other statements that write to the group wait for the shards.
func (r *Runner) CreateGroupShards(ctx context.Context, g catalog.Group, perBucket bool) error {
	span := spanOf(g)
	if len(r.uncoveredSpans(span)) == 0 && (!perBucket || r.IsSplit(g)) {
		return nil
	}
	if !perBucket {
		return errors.Join(r.EnsureShards(ctx), r.CreateShards(ctx, span))
	}
	err := r.splitAtBuckets(ctx, g)
	if err == nil || ctx.Err() == nil {
		return err
	}
	rest, cancel := WithUndoTimeout(ctx)
	defer cancel()
	return r.splitAtBuckets(rest, g)
}

// IsSplit reports whether each bucket of a group has its own shard, as far as this node knows.
func (r *Runner) IsSplit(g catalog.Group) bool {
	for i := range g.Buckets {
		start := catalog.BucketStart(g.ID, i)
		if shard, ok := r.Node.Locate(start); !ok || shard.Span.Start != start {
			return false
		}
	}
	return true
}

// DividedGroups returns catalog.AllStatistics.Divided, as far as this node knows.
func (r *Runner) DividedGroups() (divided map[uint32][]uint32) {
	view, _ := r.Node.View()
	for _, shard := range view.In(meta.Span{Start: catalog.Prefix, End: string(catalog.Prefix[0] + 1)}) {
		start := shard.Span.Start
		group, bucket := catalog.BucketOfPrefix(max(start, catalog.Prefix))
		inBucket, ok := strings.CutPrefix(start, catalog.BucketStart(group, bucket))
		if !ok || inBucket == "" || bucket >= catalog.OrderedBucket {
			continue
		}
		if divided == nil {
			divided = map[uint32][]uint32{}
		}
		table := binary.BigEndian.Uint32([]byte(inBucket + "\x00\x00\x00"))
		if i, known := slices.BinarySearch(divided[group], table); !known {
			divided[group] = slices.Insert(divided[group], i, table)
		}
	}
	return divided
}

// spanOf returns the span of all keys of a group.
func spanOf(g catalog.Group) meta.Span {
	return meta.Span{Start: catalog.BucketStart(g.ID, 0), End: catalog.BucketStart(g.ID+1, 0)}
}

// splitAtBuckets splits the shards of a group at its buckets.
func (r *Runner) splitAtBuckets(ctx context.Context, g catalog.Group) error {
	if err := r.CreateShards(ctx, spanOf(g)); err != nil {
		return err
	}
	// 1. Make one part for each copyset, and let the rebalancer move these. That copies fewer replicas than moving each bucket.
	view, _ := r.Node.View()
	if whole := view.In(spanOf(g)); r.Maintained && len(whole) == 1 {
		if parts := view.NodeCount() / max(whole[0].Want, 1); parts > 1 && parts <= g.Buckets/2 {
			if err := r.splitAtRange(ctx, g, parts, 0, parts); err != nil {
				return err
			}
			r.awaitSpread(ctx, g)
		}
	}
	// 2. Split the parts where they are.
	return r.splitAtRange(ctx, g, g.Buckets, 0, g.Buckets)
}

// The rebalancer cannot always spread a group, so awaitSpread gives up after maxSpreadPause without a move, and after maxSpreadTime.
const maxSpreadPause, maxSpreadTime = time.Second, 10 * time.Second

// maxMoveGap is how long awaitSpread waits for a further move of a group that is even: a shard may lack the last one to its copyset.
const maxMoveGap = 200 * time.Millisecond

// awaitSpread waits until no shard of a group moves, and no node has replicas of two.
func (r *Runner) awaitSpread(ctx context.Context, g catalog.Group) {
	ctx, cancel := context.WithTimeout(ctx, maxSpreadTime)
	defer cancel()
	for hasChanged := true; ctx.Err() == nil; {
		view, _ := r.Node.View()
		isMoving, overlaps, hasReplica := false, false, map[txn.NodeID]bool{}
		for _, shard := range view.In(spanOf(g)) {
			_, moves := view.Move(shard.ID)
			isMoving = isMoving || moves
			for _, m := range shard.Members {
				overlaps = overlaps || hasReplica[m.Node]
				hasReplica[m.Node] = true
			}
		}
		if !isMoving && !hasChanged {
			return
		}
		patience := maxSpreadPause
		if !isMoving && !overlaps {
			patience = maxMoveGap
		}
		pause, endPause := context.WithTimeout(ctx, patience)
		_, err := r.Node.Await(pause, func(s *meta.State) bool { return !s.IsPlacedAlike(view, spanOf(g)) }) // other shards may move for hours
		endPause()
		if errors.Is(err, txn.ErrClosed) {
			return
		}
		hasChanged = err == nil
	}
}

// maxConcurrentSplits bounds the splits of one group that are under way. Each wakes at every change of the cluster's state.
const maxConcurrentSplits = 16

// splitAtRange divides a group into equal parts, and splits at the parts from first to before end. A shard takes one split at a time, so it
// bisects: the halves are different shards, and proceed concurrently.
func (r *Runner) splitAtRange(ctx context.Context, g catalog.Group, parts, first, end int) error {
	if first == end {
		return nil
	}
	middle := (first + end) / 2
	bucket := middle * g.Buckets / parts
	if _, err := r.Node.SplitUnpinned(ctx, catalog.BucketStart(g.ID, bucket)); err != nil {
		return fmt.Errorf("query: a shard for bucket %d of group %d: %w", bucket, g.ID, err)
	}
	if end-first <= parts/maxConcurrentSplits {
		if err := r.splitAtRange(ctx, g, parts, first, middle); err != nil {
			return err
		}
		return r.splitAtRange(ctx, g, parts, middle+1, end)
	}
	lower := make(chan error, 1)
	go func() { lower <- r.splitAtRange(ctx, g, parts, first, middle) }()
	upper := r.splitAtRange(ctx, g, parts, middle+1, end)
	return cmp.Or(<-lower, upper)
}

// BucketsLockKey returns the key that a transaction locks while the buckets of a group are those of a table that only it sees.
func BucketsLockKey(group uint32) string { return fmt.Sprintf("%sC/buckets/%08x", catalog.Home, group) }
