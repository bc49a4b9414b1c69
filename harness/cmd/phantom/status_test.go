package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/exposition"
)

// The status page and the metrics name the shards that cannot serve, also those that have a leader.
func TestUnavailableShardsAreNamed(t *testing.T) {
	s := &cluster.Status{Shards: []cluster.ShardStatus{
		{ID: 2, Leader: 1}, {ID: 3, Leader: 1, Unavailable: "its leader has no lease"}, {ID: 4, Span: "[a, b)", Unavailable: "no leader"},
	}}
	verdict := assess(s)
	require.Equal(t, "missed", verdict.State)
	require.Equal(t, "2 shards are unavailable.", verdict.Sentence)
	require.Equal(t, "Shard 3 (the catalog): its leader has no lease. Shard 4 ([a, b)): no leader. ", describeUnavailable(s, map[meta.ShardID]string{3: "the catalog"}))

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
