package txn_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// The shortcut SoleShard groups spans as the general path does, also where they end at a boundary, cross it, are empty or have no end.
func TestSoleShardAgreesWithRoutingEachSpan(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		t.Logf("PHANTOM_SEED=%d repeats the test", harness.Seed())
		rng := rand.New(rand.NewPCG(harness.Seed(), 0))
		c := boot(t, worldOptions{nodes: 1, shards: 4}).client(1, txn.ClientOptions{})
		odd := []meta.Span{
			{Start: "25", End: "26"}, {Start: "49", End: "50"}, {Start: "49", End: "50\x00"}, {Start: "24", End: "26"},
			{Start: "30", End: "30"}, {Start: "30"}, {Start: "80", End: "81"}, {End: "30"},
		}
		for round := range 200 {
			spans := make([]meta.Span, 50+rng.IntN(50))
			for i := range spans {
				start := fmt.Sprint(2500 + rng.IntN(2400))
				spans[i] = meta.Span{Start: start, End: start + []string{"\x00", "z"}[rng.IntN(2)]}
			}
			if round%2 == 0 {
				spans[rng.IntN(len(spans))] = odd[round/2%len(odd)]
			}
			require.Equal(t, c.RouteEachSpan(spans), c.GroupByShard(spans), "round %d", round)
		}
	})
}

func TestKeysOfOneShardAreRoutedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: the allocations are the process's
		c := boot(t, worldOptions{nodes: 1, shards: 4}).client(1, txn.ClientOptions{})
		spans := make([]meta.Span, 1000)
		for i := range spans {
			key := fmt.Sprint("30/", i)
			spans[i] = meta.Span{Start: key, End: key + "\x00"}
		}
		require.Less(t, testing.AllocsPerRun(20, func() { c.GroupByShard(spans) }), 10.0)
	})
}
