package consensus_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// TestOutcomesAreNeverConfused proposes commands without sessions, many of them with short
// timeouts, while leaders are deposed, transferred, removed, closed and crashed. In the end each
// acknowledged command is applied exactly once, no rejected one is applied, and each outcome was
// one of the three.
func TestOutcomesAreNeverConfused(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		a := newFaultCluster(t, faultClusterOptions{nodes: 4, groups: 3, seed: seed, link: loadLink})
		l := newOutcomeLedger()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		work, stop := context.WithCancel(ctx)
		defer stop()
		var wg sync.WaitGroup
		for i := range 16 {
			c := newLedgerClient(a, l, seed, i, "k")
			c.hasty = 20
			c.patience = 20 * time.Second // so that the fault ends the wait, not the timeout
			wg.Go(func() { c.run(work) })
		}
		rounds := sized(10, slowtest.Rounds(10, 40), 400)
		d := &leaderDisturber{a: a, mover: &replicaMover{a: a, rng: rand.New(rand.NewPCG(seed, 12))}, rng: rand.New(rand.NewPCG(seed, 11))}
		for done := 0; done < rounds; {
			require.NoError(t, ctx.Err())
			if d.disturb(ctx) {
				done++
			}
			time.Sleep(time.Duration(d.rng.IntN(30)) * time.Millisecond)
		}
		require.True(t, a.awaitWrites(ctx), "no progress")
		stop()
		wg.Wait()
		l.checkAll(a)
		n := l.counts()
		t.Logf("%d applied, %d rejected, %d unknown; disturbed %v", n[applied], n[certainlyNot], n[outcomeUnknown], d.done)
		for _, end := range n {
			require.NotZero(t, end, "an outcome never occurred: %v", n)
		}
	})
}

// A leaderDisturber interrupts the proposals of leaders.
type leaderDisturber struct {
	a     *faultCluster
	mover *replicaMover
	rng   *rand.Rand
	done  [5]int
}

// disturb returns false if it finds no leader.
func (d *leaderDisturber) disturb(ctx context.Context) bool {
	g := consensus.GroupID(1 + d.rng.IntN(d.a.opts.groups))
	h, st, ok := d.a.confirmedLeader(ctx, g)
	if !ok {
		return false
	}
	t, n, what := d.a.tb, d.a.nodes[h.Node()-1], d.rng.IntN(len(d.done))
	d.done[what]++
	switch what {
	case 0:
		d.mover.transfer(ctx, g, h, st)
	case 1: // another replica is elected
		d.a.isolate(uint64(n.id), true)
		time.Sleep(time.Duration(d.rng.IntN(400)) * time.Millisecond)
		d.a.isolate(uint64(n.id), false)
	case 2:
		require.NoError(t, d.a.stopNode(n))
		require.NoError(t, d.a.startNode(n))
	case 3:
		require.NoError(t, d.a.Crash(uint64(n.id)))
		require.NoError(t, d.a.Restart(uint64(n.id)))
	case 4: // its replica is removed and another one added
		d.replace(ctx, g, st)
	}
	return true
}

// replace removes the leader of a group, and adds a learner on another node if there is none.
func (d *leaderDisturber) replace(ctx context.Context, g consensus.GroupID, st consensus.Status) {
	if st.Joint {
		return
	}
	if len(st.Learners) == 0 {
		d.mover.add(ctx, g, st)
		return
	}
	l := st.Learners[0]
	if d.a.hostOf(l.Node) == nil || st.Match[l.Replica]+5 < st.Commit {
		return
	}
	steps := []consensus.ChangeStep{{Kind: consensus.Promote, Member: l}}
	for _, v := range st.Voters {
		if v.Replica == st.Replica {
			steps = append(steps, consensus.ChangeStep{Kind: consensus.Remove, Member: v})
		}
	}
	_ = d.mover.change(ctx, g, steps...)
}
