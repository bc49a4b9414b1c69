package txn_test

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// BenchmarkHotCounter asks how many times per second 64 clients can add 1 to the same counter: with
// a lock from the read to the commit; optimistically, with a retry if another client has written
// since the read; and with an escrow counter, whose additions do not wait for each other. The final
// value must equal the number of successful additions.
//
//	go test -run='^$' -bench=HotCounter -count=10 ./txn
func BenchmarkHotCounter(b *testing.B) {
	bootCase := sharedBench(b, benchSetup{})
	for _, by := range []string{"lock", "occ", "escrow"} {
		b.Run(harness.Name("by", by), func(b *testing.B) {
			w, key := bootCase(b), "50/counter/"+by
			add := map[string]func(s *session) error{
				"lock":   func(s *session) error { return addRead(s, key, s.GetForUpdate) },
				"occ":    func(s *session) error { return addRead(s, key, s.Get) },
				"escrow": func(s *session) error { return s.AddBounded(key, 1, 0, math.MaxInt64) },
			}[by]
			l := workload{
				spec: harness.Spec{Clients: contenders}, options: txn.ClientOptions{MaxTries: 100_000},
				op: func(k *worker) error {
					err := k.run(txn.TxOptions{}, add)
					if err == nil {
						k.money++
					}
					return err
				},
			}
			workers := w.newWorkers(&l)
			var m contentionCosts
			l.after = func() { m = contentionCostsOf(workers) }
			l.check = func() int {
				sum := int64(0)
				for _, k := range workers {
					sum += k.money
				}
				require.Equal(b, sum, w.count(b, key), "what is there, beside what was answered")
				return int(sum)
			}
			r := w.measure(b, l, workers)
			if r.Invalid == "" {
				m.reportTries(b, r)
				b.ReportMetric(m.fairness, "fairness")
			}
		})
	}
}

// addRead adds 1 to a counter by reading and writing it.
func addRead(s *session, key string, get func(context.Context, string) ([]byte, bool, error)) error {
	b, there, err := get(s.k.ctx, key)
	if err != nil {
		return err
	}
	n, _ := mvcc.Counter(&mvcc.Version{TS: 1, Deleted: !there, Value: b})
	return s.Put(key, mvcc.AppendCounter(nil, n+1))
}

// count returns the value of a counter.
func (w *bench) count(b *testing.B, key string) (n int64) {
	b.Helper()
	require.NoError(b, w.client(1, txn.ClientOptions{}).Run(b.Context(), latest, func(tx *txn.Tx) error {
		v, there, err := tx.Get(b.Context(), key)
		n, _ = mvcc.Counter(&mvcc.Version{TS: 1, Deleted: !there, Value: v})
		return err
	}))
	return n
}
