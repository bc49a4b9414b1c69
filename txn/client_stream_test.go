package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// streamedKeys returns keys in all shards.
func streamedKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("%02d/%06d", i%100, i)
	}
	return keys
}

// A streaming transaction writes more than its client buffers, and reads its own writes. Other
// transactions see all of them after the commit, and nothing before.
func TestStreamedTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 4})
		ctx := contextWithin(t, time.Minute)
		c, other := w.client(1, txn.ClientOptions{MaxBytes: 256 << 10}), w.client(2, txn.ClientOptions{})
		keys, value := streamedKeys(5000), []byte(strings.Repeat("v", 100))
		w.put(c, keys[7], "old")
		w.put(c, keys[8], "old")
		tx, err := c.Begin(ctx, txn.TxOptions{Set: true, Level: txn.Serializable})
		require.NoError(t, err)
		require.NoError(t, tx.Delete(keys[7]))
		for i, key := range keys {
			if i != 7 {
				require.NoError(t, tx.Put(key, value))
			}
			require.NoError(t, tx.Stream(ctx))
		}
		require.True(t, tx.Wrote("00", "01"))
		require.False(t, tx.Wrote("zz", ""))
		require.NoError(t, tx.Put(keys[9], []byte("again")))
		for i, want := range map[int]string{7: "", 8: string(value), 9: "again", len(keys) - 1: string(value)} {
			b, there, err := tx.Get(ctx, keys[i])
			require.NoError(t, err)
			require.Equal(t, want != "", there)
			require.Equal(t, want, string(b))
		}
		rows, err := tx.Scan(ctx, "07/", "08/", 0)
		require.NoError(t, err)
		require.Len(t, rows, len(keys)/100-1)
		count := func() (n int) {
			require.NoError(t, other.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
				rows, err := tx.Scan(ctx, "", "", 0)
				n = len(rows)
				return err
			}))
			return n
		}
		require.Equal(t, 2, count())
		require.NoError(t, tx.Commit(ctx))
		require.Equal(t, len(keys)-1, count())
		require.Equal(t, "again", w.read(3, keys[9]))
		w.agree()
	})
}

// Streamed writes of an aborted transaction are never visible, do not block other writers, and are
// removed.
func TestStreamedTransactionIsRolledBack(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 4})
		ctx := contextWithin(t, time.Minute)
		c, keys := w.client(1, txn.ClientOptions{}), streamedKeys(1000)
		w.put(c, keys[3], "old")
		failed := errors.New("it does not go on")
		require.ErrorIs(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			for _, key := range keys {
				if err := tx.Put(key, []byte("new")); err != nil {
					return err
				}
			}
			if err := tx.StreamNow(ctx); err != nil {
				return err
			}
			return failed
		}), failed)
		require.Equal(t, "old", w.read(2, keys[3]))
		w.put(c, keys[4], "other")
		require.NoError(t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			rows, err := tx.Scan(ctx, "", "", 0)
			require.Len(t, rows, 2)
			return err
		}))
		require.Eventually(t, func() bool {
			for i := range w.Nodes() {
				for _, id := range w.ids {
					if _, store := w.store(i+1, id); store != nil {
						left := 0
						store.Provisionals(func(p *mvcc.Provisional) bool {
							_, found, err := store.Discardable(p.Txn.Key, meta.Span{}, 1000)
							require.NoError(t, err)
							left += found
							return true
						})
						if left > 0 {
							return false
						}
					}
				}
			}
			return true
		}, 20*time.Second, 10*time.Millisecond)
	})
}

