package txn_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// PrefetchAbsent finds the same keys as single reads, in all shards. The commit conflicts with a
// concurrent write to one of them.
func TestPrefetchAbsent(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		put := func(key string) {
			require.NoError(t, w.client(2, txn.ClientOptions{}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key, []byte("v")) }))
		}
		put("50/b")
		keys := []string{"90/a", "10/a", "50/a", "50/b", "50/c", "50/c", "10/b"}

		tx, err := c.Begin(ctx, txn.TxOptions{Level: txn.Strict})
		require.NoError(t, err)
		require.NoError(t, tx.Put("50/c", []byte("own")))
		require.NoError(t, tx.PrefetchAbsent(ctx, keys))
		require.NoError(t, tx.PrefetchAbsent(ctx, nil))
		put("90/a") // after the transaction's snapshot
		for _, key := range keys {
			_, there, err := tx.Get(ctx, key)
			require.NoError(t, err)
			require.Equal(t, key == "50/b" || key == "50/c", there, key)
			if !there {
				require.NoError(t, tx.Put(key, nil))
				_, there, err = tx.Get(ctx, key)
				require.NoError(t, err)
				require.True(t, there, "its own")
			}
		}
		var aborted *txn.AbortedError
		require.ErrorAs(t, tx.Commit(ctx), &aborted)

		require.Error(t, tx.PrefetchAbsent(ctx, keys), "it has ended")
		tx, err = c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		require.ErrorIs(t, tx.PrefetchAbsent(ctx, []string{"a", ""}), txn.ErrTooLarge)
		// The same holds if the transaction does not write the keys.
		require.NoError(t, tx.PrefetchAbsent(ctx, []string{"10/x", "50/x"}))
		require.NoError(t, w.client(2, txn.ClientOptions{}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			_, _, err := tx.Get(ctx, "10/y") // the other transaction must commit at a later timestamp
			return errors.Join(err, tx.Put("50/x", nil))
		}))
		require.NoError(t, tx.Put("10/y", nil))
		require.ErrorAs(t, tx.Commit(ctx), &aborted)
	})
}
