package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/consensus"
)

// planInterval is how often the rebalancer plans while nothing changes, pollInterval how often it
// checks what a move waits for.
const (
	planInterval = time.Second
	pollInterval = 10 * time.Millisecond
	// maxSettledTime bounds the time between two plans: see isSettled.
	maxSettledTime = 10 * time.Second
	// The bounds of how often the other nodes check whether they lead the meta group now.
	minStandbyInterval, maxStandbyInterval = 100 * time.Millisecond, 200 * time.Millisecond
	// firstPollInterval is the delay before the first check after a step. It doubles up to
	// pollInterval.
	firstPollInterval = time.Millisecond
	// shardRequestTimeout bounds one request to a shard. A change that has begun continues after
	// it.
	shardRequestTimeout = 5 * time.Second
	// createReplicaTimeout is how long a node may take to create a replica before its move is given
	// up.
	createReplicaTimeout = 10 * time.Second
	// defaultCatchUpTimeout is how long a learner may make no progress before its move is given up: three times the
	// default of consensus.Options.SnapshotTimeout, because its snapshot may have to wait for others.
	defaultCatchUpTimeout = 6 * time.Minute
)

// A rebalancer runs on the node that leads the meta group. It plans moves of replicas, leaders and
// spans, and carries out all moves under way, including those that an earlier leader began.
type rebalancer struct {
	n         *Node
	mu        sync.Mutex
	running   map[uint64]context.CancelFunc   // guarded by mu; moves that this node carries out, by id
	transfers map[meta.ShardID]leaderTransfer // guarded by mu; transfers of leadership under way
	followed  map[meta.ShardID]leaderTransfer // guarded by mu; the latest transfer of each shard to its main client's node
	promoting map[meta.ShardID]bool           // guarded by mu; shards whose learners are being promoted
	observed  map[meta.ShardID]observedLeader // guarded by mu
	tables    tableWatch
	hotSpots  hotSpotFilter
	// When the loads of all nodes became known, and when a plan last used them.
	loadsKnownSince, loadsUsedAt time.Time
	// The last round has found nothing to do at this time, in the State with this Changed.
	settledAt      time.Time
	settledState   uint64
	lastUpgradeLog string        // last logged state of an upgrade
	moveEnded      chan struct{} // holds a token after a move has ended
	work           sync.WaitGroup
}

// rebalance runs a rebalancer while this node leads the meta group.
func (n *Node) rebalance() {
	r := &rebalancer{
		n: n, running: map[uint64]context.CancelFunc{}, transfers: map[meta.ShardID]leaderTransfer{}, followed: map[meta.ShardID]leaderTransfer{},
		promoting: map[meta.ShardID]bool{}, observed: map[meta.ShardID]observedLeader{}, moveEnded: make(chan struct{}, 1),
	}
	defer r.work.Wait()
	defer r.stopMoves()
	standbyInterval := min(max(minStandbyInterval, n.o.Interval), maxStandbyInterval) // so that it shares the wake-ups of the heartbeats
	standby := time.NewTimer(standbyInterval)
	defer standby.Stop()
	for n.ctx.Err() == nil {
		changed := n.view.nextChange()
		// A deposed leader does no harm: any node may take the steps of a move, once it has confirmed that the move is current.
		if !n.leadsMetaGroup() {
			r.stopMoves()
			standby.Reset(consensus.UntilPulse(standbyInterval))
			select {
			case <-changed:
			case <-standby.C:
			case <-n.ctx.Done():
			}
			continue
		}
		r.runOnce()
		pause := consensus.UntilPulse(planInterval)
		if r.tables.isPausing {
			pause = splitPause
		}
		select {
		case <-changed:
		case <-r.moveEnded:
		case <-time.After(pause):
		case <-n.ctx.Done():
		}
		sleep(n.ctx, batchDelay)
	}
}

// wake starts another round after a move or a transfer has ended.
func (r *rebalancer) wake() {
	select {
	case r.moveEnded <- struct{}{}:
	default:
	}
}

// stopMoves stops carrying out moves. Another rebalancer continues them.
func (r *rebalancer) stopMoves() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, stop := range r.running {
		stop()
	}
}

// runOnce runs one round: it resizes the meta group and the shards, makes a plan and begins its moves, continues
// all moves under way, and promotes waiting learners.
func (r *rebalancer) runOnce() {
	m, ok := r.n.metaMachine()
	if !ok {
		return
	}
	state := m.State()
	if state.Cluster == 0 || r.isSettled(state) {
		return
	}
	r.logUpgrade(state)
	r.resizeMetaGroup(state)
	r.resizeShards(state)
	r.planMoves(state)
	state = m.State()
	for _, move := range state.Moves() {
		r.startMove(move)
	}
	r.promoteLearners(state)
}

// isSettled reports whether a round would again find nothing to do, and only cost time for each shard: the cluster is as it was, and the loads
// are not due for balancing.
func (r *rebalancer) isSettled(state *meta.State) bool {
	isCurrent := state.Changed == r.settledState && time.Since(r.settledAt) < maxSettledTime && time.Since(r.loadsUsedAt) < r.n.o.LoadWindow
	return isCurrent && len(r.n.monitor.loads.shardsWithStoppedReplicas()) == 0
}

