package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// fourNodesAfter returns the State of a cluster of four live nodes after more commands.
func fourNodesAfter(t *testing.T, more ...meta.Command) *meta.State {
	profile := meta.Profile{Formats: meta.Range{Min: 1, Max: 1}}
	commands := []meta.Command{&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profile}}
	for id := consensus.NodeID(1); id <= 4; id++ {
		commands = append(commands,
			&meta.Join{Request: uint64(id), Profile: profile}, &meta.Start{Node: id, Epoch: 1, Address: fmt.Sprint("node", id), Profile: profile})
	}
	b := &consensus.Batch{Index: 1, Term: 1}
	for _, c := range append(commands, more...) {
		b.Commands = append(b.Commands, meta.Encode(nil, c))
	}
	m, err := meta.New(kv.Options{})
	require.NoError(t, err)
	_, err = m.Open()
	require.NoError(t, err)
	defer func() { require.NoError(t, m.Close()) }()
	require.NoError(t, m.Apply(b, make([]consensus.Result, len(b.Commands))))
	return m.State()
}

// While no balancing is due, a plan replaces a replica on a draining or dead node despite a pending leadership transfer.
// Otherwise the transfer counts as the shard's move.
func TestRepairDoesNotWaitForLeaderTransfer(t *testing.T) {
	t.Parallel()
	const id = meta.MetaShard + 1
	transfer := placement.Move{Kind: placement.Lead, Shard: placement.ShardID(id), From: 1, To: 2}
	swap := func(from placement.NodeID, why string) []placement.Move {
		return []placement.Move{{Kind: placement.Swap, Shard: transfer.Shard, From: from, To: 4, Why: why}}
	}
	for name, c := range map[string]struct {
		change meta.Command
		due    bool
		want   []placement.Move // none if the plan waits for the transfer
	}{
		"leader drains":          {change: &meta.Drain{Node: 1}, want: swap(1, "drain")},
		"follower is dead":       {change: &meta.Declare{Node: 3, Epoch: 1, Condition: meta.Dead}, want: swap(3, "dead")},
		"unrelated node drains":  {change: &meta.Drain{Node: 4}},
		"leader drains when due": {change: &meta.Drain{Node: 1}, due: true},
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			state := fourNodesAfter(t, &meta.Create{Request: 1, Want: 3, Nodes: []consensus.NodeID{1, 2, 3}}, c.change)
			n := &Node{o: Options{LoadWindow: time.Second}, monitor: &livenessMonitor{}}
			for _, node := range state.Nodes() {
				n.monitor.loads.apply(node.ID, 1, &loadFrame{number: 1})
			}
			n.monitor.loads.apply(1, 1, &loadFrame{from: 1, number: 2, changed: map[meta.ShardID]shardLoad{id: {leads: true, client: 2}}})
			r := &rebalancer{n: n, transfers: map[meta.ShardID]leaderTransfer{id: {transfer, time.Now().Add(time.Minute)}}}
			if c.due {
				r.loadsKnownSince = time.Now().Add(-n.o.LoadWindow)
			}
			p := placementOf(state)
			p.Shards = p.Shards[1:] // without the meta shard
			require.Equal(t, c.due, r.addLoads(state, &p))
			plan, err := placement.Plan(p, placement.Options{OnlyReplicas: !c.due})
			require.NoError(t, err)
			require.Equal(t, c.want, plan.Moves)
			if c.want == nil {
				require.Equal(t, []placement.Move{transfer}, p.Pending)
			} else {
				require.Zero(t, p.Shards[0].Leader)
				require.Zero(t, p.Shards[0].Near)
			}
		})
	}
}
