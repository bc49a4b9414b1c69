package txn_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// closing is a world whose shards close timestamps soon.
func closing(t testing.TB, nodes, shards int, lag, retention time.Duration) *world {
	t.Helper()
	return boot(t, worldOptions{nodes: nodes, shards: shards, participant: func(_ int, o *txn.Options) {
		o.ClosedLag, o.Retention, o.MaxSnapshotAge = lag, retention, 1 // no protection of open transactions
	}})
}

func (w *world) put(c *txn.Client, key, value string) {
	w.t.Helper()
	ctx := contextWithin(w.t, 20*time.Second)
	require.NoError(w.t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key, []byte(value)) }))
}

// beginAt begins a transaction with the given read timestamp.
func (w *world) beginAt(c *txn.Client, at hlc.Timestamp, followers bool) *txn.Tx {
	w.t.Helper()
	tx, err := c.Begin(w.t.Context(), txn.TxOptions{At: at, Followers: followers})
	require.NoError(w.t, err)
	return tx
}

// get returns the value that a transaction reads, "-" if there is none, and whether a follower
// answered.
func (w *world) get(tx *txn.Tx, key string) (value string, nearby bool) {
	w.t.Helper()
	before := tx.FollowerReads()
	b, there, err := tx.Get(contextWithin(w.t, 20*time.Second), key)
	require.NoError(w.t, err)
	if !there {
		return "-", tx.FollowerReads() > before
	}
	return string(b), tx.FollowerReads() > before
}

// follower returns the number of a node that has a replica of a key's shard and does not lead it.
func (w *world) follower(key string) int {
	w.t.Helper()
	leader, _ := w.leader(key)
	for i, n := range w.Nodes() {
		if n != leader {
			return i + 1
		}
	}
	return 0
}

// isolate cuts off a node from all others.
func (w *world) isolate(i int) {
	for _, n := range w.Nodes() {
		if v := w.Node(i); n != v {
			w.Network().Cut(n.ID(), v.ID())
			w.Network().Cut(v.ID(), n.ID())
		}
	}
}

// after returns a timestamp above all commits of a client, and below its future ones.
func (w *world) after(c *txn.Client) hlc.Timestamp {
	w.t.Helper()
	tx, err := c.Begin(w.t.Context(), txn.TxOptions{})
	require.NoError(w.t, err)
	tx.Rollback(w.t.Context())
	return tx.At().Prev()
}

// store returns a node's store of a shard.
func (w *world) store(i int, id meta.ShardID) (*cluster.Replica, *mvcc.Store) {
	w.t.Helper()
	r, err := w.Node(i).Replica(id)
	require.NoError(w.t, err)
	return r, r.Store().(*mvcc.Store)
}

// A follower answers the same as the leader, without asking it, for a shard without writes. It does
// not answer at timestamps that it has not closed.
func TestFollowerReads(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, time.Minute)
		f := w.follower("00")
		c, other := w.client(f, txn.ClientOptions{}), w.client(f%3+1, txn.ClientOptions{})
		for i := range 4 {
			w.put(other, fmt.Sprintf("%d0", i), fmt.Sprint(i))
		}
		old := w.after(other)
		w.put(other, "10", "new")
		at := w.after(other)
		leads := w.beginAt(other, at, false)
		rows, err := leads.Scan(contextWithin(t, 10*time.Second), "", "", 0)
		require.NoError(t, err)
		value, _ := w.get(leads, "10")
		require.Equal(t, "new", value)
		require.Zero(t, leads.FollowerReads())
		require.Eventually(t, func() bool {
			_, nearby := w.get(w.beginAt(c, at, true), "10")
			return nearby
		}, 10*time.Second, 5*time.Millisecond, "the shard does not close the timestamp")

		w.isolate(f)
		tx := w.beginAt(c, at, true)
		value, _ = w.get(tx, "10")
		require.Equal(t, "new", value)
		value, _ = w.get(tx, "11")
		require.Equal(t, "-", value)
		value, _ = w.get(w.beginAt(c, old, true), "10")
		require.Equal(t, "1", value)
		found, err := tx.Scan(contextWithin(t, 10*time.Second), "", "", 0)
		require.NoError(t, err)
		require.Equal(t, rows, found)
		for limit := 1; limit <= len(rows); limit++ {
			found, err = tx.Scan(contextWithin(t, 10*time.Second), "", "", limit)
			require.NoError(t, err)
			require.Equal(t, rows[:limit], found)
		}
		require.ErrorIs(t, tx.Put("10", nil), txn.ErrReadOnly)

		w.put(other, "10", "newer")
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		b, _, err := w.beginAt(c, w.after(other), true).Get(ctx, "10")
		require.Error(t, err, "it was told %q", b)
		w.Network().Heal()
		b, _, err = w.beginAt(c, w.after(other), true).Get(contextWithin(t, 10*time.Second), "10")
		require.NoError(t, err)
		require.Equal(t, "newer", string(b))
	})
}

