package txn_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
)

// A transaction can write any amount to one shard: more keys than a request can latch together with
// its reads, or more bytes than the log accepts as one command.
func TestLargeTransactionInOneShard(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: largeMemTables})
		ctx := contextWithin(t, time.Minute)
		for _, of := range []struct {
			protocol    txn.Protocol
			keys, bytes int
		}{{txn.OneRound, 33_000, 1}, {txn.TwoPhase, 9, 1 << 20}} {
			c, prefix := w.client(1, txn.ClientOptions{Protocol: of.protocol}), of.protocol.String()
			keys, value := make([]string, of.keys), make([]byte, of.bytes)
			for i := range keys {
				keys[i] = fmt.Sprintf("%s/%06d", prefix, i)
			}
			require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				if err := tx.PrefetchAbsent(ctx, keys); err != nil { // the commit must validate all of them
					return err
				}
				for _, k := range keys {
					if err := tx.Put(k, value); err != nil {
						return err
					}
				}
				return nil
			}))
			require.NoError(t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
				rows, err := tx.Scan(ctx, prefix, prefix+"0", 0)
				require.Len(t, rows, of.keys)
				return err
			}))
			require.Eventually(t, func() bool { return w.intents() == 0 }, time.Minute, time.Millisecond)
		}
	})
}

// A transaction that is divided into parts is aborted as a whole if another one has changed
// anything that it has read, in any shard.
func TestLargeTransactionIsChecked(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, shards: 1})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		value := make([]byte, 1<<20)
		for _, read := range []string{"a", "k05x", "z"} {
			tx, err := c.Begin(ctx, txn.TxOptions{})
			require.NoError(t, err)
			_, _, err = tx.Get(ctx, read)
			require.NoError(t, err)
			for i := range 9 {
				require.NoError(t, tx.Put(fmt.Sprintf("k%02d", i), value))
			}
			w.put(c, read, "changed")
			var aborted *txn.AbortedError
			require.ErrorAs(t, tx.Commit(ctx), &aborted)
			require.Equal(t, txn.Conflict, aborted.Reason)
			require.Eventually(t, func() bool { return w.intents() == 0 }, 10*time.Second, time.Millisecond)
			require.NoError(t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
				rows, err := tx.Scan(ctx, "k00", "k99", 0)
				for _, r := range rows {
					require.Equal(t, read, r.Key, "something of it was written")
				}
				return err
			}))
			require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Delete(read) }))
		}
	})
}

// No request that resolves a transaction exceeds the size of a command or a frame, however long the
// keys are. If the coordinator stops after the decision, recovery finds all intents.
func TestLongKeysAreDecidedAndRecovered(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		const resolve, query = 3, 1 // first byte of a request
		var longest atomic.Int64
		var recovered atomic.Bool
		w := boot(t, worldOptions{nodes: 3, shards: 3, participant: largeMemTables, joined: func(_ int, o *cluster.Options) {
			const end = "txn.end"
			inner := o.Services[end]
			o.Services[end] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
				longest.Store(max(longest.Load(), int64(len(q.Body))))
				switch {
				case q.Body[0] == query:
					recovered.Store(true)
				case q.Body[0] == resolve && !recovered.Load():
					return nil, errors.New("only recovery resolves it")
				}
				return inner(ctx, q)
			}
		}})
		ctx, c := contextWithin(t, time.Minute), w.client(1, txn.ClientOptions{})
		const count = 2400
		tail := strings.Repeat("k", 4000)
		require.NoError(t, c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
			for i := range count {
				if err := tx.Put(fmt.Sprintf("%02d/%04d/%s", i%100, i, tail), nil); err != nil {
					return err
				}
			}
			return nil
		}))
		require.Eventually(t, func() bool { return w.intents() == 0 }, time.Minute, time.Millisecond)
		require.True(t, recovered.Load())
		require.Less(t, longest.Load(), int64(8<<20))
		require.NoError(t, c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
			rows, err := tx.Scan(ctx, "", "", 0)
			require.Len(t, rows, count)
			return err
		}))
	})
}
