package txn_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// requireErrorWith requires an error to wrap another one and to contain texts.
func requireErrorWith(t *testing.T, err, kind error, names ...string) {
	t.Helper()
	require.ErrorIs(t, err, kind)
	for _, name := range names {
		require.ErrorContains(t, err, name)
	}
}

// requireFree requires that keys are neither locked nor written.
func (w *world) requireFree(keys ...string) {
	w.t.Helper()
	ctx := contextWithin(w.t, 20*time.Second)
	require.NoError(w.t, w.client(2, txn.ClientOptions{MaxTries: 1}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
		for _, key := range keys {
			if _, there, err := tx.GetForUpdate(ctx, key); there || err != nil {
				return errors.Join(errors.New(key+" is not as it was"), err)
			}
		}
		return nil
	}))
	require.Zero(w.t, w.intents())
}

// Invalid calls fail at once with an error that names the value and what was expected. They do not
// affect the transaction, nor others.
func TestBadInput(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, 30*time.Second)
		_, err := txn.NewClient(w.Node(1), w.parts[0], txn.ClientOptions{Level: 7})
		requireErrorWith(t, err, txn.ErrLevel, "level 7", "expected snapshot, serializable or strict")
		_, err = txn.NewClient(w.Node(1), w.parts[0], txn.ClientOptions{Protocol: 7})
		require.ErrorContains(t, err, "protocol")
		_, err = txn.NewClient(w.Node(1), w.parts[0], txn.ClientOptions{MaxReads: -1})
		require.ErrorContains(t, err, "MaxReads -1")
		_, err = txn.NewClient(w.Node(1), w.parts[1], txn.ClientOptions{})
		requireErrorWith(t, err, txn.ErrParticipant, "on node "+strconv.Itoa(int(w.Node(1).ID())), "serves node "+strconv.Itoa(int(w.Node(2).ID())))
		for _, n := range []*cluster.Node{nil, w.Node(1)} {
			idle, err := txn.NewParticipant(txn.Options{})
			require.NoError(t, err)
			_, err = txn.NewClient(n, idle, txn.ClientOptions{})
			require.ErrorIs(t, err, txn.ErrParticipant)
			_, err = txn.NewClient(n, nil, txn.ClientOptions{})
			require.ErrorIs(t, err, txn.ErrParticipant)
			idle.Close()
		}
		c := w.client(1, txn.ClientOptions{MaxBytes: 1000, MaxReads: 3})
		for _, set := range []bool{true, false} {
			_, err = c.Begin(ctx, txn.TxOptions{Set: set, Level: 7})
			requireErrorWith(t, err, txn.ErrLevel, "level 7", "expected read committed, snapshot, serializable or strict")
			_, err = c.Begin(ctx, txn.TxOptions{Set: set, Protocol: 7})
			require.ErrorContains(t, err, "protocol")
		}
		clock := w.parts[0].Clock()
		far := clock.Now().Add(clock.Bound() + time.Hour)
		_, err = c.Begin(ctx, txn.TxOptions{At: far})
		requireErrorWith(t, err, txn.ErrFuture, far.String(), "expected at most")
		_, err = c.Protect(ctx, "", "", far, time.Hour)
		requireErrorWith(t, err, txn.ErrFuture, far.String(), "expected at most")
		_, err = c.Protect(ctx, "", "", 0, time.Hour)
		require.ErrorContains(t, err, "no timestamp")
		_, err = w.client(1, txn.ClientOptions{Source: fixedSource(far)}).Begin(ctx, txn.TxOptions{})
		requireErrorWith(t, err, txn.ErrFuture, far.String(), "expected at most "+(2*clock.Bound()).String())
		_, err = c.Outcome(ctx, w.orphan(1, ""))
		require.ErrorContains(t, err, "anchor")

		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		long := strings.Repeat("k", mvcc.MaxKeyBytes)
		for _, key := range []string{"", long} {
			for _, err := range []error{
				tx.Put(key, nil), tx.Delete(key), tx.Add(key, 1), tx.AddBounded(key, 1, 0, 1), third(tx.Get(ctx, key)), third(tx.GetForUpdate(ctx, key)),
			} {
				requireErrorWith(t, err, txn.ErrTooLarge, "key of", "expected 1 to")
				require.Less(t, len(err.Error()), 300, "it has all of the key")
			}
		}
		requireErrorWith(t, tx.Put("00/k", make([]byte, mvcc.MaxValueBytes+1)), txn.ErrTooLarge, `"00/k"`, "8388609", "8388608")
		require.NoError(t, tx.Put("00/k", make([]byte, 600)))
		requireErrorWith(t, tx.Put("90/k", make([]byte, 600)), txn.ErrTooLarge, "1208", "1000")
		require.ErrorContains(t, tx.AddBounded("00/n", 1, 2, 1), "bounds 2 to 1")
		_, err = tx.Scan(ctx, "00", "01", -1)
		require.ErrorContains(t, err, "limit -1")
		_, err = tx.Scan(ctx, "90", "00", 0)
		require.ErrorContains(t, err, `txn: scan ["90", "00"): expected the lower one first`)
		rows, err := tx.Scan(ctx, "90", "90", 0)
		require.NoError(t, err)
		require.Empty(t, rows)
		for _, key := range []string{"00/1", "00/2", "90/3"} {
			_, _, err = tx.Get(ctx, key)
			require.NoError(t, err)
		}
		require.NoError(t, tx.Commit(ctx), "what was refused does not count")
		w.requireFree("00/1", "00/n", "90/k")

		for _, o := range []txn.TxOptions{{ReadOnly: true}, {At: clock.Now()}, {Followers: true}} {
			tx, err := c.Begin(ctx, o)
			require.NoError(t, err)
			requireErrorWith(t, tx.Put("00/r", nil), txn.ErrReadOnly, `"00/r"`)
			require.ErrorIs(t, third(tx.GetForUpdate(ctx, "00/r")), txn.ErrReadOnly)
			require.NoError(t, tx.Commit(ctx))
		}
		w.requireFree("00/r")
	})
}

