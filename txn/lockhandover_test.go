package txn_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Only the table of the last lease that began asks for the next one. The failed attempts, which have inherited its locks, do not
// ask too, and the locks outlast them.
func TestFailedLeasesDoNotMultiplyAttempts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const failures = 10
		var requests atomic.Int64
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: waits, joined: func(_ int, o *cluster.Options) {
			inner := o.Services["txn.lease"]
			o.Services["txn.lease"] = func(ctx context.Context, r *cluster.Request) ([]byte, error) {
				requests.Add(1)
				return inner(ctx, r)
			}
		}})
		w.awaitLeader(1, "10")
		w.slow(2 * time.Millisecond)
		tx := w.holder(2, readCommitted, "10")
		w.parts[0].FailNextLeases(failures)
		time.Sleep(5 * time.Second) // until all attempts have ended
		require.InDelta(t, failures, requests.Load(), 1)
		require.NoError(t, tx.Put("10", nil))
		require.NoError(t, tx.Commit(contextWithin(t, 20*time.Second)))
	})
}
