package consensus_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// TestPowerLoss cuts the power of a cluster at random moments, logs and machines together, and
// restarts it. Each acknowledged command is applied exactly once, however often its client retried,
// and the replicas are equal.
func TestPowerLoss(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		lose   string
		shared bool
	}{
		{"all nodes", "all", false},
		{"one node", "one", false},
		{"all nodes of a shared disk", "all", true},
		{"one node of a shared disk", "one", true},
	} {
		for i := range sized(1, slowtest.Rounds(2, 6), 200) {
			seed := harness.Seed() + uint64(i)
			virtualtime.Run(t, fmt.Sprintf("%s/seed=%d", c.name, seed), func(t *testing.T) { powerLoss(t, seed, c.lose, c.shared) })
		}
	}
}

func powerLoss(t *testing.T, seed uint64, lose string, shared bool) {
	a := newFaultCluster(t, faultClusterOptions{nodes: 3, groups: 2, seed: seed, link: loadLink, shared: shared, options: func(o *consensus.Options) {
		o.TickInterval = 3 * time.Millisecond
	}})
	for _, n := range a.nodes {
		n.slow.Store(int64(500 * time.Microsecond)) // so that writes are in flight at most moments
	}
	l, rng := newOutcomeLedger(), rand.New(rand.NewPCG(seed, 9))
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Second)
	defer cancel()
	work, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	for i := range 4 {
		c := newLedgerClient(a, l, seed, i, "k")
		wg.Go(func() { c.proposeUntilApplied(ctx, work) })
	}
	for range 3 {
		require.True(t, a.awaitWrites(ctx), "seed %d: no progress", seed)
		time.Sleep(time.Duration(rng.IntN(40_000)) * time.Microsecond) // a random moment
		id := uint64(1 + rng.IntN(len(a.nodes)))
		if lose == "all" || !shared {
			a.nodes[id-1].disk.awaitCut(1+rng.IntN(20), rng)
		}
		if lose == "all" {
			a.powerLoss()
			for _, i := range rng.Perm(len(a.nodes)) {
				require.NoError(t, a.startNode(a.nodes[i]), "seed %d", seed)
			}
			continue
		}
		require.NoError(t, a.Crash(id))
		time.Sleep(time.Duration(rng.IntN(40_000)) * time.Microsecond)
		require.NoError(t, a.Restart(id), "seed %d", seed)
	}
	require.True(t, a.awaitWrites(ctx), "seed %d: no progress", seed)
	stop()
	wg.Wait()
	l.checkAll(a)
	n := l.counts()
	require.NotZero(t, n[applied], "seed %d: nothing was acknowledged", seed)
	require.Zero(t, n[outcomeUnknown], "seed %d: commands of sessions with an unknown outcome", seed)
}

// TestCrashWhileSnapshotIsInstalled cuts the power of a follower at successive disk operations
// while it receives, stages and installs a snapshot, resets its log and continues.
func TestCrashWhileSnapshotIsInstalled(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		a := newFaultCluster(t, faultClusterOptions{nodes: 3, groups: 1, seed: seed, link: loadLink, options: func(o *consensus.Options) {
			o.TickInterval = 3 * time.Millisecond
		}})
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Second)
		defer cancel()
		l := newOutcomeLedger()
		rng := rand.New(rand.NewPCG(seed, 10))
		crashes, step := 0, sized(7, 1, 1)
		for at := 1; at < 200; at += step {
			require.True(t, a.awaitWrites(ctx))
			victim := a.fallBehind(ctx, l, at)
			n := a.nodes[victim-1]
			before := n.Host().Stats().SnapshotsReceived
			n.disk.cutAfter(at, rng)
			a.isolate(victim, false)
			last := a.lastIndex(ctx)
			require.Eventually(t, func() bool {
				st, err := n.Host().Status(1)
				return n.disk.isOff() || err == nil && st.Applied >= last
			}, 30*time.Second, time.Millisecond, "seed %d operation %d", seed, at)
			if !n.disk.checkPower() {
				if n.Host().Stats().SnapshotsReceived > before {
					break
				}
				continue // caught up from the log of another leader, which has kept more
			}
			crashes++
			require.NoError(t, a.Crash(victim))
			require.NoError(t, a.Restart(victim), "seed %d operation %d", seed, at)
			l.checkAll(a)
		}
		l.checkAll(a)
		t.Logf("%d power failures, %d commands", crashes, l.counts()[applied])
		require.GreaterOrEqual(t, crashes, 14/step, "too few power failures")
	})
}

