package txn_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// An absentReader is a transaction that has found no value at some keys. The shard's leader has served at
// lower timestamps before, so that only its timestamp cache protects the read.
type absentReader struct {
	w    *world
	tx   *txn.Tx
	keys []string
}

func (w *world) reads(node int, keys ...string) *absentReader {
	w.t.Helper()
	c := w.client(node, txn.ClientOptions{})
	for _, key := range keys {
		w.put(c, key+"/beside", "")
	}
	tx, err := c.Begin(w.t.Context(), txn.TxOptions{})
	require.NoError(w.t, err)
	r := &absentReader{w: w, tx: tx, keys: keys}
	r.again()
	return r
}

func (r *absentReader) again() {
	r.w.t.Helper()
	for _, key := range r.keys {
		value, _ := r.w.get(r.tx, key)
		require.Equal(r.w.t, "-", value, key)
	}
}

// writes writes the keys with a client whose clock is behind the read timestamp, and requires that
// the read is repeatable.
func (r *absentReader) writes(node int) {
	r.w.t.Helper()
	ctx := contextWithin(r.w.t, 20*time.Second)
	c := r.w.client(node, txn.ClientOptions{Source: fixedSource(r.tx.At().Prev())})
	require.NoError(r.w.t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		for _, key := range r.keys {
			if err := tx.Put(key, []byte("below")); err != nil {
				return err
			}
		}
		return nil
	}))
	r.again()
	require.Equal(r.w.t, "below", r.w.read(node, r.keys[0]))
}

// A write gets a timestamp above all reads of its keys, in one shard or several, whatever its
// client's clock shows.
func TestWritesStayAboveReads(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, 30*time.Second)
		w.reads(1, "00/one").writes(2)
		w.reads(1, "00/two", "90/two").writes(2)

		for i, keys := range [][]string{{"00/scanned"}, {"00/spanned", "90/spanned"}} {
			r := w.reads(1)
			for _, key := range keys {
				w.put(w.client(1, txn.ClientOptions{}), key+"/beside", "")
			}
			require.Equal(t, "", w.read(1, keys[0]+"/beside"))
			c := w.client(1, txn.ClientOptions{})
			require.NoError(t, c.Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict}, func(tx *txn.Tx) error {
				_, err := tx.Scan(ctx, "00", "", 0)
				return err
			}))
			var err error
			r.tx, err = c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			scan := func() int {
				rows, err := r.tx.Scan(ctx, keys[0], keys[len(keys)-1]+"/", 0)
				require.NoError(t, err)
				return len(rows)
			}
			before := scan()
			r.keys = keys
			r.writes(2)
			require.Equal(t, before, scan(), "%d", i)
		}

		// A lock request is a read too. An older transaction may take the lock.
		r := w.reads(1)
		c := w.client(1, txn.ClientOptions{})
		w.put(c, "00/locked/beside", "")
		var err error
		r.tx, err = c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		_, there, err := r.tx.GetForUpdate(ctx, "00/locked")
		require.NoError(t, err)
		require.False(t, there)
		r.keys = []string{"00/locked"}
		r.writes(2)
	})
}

// A write gets a timestamp above earlier versions, whatever its client's clock shows.
func TestWritesStayAboveWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, 30*time.Second)
		for _, keys := range [][]string{{"00/one"}, {"00/two", "90/two"}} {
			c := w.client(1, txn.ClientOptions{})
			for _, key := range keys {
				w.put(c, key, "")
			}
			w.awaitClocksPast(c)
			var before hlc.Timestamp
			for _, value := range []string{"first", "second"} {
				require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
					before = tx.At()
					for _, key := range keys {
						if err := tx.Put(key, []byte(value)); err != nil {
							return err
						}
					}
					return nil
				}))
				c = w.client(2, txn.ClientOptions{Source: fixedSource(before)})
			}
			for _, key := range keys {
				require.Equal(t, "second", w.read(3, key))
			}
		}
	})
}

