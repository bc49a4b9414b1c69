package query_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// The catalog's lists of temporary schemas, index builds and new remnants get such keys, and maintenance scans them all the time.
func TestScanSkipsShortLivedKeysInAnyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the reads of the process
		const keys = 500
		w := boot(t, 1, 0)
		run(t, streamingSession(t, w.Engines[0]), "create table t ()") // creates the shard
		commit := func(fn func(tx *txn.Tx) error) {
			require.NoError(t, w.Clients[0].Run(t.Context(), txn.TxOptions{}, fn))
		}
		var before int64
		for i := range keys {
			commit(func(tx *txn.Tx) error { return tx.Delete(fmt.Sprintf("x%03d", i*191%keys)) })
			before = reads.Total().Keys
			commit(func(tx *txn.Tx) error {
				_, err := tx.Scan(t.Context(), "x", "y", 0)
				return err
			})
		}
		require.Less(t, reads.Total().Keys-before, int64(keys/5))
	})
}
