package txn_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// These tests simulate an overloaded machine by slow links, in a synctest bubble, where time does
// not depend on the machine.

// late is a round trip that exceeds the duration of a lease, and the default timeout of status
// requests.
const late = 500 * time.Millisecond

// Transactions on the same rows commit although every lease expires, and each commit takes longer
// than the normal timeout of waiting transactions.
func TestSlowTransactionsCommit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const clients = 4
		w := boot(t, worldOptions{nodes: 3, shards: 3})
		keys := []string{"00/k", "40/k", "90/k"}
		for _, key := range keys {
			_, _ = w.leader(key)
		}
		w.slow(late)
		ctx := contextWithin(t, 10*time.Minute)
		var work sync.WaitGroup
		errs := make([]error, clients)
		for i := range errs {
			c := w.client(1+i%3, txn.ClientOptions{MaxTries: 1000})
			work.Go(func() {
				errs[i] = c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
					for _, key := range keys {
						value, _, err := tx.GetForUpdate(ctx, key)
						if err != nil {
							return err
						}
						if err := tx.Put(key, append(value, byte('0'+i))); err != nil {
							return err
						}
					}
					return nil
				})
			})
		}
		work.Wait()
		for _, err := range errs {
			require.NoError(t, err)
		}
		w.slow(0)
		value := w.read(1, keys[0])
		require.Len(t, value, clients)
		require.Equal(t, value, w.read(2, keys[1]))
		require.Equal(t, value, w.read(3, keys[2]))
	})
}

// A transaction whose coordinator reports it as open is not recovered while no request waits for
// it. After that it gets as much time as its age, although the coordinator answers slowly.
func TestActiveTransactionIsGivenTime(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const age = 10 * time.Second
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		leader, _ := w.leader("00")
		far := w.follower("00")
		name := w.orphan(far, "00/k")
		w.parts[far-1].SetOpen(name, true)
		require.NoError(t, txn.WriteOrphanIntentVia(t.Context(), leader, name, "00/k"))
		time.Sleep(age)
		require.Equal(t, 1, w.intents())
		w.slow(late)
		time.Sleep(5 * time.Second) // nodes measure the round trips meanwhile
		began := time.Now()
		require.NoError(t, w.client(1, txn.ClientOptions{}).Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("00/k", nil) }))
		require.GreaterOrEqual(t, time.Since(began), age)
		require.Less(t, time.Since(began), 3*age)
	})
}

// A request that takes a shard longer than the timeout of one attempt succeeds in the end, from the
// transaction's coordinator, which does not give up while there is progress, and from a recovery.
func TestSlowResolutionCompletes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootInterceptingResolves(t, func(ctx context.Context, q *cluster.Request, next service) ([]byte, error) {
			select {
			case <-time.After(1500 * time.Millisecond):
				return next(ctx, q)
			case <-ctx.Done():
				return nil, fmt.Errorf("slow: %w", consensus.ErrRejected)
			}
		})
		c := w.client(1, txn.ClientOptions{})
		require.NoError(t, c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
			require.NoError(t, tx.Put("00/k", nil))
			return tx.Put("90/k", nil)
		}))
		for w.intents() > 0 {
			require.Equal(t, 1, w.parts[0].Committing())
			time.Sleep(10 * time.Millisecond)
		}
		_, err := c.Outcome(contextWithin(t, time.Minute), w.orphan(1, "00/never"))
		require.NoError(t, err)
	})
}

// Waiting transactions continue at once when a transaction has ended, after any time, and an older
// one does not wait as long as the younger ones.
func TestWaitersWakeAtOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const soon = 50 * time.Millisecond
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		leader, _ := w.leader("00")
		far := w.follower("00")
		c := w.client(1, txn.ClientOptions{})
		for _, ends := range []bool{true, false} {
			older, err := c.Begin(t.Context(), txn.TxOptions{})
			require.NoError(t, err)
			name := w.orphan(far, "00/k")
			name.Start = max(name.Start, older.At().Next())
			w.parts[far-1].SetOpen(name, true)
			require.NoError(t, txn.Prepare(t.Context(), leader, name, []string{"00/k"}, putOf("00/k", "left")))
			time.Sleep(20 * time.Second)
			waited := make(chan error, 1)
			go func() {
				waited <- c.Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error { return second(tx.Scan(t.Context(), "00/k", "00/l", 0)) })
			}()
			time.Sleep(15 * time.Second)
			require.Empty(t, waited)
			began := time.Now()
			if ends {
				_, err = c.Outcome(t.Context(), name)
			} else {
				_, _, err = older.GetForUpdate(t.Context(), "00/k")
			}
			require.NoError(t, err)
			require.NoError(t, <-waited)
			require.Less(t, time.Since(began), soon, "ends: %t", ends)
			older.Rollback(t.Context())
		}
	})
}

// Abandoned transactions are recovered even if no lease lasts.
func TestSlowShardsAreCleanedUp(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		leader, _ := w.leader("00")
		name := w.orphan(w.follower("00"), "00/k")
		w.slow(late)
		time.Sleep(5 * time.Second)
		require.NoError(t, txn.WriteOrphanIntentVia(t.Context(), leader, name, "00/k"))
		require.Equal(t, 1, w.intents())
		time.Sleep(10 * time.Second)
		require.Zero(t, w.intents())
	})
}