// Followers without At reads at a timestamp that replicas have closed.
func TestFollowersReadAtClosedTimestamp(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const lag = 200 * time.Millisecond
		w := closing(t, 3, 1, lag, time.Minute)
		w.put(w.client(1, txn.ClientOptions{}), "00", "old")
		f := w.follower("00")
		c := w.client(f, txn.ClientOptions{})
		require.Eventually(t, func() bool {
			value, _ := w.get(w.beginAt(c, 0, true), "00")
			return value == "old"
		}, 10*time.Second, 10*time.Millisecond)
		_, store := w.store(f, w.ids[0])
		first, began, count, nearby := store.Applied(), time.Now(), 0, 0
		for ; time.Since(began) < 3*lag; count++ {
			tx := w.beginAt(c, 0, true)
			require.ErrorIs(t, tx.Put("00", nil), txn.ErrReadOnly)
			value, here := w.get(tx, "00")
			require.Equal(t, "old", value)
			if here {
				nearby++
			}
			// the latest timestamp that can be closed
			w.get(w.beginAt(c, hlc.At(time.Now().Add(-lag)), true), "00")
			time.Sleep(time.Millisecond)
		}
		more := store.Applied() - first
		require.LessOrEqual(t, more, uint64(time.Since(began)/(lag/2))+3, "commands for %d reads", count)
		require.Greater(t, nearby, count/2, "of %d reads", count)
	})
}

// A read that meets an intent goes to the leader, which resolves the intent.
func TestFollowerReadOfIntentGoesToLeader(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, time.Minute)
		f := w.follower("00")
		c := w.client(f, txn.ClientOptions{})
		w.put(c, "00", "old")
		before := w.after(c)
		leader, p := w.leader("00")
		r, err := leader.Replica(w.ids[0])
		require.NoError(t, err)
		start := max(before.Next(), p.Clock().Now())
		left := id.Txn{Key: id.Key{Node: uint64(leader.ID()), Epoch: leader.Epoch(), Seq: 1 << 40, Start: start}, Anchor: "00"}
		require.NoError(t, p.WriteOrphanIntent(contextWithin(t, 10*time.Second), r, left, left.Anchor, start, true))
		_, store := w.store(f, w.ids[0])
		require.Eventually(t, func() bool { return len(store.Intents("00")) > 0 }, 10*time.Second, time.Millisecond)
		at := store.Intents("00")[0].TS
		require.Eventually(t, func() bool {
			w.put(c, "50", "closes it")
			return store.State().Closed >= at
		}, 10*time.Second, time.Millisecond)

		value, nearby := w.get(w.beginAt(c, before, true), "00")
		require.True(t, nearby, "later intents are ignored")
		require.Equal(t, "old", value)
		_, nearby = w.get(w.beginAt(c, at, true), "40")
		require.True(t, nearby, "it is at another key")
		require.NotEmpty(t, store.Intents("00"), "the test is too slow")
		value, nearby = w.get(w.beginAt(c, at, true), "00")
		require.False(t, nearby)
		require.Equal(t, "old", value)
		require.Eventually(t, func() bool {
			value, nearby = w.get(w.beginAt(c, at, true), "00")
			return nearby
		}, 10*time.Second, time.Millisecond)
		require.Equal(t, "old", value)
	})
}