// A leaseholder does not know the reads under the lease before, and assumes that all keys were read
// at the highest possible timestamp: after a leader change, a split and a merge.
func TestReadsOutliveTheLeaseholder(t *testing.T) {
	t.Parallel()
	const bound = 2 * time.Second // longer than a leader change takes
	firstAhead := func(lead time.Duration) func(int, *txn.Options) {
		return func(node int, o *txn.Options) {
			by := lead
			if node > 1 {
				by = 0
			}
			clock, err := hlc.NewClock(func() time.Time { return steadyClock().Add(by) }, bound)
			require.NoError(t, err)
			o.Clock = clock
		}
	}
	bounded := firstAhead(0)
	for _, lead := range []time.Duration{bound * 7 / 10, 0} {
		virtualtime.Run(t, "leader/ahead="+lead.String(), func(t *testing.T) {
			w := boot(t, worldOptions{nodes: 3, shards: 1, participant: firstAhead(lead)})
			w.awaitLeader(1, "00")
			r := w.reads(1, "00/k")
			w.awaitLeader(2, "00")
			r.writes(2)
		})
	}
	virtualtime.Run(t, "clock", func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: bounded})
		w.awaitLeader(1, "00")
		ahead := fixedSource(w.parts[0].Clock().Now().Add(bound * 9 / 10))
		tx, err := w.client(3, txn.ClientOptions{Source: ahead}).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		r := &absentReader{w: w, tx: tx, keys: []string{"00/k"}}
		r.again()
		w.awaitLeader(2, "00")
		r.writes(2)
	})
	virtualtime.Run(t, "split", func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: bounded})
		left, right := w.reads(1, "10/k"), w.reads(1, "90/k")
		_, err := w.Node(1).Split(contextWithin(t, 10*time.Second), "50")
		require.NoError(t, err)
		left.writes(2)
		right.writes(2)
	})
	virtualtime.Run(t, "merge", func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2, participant: bounded})
		w.awaitLeader(1, "00")
		w.awaitLeader(2, "90")
		left, right := w.reads(1, "10/k"), w.reads(1, "10/l", "90/k")
		right.keys = right.keys[1:]
		require.NoError(t, w.Node(1).Merge(contextWithin(t, 10*time.Second), w.ids[0]))
		left.writes(2)
		right.writes(2)
	})
	virtualtime.Run(t, "split and merge", func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: bounded})
		w.reads(1, "10/k")
		_, err := w.Node(1).Split(contextWithin(t, 10*time.Second), "50")
		require.NoError(t, err)
		r := w.reads(1, "90/k") // no request goes to the left shard
		require.NoError(t, w.Node(1).Merge(contextWithin(t, 10*time.Second), w.ids[0]))
		r.writes(2)
	})
}

// A command that was evaluated under a lease is rejected after the next lease has begun. The
// client's request is evaluated again there and succeeds.
func TestCommandOfFormerLeaseIsRejected(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(2, txn.ClientOptions{})
		for i, keys := range [][]string{{"00/k"}, {"00/k", "90/k"}} {
			w.awaitLeader(1, "00")
			r, err := w.Node(1).Replica(w.ids[0])
			require.NoError(t, err)
			for round := range 3 {
				left, err := w.parts[0].SupersedeLease(ctx, r)
				require.NoError(t, err)
				tx, err := c.Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				require.NoError(t, tx.Add("00/n", 1))
				for _, key := range keys {
					require.NoError(t, tx.Put(key, []byte{byte(round)}))
				}
				require.NoError(t, tx.Commit(ctx))
				require.True(t, left(), "it was carried out as it was evaluated")
				for _, key := range keys {
					require.Equal(t, string([]byte{byte(round)}), w.read(3, key))
				}
				require.Equal(t, string(mvcc.AppendCounter(nil, int64(3*i+round+1))), w.read(3, "00/n"))
			}
		}
	})
}

// When a leader without a quorum steps down, its waiting requests fail with an unknown outcome,
// although the node's maintenance waits for the quorum too.
func TestLeaseholderEndsWithLeadership(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: func(_ int, o *txn.Options) {
			o.ClosedLag, o.Retention, o.MaxSnapshotAge = 100*time.Millisecond, 100*time.Millisecond, 1
		}})
		leader, _ := w.leader("00")
		for _, n := range w.Nodes() {
			if n != leader {
				w.Network().Cut(leader.ID(), n.ID())
				w.Network().Cut(n.ID(), leader.ID())
			}
		}
		ended := make(chan error, 1)
		go func() {
			_, err := txn.CommitOnce(context.WithoutCancel(t.Context()), leader, w.orphan(1, "00"), putOf("00", ""))
			ended <- err
		}()
		defer w.Network().Heal()
		select {
		case err := <-ended:
			require.ErrorIs(t, err, consensus.ErrUnknown)
		case <-time.After(30 * time.Second):
			t.Fatal("it waits for a quorum that does not come")
		}
	})
}

