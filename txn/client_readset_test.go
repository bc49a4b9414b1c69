package txn_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A large read set is joined, and latched and recorded as wider spans. Still a write conflicts exactly if it is inside of what was read.
func TestLargeReadSetIsValidatedExactly(t *testing.T) {
	key := func(n int) string { return fmt.Sprintf("k%05d", n) }
	for name, c := range map[string]struct {
		step, written int
		conflicts     bool
	}{
		"inside of separate spans":    {step: 4, written: 1201, conflicts: true},
		"between separate spans":      {step: 4, written: 1202},
		"inside of consecutive spans": {step: 2, written: 1199, conflicts: true},
		"after consecutive spans":     {step: 2, written: 1200},
		"at a single key":             {step: 2, written: 5003, conflicts: true},
		"between single keys":         {step: 2, written: 5004},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w, ctx := boot(t, worldOptions{nodes: 3, shards: 1}), contextWithin(t, time.Minute)
				var tx *txn.Tx
				for try := 0; tx == nil || !tx.LeadsKeys("k", "l"); try++ {
					time.Sleep(10 * time.Millisecond) // a lease begins with heartbeats
					client := w.client(1+try%3, txn.ClientOptions{})
					w.put(client, "a", "the shard has a leaseholder")
					next, err := client.Begin(ctx, txn.TxOptions{Level: txn.Serializable, Set: true})
					require.NoError(t, err)
					defer next.Rollback(ctx)
					tx = next
				}
				for i := range 600 {
					_, ok, err := tx.ScanLocal(ctx, []meta.Span{{Start: key(i * c.step), End: key(i*c.step + 2)}}, nil, 10)
					require.NoError(t, err)
					require.True(t, ok)
				}
				for i := range 300 {
					_, _, err := tx.Get(ctx, key(5000+3*i))
					require.NoError(t, err)
				}
				w.put(w.client(1, txn.ClientOptions{}), key(c.written), "v")
				require.NoError(t, tx.Put("a", nil))
				if err := tx.Commit(ctx); c.conflicts {
					require.ErrorAs(t, err, new(*txn.AbortedError))
				} else {
					require.NoError(t, err)
				}
			})
		})
	}
}

// Wrote finds the buffered writes in a span, whether few or many have come since its last call.
func TestWroteAgreesWithTheWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		t.Logf("PHANTOM_SEED=%d repeats it", harness.Seed())
		rng := rand.New(rand.NewPCG(harness.Seed(), 0))
		ctx, c := contextWithin(t, time.Minute), boot(t, worldOptions{nodes: 3, shards: 1}).client(1, txn.ClientOptions{})
		key := func(n int) string { return fmt.Sprintf("k%05d", n) }
		tx, err := c.Begin(ctx, txn.TxOptions{})
		require.NoError(t, err)
		defer tx.Rollback(ctx)
		var written []int
		ask := func() {
			for range rng.IntN(80) {
				from := rng.IntN(10_000)
				want := slices.ContainsFunc(written, func(n int) bool { return from <= n && n < from+2 })
				require.Equal(t, want, tx.Wrote(key(from), key(from+2)))
			}
		}
		for range 40 {
			savepoint, had := tx.Savepoint(), len(written)
			for range rng.IntN(1 + rng.IntN(800)) {
				written = append(written, rng.IntN(10_000))
				require.NoError(t, tx.Put(key(written[len(written)-1]), nil))
			}
			if ask(); rng.IntN(3) == 0 {
				require.NoError(t, tx.RollbackTo(savepoint))
				written = written[:had]
				ask()
			}
		}
		require.NoError(t, tx.Commit(ctx)) // which takes the order of the writes from the index
		var want, got []string
		for _, n := range slices.Compact(slices.Sorted(slices.Values(written))) {
			want = append(want, key(n))
		}
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			rows, err := tx.Scan(ctx, "k", "l", 20_000)
			got = nil
			for _, r := range rows {
				got = append(got, r.Key)
			}
			return err
		}))
		require.Equal(t, want, got)
	})
}
