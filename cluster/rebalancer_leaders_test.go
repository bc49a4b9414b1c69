package cluster_test

import (
	"cmp"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Leaders are spread over the nodes.
func TestLeadersAreBalanced(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, fastLoadReports)
		ids := createShards(t, l, 9)
		await(t, l, "all replicas", isStable)
		first := l.Node(1)
		for _, id := range ids { // move all leaders to the first node, as after a restart of the others
			require.Eventually(t, func() bool {
				for _, n := range l.Nodes() {
					if r, err := n.Replica(id); err == nil && r.Leads() {
						st, err := n.Host().Status(consensus.GroupID(id))
						if err != nil {
							return false
						}
						for _, m := range st.Voters {
							if m.Node == first.ID() && n != first {
								_ = n.Host().Transfer(within(t, time.Second), consensus.GroupID(id), m.Replica)
							}
						}
						return true
					}
				}
				return false
			}, 20*time.Second, time.Millisecond)
		}
		require.Eventually(t, func() bool {
			count := countLeaders(l, ids)
			return len(count) == 3 && max(count[1], count[2], count[3]) <= 4
		}, 30*time.Second, 10*time.Millisecond, "leaders %v", countLeaders(l, ids))
	})
}

// Two busy shards with the same leader's node are separated, even if all nodes lead the same number
// of shards.
func TestBusyShardsAreSeparated(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withLoadLinks(fastLoadReports))
		ids := createShards(t, l, 6)
		await(t, l, "all replicas", isStable)
		// Choose two shards with the same leader's node.
		var busy []meta.ShardID
		require.Eventually(t, func() bool {
			for _, n := range l.Nodes() {
				var list []meta.ShardID
				for _, id := range ids {
					if r, err := n.Replica(id); err == nil && r.Leads() {
						list = append(list, id)
					}
				}
				if len(list) >= 2 {
					busy = list[:2]
					return true
				}
			}
			return false
		}, 20*time.Second, time.Millisecond)
		ctx, stop := context.WithCancel(t.Context())
		var work sync.WaitGroup
		defer func() { stop(); work.Wait() }()
		for _, id := range busy {
			s, _ := l.Node(1).View()
			sh, _ := s.Shard(id)
			key := cmp.Or(sh.Span.Start, "000000") + "x"
			for range 8 {
				work.Go(func() {
					for ctx.Err() == nil {
						_, _ = l.Node(1).Call(ctx, "do", key, kv.EncodePut(nil, []byte(key), []byte("v")))
					}
				})
			}
		}
		require.Eventually(t, func() bool {
			a, b := leaderID(l, busy[0]), leaderID(l, busy[1])
			return a != 0 && b != 0 && a != b
		}, 30*time.Second, 10*time.Millisecond, "both shards keep the same leader")
	})
}

// A leader moves to the node of its main client.
func TestLeaderFollowsWorkload(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l := newCluster(t, 3, withLoadLinks(fastLoadReports))
		id := createShards(t, l, 1)[0]
		await(t, l, "all replicas", isStable)
		require.Eventually(t, func() bool { return leaderID(l, id) != 0 }, 20*time.Second, time.Millisecond)
		var client *cluster.Node
		for _, n := range l.Nodes() {
			if n.ID() != leaderID(l, id) && n.ID() != 1 { // node 1 leads the meta group
				client = n
			}
		}
		require.Eventually(t, func() bool {
			for range 200 {
				_, _ = client.Call(within(t, time.Second), "do", "x", kv.EncodePut(nil, []byte("x"), []byte("v")))
			}
			return leaderID(l, id) == client.ID()
		}, 30*time.Second, time.Millisecond)
	})
}
