package txn_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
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

func rowsAt(keys []string, value string) (rows []txn.Row) {
	for _, key := range keys {
		rows = append(rows, txn.Row{Key: key, Value: []byte(value)})
	}
	return rows
}

// fillAt calls Fill with keys of one shard.
func fillAt(tx *txn.Tx, keys []string, value string) error {
	n, err := tx.Fill(rowsAt(keys, value))
	if err == nil && n != len(keys) {
		err = fmt.Errorf("took %d of %d rows", n, len(keys))
	}
	return err
}

func isOccupied(err error) bool {
	var aborted *txn.AbortedError
	return errors.As(err, &aborted) && aborted.Reason == txn.Occupied
}

// Fill writes rows to one shard after another, between existing keys. The rows of one transaction
// become visible together.
func TestFill(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		before, err := c.Begin(ctx, txn.TxOptions{ReadOnly: true})
		require.NoError(t, err)
		got, err := before.Scan(ctx, "10/", "", 0)
		require.NoError(t, err)
		require.Empty(t, got)

		keys := places(0, 100, 2)
		for i := range 40 {
			keys = append(keys, fmt.Sprintf("70/%03d", i))
		}
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(place(51), []byte("old")) }))
		rows, steps := rowsAt(keys, "new"), []int(nil)
		for n := 0; len(rows) > 0; rows = rows[n:] {
			require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
				n, err = tx.Fill(rows)
				return err
			}))
			require.NotZero(t, n)
			steps = append(steps, n)
		}
		require.Equal(t, []int{100, 40}, steps)
		require.NoError(t, w.client(2, txn.ClientOptions{}).Run(ctx, txn.TxOptions{Level: txn.Strict}, func(tx *txn.Tx) error {
			got, err := tx.Scan(ctx, "10/", "", 0)
			require.NoError(t, err)
			want := slices.Sorted(slices.Values(append(keys, place(51))))
			require.Len(t, got, len(want))
			for i, r := range got {
				require.Equal(t, want[i], r.Key)
				require.Equal(t, r.Key != place(51), string(r.Value) == "new")
				require.True(t, r.Key >= "70" || r.Key == place(51) || r.TS == got[0].TS, "%s was written apart", r.Key)
			}
			return nil
		}))
		got, err = before.Scan(ctx, "10/", "", 0)
		require.NoError(t, err)
		require.Empty(t, got, "an older snapshot sees a load")
		w.agree()
	})
}

// Fill writes nothing if there is a row, a tombstone, an intent or a lock, or if the transaction's
// read set has changed.
func TestFillConflicts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		run := func(fn func(tx *txn.Tx) error) error { return c.Run(ctx, txn.TxOptions{}, fn) }
		keys := places(0, 100, 1)
		require.NoError(t, run(func(tx *txn.Tx) error { return tx.Put(place(70), []byte("old")) }))
		require.True(t, isOccupied(run(func(tx *txn.Tx) error { return fillAt(tx, keys, "new") })))
		require.NoError(t, run(func(tx *txn.Tx) error { return tx.Delete(place(70)) }))
		require.True(t, isOccupied(run(func(tx *txn.Tx) error { return fillAt(tx, keys, "new") })), "at a tombstone")
		require.Equal(t, "-", w.read(2, place(1)))

		require.NoError(t, run(func(tx *txn.Tx) error { return fillAt(tx, places(1000, 200, 2), "even") }))
		require.NoError(t, run(func(tx *txn.Tx) error { return fillAt(tx, places(1001, 200, 2), "odd") }), "between the rows of another one")
		require.Equal(t, "even odd", w.read(1, place(1100))+" "+w.read(1, place(1101)))

		keys = places(200, 100, 1)
		holder, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		_, _, err = holder.GetForUpdate(ctx, place(250))
		require.NoError(t, err)
		require.True(t, isOccupied(run(func(tx *txn.Tx) error { return fillAt(tx, keys, "new") })), "at a lock")
		holder.Rollback(ctx)

		for _, held := range []string{"10", "70"} { // in the shard of the rows, and in another one
			require.Eventually(t, func() bool { // the shard receives the rollback later
				require.NoError(t, run(func(tx *txn.Tx) error { return tx.Put(held, []byte("1")) }))
				tx, err := c.Begin(ctx, txn.TxOptions{Level: txn.Snapshot, Set: true})
				require.NoError(t, err)
				require.NoError(t, tx.Hold(held))
				require.NoError(t, run(func(tx *txn.Tx) error { return tx.Put(held, []byte("2")) }))
				require.NoError(t, fillAt(tx, keys, "new"))
				err = tx.Commit(ctx)
				require.ErrorAs(t, err, new(*txn.AbortedError))
				return !isOccupied(err)
			}, 10*time.Second, time.Millisecond)
			require.Equal(t, "-", w.read(2, keys[0]))
			require.NoError(t, run(func(tx *txn.Tx) error {
				_, _, err := tx.Get(ctx, held)
				return errors.Join(err, fillAt(tx, keys, "new"))
			}))
			require.Equal(t, "new", w.read(2, keys[99]))
			keys = places(400, 100, 1)
		}
	})
}

