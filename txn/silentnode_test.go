package txn_test

import (
	"context"
	"errors"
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

// silentNode returns options for three nodes, one of which answers no status requests while hangs is set.
func silentNode(silent int, hangs *atomic.Bool) worldOptions {
	return worldOptions{nodes: 3, shards: 1, joined: func(node int, o *cluster.Options) {
		if node != silent {
			return
		}
		for _, service := range []string{"txn.status", "txn.clock"} {
			inner := o.NodeServices[service]
			o.NodeServices[service] = func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
				if hangs.Load() {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return inner(ctx, from, req)
			}
		}
	}}
}

// The transactions of a node that does not answer are recovered soon, however long it has been
// silent and however slow it was before.
func TestSilentNodeIsRecoveredSoon(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const silent = 3
		var hangs atomic.Bool
		w := boot(t, silentNode(silent, &hangs))
		w.awaitLeader(1, "00")
		w.slow(late)
		time.Sleep(5 * time.Second) // nodes measure the round trips meanwhile
		hangs.Store(true)
		w.slow(0)
		time.Sleep(10 * time.Second)
		c := w.client(1, txn.ClientOptions{})
		for range 5 {
			require.NoError(t, txn.WriteOrphanIntentVia(t.Context(), w.Node(1), w.orphan(silent, "00/k"), "00/k"))
			began := time.Now()
			w.put(c, "00/k", "")
			require.Less(t, time.Since(began), 500*time.Millisecond)
		}
	})
}

// A large transaction that has run for some time survives a short silence of its node, even if others read its keys.
func TestLargeTransactionSurvivesSilence(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		w := boot(t, silentNode(3, &hangs))
		w.awaitLeader(1, "00")
		tx, err := w.client(3, txn.ClientOptions{}).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		for _, key := range streamedKeys(100) {
			require.NoError(t, tx.Put(key, []byte("v")))
		}
		require.NoError(t, tx.StreamNow(t.Context()))
		time.Sleep(time.Minute)
		hangs.Store(true)
		time.AfterFunc(2*time.Second, func() { hangs.Store(false) })
		require.Equal(t, "-", w.read(1, "01/000001"))
		require.NoError(t, tx.Commit(t.Context()))
		require.Equal(t, "v", w.read(1, "01/000001"))
	})
}

// If a shard loses its leader after a streamed write has waited there for long, the write is sent again.
func TestStreamIsRepeatedAfterLongWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var failed atomic.Bool
		w := boot(t, worldOptions{nodes: 3, shards: 1, joined: func(_ int, o *cluster.Options) {
			inner := o.Services["txn.prewrite"]
			o.Services["txn.prewrite"] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				if !failed.Swap(true) {
					time.Sleep(10 * time.Second)
					return nil, consensus.ErrUnknown
				}
				return inner(ctx, q)
			}
		}})
		tx, err := w.client(1, txn.ClientOptions{}).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		require.NoError(t, errors.Join(tx.Put("anchor", nil), tx.Put("a", []byte("v"))))
		require.NoError(t, tx.StreamNow(t.Context()))
		require.NoError(t, tx.Commit(t.Context()))
		require.Equal(t, "v", w.read(1, "a"))
	})
}

// A writer does not wait long for a large transaction whose node has failed, however long that transaction has run.
func TestLargeTransactionOfSilentNodeIsRecovered(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		w := boot(t, silentNode(3, &hangs))
		w.awaitLeader(1, "00")
		tx, err := w.client(3, txn.ClientOptions{}).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		require.NoError(t, errors.Join(tx.Put("anchor", nil), tx.Put("a", nil), tx.StreamNow(t.Context())))
		time.Sleep(4 * time.Minute)
		hangs.Store(true)
		began := time.Now()
		w.put(w.client(1, txn.ClientOptions{}), "a", "")
		require.Less(t, time.Since(began), 8*time.Second)
	})
}
