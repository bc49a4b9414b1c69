package txn_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// rewrite overwrites keys for a while, so that old versions become garbage.
func (w *world) rewrite(c *txn.Client, d time.Duration, keys ...string) {
	w.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		for _, key := range keys {
			w.put(c, key, "new")
		}
	}
}

// versions counts the versions of a key up to a timestamp, in all replicas.
func (w *world) versions(key string, upTo hlc.Timestamp) (count int) {
	w.t.Helper()
	at, ok := w.Node(1).Locate(key)
	require.True(w.t, ok)
	for i := range w.Nodes() {
		_, store := w.store(i+1, at.Shard)
		r, err := store.Reader()
		require.NoError(w.t, err)
		require.NoError(w.t, r.Versions(key, key+"\x00", 0, upTo, func(string, *mvcc.Version) bool { count++; return true }))
		require.NoError(w.t, r.Close())
	}
	return count
}

// Protected versions remain readable beyond Retention, also after a split and a merge, until they
// are released.
func TestProtect(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 200*time.Millisecond)
		c := w.client(2, txn.ClientOptions{})
		for _, key := range []string{"00", "60"} {
			w.put(c, key, "old")
		}
		at := w.after(c)
		release, err := c.Protect(contextWithin(t, 10*time.Second), "00", "10", at, time.Hour)
		require.NoError(t, err)
		_, err = w.Node(1).Split(contextWithin(t, 10*time.Second), "50")
		require.NoError(t, err)
		w.rewrite(c, 700*time.Millisecond, "00", "60")
		same := func() {
			for i := range 3 {
				for _, followers := range []bool{false, true} {
					for _, key := range []string{"00", "60"} { // they were in one shard before
						value, _ := w.get(w.beginAt(w.client(i+1, txn.ClientOptions{}), at, followers), key)
						require.Equal(t, "old", value)
					}
				}
			}
		}
		same()
		require.NoError(t, w.Node(1).Merge(contextWithin(t, 10*time.Second), w.ids[0]))
		w.rewrite(c, 300*time.Millisecond, "00", "60")
		same()
		_, err = w.Node(1).Split(contextWithin(t, 10*time.Second), "40")
		require.NoError(t, err)
		require.NoError(t, release(contextWithin(t, 10*time.Second)))
		require.NoError(t, release(contextWithin(t, 10*time.Second)), "once more")
		for _, key := range []string{"00", "60"} {
			require.Eventually(t, func() bool {
				w.rewrite(c, 1, key)
				return w.versions(key, at) == 0
			}, 10*time.Second, time.Millisecond)
			_, _, err = w.beginAt(c, at, true).Get(contextWithin(t, 10*time.Second), key)
			require.ErrorIs(t, err, txn.ErrSnapshotTooOld)
		}
		for i := range 3 {
			_, err = w.client(i+1, txn.ClientOptions{}).Protect(contextWithin(t, 10*time.Second), "", "", at, time.Hour)
			require.ErrorIs(t, err, txn.ErrSnapshotTooOld)
		}
	})
}

// A protection expires, and can be extended.
func TestProtectionsEnd(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 200*time.Millisecond)
		c := w.client(2, txn.ClientOptions{})
		w.put(c, "00", "old")
		at := w.after(c)
		ctx := contextWithin(t, 20*time.Second)
		_, err := c.Protect(ctx, "", "", at, 400*time.Millisecond)
		require.NoError(t, err)
		again, err := c.Protect(ctx, "", "", at, time.Second)
		require.NoError(t, err)
		other, err := c.Protect(ctx, "", "", at, time.Hour)
		require.NoError(t, err)
		require.NoError(t, other(ctx))
		w.rewrite(c, 800*time.Millisecond, "00")
		value, _ := w.get(w.beginAt(c, at, true), "00")
		require.Equal(t, "old", value)
		require.Eventually(t, func() bool {
			w.rewrite(c, 1, "00")
			_, _, err := w.beginAt(c, at, true).Get(ctx, "00")
			return errors.Is(err, txn.ErrSnapshotTooOld)
		}, 10*time.Second, 10*time.Millisecond)
		_, store := w.store(1, w.ids[0])
		require.Eventually(t, func() bool {
			left := 0
			store.State().Protected(func(uint64, mvcc.Protection) { left++ })
			return left == 0
		}, 10*time.Second, 10*time.Millisecond)
		require.NoError(t, again(ctx))

		_, err = c.Protect(ctx, "b", "a", at, time.Second)
		require.Error(t, err)
		_, err = c.Protect(ctx, "", "", at, 0)
		require.Error(t, err)
		_, err = c.Protect(ctx, "", "", w.after(c).Add(time.Hour), time.Second)
		require.ErrorIs(t, err, txn.ErrFuture)
	})
}

