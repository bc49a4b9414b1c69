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
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// The request that removes a record is carried by another one, and only the last leaves alone. All records
// are removed without a recovery.
func TestForgetIsPiggybacked(t *testing.T) {
	const commits = 20
	virtualtime.Test(t, func(t *testing.T) {
		var forgets, others atomic.Int64
		o := worldOptions{nodes: 3, shards: 2, joined: func(_ int, o *cluster.Options) {
			next := o.Services["txn.end"]
			o.Services["txn.end"] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				if q.Body[0] == byte(txn.RequestForget) {
					forgets.Add(1)
				} else {
					others.Add(1)
				}
				return next(ctx, q)
			}
		}}
		w := boot(t, o)
		c := w.client(1, txn.ClientOptions{})
		for i := range commits {
			require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
				return errors.Join(tx.Put(fmt.Sprint("00/", i), nil), tx.Put(fmt.Sprint("90/", i), nil))
			}))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(2 * time.Second)
		require.EqualValues(t, 1, forgets.Load())
		require.Equal(t, int64(2*commits), others.Load(), "a Decide and a Resolve each")
		for _, p := range w.parts[:3] {
			require.Zero(t, p.Records())
		}
	})
}