// Writers wait for an open transaction that has streamed the same key. So do lock requests without
// NoWait.
func TestWritersWaitForStreamedKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 4})
		ctx := contextWithin(t, time.Minute)
		keys := streamedKeys(1000)
		for name, write := range map[string]func(c *txn.Client) error{
			"put": func(c *txn.Client) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(keys[5], []byte("later")) })
			},
			"lock": func(c *txn.Client) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
					b, _, err := tx.GetForUpdate(ctx, keys[5])
					if err != nil {
						return err
					}
					require.Equal(t, "new", string(b))
					return tx.Put(keys[5], []byte("later"))
				})
			},
			"stream": func(c *txn.Client) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
					if err := errors.Join(tx.Put("anchor", nil), tx.Put(keys[5], []byte("later"))); err != nil {
						return err
					}
					return tx.StreamNow(ctx)
				})
			},
		} {
			virtualtime.Case(t, name, func(t *testing.T) {
				tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				for _, key := range keys {
					require.NoError(t, tx.Put(key, []byte("new")))
				}
				require.NoError(t, tx.StreamNow(ctx))
				other, err := w.client(2, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				left, err := other.Lock(ctx, []string{keys[6], "free"}, txn.LockOptions{NoWait: true})
				require.NoError(t, err)
				require.Equal(t, map[string]bool{keys[6]: true}, left)
				other.Rollback(ctx)
				done := make(chan error, 1)
				go func() { done <- write(w.client(3, txn.ClientOptions{})) }()
				select {
				case err := <-done:
					t.Fatalf("it did not wait: %v", err)
				case <-time.After(100 * time.Millisecond):
				}
				require.NoError(t, tx.Commit(ctx))
				require.NoError(t, <-done)
				require.Equal(t, "later", w.read(1, keys[5]))
				require.Equal(t, "new", w.read(1, keys[6]))
			})
		}
	})
}

// If the coordinator's node dies, recovery resolves the streamed writes.
func TestStreamedTransactionLosesItsNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 4})
		ctx := contextWithin(t, time.Minute)
		keys := streamedKeys(1000)
		w.put(w.client(1, txn.ClientOptions{}), keys[5], "old")
		tx, err := w.client(3, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		for _, key := range keys {
			require.NoError(t, tx.Put(key, []byte("new")))
		}
		require.NoError(t, tx.StreamNow(ctx))
		w.crash(3)
		require.Equal(t, "old", w.read(1, keys[5]))
		w.put(w.client(2, txn.ClientOptions{}), keys[5], "later")
		require.Equal(t, "later", w.read(1, keys[5]))
	})
}

// A transaction with savepoints does not stream, so that it can roll back to them.
func TestSavepointsKeepWritesInMemory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, value := contextWithin(t, time.Minute), []byte(strings.Repeat("v", 1<<18))
		c := w.client(1, txn.ClientOptions{MaxBytes: 1 << 20})
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		fill := func(prefix string) (err error) {
			for i := 0; i < 8 && err == nil; i++ {
				err = errors.Join(tx.Put(fmt.Sprint(prefix, i), value), tx.Stream(ctx))
			}
			return err
		}
		require.NoError(t, fill("a"))
		s := tx.Savepoint()
		require.ErrorIs(t, fill("b"), txn.ErrTooLarge)
		require.NoError(t, tx.RollbackTo(s))
		tx.Release(s)
		require.ErrorIs(t, tx.RollbackTo(s), txn.ErrSavepoint)
		require.NoError(t, fill("c"))
		require.NoError(t, tx.Commit(ctx))
		require.NoError(t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			rows, err := tx.Scan(ctx, "", "", 0)
			require.Len(t, rows, 16)
			return err
		}))
	})
}

// A streamed transaction stays committed if a shard was split before the commit, and merged after
// the outcome has expired.
func TestStreamedTransactionBetweenSplitAndMerge(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 200*time.Millisecond)
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		for i := range 100 {
			require.NoError(t, tx.Put(fmt.Sprint("60/", i), []byte("v")))
		}
		require.NoError(t, tx.StreamNow(ctx))
		_, err = w.Node(1).Split(ctx, "50")
		require.NoError(t, err)
		require.NoError(t, tx.Commit(ctx))
		w.rewrite(c, 700*time.Millisecond, tx.ID().Anchor, "00")
		require.NoError(t, w.Node(1).Merge(ctx, w.ids[0]))
		require.NoError(t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			rows, err := tx.Scan(ctx, "60", "", 0)
			require.Len(t, rows, 100)
			return err
		}))
	})
}

// If a split has moved all streamed writes of a transaction to the new shard, the old one does not
// wait for the outcome forever.
func TestSplitLeavesNoOpenTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, time.Minute)
		tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		for i := range 100 {
			require.NoError(t, tx.Put(fmt.Sprint("60/", i), []byte("v")))
		}
		require.NoError(t, tx.StreamNow(ctx))
		_, err = w.Node(1).Split(ctx, "50")
		require.NoError(t, err)
		require.NoError(t, tx.Commit(ctx))
		_, store := w.store(1, w.ids[0])
		require.Eventually(t, func() bool { return !store.HasOpenProvisional() }, 20*time.Second, 10*time.Millisecond)
	})
}

