package server

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/clock"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/tasks"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// An idle shard has no commands that could carry closed timestamps. So each node asks the leaseholders of its idle replicas for them, by one
// request to each node, and stores them all in one file. CockroachDB's side transport pushes them several times a second. Here a leaseholder
// does that only for a shard that has follower reads. closedts_serve.go says why it is safe.

const (
	// maxCloseInterval bounds what the backup of a lone survivor must leave out.
	maxCloseInterval = 16 * time.Second
	// closeTries is how often within an interval a node asks again for a replica that has got no closed timestamp.
	closeTries = 8
	// closeTimeout bounds a request, so that a silent node does not hold back the shards of the others.
	closeTimeout = time.Second
)

// closeInterval is how often a node stores closed timestamps. They must stay above the GC thresholds of other shards, or no snapshot of a
// survivor would have all shards.
func (o *Config) closeInterval() time.Duration {
	return max(MaintenanceInterval, min(o.Retention/4, maxCloseInterval))
}

// closedSpans has the timestamps that were closed outside the logs of a node's replicas.
type closedSpans struct {
	latest atomic.Uint64 // the highest of them

	mu      sync.RWMutex
	byShard map[meta.ShardID]mvcc.ClosedSpan // guarded by mu
}

func (c *closedSpans) of(id meta.ShardID) mvcc.ClosedSpan {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byShard[id]
}

// add records a span, unless its shard has a later one.
func (c *closedSpans) add(span mvcc.ClosedSpan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.byShard[span.Shard]; span.Generation > old.Generation || (span.Generation == old.Generation && span.At > old.At) {
		c.byShard[span.Shard] = span
		clock.Raise(&c.latest, span.At)
	}
}

// keepOnly returns the spans of the sorted shards, and forgets the others.
func (c *closedSpans) keepOnly(shards []meta.ShardID) []mvcc.ClosedSpan {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byShard, func(id meta.ShardID, _ mvcc.ClosedSpan) bool {
		_, found := slices.BinarySearch(shards, id)
		return !found
	})
	return slices.AppendSeq(make([]mvcc.ClosedSpan, 0, len(c.byShard)), maps.Values(c.byShard))
}

func (c *closedSpans) highest() hlc.Timestamp { return hlc.Timestamp(c.latest.Load()) }

// ClosedTimestamp returns the timestamp up to which a replica has every write, as a version or an intent.
func (p *Participant) ClosedTimestamp(r *cluster.Replica, store *mvcc.Store) hlc.Timestamp {
	return max(store.State().Closed, mvcc.ClosedUpTo([]mvcc.ClosedSpan{p.closed.of(r.Shard())}, r.Header(), store.Applied()))
}

// loadClosedSpans reads and returns what the node has stored before a restart. For an idle cluster, only that shows the clock monitor which
// time the cluster had reached.
func (p *Participant) loadClosedSpans() []mvcc.ClosedSpan {
	engine := p.engine.Load()
	if engine == nil {
		return nil
	}
	list, err := engine.ClosedSpans()
	if err != nil {
		p.o.Logger.Warn("txn: cannot read the closed timestamps of idle shards; asking their leaseholders", "err", err)
	}
	for _, span := range list {
		p.closed.add(span)
	}
	return list
}

