package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/verify"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// lossyLink loses, duplicates and reorders messages.
var lossyLink = transport.Link{
	Delay: 100 * time.Microsecond, Jitter: 500 * time.Microsecond,
	Loss: 0.01, Duplicate: 0.02, Reorder: 0.05,
}

// TestLinearizableUnderFaults checks histories of clients that use all kinds of command and read on
// all nodes. Meanwhile nodes crash, pause and are partitioned, disks are slow, messages are lost,
// logs are truncated and leaders change. The histories must be linearizable and the replicas equal
// in the end, and a complete majority must always make progress. PHANTOM_SEED repeats workload and
// faults, but not the interleaving of goroutines.
func TestLinearizableUnderFaults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) { runFaults(t, faultRun{nodes: 3, groups: 3, seed: harness.Seed()}) })
}

// TestLinearizableWhileReconfiguring also moves replicas between nodes: they join as learners, and
// one joint change promotes them and removes others. Their ids are never reused.
func TestLinearizableWhileReconfiguring(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		runFaults(t, faultRun{nodes: 5, groups: 4, seed: harness.Seed() + 1, reconfigure: true})
	})
}

type faultRun struct {
	nodes, groups int
	seed          uint64
	reconfigure   bool
}

func runFaults(t *testing.T, run faultRun) {
	t.Logf("seed %d (PHANTOM_SEED)", harness.Seed())
	a := newFaultCluster(t, faultClusterOptions{nodes: run.nodes, groups: run.groups, seed: run.seed, link: lossyLink})
	plan := faultPlan(t, a, run)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(plan)
		}
	})
	history := verify.NewHistory(0)
	clients := newClients(t, a, history, run.seed, 3*run.nodes)
	ctx, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, c := range clients {
		wg.Go(func() { c.run(ctx) })
	}
	safety, endSafety := context.WithCancel(ctx)
	mover := &replicaMover{a: a, rng: rand.New(rand.NewPCG(run.seed, 77)), move: run.reconfigure}
	wg.Go(func() { mover.run(safety) })

	target := &phaseTarget{faultCluster: a, entered: make(chan fault.Phase, 3)}
	broken, enough := context.WithCancelCause(ctx)
	defer enough(nil)
	ended := make(chan error, 1)
	go func() { ended <- fault.Run(broken, plan, target) }()
	progress := true
	for p := range target.entered {
		if p == fault.PhaseLiveness {
			endSafety()
			if !run.reconfigure { // each group has a replica on each node, so a majority of the nodes suffices
				progress = a.awaitWrites(broken)
			}
			enough(errEnough)
		}
		if p == fault.PhaseHealed {
			break
		}
	}
	if err := <-ended; err != nil {
		require.ErrorIs(t, err, errEnough)
	}
	endSafety()
	require.True(t, progress, "no progress although a majority was connected")
	require.True(t, a.awaitWrites(ctx), "no progress although all faults have ended")
	stop()
	wg.Wait()
	checkFaultRun(t, a, history, clients, mover, run)
}

var errEnough = errors.New("progress was made")

// checkFaultRun checks the histories of the clients and the state of the replicas.
func checkFaultRun(t *testing.T, a *faultCluster, history *verify.History, clients []*historyClient, m *replicaMover, run faultRun) {
	for g := 1; g <= run.groups; g++ {
		a.awaitConvergence(consensus.GroupID(g))
	}
	var told outcomeCounts
	for _, c := range clients {
		told.applied += c.told.applied
		told.rejected += c.told.rejected
		told.unknown += c.told.unknown
		told.settled += c.told.settled
		told.reads += c.told.reads
		told.failedReads += c.told.failedReads
	}
	t.Logf("%d operations: %+v; moves %+v; %+v", history.Len(), told, m.done, a.counters())
	atLeast := 100
	if isBrief() {
		atLeast = 10
	} else {
		require.NotZero(t, a.counters().truncations, "no log was truncated")
	}
	require.Greater(t, told.applied, atLeast, "the clients' commands made no progress")
	require.Greater(t, told.reads, atLeast, "the clients' reads made no progress")
	if run.reconfigure {
		require.NotZero(t, m.done.added, "no replica was added")
	}
	var violation *verify.Violation
	if errors.As(history.Check(0), &violation) { // Require reports the violation, this logs where it was
		for _, c := range clients {
			for _, line := range c.seen[violation.Key] {
				t.Log(line)
			}
		}
	}
	verify.Require(t, history, harness.Seed())
}