// fallBehind isolates a follower until the log that it needs is truncated.
func (a *faultCluster) fallBehind(ctx context.Context, l *outcomeLedger, round int) uint64 {
	a.tb.Helper()
	h, st, ok := a.confirmedLeader(ctx, 1)
	for ; !ok; h, st, ok = a.confirmedLeader(ctx, 1) {
		require.NoError(a.tb, ctx.Err())
	}
	victim := uint64(st.Voters[0].Node)
	if st.Voters[0].Node == h.Node() {
		victim = uint64(st.Voters[1].Node)
	}
	a.isolate(victim, true)
	c := newLedgerClient(a, l, a.opts.seed, 0, fmt.Sprint("k", round))
	for {
		require.NoError(a.tb, ctx.Err())
		c.ops++
		key := fmt.Sprintf("%s.%d.%020d", c.incarnation, c.ops, 0)
		l.book(1, key, c.once(ctx, 1, key, time.Second))
		// This fills the log quickly, and keeps the snapshot small. Its outcome does not matter.
		_, _ = c.attempt(ctx, 1, consensus.Command{Data: kv.EncodeNop(nil, make([]byte, 1<<10))})
		behind, err := a.nodes[victim-1].Host().Status(1)
		require.NoError(a.tb, err)
		if _, st, ok = a.confirmedLeader(ctx, 1); ok && st.First > behind.Last+1 {
			return victim
		}
	}
}

// isolate disconnects a node, or reconnects it.
func (a *faultCluster) isolate(victim uint64, off bool) {
	change := a.Heal
	if off {
		change = a.Cut
	}
	for _, n := range a.nodes {
		if id := uint64(n.id); id != victim {
			_ = change(id, victim)
			_ = change(victim, id)
		}
	}
}

// lastIndex returns the last index of the leader's log of group 1.
func (a *faultCluster) lastIndex(ctx context.Context) uint64 {
	for ctx.Err() == nil {
		if _, st, ok := a.confirmedLeader(ctx, 1); ok {
			return st.Last
		}
	}
	a.tb.Fatal("no leader")
	return 0
}

// The loss of synced data in a machine is detected. This shows that the tests above can tell a
// faulty disk from a correct one.
func TestLostSyncIsDetected(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		a := newFaultCluster(t, faultClusterOptions{nodes: 3, groups: 1, seed: harness.Seed(), link: loadLink})
		ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
		defer cancel()
		require.True(t, a.awaitWrites(ctx))
		l := newOutcomeLedger()
		c := newLedgerClient(a, l, 1, 0, "k")
		n := a.nodes[0]
		begins := func() uint64 {
			st, err := n.Host().Status(1)
			require.NoError(t, err)
			return st.First
		}
		for whole := begins(); begins() == whole; { // until this node has truncated its log
			require.NoError(t, ctx.Err())
			c.ops++
			key := fmt.Sprintf("%d.%0200d", c.ops, 0)
			l.book(1, key, c.once(ctx, 1, key, time.Second))
		}
		a.awaitConvergence(1)
		require.NoError(t, a.stopNode(n))
		require.NoError(t, n.disk.RemoveAll(n.disk.PathJoin("kv", "1", "1")))
		err := a.startNode(n)
		require.ErrorContains(t, err, "entries between them are lost")
		require.NoError(t, n.log.Close())
	})
}
