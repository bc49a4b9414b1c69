package consensus_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// A faultCluster is a cluster for fault injection. Each node has its own pool and disk. It can lose
// power, log and machines together, pause, or be partitioned in one or both directions. It is a
// target for the plans of harness/fault.
type faultCluster struct {
	tb       testing.TB
	opts     faultClusterOptions
	wire     *transport.Network
	nodes    []*faultNode // node n is nodes[n-1]
	replicas []atomic.Uint64
	shared   *raftlog.Disk // open, if the nodes share a disk
}

// faultClusterOptions configures a faultCluster. The zero link is perfect.
type faultClusterOptions struct {
	nodes, groups int // three replicas each
	seed          uint64
	link          transport.Link
	options       func(*consensus.Options)
	// shared puts the logs and machines of all nodes on one disk. A crashed node then loses only
	// its buffered writes, and all nodes lose power together.
	shared bool
}

// loadLink is the link for clients that never pause. Its delay lets virtual time pass, and limits their rate.
var loadLink = transport.Link{Delay: 500 * time.Microsecond, Jitter: 500 * time.Microsecond}

// A faultNode is a node across its restarts.
type faultNode struct {
	id    consensus.NodeID
	pool  *consensus.Pool
	gate  gate
	slow  atomic.Int64 // extra time of each flush, a time.Duration
	clock driftingClock

	mu      sync.RWMutex
	host    *consensus.Host // guarded by mu; nil while the node is down
	rng     *rand.Rand      // used by the goroutine that crashes and restarts the node
	disk    *powerLossFS
	log     *raftlog.Disk
	epoch   uint64
	earlier nodeCounters // counters of earlier incarnations
}

// A driftingClock has its own base and runs slightly fast or slow, within Options.MaxDrift.
type driftingClock struct {
	start time.Time
	rate  float64
	base  time.Duration
}

func (c driftingClock) Wall() time.Time { return time.Now() }

func (c driftingClock) Mono() time.Duration {
	return c.base + time.Duration(float64(time.Since(c.start))*c.rate)
}

func newFaultCluster(tb testing.TB, s faultClusterOptions) *faultCluster {
	tb.Helper()
	a := &faultCluster{tb: tb, opts: s, replicas: make([]atomic.Uint64, s.groups+1)}
	a.wire = transport.NewNetwork(transport.NetworkOptions{Seed: s.seed, Default: s.link, Marshal: true})
	for i := range s.nodes {
		rng := rand.New(rand.NewPCG(s.seed, uint64(i)))
		n := &faultNode{id: consensus.NodeID(i + 1), rng: rng, disk: newPowerLossFS(vfs.NewCrashableMem())}
		n.clock = driftingClock{start: time.Now(), rate: 0.996 + 0.008*rng.Float64(), base: time.Duration(rng.Int64N(int64(time.Hour)))}
		var err error
		n.pool, err = consensus.NewPool(consensus.PoolOptions{
			Workers: 2,
			Charge:  func(consensus.Work) time.Duration { n.gate.wait(); return 0 },
		})
		require.NoError(tb, err)
		if s.shared && i > 0 {
			n.disk = a.nodes[0].disk
		}
		a.nodes = append(a.nodes, n)
	}
	tb.Cleanup(a.close)
	for _, n := range a.nodes {
		require.NoError(tb, a.startNode(n))
	}
	for g := 1; g <= s.groups; g++ {
		a.createGroup(consensus.GroupID(g))
	}
	return a
}

// createGroup creates a group on three consecutive nodes.
func (a *faultCluster) createGroup(g consensus.GroupID) {
	var members []consensus.Member
	for r := range 3 {
		node := (int(g)-1+r)%len(a.nodes) + 1
		members = append(members, consensus.Member{Replica: consensus.ReplicaID(r + 1), Node: consensus.NodeID(node)})
	}
	a.replicas[g].Store(3)
	for _, m := range members {
		require.NoError(a.tb, a.nodes[m.Node-1].Host().Create(g, m.Replica, consensus.Initial{Voters: members}))
	}
	require.NoError(a.tb, a.nodes[members[0].Node-1].Host().Campaign(g))
}

// startNode starts a node from the contents of its disk.
func (a *faultCluster) startNode(n *faultNode) error {
	n.epoch++
	if err := a.openHost(n); err != nil {
		return fmt.Errorf("node %d, start %d: %w", n.id, n.epoch, err)
	}
	return nil
}

func (a *faultCluster) openHost(n *faultNode) error {
	if n.log = a.shared; n.log == nil {
		var err error
		if n.log, err = a.openLog(n); err != nil {
			return err
		}
	}
	owned, err := n.log.Log(uint64(n.id))
	if err != nil {
		return err
	}
	disk := n.disk
	o := consensus.Options{
		Node: n.id, Epoch: n.epoch, Log: owned, Pool: n.pool, Clock: n.clock,
		Net: &gatedTransport{Transport: a.wire.Node(n.id), gate: &n.gate},
		Machine: func(g consensus.GroupID) (consensus.StateMachine, error) {
			return kv.New(kv.Options{FS: disk, Dir: disk.PathJoin("kv", fmt.Sprint(n.id), fmt.Sprint(g))})
		},
		TickInterval: 10 * time.Millisecond,
		LogTailBytes: 4 << 10,
		AsyncApply:   n.id%2 == 0,
	}
	if a.opts.options != nil {
		a.opts.options(&o)
	}
	host, err := consensus.New(o)
	if err != nil {
		return err
	}
	n.mu.Lock()
	n.host = host
	n.mu.Unlock()
	return nil
}

