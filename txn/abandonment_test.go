package txn_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// bootWithHangingResolves boots a world of two shards. While hangs is set, the requests that resolve transactions
// at keys from "90" on time out, except for the first few, which fail. So does the first one at
// "00/once".
func bootWithHangingResolves(t *testing.T) (w *world, hangs *atomic.Bool) {
	hangs = &atomic.Bool{}
	var once atomic.Bool
	var ends atomic.Int64
	return bootInterceptingResolves(t, func(ctx context.Context, q *cluster.Request, next service) ([]byte, error) {
		if hangs.Load() && (q.Span.Start >= "90" || q.Span.Start == "00/once" && !once.Swap(true)) {
			if ends.Add(1) <= 8 {
				return nil, errors.New("fails")
			}
			<-ctx.Done()
			return nil, fmt.Errorf("hangs: %w", consensus.ErrRejected)
		}
		return next(ctx, q)
	}), hangs
}

// A coordinator that stops waiting for a shard drops the transaction at once. Other requests then
// recover it as soon as the shard answers again.
func TestCoordinatorAnnouncesAbandonment(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, hangs := bootWithHangingResolves(t)
		_, _ = w.leader("00")
		_, _ = w.leader("90")
		hangs.Store(true)
		c := w.client(1, txn.ClientOptions{})
		require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			return errors.Join(tx.Put("00/k", nil), tx.Put("90/k", nil))
		}))
		time.Sleep(3500 * time.Millisecond)
		require.Equal(t, 1, w.parts[0].Committing())
		hangs.Store(false)
		began := time.Now()
		w.put(c, "90/k", "")
		require.Less(t, time.Since(began), time.Second)
	})
}

// Recoveries that wait for an unavailable shard do not delay those that need other shards.
func TestUnavailableShardDoesNotDelayRecoveries(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w, hangs := bootWithHangingResolves(t)
		hangs.Store(true)
		c, known := w.client(1, txn.ClientOptions{}), make(chan error, 400)
		for range cap(known) {
			name := w.orphan(1, "90/never")
			go func() { known <- second(c.Outcome(t.Context(), name)) }()
		}
		time.Sleep(30 * time.Second)
		began := time.Now()
		_, err := c.Outcome(t.Context(), w.orphan(1, "00/once"))
		require.NoError(t, err)
		require.Less(t, time.Since(began), 6*time.Second)
		hangs.Store(false)
		for range cap(known) {
			require.NoError(t, <-known)
		}
	})
}
