package txn_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// Garbage collection skips three rounds of maintenance after a batch with little garbage, and none after a batch with more.
func TestSweepPausesAfterSparseBatch(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 200*time.Millisecond)
		c := w.client(1, txn.ClientOptions{})
		key := func(i int) string { return fmt.Sprintf("%05d", i) }
		write := func(first, count int) {
			require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
				for i := range count {
					require.NoError(t, tx.Put(key(first+i), nil))
				}
				return nil
			}))
		}
		const sparse, dense, last = 0, txn.SweepBatch, 2 * txn.SweepBatch // a key in each of three batches
		write(0, last+1)
		// The protection holds the GC threshold until the sweep is idle, so that one pass finds all garbage.
		old := w.after(c)
		release, err := c.Protect(t.Context(), "", "", old, time.Hour)
		require.NoError(t, err)
		write(sparse, txn.SparseGarbage-1)
		write(dense, txn.SparseGarbage)
		write(last, 1)
		time.Sleep(5 * time.Second) // until the GC threshold has reached the protection, and the sweep is idle
		require.NoError(t, release(t.Context()))

		roundsUntilSwept := func(i int) int {
			start := time.Now()
			require.Eventually(t, func() bool { return w.versions(key(i), old) == 0 }, 5*time.Second, txn.MaintenanceInterval/10, "key %d", i)
			return int(time.Since(start).Round(txn.MaintenanceInterval) / txn.MaintenanceInterval)
		}
		roundsUntilSwept(sparse)
		require.Equal(t, 4, roundsUntilSwept(dense), "rounds after the sparse batch")
		require.Equal(t, 1, roundsUntilSwept(last), "rounds after the dense batch")
	})
}