// openLog opens the node's log, or the log that all nodes share.
func (a *faultCluster) openLog(n *faultNode) (*raftlog.Disk, error) {
	if err := makeDir(n.disk, n.disk.PathJoin("kv", fmt.Sprint(n.id))); err != nil {
		return nil, err
	}
	log, err := raftlog.OpenDisk(n.disk, "log", raftlog.Options{
		MinSegmentBytes: 32 << 10, MaxSegmentBytes: 64 << 10,
		CacheBytes: 8 << 10, // small, so that followers catch up and logs replay from disk
		Delay:      func(int, bool) time.Duration { return time.Duration(n.slow.Load()) },
	})
	if err == nil && a.opts.shared {
		a.shared = log
	}
	return log, err
}

// Host returns the node's host, nil while it is down.
func (n *faultNode) Host() *consensus.Host {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.host
}

// Crash cuts the power of a node's log and machines at one moment. On a shared disk only the
// process crashes.
func (a *faultCluster) Crash(id uint64) error {
	n := a.nodes[id-1]
	if a.opts.shared {
		a.crashProcess(n)
		return nil
	}
	left := n.disk.cut(n.rng)
	a.crashProcess(n)
	_ = n.log.Close() // without power it cannot write its buffer
	n.disk = newPowerLossFS(left)
	return nil
}

// crashProcess ends an incarnation of a node.
func (a *faultCluster) crashProcess(n *faultNode) {
	n.mu.Lock()
	host := n.host
	n.host = nil
	n.mu.Unlock()
	host.Crash()
	n.earlier.add(host.Stats())
}

// stopNode closes a node.
func (a *faultCluster) stopNode(n *faultNode) error {
	n.mu.Lock()
	host := n.host
	n.host = nil
	n.mu.Unlock()
	err := errors.Join(host.Err(), host.Close())
	n.earlier.add(host.Stats())
	if a.opts.shared {
		return err
	}
	return errors.Join(err, n.log.Close())
}

// powerLoss cuts the power of all nodes. Nodes with their own disks lose it at nearly the same
// time.
func (a *faultCluster) powerLoss() {
	if !a.opts.shared {
		var wg sync.WaitGroup
		for _, n := range a.nodes {
			wg.Go(func() { _ = a.Crash(uint64(n.id)) })
		}
		wg.Wait()
		return
	}
	left := newPowerLossFS(a.nodes[0].disk.cut(a.nodes[0].rng))
	for _, n := range a.nodes {
		a.crashProcess(n)
		n.disk = left
	}
	_ = a.shared.Close()
	a.shared = nil
}

// Restart starts a node from what the power failure left on its disk.
func (a *faultCluster) Restart(id uint64) error { return a.startNode(a.nodes[id-1]) }

// Cut drops the messages from one node to another.
func (a *faultCluster) Cut(from, to uint64) error {
	lost := a.opts.link
	lost.Loss = 1
	a.wire.SetLink(consensus.NodeID(from), consensus.NodeID(to), lost)
	return nil
}

// Heal ends a Cut.
func (a *faultCluster) Heal(from, to uint64) error {
	a.wire.SetLink(consensus.NodeID(from), consensus.NodeID(to), a.opts.link)
	return nil
}

// Pause stops a node's workers and messages.
func (a *faultCluster) Pause(id uint64) error { a.nodes[id-1].gate.shut(); return nil }

// Resume ends a Pause.
func (a *faultCluster) Resume(id uint64) error { a.nodes[id-1].gate.open(); return nil }

// SlowDisk delays each flush of a node's log.
func (a *faultCluster) SlowDisk(id uint64, d time.Duration) error {
	a.nodes[id-1].slow.Store(int64(d))
	return nil
}

// nodeCounters sums the counters of several incarnations.
type nodeCounters struct{ elections, snapshots, truncations, refused uint64 }

func (l *nodeCounters) add(s consensus.Stats) {
	l.elections += s.Elections
	l.snapshots += s.SnapshotsReceived
	l.truncations += s.Truncations
	l.refused += s.Refused
}

// counters sums the counters of all nodes and incarnations.
func (a *faultCluster) counters() nodeCounters {
	var sum nodeCounters
	for _, n := range a.nodes {
		sum.elections += n.earlier.elections
		sum.snapshots += n.earlier.snapshots
		sum.truncations += n.earlier.truncations
		sum.refused += n.earlier.refused
		if h := n.Host(); h != nil {
			sum.add(h.Stats())
		}
	}
	return sum
}

func (a *faultCluster) close() {
	for _, n := range a.nodes {
		n.gate.open()
		if n.Host() != nil {
			if err := a.stopNode(n); err != nil {
				a.tb.Errorf("node %d: %v", n.id, err)
			}
		}
	}
	// Whatever failed, no node may have sent an invalid message.
	if n := a.counters().refused; n > 0 {
		a.tb.Errorf("nodes rejected %d messages of each other", n)
	}
	if a.shared != nil {
		if err := a.shared.Close(); err != nil {
			a.tb.Error(err)
		}
	}
	if err := a.wire.Close(); err != nil {
		a.tb.Error(err)
	}
	for _, n := range a.nodes {
		n.pool.Close()
	}
}