// No request is evaluated for a key that a command in progress changes: all wait for its latch.
func TestAllRequestsWaitForLatches(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, time.Minute)
		c := w.client(1, txn.ClientOptions{})
		away, reader := id.Txn{}, (*txn.Tx)(nil)
		writes := func(key string) func(string) error {
			return func(string) error { return errors.Join(reader.Put(key, nil), reader.Commit(ctx)) }
		}
		for _, v := range []struct {
			name string
			fn   func(key string) error
		}{
			{"get", func(key string) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return third(tx.Get(ctx, key)) })
			}},
			{"scan", func(key string) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { _, err := tx.Scan(ctx, "00", "01", 0); return err })
			}},
			{"lock", func(key string) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return third(tx.GetForUpdate(ctx, key)) })
			}},
			{"put", func(key string) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key, nil) })
			}},
			{"add", func(key string) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Add(key+"/", 1) })
			}},
			{"prepare", func(key string) error {
				return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return errors.Join(tx.Put(key, nil), tx.Put("90", nil)) })
			}},
			{"outcome", func(key string) error { return second(c.Outcome(ctx, w.orphan(1, key))) }},
			{"prevent", func(string) error { return second(c.Outcome(ctx, away)) }},
			{"was-read/here", writes("10/reader")},
			{"was-read/elsewhere", writes("90/reader")},
		} {
			virtualtime.Case(t, v.name, func(t *testing.T) {
				key := "00/" + v.name
				if v.name == "add" {
					key += "/"
				}
				away = w.orphan(1, "90/"+v.name)
				if v.name == "prevent" {
					require.NoError(t, txn.Prepare(ctx, w.Node(1), away, []string{away.Anchor, key}, putOf(away.Anchor, "")))
				}
				w.awaitLeader(1, "00")
				r, err := w.Node(1).Replica(w.ids[0])
				require.NoError(t, err)
				reader, err = c.Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				w.get(reader, key)
				release, waiting, err := w.parts[0].HoldLatch(ctx, r, key)
				require.NoError(t, err)
				done := make(chan error, 1)
				go func() { done <- v.fn("00/" + v.name) }()
				require.Eventually(t, func() bool { return waiting() > 0 }, 10*time.Second, time.Millisecond)
				require.Empty(t, done)
				release()
				require.NoError(t, <-done)
			})
		}
	})
}

// A new leaseholder restores the locks of intents.
func TestLeaseholderRestoresLocks(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		w.awaitLeader(1, "00")
		for _, key := range []string{"00/k", "90/k"} {
			w.put(c, key, "old")
		}
		older, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		name := w.orphan(2, "90/k")
		name.Start = older.At().Next() // above all reads and writes
		require.NoError(t, txn.Prepare(ctx, w.Node(1), name, []string{"90/k", "00/k"}, putOf("90/k", "new")))
		require.NoError(t, txn.Prepare(ctx, w.Node(1), name, nil, putOf("00/k", "new")))
		w.awaitLeader(2, "00")
		value, _, err := older.GetForUpdate(ctx, "00/k")
		require.NoError(t, err)
		require.Equal(t, "new", string(value))
		older.Rollback(ctx)
	})
}

// A request that waits for a latch while a split moves its key to another shard is served by that
// shard, and does not find the key missing.
func TestRequestFollowsKeyToNewShard(t *testing.T) {
	t.Parallel()
	for _, v := range []struct {
		name string
		fn   func(ctx context.Context, c *txn.Client, tx *txn.Tx) (string, error)
	}{
		{"get", func(ctx context.Context, _ *txn.Client, tx *txn.Tx) (string, error) {
			value, _, err := tx.Get(ctx, "90/k")
			return string(value), err
		}},
		{"scan", func(ctx context.Context, _ *txn.Client, tx *txn.Tx) (string, error) {
			rows, err := tx.Scan(ctx, "90/k", "90/l", 0)
			if len(rows) != 1 {
				return fmt.Sprintf("%d rows", len(rows)), err
			}
			return string(rows[0].Value), err
		}},
		{"lock", func(ctx context.Context, _ *txn.Client, tx *txn.Tx) (string, error) {
			value, _, err := tx.GetForUpdate(ctx, "90/k")
			return string(value), err
		}},
		{"put", func(ctx context.Context, c *txn.Client, tx *txn.Tx) (string, error) {
			if err := errors.Join(tx.Put("90/k", []byte("value")), tx.Commit(ctx)); err != nil {
				return "", err
			}
			tx, err := c.Begin(ctx, txn.TxOptions{})
			if err != nil {
				return "", err
			}
			value, _, err := tx.Get(ctx, "90/k")
			return string(value), err
		}},
	} {
		virtualtime.Run(t, v.name, func(t *testing.T) {
			w := boot(t, worldOptions{nodes: 3, shards: 1})
			ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
			w.put(c, "90/k", "value")
			w.awaitLeader(2, "00")
			r, err := w.Node(2).Replica(w.ids[0])
			require.NoError(t, err)
			release, waiting, err := w.parts[1].HoldLatch(ctx, r, "90/k")
			require.NoError(t, err)
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			type answer struct {
				value string
				err   error
			}
			done := make(chan answer, 1)
			go func() {
				value, err := v.fn(ctx, c, tx)
				done <- answer{value, err}
			}()
			require.Eventually(t, func() bool { return waiting() > 0 }, 10*time.Second, time.Millisecond)
			_, err = w.Node(1).Split(ctx, "50")
			require.NoError(t, err)
			require.Eventually(t, func() bool { return !r.Header().Span.Contains("90/k") }, 10*time.Second, time.Millisecond)
			release()
			require.Equal(t, answer{value: "value"}, <-done)
		})
	}
}