// A read of the node's own replica fails if the replica has changed during the read.
func TestFollowerReadIsValidated(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 2, 20*time.Millisecond, 300*time.Millisecond)
		f := w.follower("00")
		c, other := w.client(f, txn.ClientOptions{}), w.client(f%3+1, txn.ClientOptions{})
		whole := meta.Span{Start: "00", End: "40"}
		r, store := w.store(f, w.ids[0])
		ready := func() *txn.Tx { // reads at a timestamp that was closed just now
			at := w.after(other)
			require.Eventually(t, func() bool {
				w.put(other, "00", "value")
				return store.State().Closed >= at
			}, 10*time.Second, 5*time.Millisecond)
			return w.beginAt(c, at, true)
		}
		tx := ready()
		ok, err := tx.ReadLocal(whole, func() {})
		require.NoError(t, err)
		require.True(t, ok)
		ok, err = tx.ReadLocal(meta.Span{}, func() {})
		require.NoError(t, err)
		require.False(t, ok, "a part of it is another shard's")

		// Garbage collection removes versions.
		w.put(other, "01", "kept")
		tx = ready()
		ok, err = tx.ReadLocal(whole, func() {
			require.Eventually(t, func() bool {
				w.put(other, "00", "newer")
				return store.State().Threshold > tx.At()
			}, 10*time.Second, 5*time.Millisecond)
		})
		require.ErrorIs(t, err, txn.ErrSnapshotTooOld)
		require.False(t, ok)
		_, _, err = tx.Get(contextWithin(t, 10*time.Second), "01")
		require.ErrorIs(t, err, txn.ErrSnapshotTooOld)
		_, err = tx.Scan(contextWithin(t, 10*time.Second), "00", "40", 0)
		require.ErrorIs(t, err, txn.ErrSnapshotTooOld)

		// The shard's span changes.
		tx = ready()
		ok, err = tx.ReadLocal(whole, func() {
			generation := r.Header().Generation
			_, err := w.Node(1).Split(contextWithin(t, 10*time.Second), "20")
			require.NoError(t, err)
			require.Eventually(t, func() bool { return r.Header().Generation > generation }, 10*time.Second, time.Millisecond)
		})
		require.NoError(t, err)
		require.False(t, ok)

		// The replica is removed.
		tx = ready()
		ok, err = tx.ReadLocal(meta.Span{Start: "00", End: "10"}, func() { w.crash(f) })
		require.NoError(t, err)
		require.False(t, ok)
	})
}

// Follower reads at one timestamp see all of a transaction or nothing, while shards split, merge
// and move.
func TestFollowerReadsAreAtomic(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const accounts, each, nodes = 8, 1000, 4
		w := closing(t, nodes, 4, 30*time.Millisecond, time.Minute)
		account := func(i int) string { return fmt.Sprintf("%02d/account", i*100/accounts) }
		c := w.client(1, txn.ClientOptions{})
		require.NoError(t, c.Run(contextWithin(t, 10*time.Second), txn.TxOptions{}, func(tx *txn.Tx) error {
			for i := range accounts {
				if err := tx.Put(account(i), mvcc.AppendCounter(nil, each)); err != nil {
					return err
				}
			}
			return nil
		}))
		opened := w.after(c)
		w.slow(4 * time.Millisecond)
		ctx, stop := context.WithTimeout(t.Context(), runLength(time.Minute)/3)
		defer stop()
		var work sync.WaitGroup
		var moved, read, nearby atomic.Int64
		for i := range nodes {
			c := w.client(1+i, txn.ClientOptions{})
			rng := rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
			work.Go(func() {
				for ctx.Err() == nil {
					from, to, v := rng.IntN(accounts), rng.IntN(accounts), int64(1+rng.IntN(10))
					err := c.Run(contextWithin(t, 20*time.Second), txn.TxOptions{}, func(tx *txn.Tx) error {
						if err := tx.Add(account(from), -v); err != nil {
							return err
						}
						return tx.Add(account(to), v)
					})
					if err != nil {
						t.Errorf("transfer: %v", err)
					}
					moved.Add(1)
				}
			})
			work.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
					tx, err := c.Begin(ctx, txn.TxOptions{Followers: true})
					if err != nil || tx.At() < opened {
						continue
					}
					sums := [2]int64{}
					for j, tx := range []*txn.Tx{tx, w.beginAt(c, tx.At(), false)} {
						list, err := tx.Scan(contextWithin(t, 20*time.Second), "", "", 0)
						if err != nil {
							t.Errorf("scan at %v: %v", tx.At(), err)
						}
						for k := range list {
							n, _ := mvcc.Counter(&mvcc.Version{TS: 1, Value: list[k].Value})
							sums[j] += n
							if j == 1 && k%3 == 0 {
								value, there, err := tx.Get(contextWithin(t, 20*time.Second), list[k].Key)
								if err != nil || !there || string(value) != string(list[k].Value) {
									t.Errorf("%q at %v: %x, %v, expected %x", list[k].Key, tx.At(), value, err, list[k].Value)
								}
							}
						}
					}
					if want := int64(accounts * each); sums != [2]int64{want, want} {
						t.Errorf("at %v there are %d at followers and leaders, expected %d", tx.At(), sums, want)
					}
					read.Add(1)
					nearby.Add(int64(tx.FollowerReads()))
				}
			})
		}
		d := &faults{w: w, rng: rand.New(rand.NewPCG(harness.Seed(), 7))}
		for i := 0; ctx.Err() == nil; i++ {
			switch i % 4 {
			case 0:
				d.split(ctx)
			case 2:
				d.merge(ctx)
			default:
				d.transfer(ctx)
			}
			time.Sleep(20 * time.Millisecond)
		}
		work.Wait()
		t.Logf("%d transfers, %d reads, %d parts of them nearby", moved.Load(), read.Load(), nearby.Load())
		require.Positive(t, nearby.Load())
	})
}
