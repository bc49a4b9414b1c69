package consensus_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
)

// newBenchCluster starts a cluster for a benchmark.
func newBenchCluster(b *testing.B, s clusterOptions) *cluster {
	b.Helper()
	return newBenchClusterFor(b, b, s)
}

// newBenchClusterFor starts one that ends with life.
func newBenchClusterFor(b *testing.B, life testing.TB, s clusterOptions) *cluster {
	b.Helper()
	harness.Begin(b)
	if s.durable() {
		s.dir = harness.DurableDir(b)
	}
	s.seed = harness.Seed()
	return newCluster(life, withDiskCounters(s))
}

// withDiskCounters makes a cluster count its disk writes, if its disks are real.
func withDiskCounters(s clusterOptions) clusterOptions {
	if !s.durable() {
		return s
	}
	s.totals = new(diskTotals)
	s.fs = func(_ int, fs vfs.FS) vfs.FS { return &countedFS{FS: fs, totals: s.totals} }
	return s
}

func (s *clusterOptions) durable() bool { return s.disk == "sync" || s.disk == "shared" }

// leaders returns the leader's host of each group, in order.
func (c *cluster) leaders() []*consensus.Host {
	var list []*consensus.Host
	for g := range c.opts.groups {
		list = append(list, c.leader(consensus.GroupID(g+1)))
	}
	return list
}

// counters returns the totals of all nodes.
func (c *cluster) counters() harness.Counters {
	t := harness.Counters{Classes: make([]harness.ClassCounters, transport.Classes)}
	for class := range transport.Classes {
		t.Classes[class].Class = class.String()
	}
	if d := c.opts.totals; d != nil {
		t.Fsyncs, t.DiskBytes = d.syncs.Load(), d.bytes.Load()
	}
	for i, h := range c.hosts {
		if h != nil {
			t.Elections += int64(h.Stats().Elections)
			for class, out := range c.nets[i].Stats().Out {
				t.Classes[class].WireBytes += int64(out.Bytes)
				t.Classes[class].Messages += int64(out.Messages)
				t.WireBytes += int64(out.Bytes)
				t.Messages += int64(out.Messages)
			}
		}
	}
	return t
}

// leaderOps counts the operations that each node answered as a leader. Applied commands would not
// show an uneven load, because every replica applies them.
type leaderOps struct {
	nodes []nodeOps
}

// nodeOps fills a cache line, because clients of several nodes count concurrently.
type nodeOps struct {
	ops atomic.Int64
	_   [56]byte
}

func (c *cluster) newLeaderOps() *leaderOps { return &leaderOps{nodes: make([]nodeOps, len(c.hosts))} }

// count counts an operation that h answered.
func (s *leaderOps) count(h *consensus.Host) { s.nodes[h.Node()-1].ops.Add(1) }

// loads returns the Loads of a harness.Spec. A single group has a single leader, which makes the
// variation between nodes meaningless.
func (s *leaderOps) loads(groups int) func() []int64 {
	if groups < 2 {
		return nil
	}
	return func() []int64 {
		list := make([]int64, len(s.nodes))
		for i := range s.nodes {
			list[i] = s.nodes[i].ops.Load()
		}
		return list
	}
}

// putOf encodes a put of size bytes.
func putOf(key string, size int) []byte {
	return kv.EncodePut(nil, []byte(key), make([]byte, size))
}

// reopen starts a closed or crashed node again.
func (c *cluster) reopen(i int) {
	require.NoError(c.tb, c.disks[i].Close())
	c.start(i)
}

// anyLeader proposes on the given nodes until one of them answers, and returns it.
func (c *cluster) anyLeader(ctx context.Context, nodes []consensus.NodeID, data []byte) (*consensus.Host, error) {
	for {
		for _, n := range nodes {
			if _, err := c.hosts[n-1].Propose(ctx, 1, consensus.Command{Data: data}); err == nil {
				return c.hosts[n-1], nil
			}
		}
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("no leader among nodes %v: %w", nodes, err)
		}
		time.Sleep(time.Millisecond)
	}
}