// A shard rejects a protection above the maximum, until another one ends.
func TestProtectionsAreBounded(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, time.Minute), w.client(2, txn.ClientOptions{})
		w.put(c, "00", "old")
		at := w.after(c)
		var last func(context.Context) error
		var wg sync.WaitGroup
		for i := range txn.MaxProtections {
			wg.Go(func() {
				release, err := c.Protect(ctx, "", "", at, time.Hour)
				assert.NoError(t, err)
				if i == 0 {
					last = release
				}
			})
		}
		wg.Wait()
		_, err := c.Protect(ctx, "", "", at, time.Hour)
		require.ErrorIs(t, err, txn.ErrProtections)
		require.NoError(t, last(ctx))
		_, err = c.Protect(ctx, "", "", at, time.Hour)
		require.NoError(t, err)
	})
}

// Replaced versions remain readable for Retention, and not much longer.
func TestRetention(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const retention = 400 * time.Millisecond
		w := closing(t, 3, 1, 20*time.Millisecond, retention)
		c := w.client(1, txn.ClientOptions{})
		w.put(c, "00", "old")
		at, r := w.after(c), w.awaitLeader(1, "00")
		store := r.Store().(*mvcc.Store)
		for end, rose := time.Now().Add(20*time.Second), false; !rose; time.Sleep(5 * time.Millisecond) {
			require.True(t, time.Now().Before(end), "the threshold does not rise")
			w.put(c, "00", "new")
			st := store.State()
			require.LessOrEqual(t, st.Threshold, hlc.At(w.parts[0].Clock().Wall()).Add(-retention))
			rose = st.Threshold > at
		}
	})
}

// The GC threshold stays below every intent, which may become a version there.
func TestIntentsKeepVersionsRead(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 50*time.Millisecond)
		leader, p := w.leader("00")
		left := w.orphan(1+slices.Index(w.Nodes(), leader), "00/left")
		p.SetOpen(left, true)
		require.NoError(t, txn.WriteOrphanIntentVia(contextWithin(t, 10*time.Second), leader, left, "00/left"))
		r, err := leader.Replica(w.ids[0])
		require.NoError(t, err)
		store := r.Store().(*mvcc.Store)
		c := w.client(1, txn.ClientOptions{})
		looked, at := 0, store.IntentsOf(left.Key)[0].TS
		// Recovery resolves it when it has no coordinator any more, and then the threshold rises.
		for end, rose := time.Now().Add(20*time.Second), false; !rose; time.Sleep(5 * time.Millisecond) {
			require.True(t, time.Now().Before(end), "the threshold does not rise")
			w.put(c, "00/other", "x")
			st := store.State() // read before the intents: they existed already then
			for _, i := range store.IntentsOf(left.Key) {
				looked++
				require.LessOrEqual(t, st.Threshold, i.TS)
			}
			if looked == 50 {
				p.SetOpen(left, false)
			}
			rose = st.Threshold > at
		}
		require.NotZero(t, looked)
	})
}

// A transaction that has read a value cannot commit after the value was deleted and garbage
// collection has removed the tombstone.
func TestCollectedTombstoneIsAConflict(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 2, 20*time.Millisecond, 400*time.Millisecond)
		ctx, c := contextWithin(t, 30*time.Second), w.client(2, txn.ClientOptions{})
		w.put(c, "00", "there")
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		value, _ := w.get(tx, "00")
		require.Equal(t, "there", value)
		// The other shard has no garbage, and accepts writes of old transactions.
		_, err = c.Protect(ctx, "60", "61", tx.At().Prev(), time.Hour)
		require.NoError(t, err)
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Delete("00") }))
		require.Eventually(t, func() bool {
			w.rewrite(c, 1, "01")
			return w.versions("00", hlc.Max) == 0
		}, 10*time.Second, time.Millisecond)
		require.NoError(t, tx.Put("60", []byte("because it is there")))
		var aborted *txn.AbortedError
		require.ErrorAs(t, tx.Commit(ctx), &aborted)
		require.Equal(t, txn.Expired, aborted.Reason)
	})
}

