package txn_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// Lock locks keys in any shard until the transaction ends, and reports which of them were written
// since its read timestamp.
func TestLockMany(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: func(_ int, o *txn.Options) { o.Policy = lock.Detect }})
		ctx := contextWithin(t, 30*time.Second)
		c, others := w.client(1, txn.ClientOptions{}), w.client(2, txn.ClientOptions{})
		put := func(keys ...string) {
			require.NoError(t, others.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				for _, key := range keys {
					if err := tx.Put(key, nil); err != nil {
						return err
					}
				}
				return nil
			}))
		}
		begin := func(of *txn.Client) *txn.Tx {
			tx, err := of.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			return tx
		}
		keys := []string{"90/a", "10/a", "50/a", "10/b"}
		put(keys...)

		first, second := begin(c), begin(others)
		left, err := first.Lock(ctx, keys[:2], txn.LockOptions{})
		require.NoError(t, err)
		require.Empty(t, left)
		left, err = second.Lock(ctx, keys, txn.LockOptions{NoWait: true})
		require.NoError(t, err)
		require.Equal(t, map[string]bool{"90/a": true, "10/a": true}, left)
		done := make(chan error, 1)
		go func() {
			_, err := second.Lock(ctx, keys, txn.LockOptions{})
			done <- err
		}()
		require.NoError(t, first.Put("10/a", []byte("first")))
		require.NoError(t, first.Commit(ctx))
		require.NoError(t, <-done)
		value, _, err := second.Get(ctx, "10/a")
		require.NoError(t, err)
		require.Equal(t, "first", string(value), "it continues after the lock holder")
		second.Rollback(ctx)

		// Keys that were written since are a conflict, or are skipped.
		first, second = begin(c), begin(c)
		for _, tx := range []*txn.Tx{first, second} {
			_, err = tx.Scan(ctx, "10", "20", 0)
			require.NoError(t, err)
		}
		put("10/a")
		left, err = first.Lock(ctx, keys, txn.LockOptions{Same: true})
		require.NoError(t, err)
		require.Equal(t, map[string]bool{"10/a": true}, left)
		first.Rollback(ctx)
		var aborted *txn.AbortedError
		_, err = second.Lock(ctx, keys, txn.LockOptions{})
		require.ErrorAs(t, err, &aborted)
		require.Equal(t, txn.Conflict, aborted.Reason)

		// Shared locks exclude writers, and not each other.
		first, second = begin(c), begin(others)
		for _, tx := range []*txn.Tx{first, second} {
			left, err = tx.Lock(ctx, keys, txn.LockOptions{Shared: true, NoWait: true})
			require.NoError(t, err)
			require.Empty(t, left)
		}
		left, err = second.Lock(ctx, keys[:1], txn.LockOptions{NoWait: true})
		require.NoError(t, err)
		require.Len(t, left, 1)
		first.Rollback(ctx)
		second.Rollback(ctx)

		reader, err := c.Begin(ctx, txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		_, err = reader.Lock(ctx, keys, txn.LockOptions{})
		require.ErrorIs(t, err, txn.ErrReadOnly)
		_, err = reader.Lock(ctx, keys, txn.LockOptions{})
		require.ErrorIs(t, err, txn.ErrReadOnly)
		_, err = begin(c).Lock(ctx, []string{""}, txn.LockOptions{})
		require.ErrorIs(t, err, txn.ErrTooLarge)
	})
}

// Reads in ReadUnvalidated may change before the commit, and others may not.
func TestUnvalidatedReads(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		c, ctx := w.client(1, txn.ClientOptions{}), contextWithin(t, 30*time.Second)
		for _, aside := range []bool{true, false} {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			read := func() error {
				_, err := tx.Scan(ctx, "10", "20", 0)
				return err
			}
			if aside {
				err = tx.ReadUnvalidated(read)
			} else {
				err = read()
			}
			require.NoError(t, err)
			require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("10/a", nil) }))
			_, _, err = tx.Get(ctx, "90/a")
			require.NoError(t, err)
			require.NoError(t, tx.Put("10/b", nil))
			var aborted *txn.AbortedError
			if err = tx.Commit(ctx); aside {
				require.NoError(t, err)
			} else {
				require.ErrorAs(t, err, &aborted)
			}
		}
	})
}

// Locks of a transaction whose node is gone do not block requests with NoWait.
func TestNoWaitIgnoresLocksOfDeadNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		c, ctx := w.client(1, txn.ClientOptions{}), contextWithin(t, 30*time.Second)
		gone := id.Txn{Key: id.Key{Node: 99, Epoch: 1, Seq: 1, Start: 1}, Anchor: "10/a"}
		require.NoError(t, txn.LockVia(ctx, w.Node(1), gone, "10/a"))
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		left, err := tx.Lock(ctx, []string{"10/a"}, txn.LockOptions{NoWait: true})
		require.NoError(t, err)
		require.Empty(t, left)
		tx.Rollback(ctx)
	})
}

// A transaction whose function panics releases its locks.
func TestPanicUnlocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		c, ctx := w.client(1, txn.ClientOptions{}), contextWithin(t, 30*time.Second)
		lock := func(tx *txn.Tx) error {
			_, _, err := tx.GetForUpdate(ctx, "key")
			return err
		}
		require.Panics(t, func() {
			_ = c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				require.NoError(t, lock(tx))
				panic("odd")
			})
		})
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, lock))
	})
}

// With a limit, Lock passes locked and changed keys in one request for each shard, and leaves the keys after the limit to others.
func TestLockFirstAvailable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		var keys []string
		for i := range 200 {
			keys = append(keys, fmt.Sprintf("%d/%03d", 90-i/100*80, 200-i))
		}
		lockSome := func(tx *txn.Tx, limit int) []string {
			skipped, err := tx.Lock(ctx, keys, txn.LockOptions{NoWait: true, Same: true, Limit: limit})
			require.NoError(t, err)
			return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return skipped[key] })
		}
		late, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		defer late.Rollback(ctx)
		var workers [3]*txn.Tx
		for i := range workers {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			defer tx.Rollback(ctx)
			workers[i] = tx
		}
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(keys[0], nil) }))
		require.Equal(t, keys[1:99], lockSome(workers[0], 98))
		require.Equal(t, keys[99:102], lockSome(workers[1], 3))
		require.Equal(t, keys[99:103], lockSome(workers[1], 4), "its own locks count")
		require.Equal(t, keys[103:104], lockSome(workers[2], 1))
		for _, tx := range workers {
			tx.Rollback(ctx)
		}
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			for _, key := range keys[:199] {
				err = errors.Join(err, tx.Put(key, nil))
			}
			return err
		}))
		time.Sleep(100 * time.Millisecond) // for the resolution of its intents
		var meter cluster.Meter
		ctx = meter.Attach(ctx)
		require.Equal(t, keys[199:], lockSome(late, 1))
		require.Less(t, meter.Cost().RoundTrips, int64(10))
	})
}
