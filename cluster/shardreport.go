package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/consensus"
)

// A reportQueue holds the shards whose span and members have to be reported to the meta group.
type reportQueue struct {
	mu      sync.Mutex
	pending map[consensus.GroupID]bool // guarded by mu
	wake    chan struct{}
}

func (r *reportQueue) init() {
	r.pending, r.wake = map[consensus.GroupID]bool{}, make(chan struct{}, 1)
}

// add queues a report about a group, and wakes the sender. Reports about the same group are merged.
func (r *reportQueue) add(g consensus.GroupID) {
	r.mu.Lock()
	r.pending[g] = true
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// drain removes and returns all queued groups.
func (r *reportQueue) drain() []consensus.GroupID {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []consensus.GroupID
	for g := range r.pending {
		list = append(list, g)
	}
	clear(r.pending)
	return list
}

// handleHostEvent queues the report of a shard whose replica here has become a ready leader. It
// runs on a worker and must not block.
func (n *Node) handleHostEvent(e consensus.Event) {
	if e.Kind == consensus.EventReady {
		n.reportQueue.add(e.Group)
	}
}

// sendReports reports the shards that this node leads to the meta group, after it becomes their
// leader and after each change. It takes them from the reportQueue, queues failed reports again after retryDelay, and runs
// until the node stops.
func (n *Node) sendReports() {
	for n.ctx.Err() == nil {
		wait(n.ctx, n.reportQueue.wake, consensus.UntilPulse(reportInterval))
		var work sync.WaitGroup
		for _, g := range n.reportQueue.drain() {
			work.Go(func() {
				if err := n.reportShard(g); err != nil && n.ctx.Err() == nil {
					n.logger.Debug("cluster: shard not reported; retrying", "group", uint64(g), "err", err)
					time.AfterFunc(retryDelay, func() { n.reportQueue.add(g) })
				}
			})
		}
		work.Wait()
	}
}

// reportShard reports a shard's members and span to the meta group, if this node leads the shard
// and the State is outdated. It first gives a new shard its span.
func (n *Node) reportShard(g consensus.GroupID) error {
	h, err := n.ensureShardSpan(g)
	if err != nil {
		return err
	}
	st, err := n.host.Status(g)
	if err != nil || st.Role != "leader" {
		return nil //nolint:nilerr // there is no replica, or another node reports the shard
	}
	if st.Joint {
		return errJoint
	}
	sh, ok := n.view.state.Load().Shard(meta.ShardID(g))
	if ok && sh.Version >= st.ConfigIndex && (h == nil || sh.Generation >= h.Generation) {
		return nil
	}
	_, err = n.Propose(n.ctx, newReport(shardReply{Status: &st, Header: h}))
	var refused *meta.RefusedError
	if errors.As(err, &refused) && !errors.Is(err, meta.ErrNoShard) { // ErrNoShard: the shard will be recorded soon
		n.logger.Error("cluster: the meta group refused the report of a shard: its record is outdated", "group", uint64(g), "err", err)
		return nil
	}
	return err
}

var errJoint = errors.New("joint configuration")

// ensureShardSpan returns the header of this node's replica of a shard. If the replica leads a new
// shard without a span, it first proposes the span that the meta group has recorded. The meta group
// has no header.
func (n *Node) ensureShardSpan(g consensus.GroupID) (*shard.Header, error) {
	if g == metaGroup {
		return nil, nil
	}
	r, err := n.Replica(meta.ShardID(g))
	if err != nil {
		return nil, err
	}
	h := r.Header()
	if h.Generation > 0 || !r.Leads() {
		return h, nil
	}
	sh, ok := n.view.state.Load().Shard(meta.ShardID(g))
	if !ok || sh.Generation > 0 {
		return nil, fmt.Errorf("cluster: new shard %d has no span, and the meta group has %v", g, sh)
	}
	ctx, cancel := context.WithTimeout(n.ctx, shardRequestTimeout)
	defer cancel()
	return n.proposeControl(ctx, g, &shard.Control{Kind: shard.Begin, Span: sh.Span})
}

// newReport converts the status of a shard's leader to a report. The version is the index of the
// membership's log entry, which orders the reports of successive leaders.
func newReport(reply shardReply) *meta.Report {
	st := reply.Status
	r := &meta.Report{Shard: meta.ShardID(st.Group), Version: st.ConfigIndex}
	if h := reply.Header; h != nil { // nil for the meta group
		r.Generation, r.Span = h.Generation, h.Span
	}
	for _, m := range st.Voters {
		r.Members = append(r.Members, meta.Member{Member: m})
	}
	for _, m := range st.Learners {
		r.Members = append(r.Members, meta.Member{Member: m, Learner: true})
	}
	return r
}
