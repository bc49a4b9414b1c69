package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// A deadlock across shards is resolved by aborting its youngest transaction. The others continue.
func TestDeadlockAcrossShards(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 5, shards: 5, participant: func(_ int, o *txn.Options) { o.Policy = lock.Detect }})
		ctx := contextWithin(t, 30*time.Second)
		moved := 0
		for round := 0; round < 6+moved; round++ {
			n := []int{2, 3, 5}[(round-moved)%3]
			key := func(i int) string { return fmt.Sprintf("%02d/%d", i%n*20, round) }
			txs := make([]*txn.Tx, n)
			for i := range txs {
				var err error
				txs[i], err = w.client(i+1, txn.ClientOptions{}).Begin(ctx, txn.TxOptions{})
				require.NoError(t, err)
				_, _, err = txs[i].GetForUpdate(ctx, key(i))
				require.NoError(t, err)
			}
			began := time.Now()
			errs := make([]error, n)
			var work sync.WaitGroup
			for i, tx := range txs {
				work.Go(func() {
					if _, _, errs[i] = tx.GetForUpdate(ctx, key(i+1)); errs[i] == nil {
						if errs[i] = tx.Put(key(i), nil); errs[i] == nil {
							errs[i] = tx.Commit(ctx)
						}
					}
				})
			}
			work.Wait()
			if moved < 3 && !slices.ContainsFunc(errs, func(err error) bool { return err != nil }) {
				moved++ // another node leads the shard now, and has no locks
				continue
			}
			t.Logf("%d went on after %v", n-1, time.Since(began))
			youngest := slices.MaxFunc(txs, func(a, b *txn.Tx) int { return id.Key.Compare(a.ID().Key, b.ID().Key) })
			for i, err := range errs {
				var aborted *txn.AbortedError
				if txs[i] != youngest {
					require.NoError(t, err)
					continue
				}
				require.ErrorAs(t, err, &aborted)
				require.Equal(t, txn.Deadlock, aborted.Reason)
			}
		}
	})
}

// A transaction with a lock reads an intent of another one, whose commit waits for that lock. The writer is aborted long before its
// grace ends, whichever is older: that time begins anew under each lease.
func TestDeadlockOfReadAndCommit(t *testing.T) {
	t.Parallel()
	for name, writerFirst := range map[string]bool{"older writer": true, "older reader": false} {
		virtualtime.Run(t, name, func(t *testing.T) {
			w := boot(t, worldOptions{nodes: 3, shards: 2, participant: func(_ int, o *txn.Options) { o.Policy = lock.Detect }})
			ctx, c := contextWithin(t, 30*time.Second), w.client(2, txn.ClientOptions{})
			w.put(c, "00/a", "old")
			w.put(c, "90/a", "old")
			var txs [2]*txn.Tx
			for i := range txs {
				var err error
				txs[i], err = c.Begin(ctx, txn.TxOptions{Set: true, Level: txn.ReadCommitted})
				require.NoError(t, err)
			}
			reader, writer := txs[0], txs[1]
			if writerFirst {
				reader, writer = writer, reader
			}
			_, _, err := reader.GetForUpdate(ctx, "00/a")
			require.NoError(t, err)
			require.NoError(t, errors.Join(writer.Put("00/a", []byte("new")), writer.Put("90/a", []byte("new"))))
			committed := make(chan error, 1)
			go func() { committed <- writer.Commit(ctx) }()
			time.Sleep(time.Second) // until new snapshots are above the intent
			require.Equal(t, 1, w.intents())

			require.NoError(t, reader.NextSnapshot(ctx))
			value, _, err := reader.Get(contextWithin(t, 500*time.Millisecond), "90/a")
			require.NoError(t, err)
			require.Equal(t, "old", string(value))
			require.NoError(t, reader.Commit(ctx))
			require.ErrorAs(t, <-committed, new(*txn.AbortedError))
		})
	}
}

// The queue for a hot row sends no probes, on whichever nodes its clients are, because they say that they have no other
// locks. Each probe would ask all of those nodes.
func TestQueueOfOneRowSendsNoProbes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var probes atomic.Int64
		o := worldOptions{nodes: 5, shards: 1, participant: func(_ int, o *txn.Options) { o.Policy = lock.Detect }}
		o.joined = func(_ int, o *cluster.Options) {
			next := o.NodeServices["txn.roams"]
			o.NodeServices["txn.roams"] = func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
				probes.Add(1)
				return next(ctx, from, req)
			}
		}
		w := boot(t, o)
		ctx := contextWithin(t, 30*time.Second)
		holder := w.holder(1, readCommitted, "hot")
		var work sync.WaitGroup
		for i := range 15 {
			work.Go(func() {
				assert.NoError(t, w.client(1+i%5, txn.ClientOptions{}).Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) (err error) {
					switch i / 5 { // the last five wait in their commit
					case 0:
						_, _, err = tx.GetForUpdate(ctx, "hot")
					case 1:
						_, err = tx.Lock(ctx, []string{"hot"}, txn.LockOptions{})
					}
					return errors.Join(err, tx.Put("hot", nil))
				}))
			})
		}
		w.awaitWaiters(15)
		time.Sleep(200 * time.Millisecond) // time for several probes of a request that is not confined
		require.Zero(t, probes.Load())
		holder.Rollback(ctx)
		work.Wait()
	})
}
