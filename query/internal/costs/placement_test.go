package costs_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// A hashed table, and then a default one that splits by size, are soon even and on few copysets. Under a load they stay where they are.
func TestNewTablesStartEven(t *testing.T) {
	slowtest.Mark(t)
	synctest.Test(t, func(t *testing.T) {
		const nodes = 12
		o := largeOptions
		o.ShardBytes = 1 << 20
		c := largeCluster{startClusterWith(t, nodes, o)}
		created := c.workDuring(func() {
			c.createAccounts()
			time.Sleep(time.Second) // the budget for the spread
		})
		c.checkLimit("hashed table: copied replicas", created.total("snapshots"), 1.5*nodes)
		hashed := c.checkSpread("hashed table", "", 2)

		c.run("create table events (id int primary key, body text)", "insert into events select i, repeat('x', 1000) from generate_series(1, 14000) i")
		time.Sleep(5 * time.Second) // the nodes look for large shards every 2 s, and report sizes as often
		c.checkSpread("default table", hashed, 2)

		work := c.workDuring(func() { c.transferFor(nodes, 25*time.Second, time.Second) })
		c.checkLimit("later changes of leader", work.total("elections"), 0)
		c.checkLimit("later moves of replicas", work.total("snapshots"), 0)
	})
}

// checkSpread checks the replicas and leaders of the shards with rows after a key, and the peers that they give a node. It returns the start
// of the last shard.
func (c largeCluster) checkSpread(name, after string, maxPeers float64) (last string) {
	c.t.Helper()
	state, err := c.nodes[0].Cluster().Latest(c.t.Context())
	require.NoError(c.t, err)
	count := len(c.nodes)
	replicas, leaders, peers := make([]float64, count), make([]float64, count), make([][]consensus.NodeID, count)
	shards := 0
	for _, sh := range state.Shards() {
		if sh.Span.Start < max(after, catalog.Prefix) {
			continue
		}
		shards++
		last = max(last, sh.Span.Start)
		for _, m := range sh.Members {
			replicas[m.Node-1]++
			if c.nodes[m.Node-1].Cluster().Host().Leader(consensus.GroupID(sh.ID)).Node == m.Node {
				leaders[m.Node-1]++
			}
			for _, other := range sh.Members {
				if other.Node != m.Node && !slices.Contains(peers[m.Node-1], other.Node) {
					peers[m.Node-1] = append(peers[m.Node-1], other.Node)
				}
			}
		}
	}
	require.Greater(c.t, shards, count, name)
	name = fmt.Sprintf("%s of %d shards", name, shards)
	c.checkLimit(name+": moves under way", float64(len(state.Moves())), 0)
	c.checkLimit(name+": difference in replicas", slices.Max(replicas)-slices.Min(replicas), 1)
	c.checkLimit(name+": difference in leaders", slices.Max(leaders)-slices.Min(leaders), 1)
	c.checkLimit(name+": most peers", float64(len(slices.MaxFunc(peers, func(a, b []consensus.NodeID) int { return len(a) - len(b) }))), maxPeers)
	return last
}
