package testnodes

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

const (
	// MaxOffset is the maximum clock offset. Schema changes and strict commits wait for as long.
	MaxOffset = 30 * time.Millisecond
	// Latency is how long a message and a sync of the log take in a test's virtual time. Without it a client that never
	// pauses would stop the clock. It has no jitter, so that concurrent clients wake together and really run at once.
	Latency = time.Millisecond
)

// A Cluster is a running cluster, which stops with its test.
type Cluster struct {
	*cluster.Local
	Participants []*txn.Participant // of node i at i-1
	clockOffsets [cluster.MaxLocal]atomic.Int64
}

// Start starts a cluster. configure changes the options of each node before it starts.
//
// In virtual time, messages and syncs take Latency. A test's cluster survives the loss of a minority of its nodes as
// soon as Start returns.
func Start(t testing.TB, nodes int, configure func(*cluster.Options, *txn.Options)) *Cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, began := &Cluster{Participants: make([]*txn.Participant, nodes)}, time.Now()
	var local cluster.LocalOptions
	virtual := began == began.Round(0) //nolint:staticcheck // only the real clock has a monotonic reading
	if virtual {
		local.Network.Default.Delay = Latency
	}
	local.Node = func(i int, o *cluster.Options) {
		if virtual {
			o.Log.Delay = logLatency
		}
		// The machine's wall clock may be set while a test runs.
		wall := func() time.Time { return began.Add(time.Since(began) + time.Duration(c.clockOffsets[i-1].Load())) }
		clock, err := hlc.NewClock(wall, MaxOffset)
		require.NoError(t, err)
		options := txn.Options{Clock: clock}
		configure(o, &options)
		c.Participants[i-1], err = txn.NewParticipant(options)
		require.NoError(t, err)
		c.Participants[i-1].Join(o)
	}
	var err error
	c.Local, err = cluster.NewLocal(ctx, nodes, local)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, c.Close())
		for _, p := range c.Participants {
			p.Close()
		}
	})
	for i, p := range c.Participants {
		p.Serve(c.Node(i + 1))
	}
	if _, isTest := t.(*testing.T); isTest {
		c.awaitReplication(ctx, t)
		c.awaitStanding(ctx, t)
	}
	return c
}

func logLatency(_ int, sync bool) time.Duration {
	if sync {
		return Latency
	}
	return 0
}

// awaitStanding gives the nodes time for another comparison of clocks. One that has met a peer before its view showed it as live begins
// its transaction blocks late until then.
func (c *Cluster) awaitStanding(ctx context.Context, t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	for i, p := range c.Participants {
		client, err := txn.NewClient(c.Node(i+1), p, txn.ClientOptions{})
		require.NoError(t, err)
		for isOut := true; isOut; {
			tx, err := client.Begin(ctx, txn.TxOptions{ReadOnly: true})
			if err != nil { // its clock is wrong
				break
			}
			isOut = tx.Horizon() > tx.At() && ctx.Err() == nil
			tx.Rollback(ctx)
			if isOut {
				time.Sleep(5 * time.Millisecond) // no event tells of the next comparison
			}
		}
	}
}

// awaitReplication waits until each node knows that all nodes are live, and that the meta group has all its voters.
func (c *Cluster) awaitReplication(ctx context.Context, t testing.TB) {
	t.Helper()
	nodes := len(c.Participants)
	voters := min(5, (nodes-1)/2*2+1)
	for _, n := range c.Nodes() {
		_, err := n.Await(ctx, func(s *meta.State) bool {
			group, found := s.Shard(meta.MetaShard)
			return found && len(group.Members) == voters && len(s.Nodes()) == nodes && len(s.Moves()) == 0 &&
				!slices.ContainsFunc(group.Members, func(m meta.Member) bool { return m.Learner }) &&
				!slices.ContainsFunc(s.Nodes(), func(n *meta.Node) bool { return n.Condition != meta.Live })
		})
		require.NoError(t, err, "node %d waits for %d voters of the meta group", n.ID(), voters)
	}
}

// Fence sets the wall clock of one node of several an hour ahead, and returns when no transaction can begin there.
func (c *Cluster) Fence(node int) {
	c.clockOffsets[node-1].Store(int64(time.Hour))
	time.Sleep(3 * time.Second)
}