// A transaction reads its streamed writes even where PrefetchAbsent had found no value before.
func TestStreamedKeysAreNotAbsent(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, time.Minute)
		tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		keys := streamedKeys(100)
		require.NoError(t, tx.PrefetchAbsent(ctx, keys))
		for _, key := range keys {
			require.NoError(t, tx.Put(key, []byte("v")))
		}
		require.NoError(t, tx.StreamNow(ctx))
		b, there, err := tx.Get(ctx, keys[7])
		require.NoError(t, err)
		require.True(t, there)
		require.Equal(t, "v", string(b))
	})
}

// A transaction ends if Stream fails after some writes may have been sent: later writes of the same
// keys could be lost.
func TestStreamThatFailsEndsTheTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, time.Minute)
		tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		for _, key := range streamedKeys(100) {
			require.NoError(t, tx.Put(key, []byte("v")))
		}
		ended, cancel := context.WithCancel(ctx)
		cancel()
		require.ErrorIs(t, tx.StreamNow(ended), context.Canceled)
		require.ErrorIs(t, tx.Put("00/000001", []byte("again")), txn.ErrEnded)
	})
}

// A streaming transaction can lock more keys than one commit request can validate.
func TestStreamedKeysWereLocked(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: largeMemTables})
		ctx := contextWithin(t, time.Minute)
		c := w.client(1, txn.ClientOptions{Level: txn.Snapshot})
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		keys := streamedKeys(140_000)
		slices.Sort(keys)
		for some := range slices.Chunk(keys, 4000) {
			_, err := tx.Lock(ctx, some, txn.LockOptions{})
			require.NoError(t, err)
			for _, key := range some {
				require.NoError(t, tx.Put(key, []byte("v")))
			}
			require.NoError(t, tx.StreamNow(ctx))
		}
		require.NoError(t, tx.Commit(ctx))
		w.put(c, keys[5], "later")
	})
}

// An intent replaces the streamed version of the same key, even before the intent is resolved.
func TestIntentReplacesStreamedVersion(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		w.awaitLeader(1, "00")
		r, err := w.Node(1).Replica(w.ids[0])
		require.NoError(t, err)
		name := w.orphan(1, "00/anchor")
		w.parts[0].SetOpen(name, true)
		defer w.parts[0].SetOpen(name, false)
		require.NoError(t, txn.StreamVia(ctx, w.Node(1), name, "00/a", "first"))
		require.NoError(t, txn.Prepare(ctx, w.Node(1), name, nil, putOf("00/a", "second")))
		ts := max(w.parts[0].Clock().Now(), r.Store().(*mvcc.Store).Intents("00/a")[0].TS)
		require.Eventually(t, func() bool { return w.parts[0].Clock().Now() > ts }, 10*time.Second, time.Millisecond)
		forget, err := w.parts[0].AssumeCommitted(ctx, r, name, ts)
		require.NoError(t, err)
		defer forget()
		require.NoError(t, txn.ResolveProvisionalVia(ctx, w.Node(1), name, "00/a", ts))
		require.Equal(t, "second", w.read(1, "00/a"))
		require.NoError(t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			rows, err := tx.Scan(ctx, "00/a", "00/b", 0)
			require.Len(t, rows, 1)
			require.Equal(t, "second", string(rows[0].Value))
			return err
		}))
	})
}

// A transaction that has streamed writes scans its snapshot, whatever others commit in between.
func TestStreamedTransactionScansItsSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{Level: txn.Snapshot})
		w.put(c, "a", "old")
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		_, _, err = tx.Get(ctx, "a")
		require.NoError(t, err)
		for _, key := range streamedKeys(100) {
			require.NoError(t, tx.Put(key, []byte("v")))
		}
		require.NoError(t, tx.StreamNow(ctx))
		w.put(w.client(2, txn.ClientOptions{}), "a", "new")
		rows, err := tx.Scan(ctx, "", "", 0)
		require.NoError(t, err)
		require.Len(t, rows, 101)
		require.Equal(t, "old", string(rows[100].Value))
		require.NoError(t, tx.Commit(ctx))
	})
}

