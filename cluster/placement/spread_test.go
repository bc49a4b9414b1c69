package placement_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// emptyCluster returns a cluster with the meta group, and a shard for all keys on random nodes.
func emptyCluster(t *testing.T, seed uint64, nodes int, locality func(int) []string) placement.State {
	s := newCluster(t, seed, nodes, 1, locality)
	s.Shards[0].ID, s.Shards[0].Load = 2, placement.Load{}
	meta := placement.Shard{ID: 1, Replicas: []placement.NodeID{1, 2, 3, 4, 5}[:min(nodes, 5)], Want: min(nodes, 5), Anchored: true}
	s.Shards = slices.Insert(s.Shards, 0, meta)
	return s
}

// splitOff splits shards of a table off the last shard.
func splitOff(s placement.State, table uint64, shards int) placement.State {
	s.Shards, s.NewTables = slices.Clone(s.Shards), []uint64{table}
	for range shards {
		sh := s.Shards[len(s.Shards)-1]
		sh.ID++
		sh.Tables = [2]uint64{table}
		s.Shards = append(s.Shards, sh)
	}
	return s
}

// spread plans without loads until no move is left. The moves end one at a time in random order, with a plan after each.
func spread(t *testing.T, s placement.State, seed uint64) (_ placement.State, all []placement.Move) {
	r, o := newRand(seed), placement.Options{OnlyReplicas: true}
	for {
		plan, err := placement.Plan(s, o)
		require.NoError(t, err)
		checkPlan(t, s, o, plan)
		pending := slices.Concat(s.Pending, plan.Moves)
		if len(pending) == 0 {
			s.NewTables = nil
			return s, all
		}
		all = append(all, plan.Moves...)
		require.Less(t, len(all), 10*len(s.Shards), "planning does not converge")
		i := r.IntN(len(pending))
		s, err = placement.Apply(s, pending[i])
		require.NoError(t, err)
		s.Pending = slices.Delete(pending, i, i+1)
	}
}

// requireSpread checks that no two nodes differ by more than one replica or leader of a table.
func requireSpread(t *testing.T, s placement.State, table uint64) {
	t.Helper()
	replicas, leaders := make([]int, len(s.Nodes)), make([]int, len(s.Nodes))
	for _, sh := range s.Shards {
		if slices.Contains(sh.Tables[:], table) {
			leaders[sh.Leader-1]++
			for _, n := range sh.Replicas {
				replicas[n-1]++
			}
		}
	}
	require.LessOrEqual(t, slices.Max(replicas)-slices.Min(replicas), 1, "replicas of table %d: %v", table, replicas)
	require.LessOrEqual(t, slices.Max(leaders)-slices.Min(leaders), 1, "leaders of table %d: %v", table, leaders)
}

// mostPeers returns the most peers that a node has through the shards of tables.
func mostPeers(s placement.State) (most int) {
	peers := map[placement.NodeID]map[placement.NodeID]bool{}
	for _, n := range s.Nodes {
		peers[n.ID] = map[placement.NodeID]bool{}
	}
	for _, sh := range s.Shards {
		for _, a := range sh.Replicas {
			for _, b := range sh.Replicas {
				if a != b && sh.Tables[0] != 0 {
					peers[a][b] = true
				}
			}
		}
	}
	for set := range maps.Values(peers) {
		most = max(most, len(set))
	}
	return most
}

func requireNoMoves(t *testing.T, s placement.State) {
	t.Helper()
	plan, err := placement.Plan(s, placement.Options{})
	require.NoError(t, err)
	require.Empty(t, plan.Moves)
}

// A table with two shards per node ends even and in cells, with hardly a copy too many. So does a second one that grows in steps, and
// whose first rows are in the last shard of the first table.
func TestNewTablesAreSpread(t *testing.T) {
	for _, c := range []struct{ nodes, zones, peers int }{{3, 1, 2}, {6, 1, 2}, {12, 1, 2}, {12, 3, 2}, {25, 1, 3}, {50, 1, 3}} {
		t.Run(fmt.Sprintf("nodes=%d/zones=%d", c.nodes, c.zones), func(t *testing.T) {
			for seed := range uint64(slowtest.Rounds(2, 8)) {
				s := emptyCluster(t, seed, c.nodes, func(node int) []string { return []string{fmt.Sprint(node * c.zones / c.nodes)} })
				s, moves := spread(t, splitOff(s, 1, 2*c.nodes), seed)
				requireSpread(t, s, 1)
				requireNoMoves(t, s)
				require.LessOrEqual(t, countCopies(moves), 6*(c.nodes-3)+4, "the meta group and the first shard may move too")

				s.Shards[len(s.Shards)-1].Tables[1] = 2
				for left := 2*c.nodes - 1 + int(seed%4); left > 0; {
					step := 1 + newRand(seed+uint64(left)).IntN(left)
					s, _ = spread(t, splitOff(s, 2, step), seed)
					left -= step
					requireNoMoves(t, s)
				}
				requireSpread(t, s, 1)
				requireSpread(t, s, 2)
				require.LessOrEqual(t, mostPeers(s), c.peers, "seed %d", seed)
			}
		})
	}
}

