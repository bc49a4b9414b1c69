package txn_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn"
)

// A bench is a world in a benchmark.
type bench struct {
	*world
	numbers atomic.Uint64   // of the values that its workers have written
	disks   []*raftlog.Disk // log disks of the nodes: one shared, one for each, or none
}

// A benchSetup configures a bench. A zero field selects its default.
type benchSetup struct {
	nodes       int    // number of nodes and of shards; default: 20
	disk        string // default: none
	net         string // default: sim
	participant func(o *txn.Options)
	local       func(o *cluster.LocalOptions)
}

// bootBench boots a cluster with a shard per node, and spreads the leaders evenly.
func bootBench(b *testing.B, s benchSetup) *bench {
	b.Helper()
	return bootBenchFor(b, b, s)
}

// sharedBench returns a function by which the cases of parent get a bench with the same setup: see harness.Share.
func sharedBench(parent *testing.B, s benchSetup) func(*testing.B) *bench {
	get := harness.Share(parent, func(b *testing.B, life testing.TB, _ struct{}) *bench { return bootBenchFor(b, life, s) })
	return func(b *testing.B) *bench { return get(b, struct{}{}) }
}

// bootBenchFor boots a bench that ends with life.
func bootBenchFor(b *testing.B, life testing.TB, s benchSetup) *bench {
	b.Helper()
	harness.Begin(b)
	w := &bench{}
	if s.nodes == 0 {
		s.nodes = 20
	}
	o := worldOptions{nodes: s.nodes, shards: s.nodes}
	o.local.Network.Seed = harness.Seed()
	o.local.TCP = s.net == "tcp"
	if s.disk == "shared" || s.disk == "sync" {
		dir := harness.DurableDir(b)
		o.local.FS = func(node int) (vfs.FS, string) { return vfs.Default, filepath.Join(dir, fmt.Sprint("node", node)) }
		logs := 1
		if s.disk == "sync" {
			logs = s.nodes
		}
		for i := range logs {
			d, err := raftlog.OpenDisk(vfs.Default, filepath.Join(dir, fmt.Sprint("log", i)), raftlog.Options{})
			require.NoError(b, err)
			life.Cleanup(func() { require.NoError(life, d.Close()) })
			w.disks = append(w.disks, d)
		}
	}
	o.local.Node = func(i int, c *cluster.Options) {
		if len(w.disks) > 0 {
			c.Disk = w.disks[(i-1)%len(w.disks)]
		}
		// The leaders stay where spread puts them, because their places are part of the case.
		c.LoadWindow = time.Hour
	}
	if s.local != nil {
		s.local(&o.local)
	}
	o.participant = func(_ int, p *txn.Options) {
		p.Store.MemTableBytes = 4 << 20
		if s.participant != nil {
			s.participant(p)
		}
	}
	w.world = boot(life, o)
	w.spreadLeaders(b)
	return w
}

// leader returns the number of the node that leads a shard, counted from 1, or 0 if there is none.
// Shards are counted from 0.
func (w *bench) leader(shard int) int {
	g := consensus.GroupID(w.ids[shard])
	for i := range w.Dirs() {
		if n := w.Node(i + 1); n != nil && n.Host().Leader(g).Node == n.ID() {
			return i + 1
		}
	}
	return 0
}

// voters returns the numbers of the nodes with a replica of a shard.
func (w *bench) voters(shard int) (list []int) {
	s, _ := w.Node(1).View()
	sh, _ := s.Shard(w.ids[shard])
	for i := range w.Dirs() {
		if n := w.Node(i + 1); n != nil {
			if _, ok := sh.On(n.ID()); ok {
				list = append(list, i+1)
			}
		}
	}
	return list
}

// transferLeadership transfers the leadership of a shard to a node.
func (w *bench) transferLeadership(b *testing.B, shard, to int) {
	b.Helper()
	s, _ := w.Node(1).View()
	sh, _ := s.Shard(w.ids[shard])
	at := slices.IndexFunc(sh.Members, func(m meta.Member) bool { return m.Node == w.Node(to).ID() })
	require.GreaterOrEqual(b, at, 0, "node %d has no replica of shard %d", to, shard)
	require.Eventually(b, func() bool {
		from := w.leader(shard)
		if from != 0 && from != to {
			ctx, cancel := context.WithTimeout(b.Context(), time.Second)
			defer cancel()
			_ = w.Node(from).Host().Transfer(ctx, consensus.GroupID(w.ids[shard]), sh.Members[at].Replica)
		}
		return from == to
	}, 20*time.Second, time.Millisecond)
}

// spreadLeaders transfers leaderships until no node leads more than two shards.
func (w *bench) spreadLeaders(b *testing.B) {
	b.Helper()
	require.Eventually(b, func() bool {
		leads := map[int]int{}
		for i := range w.ids {
			leads[w.leader(i)]++
		}
		if leads[0] > 0 {
			return false // some shards have no leader yet
		}
		for i := range w.ids {
			from := w.leader(i)
			if leads[from] <= 2 {
				continue
			}
			to := slices.MinFunc(w.voters(i), func(a, b int) int { return leads[a] - leads[b] })
			w.transferLeadership(b, i, to)
			leads[from]--
			leads[to]++
		}
		return true
	}, time.Minute, time.Millisecond)
}

// precise makes links with a delay deliver on time.
func precise(o *cluster.LocalOptions) { o.Network.Precise = true }

// counters returns the totals of all nodes. Disk writes are those of the logs.
func (w *bench) counters() harness.Counters {
	var t harness.Counters
	for _, n := range w.Nodes() {
		t.Elections += int64(n.Host().Stats().Elections)
		for _, out := range n.Traffic().Out {
			t.WireBytes += int64(out.Bytes)
			t.Messages += int64(out.Messages)
		}
	}
	for _, d := range w.disks {
		s := d.Stats()
		t.Fsyncs += s.Syncs + s.PrepareSyncs
		t.DiskBytes += s.Bytes + s.PreparedBytes
	}
	return t
}

// key returns the n-th key of a shard.
func (w *bench) key(shard, n int) string {
	return fmt.Sprintf("%02d/%06d", 100*shard/len(w.ids), n)
}

// errWrong reports an operation or event with a wrong result.
var errWrong = errors.New("it is wrong")

// events measures events that check their own results, and ends the benchmark if one is wrong.
// verified-ops is the number of measured events that were right.
func (w *bench) events(b *testing.B, s harness.Spec, op func(i int) (time.Duration, error)) {
	b.Helper()
	verified := 0
	harness.Events(b, s, func(i int) (harness.Event, error) {
		took, err := op(i)
		if errors.Is(err, errWrong) {
			b.Fatal(err)
		}
		if err == nil && (i > 0 || s.Warmup < 0) { // after the warm-up
			verified++
		}
		return harness.Event{Took: took}, err
	})
	b.ReportMetric(float64(verified), "verified-ops")
}
