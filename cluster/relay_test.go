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
