package txn_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// levelRows is the number of rows in BenchmarkIsolation, and levelBound its clock bound.
const (
	levelRows  = 10_000
	levelBound = 2 * time.Millisecond
)

// BenchmarkIsolation asks what each isolation level costs, with the same mix of 20 clients: half of
// the transactions read four rows, and half read four and write two of them, out of 10,000 in 20
// shards. The clock bound is 2 ms instead of 250 ms, because strict commits wait for it.
//
//	go test -run='^$' -bench=Isolation -count=10 ./txn
func BenchmarkIsolation(b *testing.B) {
	for _, c := range []struct {
		level txn.Level
		want  isolation.Level
	}{
		{txn.Snapshot, isolation.Snapshot}, {txn.Serializable, isolation.Serializable}, {txn.Strict, isolation.StrictSerializable},
	} {
		b.Run(harness.Name("level", c.level), func(b *testing.B) {
			w := bootBench(b, benchSetup{participant: func(o *txn.Options) {
				clock, err := hlc.NewClock(steadyClock, levelBound) // time synchronization sets a wall clock by more than such a bound allows
				require.NoError(b, err)
				o.Clock = clock
			}})
			l := workload{
				spec: harness.Spec{Clients: harness.Clients()}, options: txn.ClientOptions{Level: c.level}, level: c.want,
				op: w.mixed,
			}
			workers := w.newWorkers(&l)
			var m contentionCosts
			l.after = func() { m = contentionCostsOf(workers) }
			if r := w.measure(b, l, workers); r.Invalid == "" {
				m.reportTries(b, r)
			}
		})
	}
}

// mixed reads four rows, and writes two of them every other time. In the recorded part it chooses
// from few rows.
func (w *bench) mixed(k *worker) error {
	rows := levelRows
	if k.recorded() {
		rows = 200
	}
	list := distinctNumbers(k.rand, rows, 4)
	writes := 2 * k.rand.IntN(2)
	return k.run(txn.TxOptions{}, func(s *session) error {
		for i, n := range list {
			key := w.key(n%len(w.ids), n)
			if _, _, err := s.get(key); err != nil {
				return err
			}
			if i < writes {
				if err := s.put(key, row); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// BenchmarkTimestamp asks what a timestamp oracle costs: the mix of BenchmarkIsolation,
// serializable, with the clock of each node, and with an oracle in the leader of a shard.
//
//	go test -run='^$' -bench=Timestamp -count=10 ./txn
func BenchmarkTimestamp(b *testing.B) {
	bootCase := sharedBench(b, benchSetup{})
	for _, source := range []string{"hlc", "oracle"} {
		b.Run(harness.Name("source", source), func(b *testing.B) {
			w := bootCase(b)
			l := workload{
				spec: harness.Spec{Clients: harness.Clients()}, level: isolation.Serializable,
				op: w.mixed,
			}
			workers := w.newWorkers(&l)
			if source == "oracle" {
				clients := make([]*txn.Client, len(w.Nodes()))
				for i, n := range w.Nodes() {
					clients[i] = w.client(i+1, txn.ClientOptions{Source: txn.NewOracle(n, "")})
				}
				for _, k := range workers {
					k.c = clients[k.id%len(clients)]
				}
			}
			w.measure(b, l, workers)
		})
	}
}