// Shards reject timestamps that no correct clock can show, and do not advance their clocks to them.
func TestShardsRejectFutureTimestamps(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx := contextWithin(t, 10*time.Second)
		clock := w.parts[0].Clock()
		name := w.orphan(1, "00/k")
		name.Start = name.Start.Add(clock.Bound() + time.Hour)
		for node := range 3 {
			n := w.Node(node + 1)
			require.ErrorContains(t, second(txn.CommitOnce(ctx, n, name, putOf("00/k", ""))), txn.ErrFuture.Error())
			require.ErrorContains(t, txn.Prepare(ctx, n, name, []string{"00/k"}, putOf("00/k", "")), txn.ErrFuture.Error())
			require.ErrorContains(t, txn.LockVia(ctx, n, name, "00/k"), txn.ErrFuture.Error())
		}
		for i := range w.Nodes() {
			require.Less(t, w.parts[i].Clock().Last(), name.Start)
		}
		w.requireFree("00/k")
	})
}

// All calls on a transaction that has ended return an error.
func TestUseAfterEnd(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		for _, end := range []func(*txn.Tx){
			func(tx *txn.Tx) { require.NoError(t, tx.Commit(ctx)) },
			func(tx *txn.Tx) { tx.Rollback(ctx) },
			func(tx *txn.Tx) { // this ends it too
				w.requireAbortedFor(tx.AddBounded("00/two", 5, 0, 1), txn.OutOfRange, tx.Commit(ctx))
			},
		} {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			_, _, err = tx.GetForUpdate(ctx, "00/one")
			require.NoError(t, err)
			point := tx.Savepoint()
			end(tx)
			name := tx.ID().Key.String()
			_, scan := tx.Scan(ctx, "00", "", 0)
			for _, err := range []error{
				tx.Put("00/one", nil), tx.Delete("00/one"), tx.Add("00/one", 1), third(tx.Get(ctx, "00/one")), third(tx.GetForUpdate(ctx, "00/one")),
				scan, tx.RollbackTo(point), tx.Commit(ctx), tx.Commit(ctx),
			} {
				requireErrorWith(t, err, txn.ErrEnded, name)
			}
			tx.Rollback(ctx)
			require.Eventually(t, func() bool { return w.parts[0].Waiting() == 0 }, 10*time.Second, time.Millisecond)
			w.requireFree("00/one", "00/two", "90/two")
		}
	})
}