// ready is the Ready of a harness.Spec for group 1.
func (c *cluster) ready(ctx context.Context) error {
	_, err := c.awaitSteadyLeader(ctx)
	return err
}

// events measures f, each time with a steady leader of group 1 and a time limit.
func (c *cluster) events(b *testing.B, spec harness.Spec, limit time.Duration, f func(context.Context, *consensus.Host) (harness.Event, error)) {
	harness.Events(b, spec, func(int) (harness.Event, error) {
		ctx, cancel := context.WithTimeout(b.Context(), limit)
		defer cancel()
		l, err := c.awaitSteadyLeader(ctx)
		if err != nil {
			return harness.Event{}, err
		}
		return f(ctx, l)
	})
}

// awaitSteadyLeader waits until group 1 has a leader with a lease and all replicas follow it and
// have applied its log. It returns the leader.
func (c *cluster) awaitSteadyLeader(ctx context.Context) (*consensus.Host, error) {
	for {
		l := c.leader(1)
		st, err := l.Status(1)
		if err == nil && c.upToDate(st) {
			return l, nil
		}
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("the replicas did not converge: %w", err)
		}
		time.Sleep(time.Millisecond)
	}
}

func (c *cluster) upToDate(leader consensus.Status) bool {
	for _, h := range c.hosts {
		st, err := h.Status(1)
		if err != nil || st.Term != leader.Term || st.Leader != leader.Replica || st.Applied != leader.Last {
			return false
		}
	}
	return true
}

// An indexWatch waits until a node's machine of group 1 has reached an index, by entries or by a
// snapshot.
type indexWatch struct {
	mu      sync.Mutex
	reached map[consensus.NodeID]uint64 // guarded by mu
	moved   chan struct{}               // guarded by mu; closed at the next change, if a caller waits
}

// options adds the watch to each machine.
func (w *indexWatch) options(o *consensus.Options) {
	machine, node := o.Machine, o.Node
	o.Machine = func(g consensus.GroupID) (consensus.StateMachine, error) {
		m, err := machine(g)
		if err != nil {
			return nil, err
		}
		return &notifyingMachine{StateMachine: m, note: func(b *consensus.Batch) { w.note(node, b.Index) }}, nil
	}
}

func (w *indexWatch) note(node consensus.NodeID, index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reached == nil {
		w.reached = map[consensus.NodeID]uint64{}
	}
	w.reached[node] = index
	if w.moved != nil {
		close(w.moved)
		w.moved = nil
	}
}

// wait waits until node has reached index.
func (w *indexWatch) wait(ctx context.Context, node consensus.NodeID, index uint64) error {
	for {
		w.mu.Lock()
		at := w.reached[node]
		if w.moved == nil {
			w.moved = make(chan struct{})
		}
		moved := w.moved
		w.mu.Unlock()
		if at >= index {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return fmt.Errorf("node %d is at index %d, expected %d: %w", node, at, index, ctx.Err())
		}
	}
}

// A notifyingMachine calls note after each batch and each installed snapshot.
type notifyingMachine struct {
	consensus.StateMachine
	note func(b *consensus.Batch)
}

func (m *notifyingMachine) Apply(b *consensus.Batch, results []consensus.Result) error {
	err := m.StateMachine.Apply(b, results)
	m.note(b)
	return err
}

func (m *notifyingMachine) Stage(r io.Reader) (consensus.Staged, error) {
	s, err := m.StateMachine.Stage(r)
	if err != nil {
		return nil, err
	}
	return &notifyingStaged{Staged: s, note: m.note}, nil
}

type notifyingStaged struct {
	consensus.Staged
	note func(b *consensus.Batch)
}

func (s *notifyingStaged) Install(ctx context.Context) error {
	err := s.Staged.Install(ctx)
	s.note(&consensus.Batch{Index: s.State().Index})
	return err
}
