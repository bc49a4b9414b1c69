package costs_test

import (
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/tscache"
)

// reachSteadyState brings a new cluster to the state of one that has served for a while. From then on, messages and syncs
// wait for settle. Less than a load window has passed, so the rebalancer leaves the leaders where they are.
func (c *testCluster) reachSteadyState() {
	c.placeShards()
	c.advanceLogs()
	time.Sleep(2 * time.Second) // a new leaseholder assumes that all keys were read and written in the near future
	c.hold(true)
	c.fillTimestampCaches()
}

// placeShards lets time pass until every node votes in every shard, and the first one leads them all.
func (c *testCluster) placeShards() {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		require.True(c.t, time.Now().Before(deadline), "the shards are not replicated, or have other leaders")
		state, err := c.nodes[0].Cluster().Latest(c.t.Context())
		require.NoError(c.t, err)
		if len(state.Moves()) == 0 && !slices.ContainsFunc(state.Shards(), func(s *meta.Shard) bool { return !c.place(s) }) {
			return
		}
	}
}

// place reports whether a shard is as placeShards wants it. If another node leads it, it transfers the leadership.
func (c *testCluster) place(s *meta.Shard) bool {
	if len(s.Members) < len(c.nodes) || slices.ContainsFunc(s.Members, func(m meta.Member) bool { return m.Learner }) {
		return false
	}
	first, group := c.nodes[0].Cluster(), consensus.GroupID(s.ID)
	if _, ok := first.Host().Lease(group); ok {
		return true
	}
	to, _ := s.On(first.ID())
	for _, n := range c.nodes[1:] {
		if host := n.Cluster().Host(); host.Leader(group).Node == n.Cluster().ID() {
			_ = host.Transfer(c.t.Context(), group, to.Replica) // the next round sees a failure
		}
	}
	return false
}

// advanceLogs commits to each shard until its log index is above 255. Go converts smaller integers to interfaces without an
// allocation, and Raft passes indexes to its logger.
func (c *testCluster) advanceLogs() {
	state, _ := c.nodes[0].Cluster().View()
	for _, s := range state.Shards() {
		for i := 0; i < 256 && s.ID != meta.MetaShard; i++ {
			err := c.txns.Run(c.t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Delete(s.Span.Start + "\x00unused") })
			require.NoError(c.t, err)
		}
	}
}

// fillTimestampCaches brings the timestamp caches to the state of a busy node, in which all their pages are allocated.
// Otherwise the random seed of their hash would decide whether a key costs an allocation.
//
// Statements would need seconds for that, so it finds the caches by reflection. The nodes must be at rest.
func (c *testCluster) fillTimestampCaches() {
	const keys = 400_000 // they miss one of the 16,384 pages in one of two million caches
	leaseholders := reflect.ValueOf(c.nodes[0].Participant()).Elem().FieldByName("server").Elem().FieldByName("leaseholders")
	require.NotZero(c.t, leaseholders.Len())
	for _, holder := range leaseholders.Seq2() {
		for _, name := range []string{"reads", "writes"} {
			field := holder.Elem().FieldByName(name)
			require.Equal(c.t, reflect.TypeFor[*tscache.Cache](), field.Type())
			cache := (*tscache.Cache)(field.UnsafePointer())
			longAgo := cache.Low().Next()
			for i := range keys {
				cache.Read(strconv.Itoa(i), longAgo, id.Key{})
			}
		}
	}
}

// endSchemaLeases ends the leases of the schema, which would never expire while the clock stands still. A commit at READ
// COMMITTED validates its tables since the lease began. After a write whose hash collides with that of a table in the
// timestamp cache, that costs a read until the lease ends.
func (c *testCluster) endSchemaLeases() {
	c.hold(false)
	defer c.hold(true)
	_, err := c.txns.Announce(c.t.Context(), c.nodes[0].Participant().Clock().Last())
	require.NoError(c.t, err)
}
