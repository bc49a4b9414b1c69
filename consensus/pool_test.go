package consensus_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// With PoolOptions.Charge virtual time passes: with one worker, a command takes at least the
// charged time of the passes that it needs.
func TestPoolCharges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var price atomic.Int64
		var work atomic.Int64
		c := newCluster(t, clusterOptions{workers: 1, charge: func(w consensus.Work) time.Duration {
			work.Add(int64(w.Inputs))
			return time.Duration(price.Load())
		}})
		h := c.leader(1)
		took := func() time.Duration {
			start := time.Now()
			_, err := h.Propose(t.Context(), 1, put("k", "v"))
			require.NoError(t, err)
			return time.Since(start)
		}
		require.Zero(t, took(), "nothing is charged")
		price.Store(int64(time.Millisecond))
		before := work.Load()
		// At least two passes: propose and append, then responses and commit.
		require.GreaterOrEqual(t, took(), 2*time.Millisecond)
		require.Greater(t, work.Load(), before)
		price.Store(0)
	})
}

func TestPoolRefusesAbsurdSizes(t *testing.T) {
	for _, n := range []int{-1, 1025} {
		_, err := consensus.NewPool(consensus.PoolOptions{Workers: n})
		require.ErrorContains(t, err, "Workers")
	}
}

func TestNewPoolRefusesNegativeCounts(t *testing.T) {
	for _, o := range []consensus.PoolOptions{{Workers: -1}, {ApplyWorkers: -1}} {
		_, err := consensus.NewPool(o)
		require.ErrorContains(t, err, "Workers is -1")
	}
}
