package placement_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// With 1,000 shards of lognormal load on up to 50 nodes, no node exceeds its share of replicas and leaders
// by more than 5 %, nor that of other loads by more than 10 %. After each of the usual changes this takes
// at most 1.2 times the copies of the lower bound.
func TestBalanceWithFewCopies(t *testing.T) {
	seeds := uint64(1)
	if harness.CurrentMode() == harness.ModeStandard {
		seeds = 4
	}
	for _, n := range []int{5, 20, 50}[:slowtest.Rounds(2, 3)] {
		for seed := range seeds {
			born := newCluster(t, seed, n, 1000, nil)
			even, _ := planAndApply(t, born, placement.Options{})
			requireEven(t, even, "%d nodes, seed %d", n, seed)
			for _, c := range changes {
				s := c.change(even)
				least, err := placement.LowerBound(s, 0.05)
				require.NoError(t, err)
				after, moves := planAndApply(t, s, placement.Options{})
				requireEven(t, after, "%d nodes, seed %d, %s", n, seed, c.name)
				most := 1.2 * float64(least)
				if least == 0 { // the bound only counts replicas, while loads need some copies: 60 of 3,000
					most = 60
				}
				require.LessOrEqual(t, float64(countCopies(moves)), most, "%d nodes, seed %d, %s: %d at least", n, seed, c.name, least)
			}
		}
	}
}

func requireEven(t *testing.T, s placement.State, msg string, args ...any) {
	t.Helper()
	e, err := placement.Measure(s)
	require.NoError(t, err)
	args = append([]any{msg}, args...)
	require.LessOrEqual(t, e.Replicas, 0.0501, args...)
	require.LessOrEqual(t, e.Leaders, 0.0501, args...)
	for _, load := range []float64{e.Ops, e.CPU, e.Bytes} {
		require.LessOrEqual(t, load, 0.1, args...)
	}
}

// A balanced cluster needs no moves, even if its loads fluctuate a little.
func TestNoMovesWithinTolerance(t *testing.T) {
	s, _ := planAndApply(t, newCluster(t, 1, 20, 1000, nil), placement.Options{Settle: 0.2})
	r := newRand(7)
	for range 20 {
		s.Shards = slices.Clone(s.Shards)
		for i := range s.Shards {
			l := &s.Shards[i].Load
			for _, v := range []*float64{&l.Ops, &l.LeaderCPU, &l.FollowerCPU, &l.Bytes} {
				*v *= 0.99 + 0.02*r.Float64()
			}
		}
		plan, err := placement.Plan(s, placement.Options{})
		require.NoError(t, err)
		require.Empty(t, plan.Moves)
	}
}

// Balance leaves the leaders of anchored shards where they are, even if a node has too many.
func TestAnchoredLeadersStay(t *testing.T) {
	for _, anchored := range []bool{false, true} {
		s := placement.State{Nodes: []placement.Node{{ID: 1}, {ID: 2}}}
		for id := range placement.ShardID(20) {
			s.Shards = append(s.Shards, placement.Shard{ID: id + 1, Replicas: []placement.NodeID{1}, Leader: 1, Want: 1, Anchored: anchored})
		}
		plan, err := placement.Plan(s, placement.Options{})
		require.NoError(t, err)
		require.Equal(t, anchored, len(plan.Moves) == 0)
	}
}

// A node with twice the capacity gets twice as many replicas.
func TestCapacity(t *testing.T) {
	s := newCluster(t, 1, 10, 1000, nil)
	node(&s, 4).Capacity = 2
	s, _ = planAndApply(t, s, placement.Options{})
	for id, n := range countReplicas(s) {
		fair := 3000.0 / 11
		if id == 4 {
			fair *= 2
		}
		require.InEpsilon(t, fair, n, 0.051, "node %d", id)
	}
}

// If all nodes lead the right number of shards but one leads the busy ones, nodes exchange leaders.
func TestLeaderExchange(t *testing.T) {
	s := placement.State{Nodes: []placement.Node{{ID: 1}, {ID: 2}}}
	for i := range 20 {
		sh := placement.Shard{ID: placement.ShardID(i + 1), Replicas: []placement.NodeID{1, 2}, Leader: 1, Want: 2}
		if sh.Load.Ops = 30; i >= 10 {
			sh.Leader, sh.Load.Ops = 2, 10
		}
		s.Shards = append(s.Shards, sh)
	}
	s, moves := planAndApply(t, s, placement.Options{})
	require.Zero(t, countCopies(moves))
	e, err := placement.Measure(s)
	require.NoError(t, err)
	require.LessOrEqual(t, e.Ops, 0.1, "%v", moves)
	require.LessOrEqual(t, e.Leaders, 0.1001, "one of ten")
}

// A plan respects PerNode and MaxMoves, and the next one continues it.
func TestPlanLimits(t *testing.T) {
	s := newCluster(t, 2, 20, 500, nil)
	node(&s, 5).Condition = placement.Dead
	o := placement.Options{PerNode: 1, MaxMoves: 3}
	r, err := placement.Plan(s, o)
	require.NoError(t, err)
	require.Len(t, r.Moves, 3)
	// Pending moves count towards the limits, and their shards are not moved again.
	s.Pending = r.Moves
	busy := map[placement.NodeID]bool{}
	for _, m := range s.Pending {
		busy[m.To] = true
	}
	o.MaxMoves = 0
	more, err := placement.Plan(s, o)
	require.NoError(t, err)
	require.NotEmpty(t, more.Moves)
	checkPlan(t, s, o, more)
	for _, m := range more.Moves {
		if m.Kind == placement.Swap {
			require.False(t, busy[m.To], "%v: its node is at its limit", m)
		}
	}
	require.NotEmpty(t, more.Short, "more shards to repair than the nodes may copy at once")
	o.PerNode = 4
	even, _ := planAndApply(t, s, o)
	require.NotContains(t, countReplicas(even), placement.NodeID(5))
}

