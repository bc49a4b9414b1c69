package txn_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A transaction that has lost its lock cannot overwrite the intent of the next lock holder, neither
// by a commit in one shard nor by a prepare request.
func TestIntentsWithoutLocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, keys := range [][]string{{"00"}, {"00", "99"}} {
			w := boot(t, worldOptions{nodes: 3, shards: 2})
			n := w.Node(1)
			now, err := w.parts[0].Clock().Timestamp(t.Context())
			require.NoError(t, err)
			left := id.Txn{Key: id.Key{Node: uint64(n.ID()), Epoch: n.Epoch(), Seq: 1 << 40, Start: now}, Anchor: "00"}
			c := w.client(1, txn.ClientOptions{})
			tx, err := c.Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			for _, key := range keys {
				require.NoError(t, tx.Put(key, []byte("mine")))
			}
			require.Eventually(t, func() bool { // or the shard has another leader since
				leader, p := w.leader("00")
				r, err := leader.Replica(w.ids[0])
				return err == nil && p.WriteOrphanIntent(contextWithin(t, 10*time.Second), r, left, "00", now, false) == nil
			}, 20*time.Second, time.Millisecond)
			var aborted *txn.AbortedError
			require.ErrorAs(t, tx.Commit(contextWithin(t, 10*time.Second)), &aborted)
			require.Equal(t, txn.Wounded, aborted.Reason)
			require.Equal(t, left.Key, aborted.By)

			// It has no coordinator, so it is recovered soon.
			require.NoError(t, c.Run(contextWithin(t, 20*time.Second), txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("00", []byte("mine")) }))
			o, err := c.Outcome(contextWithin(t, 10*time.Second), left)
			require.NoError(t, err)
			require.False(t, o.Committed)
		}
	})
}

// A lock request on such a key does not return the version below the intent, which may be committed
// below the read timestamp.
func TestLocksMeetIntents(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, 20*time.Second), w.client(1, txn.ClientOptions{})
		w.put(c, "00", "old")
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		left := w.orphan(1, "00")
		left.Start = tx.At()
		require.Eventually(t, func() bool {
			leader, p := w.leader("00")
			r, err := leader.Replica(w.ids[0])
			return err == nil && p.WriteOrphanIntent(contextWithin(t, 10*time.Second), r, left, "00", left.Start, false) == nil
		}, 20*time.Second, time.Millisecond)
		_, _, err = tx.GetForUpdate(ctx, "00")
		var aborted *txn.AbortedError
		require.ErrorAs(t, err, &aborted)
		require.Equal(t, txn.Wounded, aborted.Reason)
		require.Equal(t, left.Key, aborted.By)
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			value, _, err := tx.GetForUpdate(ctx, "00")
			require.True(t, err != nil || string(value) == "old")
			return err
		}))
	})
}

// Under wound-wait, an older transaction takes the lock of a younger one. The younger one is
// aborted with its next request to the shard, has no effect, and can be retried. A younger
// transaction waits.
func TestWoundedTransactionFailsAtNextCall(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		w.put(c, "00/k", "old")
		for _, next := range []func(tx *txn.Tx) error{
			func(tx *txn.Tx) error { return third(tx.GetForUpdate(ctx, "00/other")) },
			func(tx *txn.Tx) error { return errors.Join(tx.Put("00/k", nil), tx.Commit(ctx)) },
			func(tx *txn.Tx) error { return errors.Join(tx.Put("00/k", nil), tx.Put("90/k", nil), tx.Commit(ctx)) },
		} {
			older, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			younger, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			require.NoError(t, third(younger.GetForUpdate(ctx, "00/k")))
			require.NoError(t, third(older.GetForUpdate(ctx, "00/k")))
			var aborted *txn.AbortedError
			require.ErrorAs(t, next(younger), &aborted)
			require.Equal(t, txn.Wounded, aborted.Reason)
			require.Equal(t, older.ID().Key, aborted.By)
			require.True(t, aborted.Retry())
			require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond) // its intents in the other shard are rolled back later

			younger, err = c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			waited := make(chan error, 1)
			go func() { waited <- third(younger.GetForUpdate(ctx, "00/k")) }()
			_, p := w.leader("00")
			require.Eventually(t, func() bool { return p.Waiting() == 1 }, 10*time.Second, time.Millisecond)
			require.NoError(t, older.Put("00/k", []byte("older")))
			require.NoError(t, older.Commit(ctx))
			require.NoError(t, <-waited)
			younger.Rollback(ctx)
		}
		require.Equal(t, "older", w.read(2, "00/k"))
	})
}

