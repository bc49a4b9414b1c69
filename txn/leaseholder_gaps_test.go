package txn_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// putNew writes a value to keys, and reports whether all were absent. It stops at the first one
// that is not.
func putNew(ctx context.Context, tx *txn.Tx, keys []string, value string) (free bool, err error) {
	if err := tx.PrefetchAbsent(ctx, keys); err != nil {
		return false, err
	}
	for _, key := range keys {
		if _, there, err := tx.Get(ctx, key); there || err != nil {
			return false, err
		}
		if err := tx.Put(key, []byte(value)); err != nil {
			return false, err
		}
	}
	return true, nil
}

// place returns a key in the shard that begins at 10/.
func place(n int) string { return fmt.Sprintf("10/%04d", n) }

func places(from, n, step int) (keys []string) {
	for i := range n {
		keys = append(keys, place(from+i*step))
	}
	return keys
}

// A bulk load conflicts with a concurrent write of one of its keys, but not with writes between them, and respects locks.
func TestLoadConflictsOnlyOnItsKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		other := w.client(2, txn.ClientOptions{})
		for name, level := range map[string]txn.Level{"snapshot": txn.Snapshot, "serializable": txn.Serializable} {
			from := 1000 * (1 + int(level))
			o := txn.TxOptions{Level: level, Set: true}
			begin := func(keys []string) *txn.Tx {
				tx, err := c.Begin(ctx, o)
				require.NoError(t, err)
				free, err := putNew(ctx, tx, keys, name)
				require.NoError(t, err)
				require.True(t, free)
				return tx
			}
			put := func(key string) {
				require.NoError(t, other.Run(ctx, o, func(tx *txn.Tx) error { return tx.Put(key, []byte("other")) }))
			}

			even, odd := begin(places(from, 100, 2)), begin(places(from+1, 100, 2))
			require.NoError(t, even.Commit(ctx))
			require.NoError(t, odd.Commit(ctx), "between the keys of another one")

			tx := begin(places(from+300, 100, 1))
			put(place(from + 350))
			require.ErrorAs(t, tx.Commit(ctx), new(*txn.AbortedError))

			tx = begin(places(from+500, 100, 1))
			holder, err := other.Begin(ctx, o)
			require.NoError(t, err)
			_, _, err = holder.GetForUpdate(ctx, place(from+550))
			require.NoError(t, err)
			ended := make(chan error, 1)
			go func() { ended <- tx.Commit(ctx) }()
			time.Sleep(20 * time.Millisecond) // time for the older load to wound the lock holder
			held := holder.Put(place(from+550), []byte("holder"))
			if held == nil {
				held = holder.Commit(ctx)
			}
			require.NotEqual(t, held == nil, <-ended == nil, "one of them has the key")
		}
	})
}

// Concurrent bulk loads with common keys are atomic, with Put and with Fill: each writes all of its
// keys or none.
func TestConcurrentLoadsAreAtomic(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		const clients, loads, space = 6, 12, 1500
		var mu sync.Mutex
		owned := map[string][]string{} // by load
		var work sync.WaitGroup
		for i := range clients {
			rng := rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
			c := w.client(1+i%3, txn.ClientOptions{})
			work.Go(func() {
				for n := range loads {
					keys := places(rng.IntN(space), 20+rng.IntN(100), 1+rng.IntN(2))
					name := fmt.Sprintf("%d of %d", n, i)
					taken := errors.New("taken")
					fills := n%2 == 0
					err := c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
						if fills {
							return fillAt(tx, keys, name)
						}
						free, err := putNew(t.Context(), tx, keys, name)
						if err == nil && !free {
							err = taken
						}
						return err
					})
					var aborted *txn.AbortedError
					if errors.Is(err, taken) || errors.As(err, &aborted) && aborted.Reason == txn.Occupied {
						continue
					}
					if !assert.NoError(t, err) {
						return
					}
					mu.Lock()
					owned[name] = keys
					mu.Unlock()
				}
			})
		}
		work.Wait()
		require.NotEmpty(t, owned)
		require.NoError(t, w.client(2, txn.ClientOptions{}).Run(t.Context(), txn.TxOptions{Level: txn.Strict}, func(tx *txn.Tx) error {
			for name, keys := range owned {
				for _, key := range keys {
					v, _, err := tx.Get(t.Context(), key)
					if err != nil {
						return err
					}
					require.Equal(t, name, string(v), key)
				}
			}
			return nil
		}))
	})
}

// A wounded transaction cannot commit, whatever the number of its keys and their shards.
func TestLostLock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		c, ctx := w.client(1, txn.ClientOptions{}), t.Context()
		for level, name := range map[txn.Level]string{txn.Snapshot: "snapshot", txn.Serializable: "serializable"} {
			o := txn.TxOptions{Level: level, Set: true}
			for i, parent := range []string{"10/parent", "50/parent"} {
				for _, children := range []int{2, 100} {
					require.NoError(t, c.Run(ctx, o, func(tx *txn.Tx) error { return tx.Put(parent, []byte("there")) }))
					older, err := c.Begin(ctx, o)
					require.NoError(t, err)
					tx, err := c.Begin(ctx, o)
					require.NoError(t, err)
					_, there, err := tx.GetForUpdate(ctx, parent)
					require.NoError(t, err)
					require.True(t, there)
					require.NoError(t, older.Delete(parent))
					require.NoError(t, older.Commit(ctx))
					free, err := putNew(ctx, tx, places(3000+1000*int(level)+300*i+children, children, 1), "child")
					if err == nil {
						require.True(t, free)
						err = tx.Commit(ctx)
					}
					require.ErrorAs(t, err, new(*txn.AbortedError), "%s, %d children of %s", name, children, parent)
				}
			}
		}
	})
}
