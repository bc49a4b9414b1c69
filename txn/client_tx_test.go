package txn_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction reads its own writes and earlier commits. Other transactions see all of its writes
// or none.
func TestOneShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, time.Minute)
		c := w.client(1, txn.ClientOptions{})
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		_, there, err := tx.Get(ctx, "a")
		require.NoError(t, err)
		require.False(t, there)
		require.NoError(t, tx.Put("a", []byte("1")))
		require.NoError(t, tx.Put("b", []byte("2")))
		require.NoError(t, tx.Add("n", 5))
		v, there, err := tx.Get(ctx, "a")
		require.NoError(t, err)
		require.True(t, there)
		require.Equal(t, "1", string(v))
		other := w.client(2, txn.ClientOptions{})
		before, err := other.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		_, there, err = before.Get(ctx, "a")
		require.NoError(t, err)
		require.False(t, there)
		require.NoError(t, tx.Commit(ctx))
		_, there, err = before.Get(ctx, "b")
		require.NoError(t, err)
		require.False(t, there, "its snapshot is from before")
		before.Rollback(ctx)

		rows := []string{}
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			list, err := tx.Scan(ctx, "", "", 0)
			for _, r := range list {
				rows = append(rows, r.Key)
			}
			n, there, err2 := tx.Get(ctx, "n")
			require.NoError(t, err2)
			require.True(t, there)
			require.Equal(t, mvcc.AppendCounter(nil, 5), n)
			return err
		}))
		require.Equal(t, []string{"a", "b", "n"}, rows)

		tx, err = c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		require.NoError(t, tx.Add("n", 2))
		for key, want := range map[string]int64{"n": 7, "none": 0} {
			n, err := tx.Count(ctx, key)
			require.NoError(t, err)
			require.Equal(t, want, n)
		}
		_, err = tx.Count(ctx, "a")
		var aborted *txn.AbortedError
		require.ErrorAs(t, err, &aborted)
		require.Equal(t, txn.NoCounter, aborted.Reason)
		require.Equal(t, "a", aborted.Key)
	})
}

// After a conflict with a version ahead of the clock, Run reads that version in the next try.
func TestRunReadsConflictingVersion(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, 20*time.Second)
		for _, keys := range [][]string{{"00"}, {"00/a", "90/a"}} {
			// A new leaseholder writes ahead of all clocks.
			require.NoError(t, w.client(1, txn.ClientOptions{}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				for _, key := range keys {
					if err := tx.Add(key, 1); err != nil {
						return err
					}
				}
				return nil
			}))
			tries := 0
			require.NoError(t, w.client(2, txn.ClientOptions{}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				tries++
				for _, key := range keys {
					n, err := tx.Count(ctx, key)
					if err != nil {
						return err
					}
					if err := tx.Put(key, mvcc.AppendCounter(nil, n+1)); err != nil {
						return err
					}
				}
				return nil
			}))
			require.LessOrEqual(t, tries, 1+len(keys))
		}
	})
}

// An addition to the transaction's own write respects the bounds like an addition to a committed
// value, and never overflows.
func TestAdditionToOwnWrite(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		number := func(n int64) func(tx *txn.Tx) error {
			return func(tx *txn.Tx) error { return tx.Put("n", mvcc.AppendCounter(nil, n)) }
		}
		for _, v := range []struct {
			name string
			own  func(tx *txn.Tx) error
			add  func(tx *txn.Tx) error
			want txn.Reason // 0 if the transaction commits
		}{
			{"in range", number(5), func(tx *txn.Tx) error { return tx.AddBounded("n", 5, 0, 10) }, 0},
			{"from above", number(20), func(tx *txn.Tx) error { return tx.AddBounded("n", -5, 0, 10) }, 0},
			{"too much", number(5), func(tx *txn.Tx) error { return tx.AddBounded("n", 6, 0, 10) }, txn.OutOfRange},
			{"no more", number(math.MaxInt64 - 1), func(tx *txn.Tx) error { return tx.Add("n", 2) }, txn.OutOfRange},
			{"no less", number(math.MinInt64 + 1), func(tx *txn.Tx) error { return tx.Add("n", -2) }, txn.OutOfRange},
			{"twice", func(tx *txn.Tx) error { return tx.Add("n", math.MaxInt64-1) }, func(tx *txn.Tx) error { return tx.Add("n", 2) }, txn.OutOfRange},
			{"twice less", func(tx *txn.Tx) error { return tx.Add("n", math.MinInt64+1) }, func(tx *txn.Tx) error { return tx.Add("n", -2) }, txn.OutOfRange},
			{"and back", func(tx *txn.Tx) error { return tx.Add("n", -3) }, func(tx *txn.Tx) error { return tx.Add("n", 3) }, 0},
			{"text", func(tx *txn.Tx) error { return tx.Put("n", []byte("text")) }, func(tx *txn.Tx) error { return tx.Add("n", 1) }, txn.NoCounter},
		} {
			virtualtime.Case(t, v.name, func(t *testing.T) {
				tx, err := c.Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				_, _, err = tx.GetForUpdate(ctx, "n")
				require.NoError(t, err)
				require.NoError(t, v.own(tx))
				err = v.add(tx)
				if v.want == 0 {
					require.NoError(t, err)
					tx.Rollback(ctx)
					return
				}
				var aborted *txn.AbortedError
				require.ErrorAs(t, err, &aborted)
				require.Equal(t, v.want, aborted.Reason)
				require.Equal(t, "n", aborted.Key)
				require.ErrorIs(t, tx.Commit(ctx), txn.ErrEnded)
			})
		}
		w.requireFree("n")
	})
}