// The lower bound is 0 for a balanced cluster, the replicas of a node that must become empty, and the
// share of a node that joins.
func TestLowerBound(t *testing.T) {
	s, _ := planAndApply(t, newCluster(t, 3, 10, 300, nil), placement.Options{}) // 90 replicas a node
	bound := func(s placement.State) int {
		n, err := placement.LowerBound(s, 0.05)
		require.NoError(t, err)
		return n
	}
	require.Zero(t, bound(s))
	has := countReplicas(s)[3]
	for _, c := range []placement.Condition{placement.Draining, placement.Dead} {
		gone := s
		node(&gone, 3).Condition = c
		require.Equal(t, has, bound(gone))
	}
	joined := s
	joined.Nodes = append(slices.Clone(s.Nodes), placement.Node{ID: 11})
	require.Equal(t, 78, bound(joined), "900/11 = 81.8, less 5 %")
	_, err := placement.LowerBound(s, 2)
	require.ErrorContains(t, err, "count of 2")
}

// A shard that causes most of the load is as unbalanced on any node, so its replicas do not move. Only its
// leader moves to the main client's node, and stays there.
func TestDominantShardStays(t *testing.T) {
	for near := range placement.NodeID(3) { // no main client, the leader's node, another node
		r := newRand(uint64(near))
		s := placement.State{Shards: []placement.Shard{{ID: 1, Replicas: []placement.NodeID{1, 2, 3}, Leader: 1, Near: near}}}
		for i := range placement.NodeID(5) {
			s.Nodes = append(s.Nodes, placement.Node{ID: i + 1})
			s.Shards = append(s.Shards, placement.Shard{ID: placement.ShardID(i + 2), Replicas: []placement.NodeID{i + 1}, Leader: i + 1, Want: 1})
		}
		var moves []placement.Move
		for range 50 {
			for i := range s.Shards {
				of := 1.0
				if i == 0 {
					of = 100
				}
				loud := func(v float64) float64 { return of * v * (0.9 + 0.2*r.Float64()) }
				s.Shards[i].Load = placement.Load{Ops: loud(100), LeaderCPU: loud(0.01), FollowerCPU: loud(0.003), Bytes: loud(1 << 20)}
			}
			plan, err := placement.Plan(s, placement.Options{})
			require.NoError(t, err)
			moves = append(moves, plan.Moves...)
			s, err = placement.Apply(s, plan.Moves...)
			require.NoError(t, err)
		}
		require.LessOrEqual(t, len(moves), 8, "%v", moves)
		moves = slices.DeleteFunc(moves, func(m placement.Move) bool { return m.Shard != 1 })
		if near == 2 {
			require.Len(t, moves, 1, "%v", moves)
			require.Equal(t, near, s.Shards[0].Leader)
		} else {
			require.Empty(t, moves)
		}
	}
}

// With one busy shard for each node, which is what a split by load leaves, the measurements of each window differ. The
// planner spreads the leaders, and then leaves the cluster alone.
func TestFewNoisyShardsSettle(t *testing.T) {
	for seed := range uint64(20) {
		r := newRand(seed)
		var s placement.State
		for i := range placement.NodeID(6) {
			s.Nodes = append(s.Nodes, placement.Node{ID: i + 1})
			s.Shards = append(s.Shards, placement.Shard{ID: placement.ShardID(i + 1), Replicas: []placement.NodeID{1, 2, 3}, Leader: 1})
		}
		var late []placement.Move
		for window := range 60 {
			s.Shards = slices.Clone(s.Shards)
			for i := range s.Shards {
				size := 1.0
				if i == 0 {
					size = 1.6
				}
				noisy := func(v, by float64) float64 { return size * v * (1 + by*(2*r.Float64()-1)) }
				s.Shards[i].Load = placement.Load{Ops: noisy(400, 0.1), LeaderCPU: noisy(0.02, 0.25), FollowerCPU: noisy(0.01, 0.25), Bytes: 20 << 20}
			}
			plan, err := placement.Plan(s, placement.Options{})
			require.NoError(t, err)
			s, err = placement.Apply(s, plan.Moves...)
			require.NoError(t, err)
			if window >= 10 {
				late = append(late, plan.Moves...)
			}
		}
		require.LessOrEqual(t, len(late), 2, "seed %d: %v", seed, late)
		e, err := placement.Measure(s)
		require.NoError(t, err)
		require.Zero(t, e.Leaders, "seed %d", seed)
	}
}

// A plan for replicas only fills a new node, but makes no move for a load.
func TestOnlyReplicas(t *testing.T) {
	s, _ := planAndApply(t, newCluster(t, 1, 5, 100, nil), placement.Options{})
	s.Shards = slices.Clone(s.Shards)
	for i := range s.Shards {
		if sh := &s.Shards[i]; sh.Leader == 1 {
			sh.Load.Ops, sh.Near = 3*sh.Load.Ops, sh.Replicas[1]
		}
	}
	_, moves := planAndApply(t, s, placement.Options{})
	require.NotEmpty(t, moves)
	_, moves = planAndApply(t, s, placement.Options{OnlyReplicas: true})
	require.Empty(t, moves)

	s.Nodes = append(slices.Clone(s.Nodes), placement.Node{ID: 6})
	s, moves = planAndApply(t, s, placement.Options{OnlyReplicas: true})
	require.Equal(t, len(moves), countCopies(moves))
	require.InDelta(t, 50, countReplicas(s)[6], 5)
}