// isAtRest reports whether all nodes serve, and no replica moves or waits for its vote.
func isAtRest(state *meta.State) bool {
	isAway := func(n *meta.Node) bool { return n.Condition != meta.Live || n.Draining }
	hasLearner := func(sh *meta.Shard) bool {
		return slices.ContainsFunc(sh.Members, func(m meta.Member) bool { return m.Learner })
	}
	return len(state.Moves()) == 0 && !slices.ContainsFunc(state.Nodes(), isAway) && !slices.ContainsFunc(state.Shards(), hasLearner)
}

// metaReplicas returns how many replicas the meta group has in a cluster of that many nodes.
func metaReplicas(nodes int) int {
	switch {
	case nodes < 3:
		return 1
	case nodes < 5:
		return 3
	}
	return 5
}

// resizeMetaGroup adapts the number of replicas of the meta group to the size of the cluster.
func (r *rebalancer) resizeMetaGroup(state *meta.State) {
	nodes := 0
	for _, node := range state.Nodes() {
		if node.Condition != meta.Joining && !node.Draining { // dead nodes count, since they may come back
			nodes++
		}
	}
	sh, ok := state.Shard(meta.MetaShard)
	want := metaReplicas(nodes)
	if !ok || sh.Want == want || sh.Want > want && nodes >= sh.Want {
		return // it shrinks only if there are too few nodes
	}
	r.propose(&meta.Want{Shard: meta.MetaShard, Want: want})
}

// propose proposes a command once. If it fails, a later round proposes it again.
func (r *rebalancer) propose(c meta.Command) {
	ctx, cancel := context.WithTimeout(r.n.ctx, shardRequestTimeout)
	defer cancel()
	if _, err := r.n.Propose(ctx, c); err != nil {
		r.n.logger.Info("cluster: rebalancer: command refused", "err", err)
	}
}

// splitToMoveRatio is the rate that justifies a split over the difference between two nodes that justifies a move. By default that
// difference is about a hundredth of a processor.
const splitToMoveRatio = 40

// planMoves runs the placement planner and begins its moves and leadership transfers, and the
// removal of stopped replicas.
func (r *rebalancer) planMoves(state *meta.State) {
	p := placementOf(state)
	r.tables.addTables(r.n, state, &p)
	undercounted := map[placement.NodeID]bool{} // the nodes of the shards that the plan omits
	p.Shards = slices.DeleteFunc(p.Shards, func(at placement.Shard) bool {
		if sh, _ := state.Shard(meta.ShardID(at.ID)); mayMove(state, sh) {
			return false
		}
		for _, node := range at.Replicas {
			undercounted[node] = true
		}
		return true
	})
	due := r.addLoads(state, &p)
	r.hotSpots.apply(&p, due)
	result, err := placement.Plan(p, placement.Options{OnlyReplicas: !due, Window: r.n.o.LoadWindow, MinOps: r.n.o.SplitRate / splitToMoveRatio})
	if err != nil {
		r.n.logger.Error("cluster: rebalancer: planning failed; replicas are not moved", "err", err)
		return
	}
	r.tables.recordPlan(&p, result.Moves)
	r.settledState = 0
	if len(result.Moves)+len(p.Pending)+len(p.NewTables) == 0 && isAtRest(state) {
		r.settledState, r.settledAt = state.Changed, time.Now()
	}
	var work sync.WaitGroup
	for _, m := range r.removalsOfStoppedReplicas(state) {
		work.Go(func() { r.propose(m) })
	}
	for _, m := range result.Moves {
		if m.Kind == placement.Lead {
			if sh, ok := state.Shard(meta.ShardID(m.Shard)); ok && isVoter(sh, consensus.NodeID(m.To)) {
				r.transferLeader(m)
			}
			continue
		}
		if strings.HasPrefix(m.Why, "balance") && (r.n.reshaping.Load() || undercounted[m.To]) {
			continue // the shard is about to be split again or merged, or the target only seems to have room
		}
		kind := metaMoveKinds[m.Kind]
		work.Go(func() {
			r.propose(&meta.Begin{
				Shard: meta.ShardID(m.Shard), Kind: kind, From: consensus.NodeID(m.From), To: consensus.NodeID(m.To), Why: m.Why,
			})
		})
	}
	work.Wait()
}

// removalsOfStoppedReplicas returns moves that remove the replicas that stopped after an error. The next plan
// replaces them, perhaps on the same node.
func (r *rebalancer) removalsOfStoppedReplicas(state *meta.State) (list []*meta.Begin) {
	for _, id := range r.n.monitor.loads.shardsWithStoppedReplicas() {
		sh, ok := state.Shard(id)
		if _, moving := state.Move(id); !ok || moving || len(sh.Members) < 2 || changesSpan(state, sh) {
			continue
		}
		for _, m := range sh.Members {
			if r.n.monitor.loads.isStopped(sh.ID, m.Member) {
				list = append(list, &meta.Begin{Shard: sh.ID, Kind: meta.MoveRemove, From: m.Node, Why: "stopped after an error"})
				break
			}
		}
	}
	return list
}
