package txn_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

func addTo(key string, delta, low, high int64) mvcc.Write {
	return mvcc.Write{Key: key, Kind: mvcc.Add, Delta: delta, Min: low, Max: high}
}

// number returns the counter that a transaction reads.
func number(t *testing.T, tx *txn.Tx, key string) int64 {
	t.Helper()
	value, there, err := tx.Get(contextWithin(t, 20*time.Second), key)
	require.NoError(t, err)
	n, ok := mvcc.Counter(&mvcc.Version{TS: 1, Deleted: !there, Value: value})
	require.True(t, ok)
	return n
}

// A reservation on a counter blocks conflicting additions while its transaction may commit, and is
// released when the transaction is aborted, however that happens.
func TestReservationsEndWithTheirTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		add := func(key string, delta, low, high int64) error {
			return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.AddBounded(key, delta, low, high) })
		}
		outOfRange := func(err error) {
			t.Helper()
			var aborted *txn.AbortedError
			require.ErrorAs(t, err, &aborted)
			require.Equal(t, txn.OutOfRange, aborted.Reason)
			require.False(t, aborted.Retry())
		}
		require.NoError(t, add("00/n", 10, 0, 10))

		// By a request that waits for it, or by Client.Outcome.
		for _, by := range []func(name id.Txn){
			func(name id.Txn) {
				o, err := c.Outcome(ctx, name)
				require.NoError(t, err)
				require.False(t, o.Committed)
			},
			func(id.Txn) { require.NoError(t, add("00/n", -10, 0, 10)); require.NoError(t, add("00/n", 10, 0, 10)) },
		} {
			name := w.orphan(1, "90/never")
			w.parts[0].SetOpen(name, true) // younger transactions wait while the coordinator knows it
			require.NoError(t, txn.Prepare(ctx, w.Node(2), name, nil, addTo("00/n", -7, 0, 10)))
			for _, delta := range []int64{-4, 1} { // fails whether the transaction commits or not
				_, err := txn.CommitOnce(ctx, w.Node(2), w.orphan(1, "00/n"), addTo("00/n", delta, 0, 10))
				w.requireRefusal(err, txn.Conflict)
				require.Equal(t, 1, w.intents(), "the test is too slow")
			}
			w.requireRefusal(txn.Prepare(ctx, w.Node(2), w.orphan(1, "90/never"), nil, addTo("00/n", -4, 0, 10)), txn.Conflict)
			require.NoError(t, add("00/n", -3, 0, 10))
			require.NoError(t, add("00/n", 3, -10, 20))
			w.parts[0].SetOpen(name, false)
			by(name)
			require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond)
			outOfRange(add("00/n", -11, 0, 10))
			require.NoError(t, add("00/n", -10, 0, 10))
			require.NoError(t, add("00/n", 10, 0, 10))
		}

		// By its coordinator, because of a conflict in another shard.
		for _, protocol := range []txn.Protocol{txn.OneRound, txn.TwoPhase} {
			tx, err := c.Begin(ctx, txn.TxOptions{Set: true, Level: txn.Snapshot, Protocol: protocol})
			require.NoError(t, err)
			_, _, err = tx.Get(ctx, "90/k")
			require.NoError(t, err)
			require.NoError(t, tx.AddBounded("00/n", -10, 0, 10))
			require.NoError(t, tx.Put("90/k", nil))
			w.put(w.client(2, txn.ClientOptions{}), "90/k", "other")
			var aborted *txn.AbortedError
			require.ErrorAs(t, tx.Commit(ctx), &aborted)
			require.Equal(t, txn.Conflict, aborted.Reason)
			require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond)
			require.NoError(t, add("00/n", -10, 0, 10))
			require.NoError(t, add("00/n", 10, 0, 10))
		}

		// Because of a bound in another shard.
		require.NoError(t, add("90/full", 5, 0, 5))
		outOfRange(c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			return errors.Join(tx.AddBounded("00/n", -10, 0, 10), tx.AddBounded("90/full", 1, 0, 5))
		}))
		require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond)
		require.NoError(t, add("00/n", -10, 0, 10))

		// A committed addition is not a reservation any more, even before it is resolved.
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			return errors.Join(tx.AddBounded("00/n", 10, 0, 10), tx.AddBounded("90/full", -5, 0, 5))
		}))
		require.NoError(t, add("90/full", 5, 0, 5))
		outOfRange(add("00/n", 1, 0, 10))
	})
}

