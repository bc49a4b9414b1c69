package server

import (
	"errors"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	// SweepBatch bounds the versions that one call of Sweep visits.
	SweepBatch = 1 << 12
	// maxSweepBatches bounds the batches of a replica in one round of maintenance. There is more than one while much of them is
	// garbage, or large updates would outrun the collection.
	maxSweepBatches = 8
	// After a batch with less than SparseGarbage versions to remove, a replica skips at least sweepPause rounds. A pass over a shard
	// of fullShardBytes then takes about as long as versions are retained by default.
	SparseGarbage, sweepPause, fullShardBytes = SweepBatch / 64, 3, 256 << 20
)

// sweepPauses has the replicas that skip garbage collection, with the number of rounds left.
type sweepPauses map[meta.ShardID]int

// begin pauses a replica of the given size after a sparse batch. Small replicas take turns, so that the cost of their passes follows the
// bytes of a node and not its number of shards. No pass takes longer for that than one over a full shard.
func (s sweepPauses) begin(id meta.ShardID, bytes int64) {
	turns := min(int64(len(s)+1), max(1, fullShardBytes/max(bytes, 1)))
	s[id] = int(turns)*(sweepPause+1) - 1
}

// countDown ends a round.
func (s sweepPauses) countDown() {
	for id := range s {
		if s[id]--; s[id] < 0 {
			delete(s, id)
		}
	}
}

// collectGarbage removes some of a replica's old versions.
func (p *Participant) collectGarbage(r *cluster.Replica, store *mvcc.Store, pauses sweepPauses) {
	if _, paused := pauses[r.Shard()]; paused {
		return
	}
	for range maxSweepBatches {
		removed, ended, err := store.Sweep(SweepBatch, func() meta.Span { return r.Header().Span })
		if err != nil && !errors.Is(err, mvcc.ErrClosed) {
			p.o.Logger.Warn("txn: MVCC garbage collection failed", "shard", uint64(r.Shard()), "err", err)
		}
		if !ended && removed < SparseGarbage {
			pauses.begin(r.Shard(), store.SizeBytes())
		}
		if err != nil || ended || removed < SweepBatch/4 {
			return
		}
	}
}
