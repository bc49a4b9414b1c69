package cluster_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// TestClusterUnderFaults crashes, restarts, partitions and drains nodes, and splits and merges
// shards, while clients write and read through all nodes. The nodes' clocks are wrong and drift.
// Meanwhile every node's view is valid and never moves back, no shard has two leases, and no read
// returns less than was acknowledged or more than was written. After all faults have ended, every
// shard has its replicas on live nodes, and all acknowledged writes are there. PHANTOM_SEED repeats
// the schedule of faults, but not the interleaving of goroutines.
func TestClusterUnderFaults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		nodes, length := 7, time.Duration(slowtest.Rounds(2, 4))*time.Second
		switch {
		case harness.CurrentMode() == harness.ModeStandard:
			nodes, length = 20, 60*time.Second
		case testing.Short():
			length = time.Second
		}
		seed := harness.Seed()
		t.Logf("seed %d (PHANTOM_SEED)", seed)
		c := newFaultTest(t, nodes, seed)
		ctx, stop := context.WithCancel(t.Context())
		var work sync.WaitGroup
		for i := range faultTestClients {
			work.Go(func() { c.write(ctx, i) })
			work.Go(func() { c.read(ctx, i) })
		}
		work.Go(func() { c.splitAndMerge(ctx) })
		work.Go(func() { c.checkViews(ctx) })
		work.Go(func() { c.checkLeases(ctx) })
		for began := time.Now(); time.Since(began) < length; {
			c.injectFault()
			time.Sleep(time.Duration(c.rng.Int64N(int64(200 * time.Millisecond))))
		}
		c.healAll()
		c.awaitStable()
		stop()
		work.Wait()
		c.verify()
	})
}

// A faultTest is a cluster under faults, with the expected values of its data.
type faultTest struct {
	t        *testing.T
	l        *cluster.Local
	seed     uint64
	rng      *rand.Rand
	down     map[int]bool
	isolated consensus.NodeID
	log      []string

	mu              sync.Mutex
	nodes           []*cluster.Node      // guarded by mu; running nodes
	registers       map[string]*register // guarded by mu; by key
	reads           int                  // guarded by mu
	splitsAndMerges int                  // guarded by mu
}

// A register is a key to which one client writes increasing numbers.
type register struct{ begun, acked uint64 }

const (
	faultTestClients = 4
	faultTestShards  = 6
)

func newFaultTest(t *testing.T, nodes int, seed uint64) *faultTest {
	log := &logTail{}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("end of the log:\n%s", log)
		}
	})
	l := newCluster(t, nodes, func(o *cluster.LocalOptions) {
		fastDetection(o)
		inner := o.Node
		o.Node = func(i int, o *cluster.Options) {
			inner(i, o)
			lanHost, clock := o.Consensus, newSkewedClock(seed, i)
			o.Consensus = func(c *consensus.Options) {
				lanHost(c)
				c.Clock = clock
			}
			o.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		}
		o.Network = transport.NetworkOptions{Seed: seed, Default: transport.Link{Delay: 500 * time.Microsecond, Jitter: 500 * time.Microsecond}}
	})
	c := &faultTest{t: t, l: l, seed: seed, rng: rand.New(rand.NewPCG(seed, 3)), down: map[int]bool{}, registers: map[string]*register{}}
	for client := range faultTestClients {
		for i := range keysPerClient {
			c.registers[registerKey(client, i)] = &register{}
		}
	}
	c.updateNodes()
	createShards(t, l, faultTestShards)
	return c
}

// A skewedClock has an offset and a drift.
type skewedClock struct {
	start  time.Time
	base   time.Duration // of Mono
	offset time.Duration // of Wall
	rate   float64       // speed relative to the real clock
}

func (c skewedClock) elapsed() time.Duration {
	return time.Duration(float64(time.Since(c.start)) * c.rate)
}
func (c skewedClock) Mono() time.Duration { return c.base + c.elapsed() }
func (c skewedClock) Wall() time.Time     { return c.start.Add(c.offset + c.elapsed()) }

// newSkewedClock returns the clock of a node. Its offset is up to a minute, and its drift up to
// almost half of what leases allow between two nodes.
func newSkewedClock(seed uint64, node int) skewedClock {
	rng := rand.New(rand.NewPCG(seed, uint64(node)<<8))
	return skewedClock{
		start: time.Now(), base: time.Duration(rng.Int64N(int64(time.Hour))),
		offset: time.Duration((2*rng.Float64() - 1) * float64(time.Minute)), rate: 0.996 + 0.008*rng.Float64(),
	}
}