// A streamed write follows a version that another transaction has committed after the request was made. A refusal
// could repeat forever at a key that others write all the time.
func TestStreamedWriteFollowsLaterVersion(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, time.Minute)
		name := w.orphan(1, "00/anchor")
		w.parts[0].SetOpen(name, true)
		defer w.parts[0].SetOpen(name, false)
		w.put(w.client(1, txn.ClientOptions{}), "00/a", "first")
		require.NoError(t, txn.StreamVia(ctx, w.Node(1), name, "00/a", "second"))
		require.NoError(t, txn.ResolveProvisionalVia(ctx, w.Node(1), name, "00/a", w.parts[0].Clock().Now()))
		require.Equal(t, "second", w.read(1, "00/a"))
	})
}

// The removal of an aborted transaction's versions stays within the shard. Beyond, the store may have the rows from
// which replicas of a split-off shard are made. If one of them lacked an aborted version and led the shard, that
// version would stay on the others, and become valid there.
func TestRemovalOfAbortedVersionsStaysInShard(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, time.Minute)
		w.awaitLeader(1, "00")
		r, err := w.Node(1).Replica(w.ids[0])
		require.NoError(t, err)
		name := w.orphan(1, "00/anchor")
		require.NoError(t, w.parts[0].StreamToStore(ctx, r, name, "00/a", "70/a")) // the shard ends at 50
		left := func(span meta.Span) int {
			_, found, err := r.Store().(*mvcc.Store).Discardable(name.Key, span, 10)
			require.NoError(t, err)
			return found
		}
		require.Eventually(t, func() bool { return left(meta.Span{Start: "50"}) > 0 && left(meta.Span{End: "50"}) == 0 }, 20*time.Second, 10*time.Millisecond)
	})
}

// A transaction that was aborted while it runs gets an error instead of a state without its writes: a statement could
// report a missing row, for example, which the client would not try again.
func TestAbortedTransactionDoesNotMissItsWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, time.Minute)
		for name, read := range map[string]func(tx *txn.Tx) error{
			"get":  func(tx *txn.Tx) error { _, _, err := tx.Get(ctx, "a"); return err },
			"scan": func(tx *txn.Tx) error { _, err := tx.Scan(ctx, "a", "c", 0); return err },
			"lock": func(tx *txn.Tx) error { _, _, err := tx.GetForUpdate(ctx, "a"); return err },
			"keys": func(tx *txn.Tx) error { return tx.PrefetchAbsent(ctx, []string{"a", "b"}) },
		} {
			virtualtime.Case(t, name, func(t *testing.T) {
				tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				require.NoError(t, errors.Join(tx.Put("anchor", nil), tx.Put("a", nil), tx.StreamNow(ctx)))
				require.NoError(t, txn.ResolveProvisionalVia(ctx, w.Node(1), tx.ID(), "a", 0))
				var aborted *txn.AbortedError
				require.ErrorAs(t, read(tx), &aborted)
				require.True(t, aborted.Retry())
			})
		}
	})
}

// A transaction that has streamed writes does not disturb others that read and write keys between its own, although its
// coordinator has not been asked for anything.
func TestKeysBetweenStreamedOnesCanBeWritten(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, time.Minute)
		tx, err := w.client(1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		for _, key := range streamedKeys(1000) {
			require.NoError(t, tx.Put(key, []byte("v")))
		}
		require.NoError(t, tx.StreamNow(ctx))
		c := w.client(2, txn.ClientOptions{MaxTries: 1})
		for name, get := range map[string]func(*txn.Tx) error{
			"get":  func(tx *txn.Tx) error { _, _, err := tx.Get(ctx, "50/other"); return err },
			"lock": func(tx *txn.Tx) error { _, _, err := tx.GetForUpdate(ctx, "50/other"); return err },
			"keys": func(tx *txn.Tx) error {
				for i := range 100 {
					if _, _, err := tx.Get(ctx, fmt.Sprint("40/other", i)); err != nil {
						return err
					}
				}
				return nil
			},
		} {
			require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return errors.Join(get(tx), tx.Put("50/other", nil)) }), name)
		}
		require.NoError(t, tx.Commit(ctx))
	})
}
