package serve

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
)

// Each weakness alone keeps a cluster from being called healthy.
func TestWeaknessesDegradeTheVerdict(t *testing.T) {
	for want, change := range map[string]func(s *cluster.Status){
		"Node 2: its disk is slow.": func(s *cluster.Status) { s.Nodes[1].Health.Problems = []string{"its disk is slow"} },
		"The link is broken, or drops large packets, between nodes 2 and 3.": func(s *cluster.Status) {
			s.Nodes[1].Health.Unreachable, s.Nodes[2].Health.Unreachable = []consensus.NodeID{3}, []consensus.NodeID{2}
		},
		"1 node does not answer: 3.": func(s *cluster.Status) {
			s.Nodes[1].Health.Unreachable, s.Nodes[2] = []consensus.NodeID{3}, cluster.NodeStatus{ID: 3}
		},
		"Node 3: its replicas lag behind their leaders.": func(s *cluster.Status) { s.Shards[0].Lagging = []consensus.NodeID{3} },
		"1 shard has too few replicas.":                  func(s *cluster.Status) { s.Shards[0].Want = 5 },
	} {
		s := &cluster.Status{Shards: []cluster.ShardStatus{{ID: 2, Leader: 1, Want: 3, Members: []string{"1", "2", "3"}}}}
		for id := range consensus.NodeID(5) {
			s.Nodes = append(s.Nodes, cluster.NodeStatus{ID: id + 1, Answers: true, Health: new(cluster.Health)})
		}
		require.Equal(t, "kept", assess(s).State)
		change(s)
		require.Equal(t, assessment{"open", "All shards are available, but the cluster is degraded.", want}, assess(s))
	}
}

func TestCertificatesAreReportedInTime(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	lasting := func(age, left time.Duration) expiry { return expiry{"node.crt", now.Add(-age), now.Add(left)} }
	require.Empty(t, lasting(700*day, 31*day).problem(now))
	require.Equal(t, "its certificate node.crt expires on 2026-01-30 00:00 UTC", lasting(700*day, 29*day).problem(now))
	require.Empty(t, lasting(16*time.Hour, 8*time.Hour).problem(now), "a short-lived one is renewed at two thirds of its life")
	expired := []expiry{lasting(2*day, -day)}
	require.Contains(t, expired[0].problem(now), "expired on")
	require.ErrorContains(t, checkRenewal([]expiry{lasting(day, day)}, expired, now), "node.crt expired")
	require.NoError(t, checkRenewal(expired, expired, now))
}

func TestClientsLeaveFilesToTheNode(t *testing.T) {
	for limit, want := range map[uint64][2]int{256: {64, 64}, 1024: {256, 312}, 4096: {1000, 1896}, 65536: {10_000, 10_000}, math.MaxUint64: {10_000, 10_000}} {
		storage, clients := divideFiles(limit, 10_000)
		require.Equal(t, want, [2]int{storage, clients}, limit)
	}
}
