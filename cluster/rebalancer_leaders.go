package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/consensus"
)

// A leaderTransfer is a transfer of leadership under way. It is not replicated: the next leader of
// the meta group plans again.
type leaderTransfer struct {
	move  placement.Move
	until time.Time // forget it then, successful or not
}

// followedWindows is for how many load windows a leader that followed its workload counts as being
// at its main client.
const followedWindows = 30

// An observedLeader is the leader that a shard had at the end of a move or a transfer. Plans prefer it to the nodes' reports, which
// may be older by a loadInterval and a heartbeat.
type observedLeader struct {
	node  placement.NodeID
	until time.Time
}

func (r *rebalancer) observeLeader(id meta.ShardID, node placement.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.observed[id] = observedLeader{node, time.Now().Add(2 * loadInterval)}
}

// observeLeaderIn records the leader that has answered with its status.
func (r *rebalancer) observeLeaderIn(st *consensus.Status) {
	for _, m := range st.Voters {
		if m.Replica == st.Replica {
			r.observeLeader(meta.ShardID(st.Group), placement.NodeID(m.Node))
		}
	}
}

// addLoads adds loads and leaders to the input of a plan, if all are known, and otherwise only the leaders of tables. Transfers under way count as done.
//
// It reports whether the plan may balance the loads, which is once per load window, and only after all were known for a
// window. Loads measured just after a move are misleading, and balancing them would cause the next move.
func (r *rebalancer) addLoads(state *meta.State, p *placement.State) (due bool) {
	now := time.Now()
	loads, window := &r.n.monitor.loads, r.n.o.LoadWindow
	isComplete := loads.isComplete(state)
	if !isComplete {
		r.loadsKnownSince = time.Time{}
	} else if r.loadsKnownSince.IsZero() {
		r.loadsKnownSince = now
	}
	due = isComplete && now.Sub(r.loadsKnownSince) >= window && now.Sub(r.loadsUsedAt) >= window
	if due {
		r.loadsUsedAt = now
	}
	loads.addTo(p, r.n.o.SplitRate)
	mustLeave := func(id placement.NodeID) bool {
		n, ok := state.Node(consensus.NodeID(id))
		return !ok || n.Draining || n.Condition == meta.Dead
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.observed, func(_ meta.ShardID, at observedLeader) bool { return now.After(at.until) })
	for i := range p.Shards {
		sh := &p.Shards[i]
		if !isComplete {
			sh.Near, sh.Load = 0, placement.Load{}
		}
		if sh.Tables != [2]uint64{} {
			if at := r.observed[meta.ShardID(sh.ID)]; slices.Contains(sh.Replicas, at.node) {
				sh.Leader = at.node
			}
		} else if !isComplete {
			sh.Leader = 0
			continue
		}
		if !due && slices.ContainsFunc(sh.Replicas, mustLeave) {
			sh.Leader, sh.Near = 0, 0 // so that its repair does not wait for a transfer, which may never succeed
			continue
		}
		if at, ok := r.followed[meta.ShardID(sh.ID)]; ok && sh.Near == 0 && at.move.To == sh.Leader && now.Before(at.until) {
			sh.Near = sh.Leader
		}
		t, ok := r.transfers[meta.ShardID(sh.ID)]
		switch {
		case !ok:
		case sh.Leader != t.move.From || now.After(t.until),
			!slices.Contains(sh.Replicas, t.move.To): // a plan that did not know the transfer has moved that replica
			delete(r.transfers, meta.ShardID(sh.ID))
		default:
			if _, moving := state.Move(meta.ShardID(sh.ID)); !moving {
				p.Pending = append(p.Pending, t.move)
			}
		}
	}
	return due
}

// transferLeader asks the leader of a shard, in the background, to transfer its leadership, and
// records the transfer for later plans. It skips the meta group and a shard with a transfer under
// way.
func (r *rebalancer) transferLeader(m placement.Move) {
	id := meta.ShardID(m.Shard)
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.transfers[id]; ok || id == meta.MetaShard {
		return
	}
	if m.Why == placement.FollowWorkload { // the new leader needs a while to find its main client
		r.followed[id] = leaderTransfer{m, time.Now().Add(followedWindows * r.n.o.LoadWindow)}
	}
	// Long enough for the new leader to be reported.
	r.transfers[id] = leaderTransfer{m, time.Now().Add(shardRequestTimeout + 2*loadInterval)}
	r.work.Go(func() {
		ctx, cancel := context.WithTimeout(r.n.ctx, shardRequestTimeout)
		defer cancel()
		// Ask the last known leader only. If another one leads, the plan is outdated.
		reply, err := r.n.requestNode(ctx, consensus.NodeID(m.From), shardRequest{Shard: id, Transfer: consensus.NodeID(m.To), Balances: true})
		if err != nil || reply.Err != "" {
			r.n.logger.Debug("cluster: leadership not transferred", "move", m.String(), "err", err, "reply", reply.Err)
			if m.Why == placement.SpreadLeaders { // a shard that was just split or moved may refuse for a moment
				sleep(r.n.ctx, 2*retryDelay)
				r.mu.Lock()
				delete(r.transfers, id)
				r.mu.Unlock()
				r.wake()
			}
			return
		}
		if reply.Status != nil { // otherwise another node led
			r.observeLeader(id, m.To)
			r.wake()
		}
		r.n.logger.Debug("cluster: leadership transferred", "move", m.String())
	})
}
