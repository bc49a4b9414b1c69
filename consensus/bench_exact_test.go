package consensus_test

import (
	"context"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness"
)

// exactOps is the number of operations in a round of BenchmarkExact.
const exactOps = 1000

// BenchmarkExact counts the messages, bytes, syncs and allocations that an operation costs. A manual cluster
// does 1,000 operations in sequence on one goroutine, without a tick in between. Timing has no
// influence, so the counts are equal in each round, process and machine, and show a difference of a
// single message. ns/op is the time of a round, which starts a new cluster.
//
//	go test -run='^$' -bench=Exact -benchtime=1x ./consensus
func BenchmarkExact(b *testing.B) {
	for _, op := range []string{"propose", "read"} {
		b.Run(harness.Name("op", op, "replicas", 3, "size", 128), func(b *testing.B) {
			harness.Begin(b)
			var first harness.Counters
			mallocs := uint64(math.MaxUint64) // the least of the rounds: the runtime adds a few of its own
			for i := 0; b.Loop(); i++ {
				got, allocated := exactRound(b, op)
				mallocs = min(mallocs, allocated)
				if i == 0 {
					first = got
				}
				require.Equal(b, first, got, "round %d", i)
			}
			per := func(unit string, n int64) { b.ReportMetric(float64(n)/exactOps, unit) }
			per("exact-msgs/op", first.Messages)
			per("exact-wire-B/op", first.WireBytes)
			per("exact-fsyncs/op", first.Fsyncs)
			per("exact-disk-B/op", first.DiskBytes)
			per("mallocs/op", int64(mallocs))
		})
	}
}

// exactRound starts a cluster, elects node 1 and counts the cost of the operations.
func exactRound(b *testing.B, op string) (cost harness.Counters, mallocs uint64) {
	e := newExactCluster(b)
	defer e.close()
	l := e.elect()
	data := putOf("k", 128)
	call := func(ctx context.Context) error { return l.ReadIndex(ctx, 1) }
	if op == "propose" {
		call = func(ctx context.Context) error {
			_, err := l.Propose(ctx, 1, consensus.Command{Data: data})
			return err
		}
	}
	require.NoError(b, e.do(b.Context(), call)) // the first operation of a term costs more
	var heapBefore, heapAfter runtime.MemStats
	before := e.counters()
	runtime.ReadMemStats(&heapBefore)
	for range exactOps {
		require.NoError(b, e.do(b.Context(), call))
	}
	runtime.ReadMemStats(&heapAfter)
	after := e.counters()
	return harness.Counters{
		Fsyncs: after.Fsyncs - before.Fsyncs, DiskBytes: after.DiskBytes - before.DiskBytes,
		Messages: after.Messages - before.Messages, WireBytes: after.WireBytes - before.WireBytes,
	}, heapAfter.Mallocs - heapBefore.Mallocs
}

// An exactCluster is a manual cluster outside a synctest bubble. It sends no snapshots, so it has
// no goroutine besides that of the operation.
type exactCluster struct {
	*manualCluster
	nets []transport.Transport // by node
}

func newExactCluster(b *testing.B) *exactCluster {
	m := &manualCluster{tb: b, o: manualOptions{nodes: 3, replicas: 3}}
	e := &exactCluster{manualCluster: m}
	m.o.host = func(o *consensus.Options) { e.nets = append(e.nets, o.Net) }
	var err error
	m.pool, err = consensus.NewPool(consensus.PoolOptions{Manual: true})
	require.NoError(b, err)
	m.wire = transport.NewNetwork(transport.NetworkOptions{Manual: true, Marshal: true})
	for i := range m.o.nodes {
		n := &manualNode{id: consensus.NodeID(i + 1), fs: vfs.NewMem(), clock: &manualClock{m: m, rate: 1}}
		require.NoError(b, n.fs.MkdirAll("log", 0o755))
		m.nodes = append(m.nodes, n)
		m.start(n.id)
	}
	voters := m.voters()
	for _, v := range voters {
		require.NoError(b, m.host(v.Node).Create(1, v.Replica, consensus.Initial{Voters: voters}))
	}
	return e
}

// drain runs the pool and delivers messages until nothing is left.
func (e *exactCluster) drain() {
	for e.pool.Run()+e.wire.DeliverAll() > 0 {
	}
}

// elect makes node 1 the leader and completes the first steps of its term.
func (e *exactCluster) elect() *consensus.Host {
	tick := func() {
		e.now += manualTick
		for _, n := range e.nodes {
			n.host.Tick()
		}
		e.drain()
	}
	tick()
	tick() // the first node heartbeats
	require.NoError(e.tb, e.host(1).Campaign(1))
	e.drain()
	for range 10 {
		if _, ok := e.host(1).Lease(1); ok {
			return e.host(1)
		}
		tick()
	}
	e.tb.Fatalf("node 1 does not lead: %v", e.status(1))
	return nil
}

// do runs a blocking call, and everything that follows from it, to the end.
func (e *exactCluster) do(ctx context.Context, call func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- call(ctx) }()
	for {
		e.drain()
		select {
		case err := <-done:
			e.drain()
			return err
		default:
			runtime.Gosched()
		}
	}
}

func (e *exactCluster) counters() harness.Counters {
	var t harness.Counters
	for i, n := range e.nodes {
		s := n.disk.Stats()
		out, _ := e.nets[i].Stats().Total()
		t.Fsyncs += s.Syncs + s.PrepareSyncs
		t.DiskBytes += s.Bytes + s.PreparedBytes
		t.Messages += int64(out.Messages)
		t.WireBytes += int64(out.Bytes)
	}
	return t
}

func (e *exactCluster) close() {
	for _, n := range e.nodes {
		require.NoError(e.tb, n.host.Close())
		require.NoError(e.tb, n.disk.Close())
	}
	require.NoError(e.tb, e.wire.Close())
	e.pool.Close()
}