// leader returns the node that leads the shard of a key, and has served there.
func (w *world) leader(key string) (*cluster.Node, *txn.Participant) {
	w.t.Helper()
	c := w.client(1, txn.ClientOptions{})
	require.NoError(w.t, c.Run(contextWithin(w.t, 20*time.Second), txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key+"/led", nil) }))
	at, ok := w.Node(1).Locate(key)
	require.True(w.t, ok)
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		for i, n := range w.Nodes() {
			r, err := n.Replica(at.Shard)
			if err != nil {
				continue
			}
			if _, ok := r.Holds(); ok {
				return n, w.parts[i]
			}
		}
	}
	w.t.Fatalf("no leader of the shard of %q", key)
	return nil, nil
}

// A transaction that has read a committed write whose intent is not resolved can commit: the write
// is no conflict. A client therefore never conflicts with its own earlier commits.
func TestIntentsThatWereReadAreNoConflict(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(2, txn.ClientOptions{})
		for i := range 60 {
			for _, keys := range [][]string{{"00/k"}, {"00/k", "90/other"}} {
				next := []byte(strconv.Itoa(i))
				require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return errors.Join(tx.Put("00/k", nil), tx.Put("90/k", next)) }))
				tx, err := c.Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				value, _, err := tx.Get(ctx, "90/k")
				require.NoError(t, err)
				require.Equal(t, next, value)
				for _, key := range keys {
					require.NoError(t, tx.Put(key, nil))
				}
				require.NoError(t, tx.Commit(ctx))
				w.put(c, "90/k", "old")
			}
		}
	})
}

// A client's commits are above all timestamps that it has received before, even while its clock is
// behind.
func TestCommitsAreAboveEarlierTimestamps(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, 20*time.Second), w.client(2, txn.ClientOptions{})
		for i := range 100 {
			w.put(c, "k", strconv.Itoa(i))
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			tx.Rollback(ctx)
			w.put(c, "k", "later")
			require.NoError(t, c.Run(ctx, txn.TxOptions{At: tx.At()}, func(tx *txn.Tx) error {
				value, _, err := tx.Get(ctx, "k")
				require.Equal(t, strconv.Itoa(i), string(value))
				return err
			}))
		}
	})
}

// Whether a transaction has unresolved intents can be found in constant time. Requests that wait
// for a transaction check it often.
func TestHolderTakesConstantTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // alone, because it counts allocations
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		leader, p := w.leader("00")
		left := w.orphan(1+slices.Index(w.Nodes(), leader), "00/000")
		p.SetOpen(left, true)
		var writes []mvcc.Write
		for i := range 1000 {
			writes = append(writes, mvcc.Write{Key: fmt.Sprintf("00/%03d", i), Kind: mvcc.Put})
		}
		require.NoError(t, txn.Prepare(contextWithin(t, 10*time.Second), leader, left, nil, writes...))
		r, err := leader.Replica(w.ids[0])
		require.NoError(t, err)
		store := r.Store().(*mvcc.Store)
		holder, holds := store.OpenTransaction(left.Key)
		require.True(t, holds)
		require.Equal(t, left, holder)
		synctest.Wait() // the followers allocate while they apply the writes
		require.Zero(t, testing.AllocsPerRun(1000, func() { store.OpenTransaction(left.Key) }))
		p.SetOpen(left, false)
		require.Eventually(t, func() bool {
			_, holds := store.OpenTransaction(left.Key)
			return !holds
		}, 20*time.Second, time.Millisecond)
	})
}
