package loadsplit_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/internal/loadsplit"
	"github.com/phantomdb/phantomdb/cluster/meta"
)

func TestSmallShardsMerge(t *testing.T) {
	const limit, hot = 800, 100
	type shard struct {
		bytes int64
		rate  float64
	}
	for name, c := range map[string]struct {
		shards []shard // they start at "a", "b" and so on
		byLoad loadsplit.Keys
		want   string // the starts that go
	}{
		"empty":              {shards: []shard{{}, {}, {}}, want: "bc"},
		"up to five eighths": {shards: []shard{{200, 0}, {200, 0}, {200, 0}, {200, 0}}, want: "bd"},
		"split at its end":   {shards: []shard{{520, 0}, {}}},
		"halved":             {shards: []shard{{350, 0}, {350, 0}}},
		"hot":                {shards: []shard{{100, 0}, {100, hot}, {100, 0}}},
		"crossed by scans":   {shards: []shard{{0, hot}, {0, hot}, {100, hot}}, want: "b"},
		"split by load":      {shards: []shard{{}, {}, {}}, byLoad: loadsplit.Keys{"b"}, want: "c"},
	} {
		var o loadsplit.Observation
		for i, sh := range c.shards {
			span := meta.Span{Start: string(rune('a' + i)), End: string(rune('b' + i))}
			o.Shards = append(o.Shards, loadsplit.Shard{ID: meta.ShardID(2 + i), Span: span, Leader: 1, Rate: sh.rate, Bytes: sh.bytes})
		}
		var small loadsplit.SmallShards
		got := ""
		for range 6 {
			require.Empty(t, got, "%s: too early", name)
			for _, p := range loadsplit.Pack(small.Step(loadsplit.Options{Rate: 1000}, &loadsplit.Journal{Keys: c.byLoad}, &o, limit), limit) {
				got += p.Right.Span.Start
			}
		}
		require.Equal(t, c.want, got, name)
	}
}