// faultPlan draws the faults. At most one node is down at a time, because with two down a group of
// three replicas only waits.
func faultPlan(t *testing.T, a *faultCluster, run faultRun) fault.Plan {
	usual := time.Duration(slowtest.Rounds(2, 5)) * time.Second
	o := fault.Options{
		Seed: run.seed, Kinds: fault.Supported(a), Safety: sized(2*time.Second, usual, time.Minute), Liveness: recovery,
		MaxDown: 1, MeanGap: 120 * time.Millisecond, MinFor: 50 * time.Millisecond, MaxFor: 600 * time.Millisecond,
		MaxDiskDelay: 10 * time.Millisecond,
	}
	for n := range run.nodes {
		o.Nodes = append(o.Nodes, uint64(n+1))
	}
	plan, err := fault.Generate(o)
	require.NoError(t, err)
	return plan
}

// A phaseTarget logs the phases of a plan.
type phaseTarget struct {
	*faultCluster
	entered chan fault.Phase
}

func (*phaseTarget) Began(fault.Event)       {}
func (*phaseTarget) Ended(fault.Event)       {}
func (c *phaseTarget) Entered(p fault.Phase) { c.entered <- p }

func newClients(t *testing.T, a *faultCluster, h *verify.History, seed uint64, n int) []*historyClient {
	work := &workload{}
	var clients []*historyClient
	for i := range n {
		clients = append(clients, &historyClient{
			tb: t, a: a, id: i, rng: rand.New(rand.NewPCG(seed, 1000+uint64(i))), history: h, work: work,
			sessions: map[consensus.GroupID]*clientSession{}, guess: map[consensus.GroupID]consensus.NodeID{}, seen: map[string][]string{},
		})
	}
	return clients
}

// The tests above prove something only if the checker detects violations. Each case here violates
// one rule, like a careless client.
func TestCheckerDetectsViolations(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	key := []byte("register")
	violates := func(t *testing.T, h *verify.History) {
		t.Helper()
		var v *verify.Violation
		require.ErrorAs(t, h.Check(0), &v)
	}
	virtualtime.Run(t, "local read on a follower", func(t *testing.T) {
		c, h := newCluster(t, clusterOptions{}), verify.NewHistory(0)
		c.put(ctx, 1, "register", "old")
		l := c.leader(1)
		away := c.otherNodes(l)[0]
		require.NoError(t, c.hosts[away-1].ReadIndex(ctx, 1))
		h.Put(1, "register", "old").OK()
		c.wire.Partition([]consensus.NodeID{away}, []consensus.NodeID{l.Node(), c.otherNodes(l)[1]})
		time.Sleep(time.Millisecond) // calls at the same instant would be concurrent
		w := h.Put(1, "register", "new")
		_, err := l.Propose(ctx, 1, put("register", "new"))
		require.NoError(t, err)
		w.OK()
		time.Sleep(time.Millisecond)
		r := h.Get(2, "register")
		v, found := c.machine(int(away-1), 1).Get(key)
		r.Value(string(v), found)
		violates(t, h)
		// With ReadIndex that node returns an error instead of an old value.
		try, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		defer cancel()
		require.ErrorIs(t, c.hosts[away-1].ReadIndex(try, 1), consensus.ErrRejected)
	})
	// unknownAdd proposes an addition whose client does not wait for the result.
	unknownAdd := func(t *testing.T) (*cluster, *consensus.Host) {
		c := newCluster(t, clusterOptions{})
		l := c.leader(1)
		gone, cancel := context.WithCancel(ctx)
		cancel()
		require.Eventually(t, func() bool {
			_, err := l.Propose(gone, 1, consensus.Command{Data: kv.EncodeAdd(nil, key, 1)})
			if err != nil {
				require.ErrorIs(t, err, consensus.ErrUnknown)
			}
			return err != nil
		}, 20*time.Second, time.Millisecond)
		c.put(ctx, 1, "barrier", "value")
		return c, l
	}
	sum := func(t *testing.T, c *cluster, l *consensus.Host) string {
		require.NoError(t, l.ReadIndex(ctx, 1))
		v, _ := c.machine(int(l.Node()-1), 1).Get(key)
		n, ok := kv.Counter(v)
		require.True(t, ok)
		return fmt.Sprint(n)
	}
	virtualtime.Run(t, "unknown taken for rejected", func(t *testing.T) {
		c, l := unknownAdd(t)
		h := verify.NewHistory(0)
		h.Add(1, "counter", 1).Failed()
		h.Get(1, "counter").Value(sum(t, c, l), true)
		violates(t, h)
	})
	virtualtime.Run(t, "retry without a session", func(t *testing.T) {
		c, l := unknownAdd(t)
		h := verify.NewHistory(0)
		call := h.Add(1, "counter", 1) // one addition, as the client sees it
		_, err := l.Propose(ctx, 1, consensus.Command{Data: kv.EncodeAdd(nil, key, 1)})
		require.NoError(t, err)
		n := sum(t, c, l)
		call.Sum(1, true)
		h.Get(1, "counter").Value(n, true)
		violates(t, h)
	})
}