// A read of a counter waits for the outcome of additions below its timestamp, and so does a lock:
// otherwise two transactions could each miss the addition of the other.
func TestLockWaitsForAdditions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx := contextWithin(t, 30*time.Second)
		for i, read := range []func(tx *txn.Tx) int64{
			func(tx *txn.Tx) int64 { return number(t, tx, "00/n") },
			func(tx *txn.Tx) int64 {
				rows, err := tx.Scan(ctx, "00/n", "00/o", 0)
				require.NoError(t, err)
				require.Len(t, rows, 1)
				n, ok := mvcc.Counter(&mvcc.Version{TS: 1, Value: rows[0].Value})
				require.True(t, ok)
				return n
			},
			func(tx *txn.Tx) int64 {
				value, _, err := tx.GetForUpdate(ctx, "00/n")
				require.NoError(t, err)
				n, ok := mvcc.Counter(&mvcc.Version{TS: 1, Value: value})
				require.True(t, ok)
				return n
			},
		} {
			for _, committed := range []bool{false, true} {
				c := w.client(1, txn.ClientOptions{})
				var before int64
				require.NoError(t, c.Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict}, func(tx *txn.Tx) error {
					before = number(t, tx, "00/n")
					return errors.Join(tx.Add("00/n", 0), tx.Put("90/anchor", nil))
				}))
				tx, err := c.Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				name, promised := w.orphan(2, "90/anchor"), []string{"90/anchor", "00/n"}
				name.Start = tx.At()
				if !committed {
					promised = append(promised, "90/never")
				}
				require.NoError(t, txn.Prepare(ctx, w.Node(2), name, nil, addTo("00/n", 3, 0, 100)))
				require.NoError(t, txn.Prepare(ctx, w.Node(2), name, promised, putOf("90/anchor", "")))
				later, err := c.Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				want := before
				if committed {
					want += 3
				}
				require.Equal(t, want, read(later), "%d, committed=%t", i, committed)
				later.Rollback(ctx)
				tx.Rollback(ctx)
			}
		}
	})
}

// A read waits even if an addition is known to be committed, because others may commit below it. A
// Put is visible at once.
func TestReadWaitsForAdditions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		ctx, c := contextWithin(t, 30*time.Second), w.client(1, txn.ClientOptions{})
		w.awaitLeader(1, "00")
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return errors.Join(tx.Add("00/n", 5), tx.Put("00/k", []byte("old"))) }))
		r, err := w.Node(1).Replica(w.ids[0])
		require.NoError(t, err)
		for _, write := range []mvcc.Write{addTo("00/n", 3, 0, 100), putOf("00/k", "new")} {
			before, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			name := w.orphan(1, "90/anchor")
			name.Start = before.At().Next()
			forget, err := w.parts[0].AssumeCommitted(ctx, r, name, name.Start)
			require.NoError(t, err)
			require.NoError(t, txn.Prepare(ctx, w.Node(1), name, nil, write))
			reader, err := w.client(1, txn.ClientOptions{Source: fixedSource(name.Start.Next())}).Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			if write.Kind == mvcc.Put {
				value, _ := w.get(before, write.Key)
				require.Equal(t, "old", value, "it is committed above")
				value, _ = w.get(reader, write.Key)
				require.Equal(t, "new", value)
				forget()
				continue
			}
			read := make(chan int64, 1)
			go func() { read <- number(t, reader, write.Key) }()
			for range 20 {
				w.put(c, "00/other", "")
			}
			require.Empty(t, read)
			forget() // so that its status is requested, and unknown
			require.EqualValues(t, 5, <-read)
		}
	})
}

