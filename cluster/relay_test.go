package cluster_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// If only the link between a node and a shard's leader fails, in either direction, their calls go through the third node.
// When the leader crashes, calls to it are refused again.
func TestCallsAreRelayedAroundBrokenLink(t *testing.T) {
	t.Parallel()
	for name, cuts := range map[string][][2]consensus.NodeID{"both": {{2, 3}, {3, 2}}, "requests": {{2, 3}}, "replies": {{3, 2}}} {
		virtualtime.Run(t, name, func(t *testing.T) {
			l := newNumberedCluster(t, 3, func(i int, o *cluster.Options) {
				neverDead(i, o)
				o.NodeServices = map[string]cluster.NodeHandler{"echo": handleEcho}
			})
			id, caller := createSingleShard(t, l), l.Node(2)
			moveLeader(t, l, meta.MetaShard, l.Node(1))
			moveLeader(t, l, id, l.Node(3))
			echo := func(text string) (string, error) {
				b, err := caller.CallNode(within(t, time.Second), 3, "echo", []byte(text))
				return string(b), err
			}
			for _, c := range cuts {
				l.Network().Cut(c[0], c[1])
			}
			require.Eventually(t, func() bool {
				answer, _ := echo("x")
				return answer == "2: x" // the handler sees the caller, not the relay
			}, 10*time.Second, 100*time.Millisecond)
			_, err := echo("")
			require.ErrorContains(t, err, "nothing to echo")
			_, late, silent := caller.Silence(3)
			require.False(t, late || silent)
			require.NoError(t, write(within(t, 10*time.Second), caller, "k", "v"))
			require.EqualValues(t, 3, leaderID(l, id))

			l.Crash(3)
			require.Eventually(t, func() bool {
				_, err := echo("x")
				var refused *cluster.SilentError
				_, _, silent := caller.Silence(3)
				return silent && errors.As(err, &refused)
			}, 10*time.Second, 100*time.Millisecond)
		})
	}
}

// A node that cannot reach the leader of the meta group gets the changes from another node, although that keeps naming the leader.
func TestViewFollowsAroundBrokenLink(t *testing.T) {
	t.Parallel()
	for _, cut := range [][2]consensus.NodeID{{1, 3}, {3, 1}} {
		virtualtime.Run(t, fmt.Sprint(cut), func(t *testing.T) {
			l := newNumberedCluster(t, 3, neverDead)
			await(t, l, "all replicas", isStable)
			moveLeader(t, l, meta.MetaShard, l.Node(1))
			l.Network().Cut(cut[0], cut[1])
			for id := consensus.NodeID(10); id < 20; id++ {
				ctx, n := within(t, 5*time.Second), l.Node(3)
				join := &meta.Join{Cluster: 1, Request: uint64(1000 + id), Node: id, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}}}
				_, err := l.Node(1).Propose(ctx, join)
				require.NoError(t, err)
				for s, _ := n.View(); !hasCondition(id, meta.Joining)(s); s, _ = n.View() {
					require.NoError(t, ctx.Err(), "node %d is not in the view", id)
					_, _ = n.CallNode(within(t, 10*time.Millisecond), 1, "none", nil) // as clients do: it opens the circuit breaker
					time.Sleep(10 * time.Millisecond)
				}
			}
		})
	}
}