// A commit whose command is in the log while the shard's span changes gets that command's result, and is sent again if it
// came too late. It is not aborted.
func TestCommitsSurviveSplits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		o := worldOptions{nodes: 3, shards: 1}
		o.local.Network.Default.Delay = 2 * time.Millisecond
		w := boot(t, o)
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		w.awaitLeader(1, "00") // so that a request for the new span arrives before the old commands have their results
		var stop atomic.Bool
		var writers sync.WaitGroup
		writers.Go(func() {
			for i := 0; !stop.Load(); i++ {
				time.Sleep(700 * time.Microsecond) // several commits in each round trip
				writers.Go(func() {
					tx, err := c.Begin(ctx, txn.TxOptions{})
					if assert.NoError(t, err) {
						assert.NoError(t, errors.Join(tx.Put(fmt.Sprint("00/", i), nil), tx.Commit(ctx)))
					}
				})
			}
		})
		for _, key := range []string{"90", "80", "70", "60"} {
			time.Sleep(20 * time.Millisecond) // virtual time, in which commits fill the log
			_, err := w.Node(1).Split(ctx, key)
			assert.NoError(t, err)
		}
		stop.Store(true)
		writers.Wait()
	})
}

// A leader that hands over its shard waits for the results of its last proposals. Recovery would abort those that the log has
// rejected, which can be sent again.
func TestTransferLeavesNoOutcomeUnknown(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		o := worldOptions{nodes: 3, shards: 1}
		o.local.Network.Default.Delay = 2 * time.Millisecond
		var slow atomic.Bool // node 2 has the whole log before a second node has stored it
		o.local.FS = func(node int) (vfs.FS, string) {
			return errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if node == 1 && slow.Load() && (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData) {
					time.Sleep(30 * time.Millisecond) // a slow disk, for longer than the transfer takes
				}
				return nil
			})), "data"
		}
		w := boot(t, o)
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		w.awaitLeader(1, "00")
		var stop, recovered atomic.Bool
		var writers sync.WaitGroup
		writers.Go(func() {
			for i := 0; !stop.Load(); i++ {
				time.Sleep(700 * time.Microsecond) // several commits in each round trip
				for _, p := range w.parts[:o.nodes] {
					recovered.CompareAndSwap(false, p.LookForStaleLeaseholders())
				}
				writers.Go(func() {
					assert.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(fmt.Sprint("00/", i), nil) }))
				})
			}
		})
		w.Network().SetLink(1, 3, transport.Link{Delay: 30 * time.Millisecond})
		slow.Store(true)
		time.Sleep(20 * time.Millisecond) // until proposals wait for the slow disk
		w.awaitLeader(2, "00")
		stop.Store(true)
		writers.Wait()
		require.False(t, recovered.Load())
	})
}

// A new leaseholder assumes that keys may have been written under earlier leases, and knows the
// writes under its own.
func TestWriteCacheAfterLeaseChange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, 30*time.Second)
		c := w.client(1, txn.ClientOptions{})
		for i := range 40 {
			key := fmt.Sprintf("%02d", i)
			for _, again := range []func(){func() {}, func() {
				for _, p := range w.parts[:3] {
					p.EndLeaseholders()
				}
			}} {
				w.put(c, key, "before")
				reader, err := c.Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				_, _, err = reader.Get(ctx, key)
				require.NoError(t, err)
				w.put(c, key, "since")
				again()
				require.NoError(t, reader.Put("99", nil))
				var aborted *txn.AbortedError
				require.ErrorAs(t, reader.Commit(ctx), &aborted)
				require.Equal(t, txn.Conflict, aborted.Reason)
			}
		}
	})
}