// An open transaction can read its snapshot for many times Retention, and can write, until it is
// older than MaxSnapshotAge. When it has ended, the versions are removed.
func TestOpenTransactionsKeepWhatTheyRead(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const retention, most = 200 * time.Millisecond, 3 * time.Second
		w := boot(t, worldOptions{nodes: 3, shards: 2, participant: func(_ int, o *txn.Options) {
			o.ClosedLag, o.Retention, o.MaxSnapshotAge = 20*time.Millisecond, retention, most
		}})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		for _, key := range []string{"00", "60"} {
			w.put(c, key, "old")
		}
		long, err := c.Begin(ctx, txn.TxOptions{Set: true, Level: txn.Snapshot}) // what it reads is overwritten
		require.NoError(t, err)
		w.rewrite(c, 6*retention, "00", "60")
		for _, key := range []string{"00", "60"} {
			value, _ := w.get(long, key)
			require.Equal(t, "old", value)
		}
		require.NoError(t, long.Put("01", []byte("by an old transaction")))
		require.NoError(t, long.Commit(ctx))
		swept := func() bool {
			w.put(c, "00", "new")
			return w.versions("00", long.At()) == 0
		}
		require.Eventually(t, swept, 20*time.Second, 10*time.Millisecond)

		w.put(c, "00", "old")
		long, err = c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		require.Eventually(t, swept, 20*time.Second, 10*time.Millisecond, "a transaction that is never ended keeps all versions forever")
		_, _, err = long.Get(ctx, "00")
		require.ErrorIs(t, err, txn.ErrSnapshotTooOld)
		long.Rollback(ctx)
	})
}

// Expired protections are removed even while an older one keeps the threshold low.
func TestExpiredProtectionsAreRemoved(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 200*time.Millisecond)
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		w.put(c, "00", "old")
		at := w.after(c)
		_, err := c.Protect(ctx, "", "", at, time.Hour)
		require.NoError(t, err)
		for range 100 {
			_, err := c.Protect(ctx, "", "", at, time.Millisecond)
			require.NoError(t, err)
		}
		_, store := w.store(1, w.ids[0])
		require.Eventually(t, func() bool {
			left := 0
			store.State().Protected(func(uint64, mvcc.Protection) { left++ })
			return left < 20
		}, 10*time.Second, 10*time.Millisecond)
	})
}

// A commit may be ahead of a node's clock by twice the bound. Its timestamp can be protected there, and then read.
func TestProtectTimestampAheadOfTheClock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 3, 1)
		client, ctx := w.client(1, txn.ClientOptions{}), contextWithin(t, 5*time.Second)
		at := hlc.At(w.parts[0].Clock().Wall()).Add(2 * skewBound)
		release, err := client.Protect(ctx, "", "", at, time.Minute)
		require.NoError(t, err)
		require.NoError(t, client.Run(ctx, txn.TxOptions{At: at}, func(tx *txn.Tx) error {
			_, _, err := tx.Get(ctx, "00")
			return err
		}))
		require.NoError(t, release(ctx))
	})
}

// The wait for a timestamp that is ahead does not use up a protection that is shorter than the wait.
func TestProtectionLastsAfterTheWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c clocks
		w := c.boot(t, 3, 1)
		client, clock := w.client(1, txn.ClientOptions{}), w.parts[0].Clock()
		_, err := client.Protect(contextWithin(t, 5*time.Second), "", "", hlc.At(clock.Wall()).Add(2*skewBound), skewBound/2)
		require.NoError(t, err)
		time.Sleep(skewBound / 8) // until every replica has it
		var left time.Duration
		_, store := w.store(1, w.ids[0])
		store.State().Protected(func(_ uint64, p mvcc.Protection) { left = p.Until.Sub(hlc.At(clock.Wall())) })
		require.Greater(t, left, skewBound/4)
	})
}