// requireAbortedFor requires that a transaction is aborted permanently, and that the calls before
// succeeded.
func (w *world) requireAbortedFor(before error, why txn.Reason, err error) {
	w.t.Helper()
	require.NoError(w.t, before)
	var aborted *txn.AbortedError
	require.ErrorAs(w.t, err, &aborted)
	require.Equal(w.t, why, aborted.Reason)
	require.False(w.t, aborted.Retry())
}

// A transaction with too many small writes is rejected before it sends any.
func TestTooManyWrites(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		tx, err := w.client(1, txn.ClientOptions{}).Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		for range 1 << 20 {
			if err := tx.Delete("k"); err != nil {
				t.Fatal(err)
			}
		}
		requireErrorWith(t, tx.Delete("k"), txn.ErrTooLarge, "1048577 times", "at most 1048576")
		tx.Rollback(t.Context())
	})
}

// A write that exceeds the size of a command is rejected permanently.
func TestWriteExceedsCommandSize(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const most = 64 << 10
		o := worldOptions{nodes: 3, shards: 2}
		o.local.Node = func(_ int, c *cluster.Options) { c.Consensus = func(o *consensus.Options) { o.MaxCommandBytes = most } }
		w := boot(t, o)
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		for _, keys := range [][]string{{"00/a"}, {"00/a", "00/b"}, {"00/a", "90/b"}, {"90/b", "00/small"}} {
			for _, protocol := range []txn.Protocol{txn.OneRound, txn.TwoPhase} {
				err := c.Run(ctx, txn.TxOptions{Set: true, Protocol: protocol}, func(tx *txn.Tx) error {
					for _, key := range keys {
						size := most/len(keys) + 1
						if key == "00/small" {
							size = 1
						} else if len(keys) == 2 && keys[1] != "00/b" {
							size = most
						}
						if err := tx.Put(key, make([]byte, size)); err != nil {
							return err
						}
					}
					return nil
				})
				requireErrorWith(t, err, txn.ErrTooLarge, "65536")
				var aborted *txn.AbortedError
				require.ErrorAs(t, err, &aborted)
				require.Equal(t, txn.TooLarge, aborted.Reason)
				require.False(t, aborted.Retry())
				require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond)
				w.requireFree(keys...)
			}
		}
		w.put(c, "00/a", strings.Repeat("v", most-1000))
	})
}

// Intents that one command wrote may need several commands to be resolved.
func TestIntentsAreResolvedBySeveralCommands(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		const most = 64 << 10
		o := worldOptions{nodes: 3, shards: 2}
		o.local.Node = func(_ int, c *cluster.Options) { c.Consensus = func(o *consensus.Options) { o.MaxCommandBytes = most } }
		w := boot(t, o)
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		for _, v := range []struct {
			name      string
			protocol  txn.Protocol
			anchor    int // number of keys in the shard of the anchor
			away      int // number of keys in the other shard
			abandoned bool
		}{
			{name: "away", away: 2500, anchor: 1},
			{name: "anchor", away: 1, anchor: 1600},
			{name: "record/two-phase", away: 2500, anchor: 2500, protocol: txn.TwoPhase},
			{name: "abandoned", away: 2500, anchor: 1, abandoned: true},
		} {
			virtualtime.Case(t, v.name, func(t *testing.T) {
				key := func(shard, i int) string { return fmt.Sprintf("%02d/%04d", shard, i) }
				var writes [2][]mvcc.Write
				for i := range v.anchor {
					writes[0] = append(writes[0], mvcc.Write{Key: key(0, i), Kind: mvcc.Put})
				}
				for i := range v.away {
					writes[1] = append(writes[1], mvcc.Write{Key: key(90, i), Kind: mvcc.Put})
				}
				if v.abandoned {
					name := w.orphan(1, key(90, 0))
					require.NoError(t, txn.Prepare(ctx, w.Node(1), name, []string{key(90, 0), "00/never"}, writes[1]...))
					o, err := c.Outcome(ctx, name)
					require.NoError(t, err)
					require.False(t, o.Committed)
				} else {
					require.NoError(t, c.Run(ctx, txn.TxOptions{Set: true, Protocol: v.protocol}, func(tx *txn.Tx) error {
						for _, list := range writes {
							for _, w := range list {
								if err := tx.Put(w.Key, nil); err != nil {
									return err
								}
							}
						}
						return nil
					}))
				}
				require.Eventually(t, func() bool { return w.intents() == 0 }, 15*time.Second, time.Millisecond)
			})
		}
	})
}

