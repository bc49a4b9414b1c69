package txn_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A transaction that cannot stream is refused while another one has a large buffer, and no longer once that has ended.
func TestWriteBuffersShareTheLimit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{TotalBytes: 16 << 20})
		buffer := func(name string, megabytes int) *txn.Tx {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			tx.Savepoint()
			for i := range megabytes {
				require.NoError(t, tx.Put(fmt.Sprint(name, i), make([]byte, 1<<20)))
			}
			return tx
		}
		first, second := buffer("a", 12), buffer("b", 8)
		defer second.Rollback(ctx)
		require.NoError(t, first.Stream(ctx))
		require.ErrorIs(t, second.Stream(ctx), txn.ErrBuffersFull)
		first.Rollback(ctx)
		require.NoError(t, second.Stream(ctx))
	})
}

// Pages of wide rows are short, and together have each row once, with the transaction's own writes.
func TestScanPageIsLimitedByBytes(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: largeMemTables})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		const rows, rowBytes = 48, 256 << 10
		key := func(i int) string { return fmt.Sprintf("k%02d", i) }
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			for i := 0; i < rows && err == nil; i++ {
				err = tx.Put(key(i), make([]byte, rowBytes))
			}
			return err
		}))
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		defer tx.Rollback(ctx)
		var want, got []string
		for i := range rows {
			if i%5 == 0 {
				require.NoError(t, tx.Delete(key(i)))
			} else {
				want = append(want, key(i))
			}
			require.NoError(t, tx.Put(key(i)+"+", []byte("own")))
			want = append(want, key(i)+"+")
		}
		for from := "k"; from != ""; {
			var page []txn.Row
			page, from, err = tx.ScanPage(ctx, from, "l", 1000)
			require.NoError(t, err)
			size := 0
			for _, r := range page {
				got, size = append(got, r.Key), size+len(r.Value)
			}
			require.Less(t, size, 5<<20)
		}
		require.Equal(t, want, got)
	})
}
