package txn_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// What a transaction reads within HoldReads must be the same at its commit, on any isolation level: keys, also those
// without a value, and spans, where another transaction may have written a key that was not there. Without HoldReads,
// snapshot isolation permits that.
func TestHoldReads(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{MaxReads: 8}), t.Context()
		reads := map[string]func(tx *txn.Tx, at string) error{
			"get":   func(tx *txn.Tx, at string) error { _, _, err := tx.Get(ctx, at+"/5"); return err },
			"exist": func(tx *txn.Tx, at string) error { _, err := tx.Exist(ctx, []string{at + "/1", at + "/5"}); return err },
			"scan":  func(tx *txn.Tx, at string) error { _, err := tx.Scan(ctx, at+"/2", at+"/8", 0); return err },
		}
		n := 0
		for _, level := range []txn.Level{txn.Snapshot, txn.Serializable} {
			for name, read := range reads {
				for _, own := range []string{"10", "90"} { // where the transaction writes: beside what it reads, or in another shard
					for _, held := range []bool{true, false} {
						n++
						at := fmt.Sprintf("10/%03d", n)
						tx, err := c.Begin(ctx, txn.TxOptions{Level: level, Set: true})
						require.NoError(t, err)
						if held {
							require.NoError(t, tx.HoldReads(func() error { return read(tx, at) }))
						} else {
							require.NoError(t, read(tx, at))
						}
						for i := range 20 { // more than MaxReads
							require.NoError(t, tx.Hold(fmt.Sprintf("50/held/%d", i)))
						}
						require.NoError(t, w.client(2, txn.ClientOptions{}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(at+"/5", nil) }))
						require.NoError(t, tx.Put(fmt.Sprintf("%s/own/%d", own, n), nil))
						err = tx.Commit(ctx)
						if held || level != txn.Snapshot {
							require.ErrorAs(t, err, new(*txn.AbortedError), "%v %s in %s", level, name, own)
						} else {
							require.NoError(t, err, "%v %s in %s", level, name, own)
						}
					}
				}
			}
		}
	})
}

// Exist finds the same keys as single reads, in all shards, with the transaction's own writes.
func TestExist(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		ctx := t.Context()
		require.NoError(t, w.client(2, txn.ClientOptions{}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			for _, key := range []string{"10/a", "50/a", "90/a"} {
				if err := tx.Put(key, []byte("v")); err != nil {
					return err
				}
			}
			return nil
		}))
		tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{Level: txn.Strict, Set: true})
		require.NoError(t, err)
		require.NoError(t, tx.Put("50/own", nil))
		require.NoError(t, tx.Delete("90/a"))
		there, err := tx.Exist(ctx, []string{"90/a", "10/a", "10/b", "50/own", "50/a", "10/a"})
		require.NoError(t, err)
		require.Equal(t, []bool{false, true, false, true, true, true}, there)
		there, err = tx.Exist(ctx, []string{"50/a"})
		require.NoError(t, err)
		require.Equal(t, []bool{true}, there)
		_, err = tx.Exist(ctx, []string{"a", ""})
		require.ErrorIs(t, err, txn.ErrTooLarge)
		tx.Rollback(ctx)
		_, err = tx.Exist(ctx, []string{"a"})
		require.ErrorIs(t, err, txn.ErrEnded)
	})
}

// Wrote finds the same keys with few and with many writes, also after some of these were undone.
func TestWrote(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		tx, err := w.client(1, txn.ClientOptions{}).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		check := func(n int) {
			t.Helper()
			for i := range 520 {
				require.Equal(t, i%2 == 0 && i < 2*n, tx.Wrote(place(i), place(i+1)), "%d of %d", i, n)
			}
			require.Equal(t, n > 0, tx.Wrote("", ""))
		}
		check(0)
		saved := map[int]txn.Savepoint{}
		for i := range 258 { // more than are searched without sorting them
			if saved[i] = tx.Savepoint(); i == 1 || i > 254 {
				check(i)
			}
			require.NoError(t, tx.Put(place(2*i), nil))
		}
		check(258)
		for _, n := range []int{257, 3} {
			require.NoError(t, tx.RollbackTo(saved[n]))
			check(n)
		}
	})
}
