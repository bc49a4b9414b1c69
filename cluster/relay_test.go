package cluster_test

import (
	"errors"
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
	for name, c := range map[string]struct {
		from, to consensus.NodeID
		lags     bool
	}{"appends": {1, 3, false}, "answers": {3, 1, false}, "answers of a replica that lags": {3, 1, true}} {
		virtualtime.Run(t, name, func(t *testing.T) {
			l := newNumberedCluster(t, 3, neverDead)
			await(t, l, "all replicas", isStable)
			moveLeader(t, l, meta.MetaShard, l.Node(1))
			join := func(id consensus.NodeID) {
				_, err := l.Node(1).Propose(within(t, 5*time.Second), &meta.Join{
					Cluster: 1, Request: uint64(1000 + id), Node: id, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: meta.Format}},
				})
				require.NoError(t, err)
			}
			if c.lags {
				l.Crash(3)
				join(9)
			}
			l.Network().Cut(c.from, c.to)
			if c.lags {
				require.NoError(t, l.Start(within(t, time.Minute), 3))
			}
			_, err := l.Node(3).Latest(within(t, 10*time.Second))
			require.NoError(t, err)
			for id := consensus.NodeID(10); id < 20; id++ {
				ctx, n := within(t, time.Second), l.Node(3)
				join(id)
				for s, _ := n.View(); !hasCondition(id, meta.Joining)(s); s, _ = n.View() {
					require.NoError(t, ctx.Err(), "node %d is not in the view", id)
					time.Sleep(10 * time.Millisecond)
				}
			}
		})
	}
}