// A table whose parts are spread first and then split stays in cells, also in the larger ones, which need more shards than a part has.
func TestSplitPartsStayInCells(t *testing.T) {
	for _, nodes := range []int{25, 50} {
		for seed := range uint64(slowtest.Rounds(2, 8)) {
			parts := nodes / 3
			s, _ := spread(t, splitOff(emptyCluster(t, seed, nodes, nil), 1, parts), seed)
			for i := range 2*nodes - parts {
				sh := s.Shards[2+i%parts]
				sh.ID = placement.ShardID(len(s.Shards) + 1)
				s.Shards = append(s.Shards, sh)
			}
			s.NewTables = []uint64{1}
			s, moves := spread(t, s, seed)
			requireSpread(t, s, 1)
			require.LessOrEqual(t, mostPeers(s), 3, "%d nodes, seed %d", nodes, seed)
			require.LessOrEqual(t, countCopies(moves), nodes*2/3)
		}
	}
}

// Two tables that are even only together are spread once the loads are due, whatever their sizes.
func TestOldTablesAreSpread(t *testing.T) {
	s := newCluster(t, 0, 6, 0, nil)
	for i := range placement.NodeID(24) {
		first := 1 + i%2*3
		s.Shards = append(s.Shards, placement.Shard{
			ID: placement.ShardID(i + 1), Replicas: []placement.NodeID{first, first + 1, first + 2}, Leader: first + i%3,
			Tables: [2]uint64{uint64(first)}, Load: placement.Load{Bytes: 1e8},
		})
	}
	_, moves := planAndApply(t, s, placement.Options{OnlyReplicas: true})
	require.Empty(t, moves)
	s, _ = planAndApply(t, s, placement.Options{})
	requireSpread(t, s, 1)
	requireSpread(t, s, 4)
}

// A node that joins gets its share of a table, and no other node gets a replica of it.
func TestJoinCopiesOnlyItsShare(t *testing.T) {
	s, _ := spread(t, splitOff(emptyCluster(t, 0, 12, nil), 1, 24), 0)
	s.Nodes = append(s.Nodes, placement.Node{ID: 13})
	_, moves := planAndApply(t, s, placement.Options{})
	moves = slices.DeleteFunc(moves, func(m placement.Move) bool { return m.Shard <= 2 || m.Kind == placement.Lead })
	require.InDelta(t, 5, len(moves), 1, "%v", moves)
	for _, m := range moves {
		require.EqualValues(t, 13, m.To, "%v", m)
	}
}

// Busy shards leave their cell, although their table is then uneven. The plans come to rest, and spread the table again after the load.
func TestHotSpotOverridesSpread(t *testing.T) {
	s, _ := spread(t, splitOff(emptyCluster(t, 0, 12, nil), 1, 24), 0)
	for i := range s.Shards {
		if sh := &s.Shards[i]; sh.Tables[0] == 1 && sh.Leader <= 3 {
			sh.Load = placement.Load{Ops: 1000, LeaderCPU: 0.2, FollowerCPU: 0.1}
		}
	}
	s, _ = planAndApply(t, s, placement.Options{})
	busy := map[placement.NodeID]bool{}
	for i := range s.Shards {
		if sh := &s.Shards[i]; sh.Load.Ops > 0 {
			busy[sh.Leader], sh.Load = true, placement.Load{}
		}
	}
	require.Len(t, busy, 6)
	s, _ = planAndApply(t, s, placement.Options{})
	requireSpread(t, s, 1)
}

// The shards of a lightly loaded table do not make way for a busier one, such as the catalog after many logins.
func TestLightShardsStaySpread(t *testing.T) {
	s, _ := spread(t, splitOff(emptyCluster(t, 0, 12, nil), 1, 24), 0)
	for i := range s.Shards[2:] {
		s.Shards[2+i].Load.Ops = 5
	}
	s.Shards[1].Load.Ops = 200
	s, _ = planAndApply(t, s, placement.Options{MinOps: 25})
	requireSpread(t, s, 1)
}

// The node that has filled a table is the main client of all its shards, and still leads only its share.
func TestMainClientGetsOnlyItsShare(t *testing.T) {
	s := splitOff(emptyCluster(t, 0, 3, nil), 1, 6)
	for i := range s.Shards[2:] {
		s.Shards[2+i].Near = s.Shards[1].Leader
	}
	s, _ = spread(t, s, 0)
	requireSpread(t, s, 1)
	requireNoMoves(t, s)
}

// Whatever the zones, capacities and loads, plans with tables come to rest.
func TestPlansWithTablesConverge(t *testing.T) {
	for seed := range uint64(slowtest.Rounds(10, 100)) {
		r := newRand(seed)
		nodes, zoneCount := 4+r.IntN(12), 1+r.IntN(4)
		s := emptyCluster(t, seed, nodes, func(int) []string { return []string{fmt.Sprint(r.IntN(zoneCount))} })
		s.Nodes[0].Capacity = float64(1 + r.IntN(3))
		for table := range uint64(1 + r.IntN(4)) {
			s.Shards[len(s.Shards)-1].Tables[1] = (table + 1) * uint64(r.IntN(2))
			s, _ = spread(t, splitOff(s, table+1, 2+r.IntN(3*nodes)), seed)
		}
		for i := range s.Shards[1:] {
			s.Shards[1+i].Load, s.Shards[1+i].Near = lognormal(r, 20), placement.NodeID(r.IntN(nodes))
		}
		s, _ = planAndApply(t, s, placement.Options{})
		node(&s, 2).Condition = placement.Dead
		planAndApply(t, s, placement.Options{})
	}
}
