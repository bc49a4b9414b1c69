package txn_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

func waits(_ int, o *txn.Options) { o.Policy = lock.Detect }

// A lock can be lost. So a transaction at ReadCommitted that has locked or written a key,
// or holds one, fails at its commit if another transaction has written it since. Without that it goes on, whatever it has
// read in earlier statements.
func TestReadCommittedWithoutLostLocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		kinds := map[string]func(tx *txn.Tx, key string) error{
			"locked": func(tx *txn.Tx, key string) error { _, _, err := tx.GetForUpdate(ctx, key); return err },
			"many": func(tx *txn.Tx, key string) error {
				_, err := tx.Lock(ctx, []string{key, key + "/b"}, txn.LockOptions{})
				return err
			},
			"new":     func(tx *txn.Tx, key string) error { _, err := tx.LockNew(ctx, []string{key}); return err },
			"written": func(tx *txn.Tx, key string) error { return tx.Put(key, []byte("mine")) },
			"held":    func(tx *txn.Tx, key string) error { return tx.Hold(key) },
			"held read": func(tx *txn.Tx, key string) error {
				return tx.HoldReads(func() error { _, err := tx.Scan(ctx, key, key+"/a", 0); return err })
			},
			"only read": func(tx *txn.Tx, key string) error { _, _, err := tx.Get(ctx, key); return err },
		}
		n := 0
		for _, own := range []string{"10", "90"} { // where else the transaction writes: in the shard of the key, or in another
			for name, use := range kinds {
				for _, changed := range []bool{true, false} {
					n++
					key := fmt.Sprintf("10/%03d", n)
					w.awaitLeader(1, key)
					w.put(c, key, "old")
					tx, err := c.Begin(ctx, txn.TxOptions{Level: txn.ReadCommitted})
					require.NoError(t, err)
					require.NoError(t, use(tx, key))
					w.awaitLeader(2, key)
					if changed {
						w.loseLocksAt(tx, key)
						w.put(w.client(2, txn.ClientOptions{}), key, "other")
					}
					require.NoError(t, tx.NextSnapshot(ctx))
					require.NoError(t, tx.Put(fmt.Sprintf("%s/own/%d", own, n), nil))
					if name == "locked" {
						require.NoError(t, tx.Put(key, []byte("mine")))
					}
					if err = tx.Commit(ctx); changed && name != "only read" {
						require.ErrorAs(t, err, new(*txn.AbortedError), "%s, writes in %s", name, own)
					} else {
						require.NoError(t, err, "%s, writes in %s, changed %v", name, own, changed)
					}
				}
			}
		}
	})
}

// Each statement at ReadCommitted reads what was committed before. A lock of a row that has changed since makes the statement
// run again, once, and undoes its writes.
func TestStatementSnapshots(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		w.put(c, "10/a", "1")
		tx, err := c.Begin(ctx, txn.TxOptions{Level: txn.ReadCommitted})
		require.NoError(t, err)
		read := func() string {
			rows, err := tx.Scan(ctx, "10/a", "10/b", 0)
			require.NoError(t, err)
			require.Len(t, rows, 1)
			return string(rows[0].Value)
		}
		mark := tx.MarkStatement()
		require.Equal(t, "1", read())
		w.put(c, "10/a", "2")
		require.Equal(t, "1", read())
		require.NoError(t, tx.Put("90/other", nil))
		_, err = tx.Lock(ctx, []string{"10/a"}, txn.LockOptions{})
		require.ErrorIs(t, err, txn.ErrStatementStale)
		require.NoError(t, tx.RestartStatement(ctx, mark))
		require.False(t, tx.Wrote("90/other", "90/other\x00"))

		require.NoError(t, tx.NextSnapshot(ctx))
		require.Equal(t, "2", read())
		_, err = tx.Lock(ctx, []string{"10/a"}, txn.LockOptions{})
		require.NoError(t, err)
		require.NoError(t, tx.Put("10/a", []byte("3")))

		w.put(c, "10/c", "later")
		taken, err := tx.LockNew(ctx, []string{"10/a", "10/c", "10/d"})
		require.NoError(t, err)
		require.Equal(t, map[string]bool{"10/c": true, "10/d": false}, taken)
		require.NoError(t, tx.Put("10/d", nil))
		require.NoError(t, tx.Commit(ctx))
		require.Equal(t, "3", w.read(1, "10/a"))
	})
}

// Writes that Stream has sent early are guarded as well, each since the statement that has written it.
func TestReadCommittedStreams(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		c, ctx := w.client(1, txn.ClientOptions{MaxBytes: 1 << 20}), t.Context()
		value := make([]byte, 1<<10)
		for _, late := range []int{-1, 100, 900} { // the key that another transaction writes between the statements
			tx, err := c.Begin(ctx, txn.TxOptions{Level: txn.ReadCommitted})
			require.NoError(t, err)
			write := func(from, to int) error {
				for i := from; i < to; i++ {
					if err := tx.Put(fmt.Sprintf("10/%04d", i), value); err != nil {
						return err
					}
				}
				return nil
			}
			require.NoError(t, write(0, 200))
			if late >= 0 {
				w.put(c, fmt.Sprintf("10/%04d", late), "other")
			}
			require.NoError(t, tx.NextSnapshot(ctx))
			err = write(200, 1000)
			if err == nil {
				err = tx.Stream(ctx)
			}
			if err == nil {
				err = tx.Commit(ctx)
			}
			if late == 100 {
				require.ErrorAs(t, err, new(*txn.AbortedError))
			} else {
				require.NoError(t, err, "late: %d", late)
			}
		}
	})
}

// A commit that must move above a later read is sent again, because it depends on another shard. It keeps its locks
// meanwhile: otherwise the next writer would change the key in between, and the transaction would fail.
func TestRepeatedCommitKeepsLocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: waits})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		w.awaitLeader(3, "10") // a read advances the clocks of its node and of the leader, and must not advance that of node 1
		for i, level := range []txn.Level{txn.ReadCommitted, txn.Snapshot, txn.Serializable} {
			key := fmt.Sprintf("10/%d", i)
			w.put(c, key, "0")
			tx, err := c.Begin(ctx, txn.TxOptions{Level: level, Set: true})
			require.NoError(t, err)
			_, _, err = tx.GetForUpdate(ctx, key)
			require.NoError(t, err)
			require.NoError(t, tx.Hold("90/held"))
			next := make(chan error, 1)
			go func() {
				next <- c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
					if _, _, err := tx.GetForUpdate(ctx, key); err != nil {
						return err
					}
					return tx.Put(key, []byte("2"))
				})
			}()
			time.Sleep(20 * time.Millisecond)                       // until it waits
			require.NoError(t, w.parts[1].Clock().Observe(tx.At())) // the last commit has moved the clock of node 1 ahead
			require.NoError(t, w.client(2, txn.ClientOptions{}).Run(ctx, txn.TxOptions{At: tx.At().Add(w.parts[0].Clock().Bound())}, func(tx *txn.Tx) error {
				_, _, err := tx.Get(ctx, key)
				return err
			}))
			require.NoError(t, tx.Put(key, []byte("1")))
			require.NoError(t, tx.Commit(ctx), "%v", level)
			require.NoError(t, <-next)
			require.Equal(t, "2", w.read(1, key))
		}
	})
}