// closeIdleShards renews and stores the closed timestamps of idle replicas until the participant closes. stored is the content of their file.
func (p *Participant) closeIdleShards(stored []mvcc.ClosedSpan) {
	interval := p.o.closeInterval()
	pause := max(MaintenanceInterval, (interval / closeTries).Truncate(MaintenanceInterval))
	var renewed time.Time
	var placed uint64
	for isComplete, saved := false, p.closed.highest(); p.ctx.Err() == nil; tasks.Sleep(p.ctx, consensus.UntilPulse(pause)) {
		// 1. Once in an interval all are renewed. In between only those that have failed, or are new on this node.
		view, _ := p.node.Load().View()
		isDue := time.Since(renewed) > interval-pause/2
		if !isDue && isComplete && view.Placed == placed {
			continue
		}
		placed = view.Placed
		if isDue {
			renewed = time.Now()
		}
		recent := p.monitor.Wall().Add(-time.Since(renewed) - p.o.ClosedLag - pause)

		// 2. The result of a split or a merge inherits from its predecessors, whose spans are about to be replaced.
		var all, stale []meta.ShardID
		p.ForEachReplica(func(r *cluster.Replica, store *mvcc.Store) {
			if h, applied := r.Header(), store.Applied(); applied > 0 && h.Generation > p.closed.of(h.Shard).Generation {
				p.closed.add(mvcc.ClosedSpan{Shard: h.Shard, Span: h.Span, Generation: h.Generation, Index: applied, At: mvcc.ClosedUpTo(stored, h, applied)})
			}
			all = append(all, r.Shard())
			if closed := p.ClosedTimestamp(r, store); closed != 0 && closed < recent { // a shard that was never used gets no lease
				stale = append(stale, r.Shard())
			}
		})

		// 3. Without news nothing is written, as on a node whose shards are all busy.
		fetched := p.fetchClosed(stale)
		isComplete = fetched == len(stale)
		highest := p.closed.highest()
		if p.ctx.Err() != nil || (fetched == 0 && highest == saved) {
			continue
		}
		stored = p.closed.keepOnly(all)
		if err := p.engine.Load().SaveClosedSpans(stored); err == nil {
			sometimes("closed timestamps are stored")
			saved = highest
		} else if p.ctx.Err() == nil {
			p.o.Logger.Warn("txn: cannot store the closed timestamps of idle shards, so a backup of this node alone would be older; check the disk", "err", err)
		}
	}
}

// fetchClosed asks the leaseholders of some replicas to close a timestamp, and returns how many replicas have got one.
func (p *Participant) fetchClosed(shards []meta.ShardID) (fetched int) {
	n := p.node.Load()
	requests := map[consensus.NodeID]protocol.CloseRequest{}
	for _, id := range shards {
		if leader := n.Host().Leader(consensus.GroupID(id)).Node; leader != 0 {
			requests[leader] = append(requests[leader], id)
		}
	}
	ctx, cancel := context.WithTimeout(p.ctx, closeTimeout)
	defer cancel()
	leaders := slices.Sorted(maps.Keys(requests))
	counts := make([]int, len(leaders))
	p.parallel.ForEach(len(leaders), func(i int) {
		b, err := n.CallNode(ctx, leaders[i], protocol.ServiceClose, requests[leaders[i]].Encode())
		if err != nil {
			return
		}
		if reply, err := protocol.ParseCloseReply(b); err == nil {
			counts[i] = p.acceptClosed(&reply)
		}
	})
	for _, count := range counts {
		fetched += count
	}
	return fetched
}

// acceptClosed records a closed timestamp for the replicas that have reached their barriers, and returns their number. A replica that lags
// keeps its earlier one, since it may never catch up.
func (p *Participant) acceptClosed(reply *protocol.CloseReply) (accepted int) {
	for _, b := range reply.Barriers {
		r, err := p.node.Load().Replica(b.Shard)
		if err != nil {
			continue
		}
		store, ok := r.Store().(*mvcc.Store)
		if h := r.Header(); ok && h.Generation == b.Generation && store.Applied() >= b.Index {
			p.closed.add(mvcc.ClosedSpan{Shard: b.Shard, Span: h.Span, Generation: b.Generation, Index: b.Index, At: reply.At})
			accepted++
		}
	}
	return accepted
}

// serveClosed implements protocol.ServiceClosed.
func (p *Participant) serveClosed(_ context.Context, _ consensus.NodeID, request []byte) ([]byte, error) {
	closed, err := protocol.ParseCloseReply(request)
	if err == nil && p.node.Load() != nil {
		p.acceptClosed(&closed)
	}
	return nil, err
}
