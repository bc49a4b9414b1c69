package server

import (
	"errors"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	// sweepBatch bounds the versions that one call of Sweep visits.
	sweepBatch = 1 << 12
	// maxSweepBatches bounds the batches of a replica in one round of maintenance.
	maxSweepBatches = 8
	// sparseGarbage is the number of removed versions below which a batch is sparse, as after inserts.
	sparseGarbage = sweepBatch / 64
)

// sweepPauses has the replicas that skip garbage collection, with the number of rounds left.
type sweepPauses map[meta.ShardID]int

// begin pauses a replica after sparse batches. Such replicas take turns, so that they cost a node as much as one does. Others do not
// wait for them, or large updates would outrun the collection.
func (s sweepPauses) begin(id meta.ShardID) { s[id] = len(s) + 1 }

// countDown ends a round.
func (s sweepPauses) countDown() {
	for id := range s {
		if s[id]--; s[id] < 0 {
			delete(s, id)
		}
	}
}

// collectGarbage removes some of a replica's old versions, and reports whether the sweep has ended.
func (p *Participant) collectGarbage(r *cluster.Replica, store *mvcc.Store, pauses sweepPauses) bool {
	if _, paused := pauses[r.Shard()]; paused {
		return false
	}
	total := 0
	for range maxSweepBatches {
		removed, ended, err := store.Sweep(sweepBatch, func() meta.Span { return r.Header().Span })
		if err != nil && !errors.Is(err, mvcc.ErrClosed) {
			p.o.Logger.Warn("txn: MVCC garbage collection failed", "shard", uint64(r.Shard()), "err", err)
		}
		if err != nil || ended {
			return ended
		}
		total += removed
	}
	if total < maxSweepBatches*sparseGarbage {
		pauses.begin(r.Shard())
	}
	return false
}