// Additions follow the isolation levels. If two transactions each read one counter and add to the
// other, one must see the addition of the other, unless the level permits write skew. A transaction
// that reads a counter and writes it does not undo concurrent additions. Transactions that only add
// do not conflict.
func TestIsolationOfAdditions(t *testing.T) {
	forEachIsolation(t, func(t *testing.T, s *isolationTest) {
		x, y := s.x+"/n", s.y+"/n"
		first, second := s.begin(1), s.begin(2)
		require.Zero(t, number(t, first, y))
		require.Zero(t, number(t, second, x))
		s.put(first, s.x+"/1")
		s.put(second, s.y+"/2")
		require.NoError(t, first.Add(x, 1))
		require.NoError(t, second.Add(y, 1))
		require.NoError(t, first.Commit(s.ctx))
		s.requireSerializationFailure(second.Commit(s.ctx))

		first, second = s.begin(1), s.begin(2)
		n := number(t, second, x)
		s.put(first, s.x+"/3")
		s.put(second, s.y+"/4")
		require.NoError(t, first.Add(x, 5))
		require.NoError(t, second.Put(x, mvcc.AppendCounter(nil, n+1)))
		require.NoError(t, first.Commit(s.ctx))
		s.requireConflict(second.Commit(s.ctx))

		first, second = s.begin(1), s.begin(2)
		require.NoError(t, first.Add(x, 10))
		require.NoError(t, second.Add(x, 100))
		s.put(first, s.x+"/5")
		s.put(second, s.y+"/6")
		require.NoError(t, first.Commit(s.ctx))
		require.NoError(t, second.Commit(s.ctx))
		require.EqualValues(t, n+115, number(t, s.begin(3), x))

		// A transaction's own addition does not hide its read of the same counter from others.
		first, second = s.begin(1), s.begin(2)
		require.Equal(t, "0", s.get(first, s.y))
		number(t, second, x)
		require.NoError(t, first.Add(x, 1))
		require.NoError(t, second.Add(x, 1))
		s.put(first, s.x+"/7")
		s.put(second, s.y)
		require.NoError(t, first.Commit(s.ctx))
		s.requireSerializationFailure(second.Commit(s.ctx))
	})
}

// When many clients take from a counter with a lower bound, exactly as many succeed as it permits,
// with the other counter in the same shard and in another one. Concurrent readers always see the
// same sum of both counters.
func TestConcurrentAdditionsKeepBounds(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const there, clients, tries = 40, 8, 10
		w := boot(t, worldOptions{nodes: 3, shards: 2})
		w.slow(2 * time.Millisecond)
		ctx := contextWithin(t, time.Minute)
		for i, keys := range [][2]string{{"00/a", "00/b"}, {"00/c", "90/d"}} {
			require.NoError(t, w.client(1, txn.ClientOptions{}).Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict}, func(tx *txn.Tx) error { return tx.Add(keys[0], there) }))
			var work, readers sync.WaitGroup
			var got, no, read atomic.Int64
			over := make(chan struct{})
			for node := range 3 {
				readers.Go(func() {
					c := w.client(node+1, txn.ClientOptions{})
					for {
						var a, b int64
						err := c.Run(ctx, txn.TxOptions{Set: true, Level: txn.Level(2 * (node % 2))}, func(tx *txn.Tx) error {
							for key, n := range map[string]*int64{keys[0]: &a, keys[1]: &b} {
								value, ok, err := tx.Get(ctx, key)
								if err != nil {
									return err
								}
								*n, _ = mvcc.Counter(&mvcc.Version{TS: 1, Deleted: !ok, Value: value})
							}
							return nil
						})
						if !assert.NoError(t, err) || !assert.GreaterOrEqual(t, a, int64(0)) || a+b != 0 && !assert.EqualValues(t, there, a+b) {
							return
						}
						read.Add(1)
						select {
						case <-over:
							return
						case <-time.After(time.Millisecond):
						}
					}
				})
			}
			for client := range clients {
				work.Go(func() {
					c := w.client(client%3+1, txn.ClientOptions{MaxTries: 1 << 20}) // many retries, because the clients compete for the last ones
					for range tries {
						err := c.Run(ctx, txn.TxOptions{Set: true, Protocol: txn.Protocol(client % 2)}, func(tx *txn.Tx) error {
							return errors.Join(tx.AddBounded(keys[0], -1, 0, there), tx.AddBounded(keys[1], 1, 0, there))
						})
						var aborted *txn.AbortedError
						switch {
						case err == nil:
							got.Add(1)
						case errors.As(err, &aborted) && aborted.Reason == txn.OutOfRange:
							no.Add(1)
						default:
							assert.NoError(t, err)
						}
					}
				})
			}
			work.Wait()
			close(over)
			readers.Wait()
			t.Logf("%d: %d got one, %d did not, %d looked", i, got.Load(), no.Load(), read.Load())
			require.EqualValues(t, clients*tries, got.Load()+no.Load())
			require.EqualValues(t, there, got.Load())
			require.NoError(t, w.client(1, txn.ClientOptions{}).Run(ctx, txn.TxOptions{Set: true, Level: txn.Strict, ReadOnly: true}, func(tx *txn.Tx) error {
				require.EqualValues(t, there-got.Load(), number(t, tx, keys[0]))
				require.EqualValues(t, got.Load(), number(t, tx, keys[1]))
				return nil
			}))
		}
	})
}
