package txn_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/latch"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A node stops again right after its start, while a request of another node waits for its first comparison of clocks.
// The request is repeated.
func TestLeaseholderStopsDuringItsStart(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, worldOptions{nodes: 3, local: cluster.LocalOptions{Node: func(i int, o *cluster.Options) {
			o.DeadAfter, o.Profile.Locality = time.Hour, []string{fmt.Sprint("rack", i)}
		}}})
		ctx := contextWithin(t, time.Minute)
		_, err := w.Node(1).CreateShard(ctx, cluster.ShardSpec{Want: 1, Require: []string{"rack3"}})
		require.NoError(t, err)
		c := w.client(1, txn.ClientOptions{})
		put := func() error { return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put("k", nil) }) }
		require.NoError(t, put())
		w.crash(3)
		require.NoError(t, w.Start(ctx, 3))
		done := make(chan error, 1)
		go func() { done <- put() }()
		time.Sleep(2 * time.Second)
		w.parts[2].Close()
		time.Sleep(100 * time.Millisecond)
		w.crash(3)
		require.NoError(t, w.start(ctx, 3))
		require.NoError(t, <-done)
	})
}

// A request is repeated if the state of the leaseholder's node made it fail. Other errors keep their kind.
func TestTransientErrorsOfLeaseholder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var failure atomic.Pointer[error]
		failOnce := func(context.Context, *txn.Rows, []byte) ([]byte, error) {
			if err := failure.Swap(nil); err != nil {
				return nil, fmt.Errorf("program: %w", *err)
			}
			return nil, nil
		}
		w := boot(t, worldOptions{nodes: 3, shards: 1, participant: func(_ int, o *txn.Options) { o.Programs = map[string]txn.Program{"fail": failOnce} }})
		for node := 1; node <= 3; node++ { // the leaseholder's own, and others
			compute := func(err error) error {
				failure.Store(&err)
				return w.client(node, txn.ClientOptions{}).Run(t.Context(), txn.TxOptions{}, func(tx *txn.Tx) error {
					_, err := tx.Compute(t.Context(), "fail", []txn.Call{{Start: "a", End: "b"}})
					return err
				})
			}
			for _, err := range []error{mvcc.ErrClosed, consensus.ErrClosed, &latch.OverloadError{}, &lock.OverloadError{}} {
				require.NoError(t, compute(err))
			}
			require.ErrorIs(t, compute(txn.ErrFuture), txn.ErrFuture)
		}
	})
}

// A full lock table aborts the transaction for good: it may have filled the table itself.
func TestFullLockTableAborts(t *testing.T) {
	var refusal *txn.Refusal
	require.ErrorAs(t, txn.RefusalOf(&lock.OverloadError{Locks: 7}), &refusal)
	require.Equal(t, txn.TooManyLocks, refusal.Reason)
	require.False(t, (&txn.AbortedError{Refusal: *refusal}).Retry())
}

// A computation that waits for intents ends with its context. A busy loop would stop virtual time, and hang the test.
func TestComputeEndsWhileItWaitsForIntents(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, calls := bootWithProgram(t, 1, 1)
		n, p := w.leader("00")
		r, err := n.Replica(w.ids[0])
		require.NoError(t, err)
		at := p.Clock().Now()
		writer := id.Txn{Key: id.Key{Node: 9, Epoch: 1, Seq: 1, Start: at}, Anchor: "00/left"}
		forget, err := p.AssumeCommitted(t.Context(), r, writer, at)
		require.NoError(t, err)
		defer forget()
		require.NoError(t, p.WriteOrphanIntent(t.Context(), r, writer, "00/left", at, true))
		time.Sleep(time.Second)
		c, err := txn.NewClient(n, p, txn.ClientOptions{})
		require.NoError(t, err)
		tx, err := c.Begin(t.Context(), txn.TxOptions{})
		require.NoError(t, err)
		defer tx.Rollback(t.Context())
		_, err = tx.Compute(contextWithin(t, 10*time.Millisecond), "sum", calls)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}
