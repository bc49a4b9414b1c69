package salvage

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/shard"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

func TestMain(m *testing.M) { harness.Main(m) }

// Each key belongs to the first replica that has it, and to no other.
func TestFirstClaimWins(t *testing.T) {
	keys := []string{"", "b", "d", "f", "h", "j"}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		var replicas, list []piece
		for closed := range hlc.Timestamp(5) {
			from := r.IntN(len(keys))
			p := piece{Span: meta.Span{Start: keys[from], End: keys[(from+1+r.IntN(len(keys)-from))%len(keys)]}, closed: closed}
			replicas, list = append(replicas, p), claim(list, p)
		}
		for key := range slices.Values([]string{"", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"}) {
			lacks := func(p piece) bool { return !p.Contains(key) }
			got, want := slices.DeleteFunc(slices.Clone(list), lacks), slices.DeleteFunc(slices.Clone(replicas), lacks)
			require.Len(t, got, min(len(want), 1), "seed %d, key %q", seed, key)
			if len(want) > 0 {
				require.Equal(t, want[0].closed, got[0].closed, "seed %d, key %q", seed, key)
			}
		}
	}
}

func TestUncommittedSplitDoesNotHideLaterWrites(t *testing.T) {
	left := &replica{Header: shard.Header{Shard: 2, Generation: 2}, lease: 1}
	right := &replica{Header: shard.Header{Shard: 3, Generation: 2, Parent: 2, Born: 2}, lease: 1}
	whole := &replica{Header: shard.Header{Shard: 2, Generation: 1}, lease: 1}
	survivors := []*survivor{{replicas: map[meta.ShardID]*replica{2: left, 3: right}}, {replicas: map[meta.ShardID]*replica{2: whole}}}
	require.Equal(t, []*replica{left, right}, latestReplicas(survivors), "the second node is behind")
	whole.lease++
	require.Equal(t, []*replica{whole}, latestReplicas(survivors), "the first node was deposed")
}

func TestFinalNeedsASurvivorInEachQuorum(t *testing.T) {
	membersOn := func(nodes ...txn.NodeID) (list []meta.Member) {
		for _, n := range nodes {
			var m meta.Member
			m.Node = n
			list = append(list, m)
		}
		return list
	}
	latest := &replica{Header: shard.Header{Shard: 2}, voters: membersOn(1, 2, 3)}
	with := func(node txn.NodeID, r *replica) []*survivor {
		return []*survivor{{node: 1, replicas: map[meta.ShardID]*replica{2: latest}}, {node: node, replicas: map[meta.ShardID]*replica{2: r}}}
	}
	require.True(t, isFinal(latest, membersOn(1, 2, 3), with(2, new(replica))))
	require.True(t, isFinal(latest, membersOn(1, 2, 3), with(2, nil)), "node 2 has not created its replica")
	require.False(t, isFinal(latest, nil, with(2, nil)), "node 2 may have removed its replica")
	require.False(t, isFinal(latest, membersOn(1, 2, 3), with(4, new(replica))), "node 4 does not vote")
	require.False(t, isFinal(latest, membersOn(1, 3, 4), with(2, new(replica))), "the shard has moved")
	require.False(t, isFinal(latest, membersOn(1, 2, 3), with(2, &replica{isBehind: true})), "node 2 has not applied its log")
}
