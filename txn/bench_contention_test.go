package txn_test

import (
	"math"
	"math/rand/v2"
	"sort"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// contenders is the number of competing clients.
const contenders = 64

// BenchmarkContention asks how much throughput remains when 64 clients compete for the same rows:
// each transaction locks, reads and writes two of 10,000 rows in 20 shards, row i with a
// probability proportional to 1/(i+1)^theta. ops/s are committed transactions. The line also has
// retries/op; aborts/op; wait-ns, the time to get both locks, including the messages; and fairness,
// Jain's index of the clients' throughput: 1 if all are equal, 1/64 if one client does all the
// work. Rows are locked in the order in which they are drawn, so that deadlocks can occur.
//
//	go test -run='^$' -bench=Contention -count=10 ./txn
func BenchmarkContention(b *testing.B) {
	type point struct {
		theta  float64
		policy lock.Policy
	}
	few := []point{
		{0, lock.WoundWait}, {0.99, lock.WoundWait}, {1.2, lock.WoundWait},
		{0.99, lock.WaitDie}, {0.99, lock.NoWait}, {0.99, lock.Detect},
	}
	var all []point
	for _, theta := range []float64{0, 0.6, 0.9, 0.99, 1.2} {
		for policy := lock.WoundWait; policy <= lock.Detect; policy++ {
			all = append(all, point{theta, policy})
		}
	}
	bootCase := harness.Share(b, func(b *testing.B, life testing.TB, policy lock.Policy) *bench {
		return bootBenchFor(b, life, benchSetup{participant: func(o *txn.Options) { o.Policy = policy }})
	})
	for _, p := range harness.Points(few, all) {
		b.Run(harness.Name("theta", p.theta, "policy", p.policy), func(b *testing.B) {
			w := bootCase(b, p.policy)
			rows := newZipf(10_000, p.theta)
			l := workload{
				spec: harness.Spec{Clients: contenders}, options: txn.ClientOptions{MaxTries: 1000}, level: isolation.Serializable,
				op: func(k *worker) error { return w.contend(k, rows) },
			}
			workers := w.newWorkers(&l)
			var m contentionCosts
			l.after = func() { m = contentionCostsOf(workers) }
			r := w.measure(b, l, workers)
			if r.Invalid == "" {
				m.report(b, r)
			}
		})
	}
}

// contend writes two rows.
func (w *bench) contend(k *worker, rows zipf) error {
	x, y := rows.draw(k.rand), rows.draw(k.rand)
	for y == x {
		y = rows.draw(k.rand)
	}
	return k.run(txn.TxOptions{}, func(s *session) error {
		for _, i := range []int{x, y} {
			key := w.key(i%len(w.ids), i)
			began := time.Now()
			_, _, err := s.lock(key)
			k.waited += time.Since(began)
			if err != nil {
				return err
			}
			if err := s.put(key, row); err != nil {
				return err
			}
		}
		return nil
	})
}

// A contentionCosts has the costs of contention.
type contentionCosts struct {
	retries, aborts int64
	waited          time.Duration
	fairness        float64
}

func contentionCostsOf(workers []*worker) (m contentionCosts) {
	done, squares := 0.0, 0.0
	for _, k := range workers {
		m.retries += k.retries
		m.aborts += k.aborts
		m.waited += k.waited
		done += float64(k.done)
		squares += float64(k.done) * float64(k.done)
	}
	m.fairness = done * done / max(squares*float64(len(workers)), 1)
	return m
}

func (m *contentionCosts) report(b *testing.B, r harness.Result) {
	b.Helper()
	m.reportTries(b, r)
	b.ReportMetric(float64(m.waited)/float64(r.Ops), "wait-ns")
	b.ReportMetric(m.fairness, "fairness")
}

// reportTries reports retries and rollbacks per operation.
func (m *contentionCosts) reportTries(b *testing.B, r harness.Result) {
	b.Helper()
	b.ReportMetric(float64(m.retries)/float64(r.Ops), "retries/op")
	b.ReportMetric(float64(m.aborts)/float64(r.Ops), "aborts/op")
}

// A zipf draws numbers from 0 with a probability proportional to 1/(i+1)^theta, for any theta. It
// stores the cumulative probabilities.
type zipf []float64

func newZipf(n int, theta float64) zipf {
	z := make(zipf, n)
	sum := 0.0
	for i := range z {
		sum += math.Pow(float64(i+1), -theta)
		z[i] = sum
	}
	return z
}

func (z zipf) draw(r *rand.Rand) int {
	return min(sort.SearchFloat64s(z, r.Float64()*z[len(z)-1]), len(z)-1)
}