// The reads of a transaction with Fill in other shards have not changed at its commit, even if the
// shard of the rows has closed the commit timestamp meanwhile.
func TestFillValidatesReadsInOtherShards(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: func(_ int, o *txn.Options) { o.ClosedLag = time.Millisecond }})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		w.slow(4 * time.Millisecond) // a fill takes longer than ClosedLag
		const held = "70"
		run := func(fn func(tx *txn.Tx) error) error { return c.Run(ctx, txn.TxOptions{}, fn) }
		require.NoError(t, run(func(tx *txn.Tx) error { return tx.Put(held, []byte("0")) }))
		stop := make(chan struct{})
		var work sync.WaitGroup
		changed := map[string]hlc.Timestamp{} // when each value was replaced
		work.Go(func() {
			for i := 1; ; i++ {
				select {
				case <-stop:
					return
				case <-time.After(20 * time.Millisecond):
				}
				assert.NoError(t, run(func(tx *txn.Tx) error { return tx.Put(held, []byte(strconv.Itoa(i))) }))
				assert.NoError(t, run(func(tx *txn.Tx) error {
					rows, err := tx.Scan(ctx, held, held+"\x00", 1)
					if err == nil {
						changed[strconv.Itoa(i-1)] = rows[0].TS
					}
					return err
				}))
			}
		})
		for g := range 4 { // their commits close timestamps in the shard of the rows
			work.Go(func() {
				for {
					select {
					case <-stop:
						return
					case <-time.After(time.Millisecond):
						assert.NoError(t, run(func(tx *txn.Tx) error { return tx.Put(fmt.Sprintf("20/%d", g), nil) }))
					}
				}
			})
		}
		filled := map[string]string{}
		for i := range 150 {
			keys := places(i*100, 20, 1)
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			value, _, err := tx.Get(ctx, held)
			if err == nil {
				err = fillAt(tx, keys, "x")
			}
			if err == nil && tx.Commit(ctx) == nil {
				filled[keys[0]] = string(value)
			}
			tx.Rollback(ctx)
		}
		close(stop)
		work.Wait()
		require.NotEmpty(t, filled)
		require.NoError(t, run(func(tx *txn.Tx) error {
			for key, value := range filled {
				rows, err := tx.Scan(ctx, key, key+"\x00", 1)
				if err != nil {
					return err
				}
				if next := changed[value]; next != 0 {
					require.Less(t, rows[0].TS, next, "a fill by the value %s, which was replaced before", value)
				}
			}
			return nil
		}))
	})
}

// A transaction with DependOn commits only if the reads of the other transaction have not changed.
func TestDependOn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		put := func(key string) {
			require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key, []byte("x")) }))
		}
		for i, when := range []string{"never", "before", "after"} {
			read := fmt.Sprintf("10/%d", i)
			reader, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			_, err = reader.Scan(ctx, read, read+"/9", 0)
			require.NoError(t, err)
			if when == "before" {
				put(read + "/1")
			}
			writer, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			err = writer.DependOn(ctx, reader)
			if when == "after" {
				put(read + "/1")
			}
			require.NoError(t, writer.Put("70/"+when, []byte("there")))
			if err == nil {
				err = writer.Commit(ctx)
			}
			if when == "never" {
				require.NoError(t, err)
			} else {
				require.ErrorAs(t, err, new(*txn.AbortedError), when)
			}
			writer.Rollback(ctx)
			reader.Rollback(ctx)
		}
	})
}

