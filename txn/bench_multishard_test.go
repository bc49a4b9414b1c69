package txn_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

// BenchmarkMultiShard asks what a transaction consists of that writes a row of 128 bytes in each of
// several of 20 shards: messages, bytes and syncs of one log for all nodes, as in all benchmarks;
// proposals/op, the commands that the shards apply; entries/op, the log entries that contain them,
// both counted once and not per replica; consensus-rounds/op, the consecutive rounds of consensus
// that a client waits for; and rounds/op, the round trips that a single client waits for: the
// median of 7 or 20 transactions over links with a round trip of 5 ms. All but the last two include the
// resolution of intents after the response.
//
//	go test -run='^$' -bench=MultiShard -count=10 ./txn
func BenchmarkMultiShard(b *testing.B) {
	bootCase := sharedBench(b, benchSetup{disk: "shared", local: precise})
	for _, shards := range []int{2, 5, 20} {
		b.Run(harness.Name("nodes", 20, "shards", shards), func(b *testing.B) {
			w := bootCase(b)
			var before, after shardCounters
			l := workload{
				spec:  harness.Spec{Clients: 20, Start: func() { before = w.sumShardCounters(b) }},
				level: isolation.Serializable,
				op:    func(k *worker) error { return w.writeRows(k, shards) },
				after: func() { after = w.sumShardCounters(b) },
			}
			workers := w.newWorkers(&l)
			r := w.measure(b, l, workers)
			if r.Invalid != "" {
				return
			}
			ops := float64(r.Ops)
			b.ReportMetric(float64(after.proposals-before.proposals)/ops, "proposals/op")
			b.ReportMetric(float64(after.entries-before.entries)/ops, "entries/op")
			b.ReportMetric(float64(after.rounds-before.rounds)/float64(after.commits-before.commits), "consensus-rounds/op")
			b.ReportMetric(w.rounds(b, workers[0], l.op), "rounds/op")
		})
	}
}

// A shardCounters has the counts of all shards since they began.
type shardCounters struct {
	proposals uint64 // commands applied, by one replica
	entries   uint64 // committed

	commits, rounds uint64 // of transactions; see txn.Stats
}

// sumShardCounters returns the counts of all shards.
func (w *bench) sumShardCounters(b *testing.B) (sum shardCounters) {
	b.Helper()
	for i := range w.ids {
		entries := uint64(0)
		for _, n := range w.voters(i) {
			st, err := w.Node(n).Host().Status(consensus.GroupID(w.ids[i]))
			require.NoError(b, err)
			entries = max(entries, st.Commit)
		}
		sum.entries += entries
	}
	for _, n := range w.Nodes() {
		sum.proposals += n.Host().Stats().Applied
	}
	sum.proposals /= 3 // replicas
	for _, p := range w.parts {
		if p != nil {
			st := p.Stats()
			sum.commits, sum.rounds = sum.commits+st.Commits, sum.rounds+st.Rounds
		}
	}
	return sum
}

// rounds returns the number of round trips of an operation without contention.
func (w *bench) rounds(b *testing.B, k *worker, op func(*worker) error) float64 {
	b.Helper()
	k.audit = nil
	w.slow(wideTrip)
	defer w.slow(0)
	var took measure.Histogram
	clock := measure.StartClock()
	for range harness.Points([]int{7}, []int{20})[0] {
		began := clock.Now()
		require.NoError(b, op(k))
		took.Record(clock.Now() - began)
	}
	return float64(took.Quantile(0.5)) / float64(wideTrip)
}
