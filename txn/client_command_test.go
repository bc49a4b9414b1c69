package txn_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A scan before a command returns the rows as they were when that began: with few writes and with many, and after rollbacks to savepoints.
func TestReadBeforeCommand(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		t.Logf("PHANTOM_SEED=%d repeats it", harness.Seed())
		rng := rand.New(rand.NewPCG(harness.Seed(), 0))
		ctx, c := contextWithin(t, time.Minute), boot(t, worldOptions{nodes: 3, shards: 1}).client(1, txn.ClientOptions{})
		key := func(n int) string { return fmt.Sprintf("k%03d", n) }
		rows := map[string]string{}
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
			for n := 0; n < 200 && err == nil; n += 3 {
				rows[key(n)], err = "stored", tx.Put(key(n), []byte("stored"))
			}
			return err
		}))
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		defer tx.Rollback(ctx)
		before := map[txn.Command]map[string]string{}
		for range 100 {
			command := tx.NextCommand()
			tx.WriteAs(command)
			before[command] = maps.Clone(rows)
			savepoint := tx.Savepoint()
			for range rng.IntN(8) {
				if k := key(rng.IntN(200)); rng.IntN(3) == 0 {
					require.NoError(t, tx.Delete(k))
					delete(rows, k)
				} else {
					rows[k] = fmt.Sprint(command)
					require.NoError(t, tx.Put(k, []byte(rows[k])))
				}
			}
			if rng.IntN(4) == 0 {
				require.NoError(t, tx.RollbackTo(savepoint))
				rows = maps.Clone(before[command])
			}
			earlier, start, limit := 1+txn.Command(rng.IntN(int(command))), key(rng.IntN(200)), 1+rng.IntN(50)
			var want, got []string
			for _, k := range slices.Sorted(maps.Keys(before[earlier])) {
				if k >= start && len(want) < limit {
					want = append(want, k+"="+before[earlier][k])
				}
			}
			tx.ReadBefore(earlier)
			found, err := tx.Scan(ctx, start, "l", limit)
			require.NoError(t, err)
			tx.ReadBefore(0)
			for _, r := range found {
				got = append(got, r.Key+"="+string(r.Value))
			}
			require.Equal(t, want, got, "before command %d of %d", earlier, command)
		}
	})
}

// The tail of a span begins at the transaction's n-th last value in it.
func TestTailOfWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, c := contextWithin(t, time.Minute), boot(t, worldOptions{nodes: 3, shards: 1}).client(1, txn.ClientOptions{})
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		defer tx.Rollback(ctx)
		for n := 100; n < 200; n++ {
			require.NoError(t, tx.Put(fmt.Sprint("k", n), []byte("v")))
		}
		require.NoError(t, tx.Delete("k149"))
		require.Equal(t, "k147", tx.TailOfWrites("k12", "k150", 2))
		require.Equal(t, "k14", tx.TailOfWrites("k14", "k150", 10))
	})
}