// A transaction with Fill cannot do anything else. Fill returns errors for invalid rows.
func TestFillRefuses(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		tx := func(o txn.TxOptions) *txn.Tx {
			tx, err := c.Begin(ctx, o)
			require.NoError(t, err)
			t.Cleanup(func() { tx.Rollback(ctx) })
			return tx
		}
		rows := rowsAt(places(0, 100, 1), "x")
		refused := func(tx *txn.Tx, rows []txn.Row, why string) {
			t.Helper()
			n, err := tx.Fill(rows)
			require.ErrorContains(t, err, why)
			require.Zero(t, n)
		}
		refused(tx(txn.TxOptions{ReadOnly: true}), rows, "read-only")
		refused(tx(txn.TxOptions{}), append(slices.Clone(rows), rows[3]), "ascending")
		refused(tx(txn.TxOptions{}), append(slices.Clone(rows), txn.Row{Key: "10/" + strings.Repeat("x", mvcc.MaxKeyBytes)}), "key of")
		wrote := tx(txn.TxOptions{})
		require.NoError(t, wrote.Put("1", nil))
		refused(wrote, rows, "nothing else")
		fills := tx(txn.TxOptions{})
		require.NoError(t, fillAt(fills, places(0, 100, 1), "x"))
		refused(fills, rows, "nothing else")
		require.ErrorContains(t, fills.Put("1", nil), "nothing else")
		require.Equal(t, place(0), fills.ID().Anchor)
		n, err := tx(txn.TxOptions{}).Fill(rows[:3])
		require.NoError(t, err)
		require.Zero(t, n, "few rows are for Put")

		large := rowsAt(places(100, 100, 1), strings.Repeat("x", mvcc.MaxBlockBytes/50))
		n, err = tx(txn.TxOptions{}).Fill(large)
		require.NoError(t, err)
		require.Equal(t, 49, n)
	})
}

// Clear removes a span over several shards once no transaction can read it, and removes nothing
// after its deadline.
func TestClear(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const retention = 300 * time.Millisecond
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: func(_ int, o *txn.Options) { o.Retention, o.ClosedLag = retention, 50*time.Millisecond }})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		keys := []string{"1", "10/1", "40/2", "70/1", "70/9"}
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			for _, key := range keys {
				if err := tx.Put(key, []byte("x")); err != nil {
					return err
				}
			}
			return nil
		}))
		dropped := w.after(c)
		done, err := c.Clear(ctx, "10/1", "70/9", dropped, w.after(c))
		require.NoError(t, err)
		require.False(t, done)
		require.Equal(t, "x", w.read(2, "10/1"))
		since := txn.TxOptions{Since: dropped}
		require.NoError(t, c.Run(ctx, since, func(tx *txn.Tx) error { return tx.Put("1", []byte("x")) }))
		require.Eventually(t, func() bool {
			done, err := c.Clear(ctx, "10/1", "70/9", dropped, w.after(c))
			require.NoError(t, err)
			return done
		}, 20*time.Second, 20*time.Millisecond)
		for _, key := range keys {
			require.Equal(t, key == "1" || key == "70/9", w.read(2, key) == "x", key)
		}
		w.agree()
		err = c.Run(ctx, since, func(tx *txn.Tx) error { return tx.Put("10/1", []byte("late")) })
		var aborted *txn.AbortedError
		require.ErrorAs(t, err, &aborted, "what was read then may be gone")
		require.Equal(t, txn.Expired, aborted.Reason)
	})
}

// A protection just above a drop does not delay Clear: the GC threshold rises right up to it.
func TestClearBelowProtection(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := closing(t, 3, 1, 20*time.Millisecond, 200*time.Millisecond)
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		clears := func(dropped hlc.Timestamp) func() bool {
			return func() bool {
				done, err := c.Clear(ctx, "10", "11", dropped, w.after(c))
				return assert.NoError(t, err) && done
			}
		}
		first := w.after(c)
		release, err := c.Protect(ctx, "", "", first, time.Hour)
		require.NoError(t, err)
		_, err = c.Protect(ctx, "", "", first.Next(), time.Hour)
		require.NoError(t, err)
		require.Eventually(t, clears(first), 20*time.Second, 20*time.Millisecond)
		require.False(t, clears(first.Next())())
		require.NoError(t, release(ctx))
		require.Eventually(t, clears(first.Next()), 20*time.Second, 20*time.Millisecond)
	})
}

// At ReadCommitted, a transaction with Fill commits only if the keys that it holds are unchanged, in whichever shard they are.
func TestFillValidatesGuards(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		for i, held := range []string{place(5000), "70"} {
			for _, changes := range []bool{true, false} {
				tx, err := c.Begin(ctx, txn.TxOptions{Level: txn.ReadCommitted})
				require.NoError(t, err)
				require.NoError(t, tx.Hold(held))
				require.NoError(t, fillAt(tx, places(i*1000, 100, 1), "new"))
				if !changes {
					require.NoError(t, tx.Commit(ctx))
					continue
				}
				require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(held, []byte("x")) }))
				var aborted *txn.AbortedError
				require.ErrorAs(t, tx.Commit(ctx), &aborted)
				require.Equal(t, txn.Conflict, aborted.Reason)
			}
		}
	})
}
