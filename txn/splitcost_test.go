package txn_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

func TestSplitReadsNoRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: the counter is the process's
		const rows = 5000
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		c := w.client(1, txn.ClientOptions{})
		require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			for i := 0; err == nil && i < rows; i++ {
				err = tx.Put(fmt.Sprint("60/", i), []byte("row"))
			}
			return err
		}))
		time.Sleep(5 * time.Second) // until all replicas have resolved the intents
		before := stats.TotalReads().Steps
		_, err := w.Node(1).Split(t.Context(), "50")
		require.NoError(t, err)
		require.Equal(t, "row", w.read(1, "60/7"))
		require.Less(t, stats.TotalReads().Steps-before, int64(rows/10))
	})
}
