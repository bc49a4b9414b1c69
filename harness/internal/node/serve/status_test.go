package serve

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// The status page and the metrics name the shards that cannot serve, also those that have a leader.
func TestUnavailableShardsAreNamed(t *testing.T) {
	s := &cluster.Status{Shards: []cluster.ShardStatus{
		{ID: 2, Leader: 1}, {ID: 3, Leader: 1, Unavailable: "its leader has no lease"}, {ID: 4, Unavailable: "no leader"},
	}}
	verdict := assess(s)
	require.Equal(t, "missed", verdict.State)
	require.Equal(t, "2 shards are unavailable.", verdict.Sentence)
	require.Equal(t, "Shard 3 (the catalog): its leader has no lease. Shard 4 (content unknown): no leader. ", describeUnavailable(s, map[meta.ShardID]string{3: "the catalog"}))

	var text strings.Builder
	e := exposition.NewWriter(&text)
	exposeAvailability(e, s)
	require.NoError(t, e.Flush())
	require.Contains(t, text.String(), "\nphantomdb_shards_unavailable 2\n")
	require.Contains(t, text.String(), "\n"+`phantomdb_shard_unavailable{shard="3",reason="its leader has no lease"} 1`+"\n")
	require.NotContains(t, text.String(), `shard="2"`)

	for range maxNamedShards {
		s.Shards = append(s.Shards, s.Shards[2])
	}
	require.True(t, strings.HasSuffix(describeUnavailable(s, nil), "no leader. And 2 more. "))
}

// The page reads the status of a node that does not serve yet as well.
func TestStatusBeforeTheNodeIsReady(t *testing.T) {
	w := httptest.NewRecorder()
	(&server{}).serveStatus(w, nil)
	require.Contains(t, w.Body.String(), `"facts":[]`)
	require.Contains(t, w.Body.String(), `"series":[]`)
	require.Contains(t, w.Body.String(), "The node is starting or stopping.")
}

// The status page reports the worst problem first.
func TestAssess(t *testing.T) {
	all := func(change func(*cluster.Status)) *cluster.Status {
		s := &cluster.Status{}
		for i := range 3 {
			s.Nodes = append(s.Nodes, cluster.NodeStatus{ID: consensus.NodeID(i + 1), Answers: true})
			s.Shards = append(s.Shards, cluster.ShardStatus{Leader: 1, Members: []string{"1@1", "2@2", "3@3"}})
		}
		if change != nil {
			change(s)
		}
		return s
	}
	for _, c := range []struct {
		change func(*cluster.Status)
		want   assessment
	}{
		{nil, assessment{"kept", "Healthy: 3 nodes, 3 shards.", ""}},
		{func(s *cluster.Status) { s.Nodes[1].Answers = false }, assessment{"open", "All shards are available, but the cluster is degraded.", "1 node does not answer: 2."}},
		{func(s *cluster.Status) { s.Shards[1].Leader = 0 }, assessment{"missed", "1 shard has no leader.", ""}},
		{func(s *cluster.Status) { s.Shards[1].Members = nil }, assessment{"open", "All shards are available, but the cluster is degraded.", "1 shard has too few replicas."}},
		{
			func(s *cluster.Status) { s.Shards[1].Members[2], s.Shards[1].Learners = "4@3 learns", 1 },
			assessment{"open", "All shards are available, but the cluster is degraded.", "1 shard has too few replicas."},
		},
		{
			func(s *cluster.Status) {
				s.Shards[1].Members, s.Shards[1].Learners = append(s.Shards[1].Members, "4@4 learns"), 1
			},
			assessment{"kept", "Healthy: 3 nodes, 3 shards.", ""},
		},
		{
			func(s *cluster.Status) { s.Shards[1].ID, s.Shards[1].Stopped = 9, []consensus.NodeID{3} },
			assessment{"open", "All shards are available, but the cluster is degraded.", "Replicas stopped after an error: shard 9 on node 3."},
		},
		{func(s *cluster.Status) { s.Nodes = s.Nodes[:1] }, assessment{"kept", "Healthy: 1 node, 3 shards.", "The cluster needs three nodes to survive the loss of one."}},
	} {
		require.Equal(t, c.want, assess(all(c.change)))
	}
}

func TestDescribeShard(t *testing.T) {
	at := catalog.BucketStart
	for _, c := range []struct{ start, end, want string }{
		{catalog.Home, "", "all tables and their rows"}, {catalog.Home, catalog.Prefix, "the catalog"},
		{catalog.Home, at(4, 0), "the catalog, and rows of the oldest tables"},
		{at(4, 1), at(4, 2), "rows of group 4, bucket 1"}, {at(4, 1), at(4, 4), "rows of group 4, buckets 1 to 3"},
		{at(4, 3), at(5, 0), "rows of group 4, bucket 3 and up"}, {at(4, 0), at(5, 0), "rows of group 4"},
		{at(4, 0), at(4, 0) + "x", "some rows of group 4"}, {at(4, 0) + "x", at(5, 0), "some rows of group 4"},
		{at(4, 2), at(7, 0), "rows of group 4 to group 6"}, {at(4, 0) + "x", at(7, 1), "rows of group 4 to group 7"},
		{at(5, 0), "", "rows of group 5 and all later ones"}, {"\x00", catalog.Home, "keys outside of tables"},
	} {
		require.Equal(t, c.want, describeShard(&meta.Shard{ID: 9, Span: meta.Span{Start: c.start, End: c.end}}))
	}
	require.Equal(t, "nodes and shards", describeShard(&meta.Shard{ID: meta.MetaShard}))
}
