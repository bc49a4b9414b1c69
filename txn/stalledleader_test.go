package txn_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// If a node's store hangs, so that the node does not even notice that another one leads its shard,
// its clients continue at the next leader: those that wait at its leaseholder, and new ones.
func TestClientsLeaveStalledLeader(t *testing.T) {
	t.Parallel() // in real time: the store hangs while it holds a mutex
	o := worldOptions{nodes: 3, shards: 1}
	o.local.Node = func(_ int, o *cluster.Options) {
		pool, err := consensus.NewPool(consensus.PoolOptions{Workers: 1}) // the other nodes continue
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		o.Pool = pool
		o.Consensus = func(c *consensus.Options) { c.StallTimeout = 500 * time.Millisecond }
	}
	w := boot(t, o)
	const number, key = 3, "00/k"
	r := w.awaitLeader(number, key)
	goesOn := make(chan struct{})
	defer close(goesOn)
	c, ctx := w.client(number, txn.ClientOptions{}), contextWithin(t, 20*time.Second)
	put := func(key string) error {
		return c.Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error { return tx.Put(key, nil) })
	}
	require.NoError(t, put(key)) // begins the lease and starts the write cache
	r.Store().(*mvcc.Store).OnVersion(func(string, *mvcc.Version) { <-goesOn })
	waits := make(chan error, 1)
	go func() { waits <- put(key) }()
	require.Eventually(t, func() bool { return w.Node(number).Host().Stats().Stalled }, 10*time.Second, 10*time.Millisecond)
	require.NoError(t, <-waits)
	require.NoError(t, put(key))
	require.True(t, r.Leads(), "it has heard that others lead")
	ended, end := context.WithCancel(ctx)
	end()
	_, _, err := w.parts[number-1].HoldLatch(ended, r, key)
	require.ErrorIs(t, err, consensus.ErrRejected)
	require.NotErrorIs(t, err, context.Canceled, "no request waits for a leaseholder")
}