// RollbackTo undoes the writes after a savepoint, and keeps earlier ones and all locks. A savepoint
// belongs to one transaction, and is released with earlier ones.
func TestSavepoints(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{MaxBytes: 200})
		w.put(c, "00/old", "old")
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		empty := tx.Savepoint()
		require.NoError(t, tx.Put("00/a", []byte("1")))
		require.NoError(t, tx.Add("00/n", 1))
		middle := tx.Savepoint()
		require.NoError(t, tx.Put("00/a", []byte("2")))
		require.NoError(t, tx.Add("00/n", 10))
		require.NoError(t, tx.Put("90/b", make([]byte, 100)))
		require.NoError(t, tx.Delete("00/old"))
		late := tx.Savepoint()
		for range 2 {
			require.NoError(t, tx.RollbackTo(middle))
			require.Equal(t, "1", first(w.get(tx, "00/a")))
			require.Equal(t, "-", first(w.get(tx, "90/b")))
			require.Equal(t, "old", first(w.get(tx, "00/old")))
			require.Equal(t, string(mvcc.AppendCounter(nil, 1)), first(w.get(tx, "00/n")))
		}
		requireErrorWith(t, tx.RollbackTo(late), txn.ErrSavepoint, tx.ID().Key.String())
		other, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		require.ErrorIs(t, other.RollbackTo(middle), txn.ErrSavepoint)
		other.Rollback(ctx)
		require.NoError(t, tx.Put("90/b", make([]byte, 100)), "its memory is free again")
		for range 3 {
			require.NoError(t, tx.Put("00/c", nil))
		}
		require.ErrorIs(t, tx.RollbackTo(late), txn.ErrSavepoint, "it was of what is no more")
		require.NoError(t, tx.RollbackTo(middle))
		require.NoError(t, tx.Commit(ctx))
		require.Equal(t, "1", w.read(2, "00/a"))
		require.Equal(t, "-", w.read(2, "90/b"))
		require.Equal(t, "old", w.read(2, "00/old"))

		tx, err = c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		require.ErrorIs(t, tx.RollbackTo(empty), txn.ErrSavepoint, "it is another's")
		empty = tx.Savepoint()
		_, _, err = tx.GetForUpdate(ctx, "00/a")
		require.NoError(t, err)
		require.NoError(t, tx.Put("00/a", []byte("3")))
		require.NoError(t, tx.RollbackTo(empty))
		younger, err := c.Begin(ctx, txn.TxOptions{}) // on another node it might be older
		require.NoError(t, err)
		waited := make(chan error, 1)
		go func() { waited <- third(younger.GetForUpdate(ctx, "00/a")) }()
		_, p := w.leader("00")
		require.Eventually(t, func() bool { return p.Waiting() == 1 }, 10*time.Second, time.Millisecond, "its lock has gone")
		require.NoError(t, tx.Commit(ctx), "it writes nothing")
		require.NoError(t, <-waited)
		younger.Rollback(ctx)
	})
}

// A caller that drops the error of a read still learns from its next call that it must retry.
func TestCallsAfterAbortedReadReportAbort(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		require.NoError(t, third(tx.Get(ctx, "00/k")))
		w.put(c, "00/k", "changed")
		var cause *txn.AbortedError
		require.ErrorAs(t, third(tx.GetForUpdate(ctx, "00/k")), &cause)
		require.True(t, cause.Retry())
		tx.Rollback(ctx) // does not replace the cause
		for _, err := range []error{third(tx.Get(ctx, "00/other")), tx.Put("00/other", nil), tx.Commit(ctx)} {
			require.ErrorIs(t, err, txn.ErrEnded)
			var aborted *txn.AbortedError
			require.ErrorAs(t, err, &aborted)
			require.Equal(t, cause, aborted)
		}
	})
}
