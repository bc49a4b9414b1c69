package query_test

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/testdata/twin"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// BenchmarkTwin asks what the mix of BenchmarkQueries costs over 2,000 orders, in counts that repeat.
//
//	go test -run='^$' -bench=Twin -benchtime=1x ./query
func BenchmarkTwin(b *testing.B) {
	b.Run(harness.Name("of", "Queries", "clock", "virtual"), func(b *testing.B) {
		harness.Twin(b, 200, 200_003*time.Nanosecond, startTwin)
	})
}

func startTwin(tb testing.TB) (harness.Spec, func(*harness.Client) error) {
	shopBytes = func() int { return 200_000 }
	tb.Cleanup(func() { shopBytes = harness.DataBytes })
	var disks twin.Disks
	var started atomic.Int64
	w := bootWith(tb, twin.Nodes, twin.Nodes, func(o *cluster.Options) { disks.Configure(int(started.Add(1)), o) })
	// CREATE TABLE would place these shards at random.
	bounds := []string{catalog.Home}
	for i := range twin.Nodes {
		bounds = append(bounds, catalog.BucketStart(1, i))
	}
	shards := twin.CreateShards(tb, w.Local, append(bounds, catalog.BucketStart(2, 0), ""))
	w.shop(tb)
	w.analyze(tb)
	view, _ := w.Node(1).View()
	require.Len(tb, view.Shards(), 1+len(shards), "the tables must use the shards that were created for them")
	sessions := make([]*query.Session, twin.Nodes)
	for i, e := range w.Engines {
		s := e.Session()
		tb.Cleanup(func() { s.Close(context.WithoutCancel(tb.Context())) })
		sessions[w.Node(i+1).ID()-1] = s
	}
	mix, list := baselineMix(tb)
	rng := rand.New(rand.NewPCG(1, 1))
	for _, s := range sessions { // each node caches each plan
		for _, q := range list {
			_, err := s.Run(tb.Context(), q.sql, q.args(rng)...)
			require.NoError(tb, err, q.sql)
		}
	}
	return harness.Spec{Clients: twin.Nodes, Mix: mix, Warmup: 20, Counters: disks.Counters(w.Local)}, func(c *harness.Client) error {
		q := list[c.Kind]
		_, err := sessions[c.ID].Run(c.Context, q.sql, q.args(c.Rand)...)
		return err
	}
}
