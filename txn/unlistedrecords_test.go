package txn_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// The record of a large transaction goes although its coordinator dies after the decision: before it has told the shards, or
// before it has removed the record.
func TestRecordOfLargeTransactionIsRemoved(t *testing.T) {
	t.Parallel()
	const conclude, forget = "txn.conclude", "txn.end"
	for _, last := range []string{conclude, forget} {
		virtualtime.Run(t, last, func(t *testing.T) {
			dies := make(chan struct{})
			die := sync.OnceFunc(func() { close(dies) })
			w := boot(t, worldOptions{nodes: 3, shards: 3, joined: func(_ int, o *cluster.Options) {
				next := o.Services[last]
				o.Services[last] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
					select {
					case <-dies:
						return next(ctx, q)
					default:
					}
					if last == forget && q.Body[0] != byte(txn.RequestForget) {
						return next(ctx, q)
					}
					die()
					<-ctx.Done()
					return nil, ctx.Err()
				}
			}})
			w.awaitLeader(1, "00")
			tx, err := w.client(3, txn.ClientOptions{}).Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			require.NoError(t, errors.Join(tx.Put("00/anchor", nil), tx.Put("00/k", nil), tx.Put("50/k", nil), tx.Put("90/k", []byte("v")), tx.StreamNow(t.Context())))
			require.NoError(t, tx.Commit(t.Context()))
			<-dies
			require.Equal(t, 1, w.parts[0].Records())
			w.Crash(3)
			time.Sleep(time.Minute)
			require.Zero(t, w.parts[0].Records()+w.parts[1].Records())
			require.Equal(t, "v", w.read(1, "90/k"))
		})
	}
}
