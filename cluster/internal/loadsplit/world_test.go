package loadsplit

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
)

var testOptions = Options{Window: 10 * time.Second, Rate: 1000, MergeBytes: 32 << 20}

// A workload draws the accesses of a transaction. clock counts the transactions so far.
type workload func(r *rand.Rand, clock int) []Access

func read(key string) []Access   { return []Access{{Start: key}} }
func update(key string) []Access { return []Access{{Start: key}, {Start: key, Write: true}} }

func row(table string, ids ...int) string {
	for _, id := range ids {
		table += fmt.Sprintf("/%07d", id)
	}
	return table
}

func uniformUpdates(r *rand.Rand, _ int) []Access { return update(row("t", r.IntN(1e6))) }

func appends(_ *rand.Rand, clock int) []Access { return update(row("t", clock)) }

func hotRow(r *rand.Rand, clock int) []Access {
	if r.IntN(10) == 0 {
		return uniformUpdates(r, clock)
	}
	return update(row("t", 500_000))
}

func selectOnly(r *rand.Rand, _ int) []Access { return read(row("accounts", r.IntN(1e6))) }

func tpcb(r *rand.Rand, clock int) []Access {
	return slices.Concat(update(row("accounts", r.IntN(1e6))), update(row("branches", r.IntN(10))), update(row("history", clock)), update(row("tellers", r.IntN(100))))
}

func transfers(r *rand.Rand, _ int) (list []Access) {
	for range 4 {
		list = append(list, update(row("accounts", r.IntN(1e6)))...)
	}
	return list
}

// tenants writes several rows of one of a few tenants, whose loads differ.
func tenants(r *rand.Rand, _ int) (list []Access) {
	tenant := []int{0, 0, 0, 1, 1, 2, 2, 3, 3, 3, 4, 5}[r.IntN(12)]
	for range 4 {
		list = append(list, update(row("t", tenant, r.IntN(1e6)))...)
	}
	return list
}

// orders is like TPC-C's new order and payment, on tables that are not co-located.
func orders(r *rand.Rand, clock int) []Access {
	w, d := r.IntN(4), r.IntN(10)
	list := update(row("2district", w, d))
	if r.IntN(2) == 0 {
		return slices.Concat(list, update(row("1warehouse", w)), update(row("3customer", w, d, r.IntN(3000))), update(row("4history", clock)))
	}
	list = slices.Concat(list, read(row("1warehouse", w)), read(row("3customer", w, d, r.IntN(3000))), update(row("5orders", w, d, clock)))
	for line := range 10 {
		item := r.IntN(100_000)
		list = slices.Concat(list, read(row("0item", item)), update(row("6lines", w, d, clock, line)), update(row("7stock", w, item)))
	}
	return list
}

// A world is a cluster that follows a Journal at once, and gives the i-th shard to the i-th node.
type world struct {
	t       *testing.T
	r       *rand.Rand
	machine *Machine
	stored  string // the Journal
	now     time.Time
	clock   int
	starts  []string
	log     []Decision

	nodes, gateways int // clients use the first gateways
	load            workload
	rate            float64 // transactions per second
	shardBytes      int64
	stuck           bool    // all leaders stay on the first node
	slowdown        float64 // of a cluster with several shards
}

// forSeeds runs a test on new worlds with some seeds.
func forSeeds(t *testing.T, nodes int, load workload, test func(w *world)) {
	seeds := uint64(1)
	if harness.CurrentMode() == harness.ModeStandard {
		seeds = 3
	}
	for i := range seeds {
		seed := harness.Seed() + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			w := &world{
				t: t, r: rand.New(rand.NewPCG(seed, 0)), machine: New(testOptions), now: time.Unix(1e9, 0), starts: []string{""},
				nodes: nodes, gateways: nodes, load: load, rate: 5000, slowdown: 1,
			}
			t.Cleanup(func() { t.Log(w.starts, w.log) })
			test(w)
		})
	}
}

const samplesPerWindow = 600

func (w *world) leaderOf(shard int) int {
	if w.stuck {
		return 0
	}
	return shard % w.nodes
}

func (w *world) observe() *Observation {
	o := &Observation{Now: w.now, Nodes: make([]Node, w.nodes)}
	rate, latency := w.rate, time.Millisecond
	if len(w.starts) > 1 {
		rate, latency = rate/w.slowdown, time.Duration(w.slowdown*float64(latency))
	}
	for i := 0; i < samplesPerWindow && rate > 0; i++ {
		w.clock++
		t := Transaction{Accesses: w.load(w.r, w.clock), Weight: rate / samplesPerWindow, AccessWeight: rate / samplesPerWindow, Duration: latency}
		slices.SortStableFunc(t.Accesses, compareAccesses)
		n := &o.Nodes[i%w.gateways]
		n.Transactions, n.Completed = append(n.Transactions, t), n.Completed+t.Weight
	}
	for i := range o.Nodes {
		o.Nodes[i].Capacity = 1
	}
	for i, d := range replayWindow(o.Nodes, w.starts).shards {
		sh := Shard{ID: meta.ShardID(i + 2), Span: meta.Span{Start: w.starts[i]}, Leader: consensus.NodeID(w.leaderOf(i) + 1), Rate: d.requests, Bytes: w.shardBytes}
		if i+1 < len(w.starts) {
			sh.Span.End = w.starts[i+1]
		}
		o.Shards = append(o.Shards, sh)
		o.Nodes[w.leaderOf(i)].Served += d.requests
		for replica := range min(3, w.nodes) {
			o.Nodes[(w.leaderOf(i)+replica)%w.nodes].Applied += d.commands
		}
	}
	return o
}

// run lets some windows pass.
func (w *world) run(windows int) {
	for range windows {
		w.now = w.now.Add(testOptions.Window)
		j, err := ParseJournal(w.stored)
		require.NoError(w.t, err)
		known := j.LastDecision()
		o := w.observe()
		if !w.machine.NeedsSamples(j, o.Shards, slices.Repeat([]float64{1}, w.nodes)) {
			o.Nodes = nil
		}
		w.machine.Step(j, o)
		w.stored = j.Encode()
		w.log = append(w.log, slices.DeleteFunc(j.Decisions, func(d Decision) bool { return d.Number <= known })...)
		if j.Trial != nil {
			w.starts = union(w.starts, j.Trial.Keys)
		}
		w.starts = without(w.starts, j.Merging)
	}
}

// decided returns the kinds of all decisions.
func (w *world) decided() (kinds []Kind) {
	for _, d := range w.log {
		kinds = append(kinds, d.Kind)
	}
	return kinds
}

// estimate returns the work of the nodes for a new sample.
func (w *world) estimate() estimate { return estimateWork(w.observe().Nodes, w.starts) }
