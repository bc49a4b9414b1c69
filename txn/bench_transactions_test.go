package txn_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
	"github.com/phantomdb/phantomdb/txn"
)

// bankCustomers is the number of customers in the bank of BenchmarkTransactions.
const bankCustomers = 10_000

// BenchmarkTransactions is the standard benchmark of this layer, and the one with a service level:
// 5,000 serializable transactions of 20 clients, over 20 shards of three replicas on 20 nodes with
// a shared, synced log, on links without delay, after a warm-up. Half of them are those of a bank
// (SmallBank), and half those of an order entry based on TPC-C:
//
//	amalgamate 15  balance 15  deposit 15  send 25  savings 15  check 15
//	neworder   47  payment 45  orderstatus 4  stocklevel 4
//
// Of 200 transactions, 130 write in two shards or more: amalgamate, send, new orders and payments.
// 47 write in one shard, and 23 only read. A client rolls back transfers without sufficient funds,
// and one new order in a hundred, as TPC-C demands. These count as successful; aborts/op counts
// them together with retries, retries/op. Each kind of transaction has its own line. The history of
// the recorded part must be serializable; in the end the sum of money must be right, and the order
// entry consistent.
//
//	PHANTOM_MODE=standard go test -run='^$' -bench='^BenchmarkTransactions$' -count=10 ./txn
func BenchmarkTransactions(b *testing.B) {
	nodes, clients := harness.Nodes(), harness.Clients()
	b.Run(harness.Name("nodes", nodes, "clients", clients), func(b *testing.B) {
		w := bootBench(b, benchSetup{nodes: nodes, disk: "shared"})
		bank, err := newSmallBank(w, bankCustomers)
		require.NoError(b, err)
		orders := &orderEntry{w, nodes}
		l := baselineWorkload(b, clients, bank, orders)
		workers := w.newWorkers(&l)
		fill(b, workers, nodes, bank.fill)
		fill(b, workers, nodes, orders.fill)
		var m contentionCosts
		l.after = func() { m = contentionCostsOf(workers) }
		r := w.measure(b, l, workers)
		money := int64(2 * bankOpening * bankCustomers)
		for _, k := range workers {
			money += k.money
		}
		c := w.client(1, txn.ClientOptions{})
		has, err := bank.sum(b.Context(), c)
		require.NoError(b, err)
		require.Equal(b, money, has, "what the bank has, beside what it was given")
		require.NoError(b, orders.consistent(b.Context(), c))
		if r.Invalid == "" {
			m.reportTries(b, r)
		}
	})
}

// baselineWorkload returns the mix of BenchmarkTransactions.
func baselineWorkload(b testing.TB, clients int, bank *smallBank, orders *orderEntry) workload {
	mix, err := load.NewMix(slices.Concat(bankKinds, orderKinds)...)
	require.NoError(b, err)
	return workload{
		spec: harness.Spec{Clients: clients, Mix: mix}, level: isolation.Serializable,
		op: func(k *worker) error {
			kind := mix.Kind(k.kind).Name
			if k.kind < len(bankKinds) {
				return bank.runOne(k, kind)
			}
			return orders.runOne(k, kind)
		},
	}
}

// fill makes workers write the initial rows, in parts. It returns when all clocks have passed the
// commits: a node whose clock is behind would read an older snapshot.
func fill(b testing.TB, workers []*worker, parts int, one func(s *session, part int) error) {
	b.Helper()
	errs := make([]error, parts)
	var work sync.WaitGroup
	for i := range parts {
		k := *workers[i%len(workers)] // a copy, because a worker may fill several parts concurrently
		work.Go(func() {
			errs[i] = k.run(txn.TxOptions{Set: true, Level: txn.Strict}, func(s *session) error { return one(s, i) })
		})
	}
	work.Wait()
	for _, err := range errs {
		require.NoError(b, err)
	}
}
