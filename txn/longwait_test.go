package txn_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A transaction whose timestamp was closed while it waited for a lock commits at a later timestamp,
// although concurrent writes keep closing higher ones.
func TestCommitAfterLongWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const lag = 50 * time.Millisecond
		w := boot(t, worldOptions{nodes: 3, shards: 2, participant: func(_ int, o *txn.Options) { o.ClosedLag = lag }})
		ctx := contextWithin(t, 30*time.Second)
		w.awaitLeader(1, "00")
		r, err := w.Node(1).Replica(w.ids[0])
		require.NoError(t, err)
		over := make(chan struct{})
		var others sync.WaitGroup
		defer others.Wait()
		defer close(over)
		for i := range 16 {
			c := w.client(1+i%3, txn.ClientOptions{})
			others.Go(func() {
				for n := 0; ; n++ {
					select {
					case <-over:
						return
					case <-time.After(5 * time.Millisecond):
						_ = c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(fmt.Sprintf("00/%d", i), nil) })
					}
				}
			})
		}
		for i := range 5 {
			for _, keys := range [][]string{{"00/k", "00/l"}, {"00/k", "90/l"}} {
				release, waiting, err := w.parts[0].HoldLatch(ctx, r, "00/k")
				require.NoError(t, err)
				tx, err := w.client(2, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				require.NoError(t, errors.Join(tx.Put(keys[0], nil), tx.Put(keys[1], nil)))
				ended := make(chan error, 1)
				go func() { ended <- tx.Commit(ctx) }()
				require.Eventually(t, func() bool { return waiting() > 0 }, 10*time.Second, time.Millisecond)
				time.Sleep(2 * lag)
				release()
				require.NoError(t, <-ended, "%d: %v", i, keys)
			}
		}
	})
}