// A logTail keeps the end of a log.
type logTail struct {
	mu   sync.Mutex
	text []byte // guarded by mu
}

func (l *logTail) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.text = append(l.text, b...); len(l.text) > 64<<10 {
		l.text = append([]byte(nil), l.text[32<<10:]...)
	}
	return len(b), nil
}

func (l *logTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text)
}

func (c *faultTest) updateNodes() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = c.l.Nodes()
}

func (c *faultTest) runningNodes() []*cluster.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.nodes)
}

func (c *faultTest) logFault(format string, args ...any) {
	c.log = append(c.log, fmt.Sprintf(format, args...))
}

// injectFault injects or ends one random fault. At most a minority of the nodes is down or
// partitioned at a time. A shard with three replicas may then have lost its majority: it waits, but
// loses no data.
func (c *faultTest) injectFault() {
	victim := 1 + c.rng.IntN(len(c.l.Dirs()))
	switch kind := c.rng.IntN(6); {
	case c.down[victim]:
		c.logFault("start %d", victim)
		c.start(victim)
	case kind == 0 && len(c.down) < 2:
		c.logFault("crash %d", victim)
		c.l.Crash(victim)
		c.down[victim] = true
		c.updateNodes()
	case kind == 1 && c.isolated == 0 && len(c.down) == 0:
		c.isolated = c.l.Node(victim).ID()
		c.logFault("cut off node %d", c.isolated)
		var others []consensus.NodeID
		for _, n := range c.l.Nodes() {
			if n.ID() != c.isolated {
				others = append(others, n.ID())
			}
		}
		c.l.Network().Partition([]consensus.NodeID{c.isolated}, others)
	case kind == 2 && c.isolated != 0:
		c.logFault("heal")
		c.healPartition()
	case kind == 3:
		c.drain(victim)
	case kind == 4:
		if len(c.down) > 0 { // restarts would be rare otherwise
			for i := range c.down {
				c.logFault("start %d", i)
				c.start(i)
				break
			}
		}
	}
}

// drain decommissions a node, or recommissions it if it is draining.
func (c *faultTest) drain(victim int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 300*time.Millisecond)
	defer cancel()
	n := c.l.Node(victim)
	s, _ := n.View()
	at, ok := s.Node(n.ID())
	if !ok {
		return
	}
	var err error
	if at.Draining {
		err = n.Recommission(ctx, n.ID())
	} else {
		err = n.Decommission(ctx, n.ID())
	}
	c.logFault("draining of node %d, %v before: %v", n.ID(), at.Draining, err)
}

func (c *faultTest) start(i int) {
	require.NoError(c.t, c.l.Start(within(c.t, time.Minute), i))
	delete(c.down, i)
	c.updateNodes()
}

// healPartition ends a partition. A node that was declared dead meanwhile has stopped, and
// awaitStable starts it again.
func (c *faultTest) healPartition() {
	c.l.Network().Heal()
	c.isolated = 0
}

// healAll ends all faults.
func (c *faultTest) healAll() {
	c.healPartition()
	for i := range c.down {
		c.start(i)
	}
}

// awaitStable restarts nodes that stopped because of an error, and waits until all shards are
// stable.
func (c *faultTest) awaitStable() {
	deadline := time.Now().Add(time.Minute)
	for {
		stable := true
		for i := range len(c.l.Dirs()) {
			n := c.l.Node(i + 1)
			if n.Err() != nil {
				require.ErrorIs(c.t, n.Err(), meta.ErrEpoch, "node %d", n.ID())
				c.l.Crash(i + 1)
				c.down[i+1] = true
				c.start(i + 1)
				stable = false
				continue
			}
			s, _ := n.View()
			at, ok := s.Node(n.ID())
			if ok && at.Draining {
				ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
				_ = n.Recommission(ctx, n.ID()) // repeated in the next round if it fails
				cancel()
			}
			stable = stable && ok && !at.Draining && allLive(len(c.l.Dirs()))(s) && isStable(s)
		}
		if stable {
			return
		}
		if time.Now().After(deadline) {
			logCluster(c.t, c.l)
			c.t.Fatalf("the cluster is not stable after these faults:\n%v", c.log)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
