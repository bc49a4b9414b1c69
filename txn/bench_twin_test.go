package txn_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/testdata/twin"
	"github.com/phantomdb/phantomdb/harness"
)

// BenchmarkTwin asks what the mix of BenchmarkTransactions costs, in counts that repeat. Transactions do not overlap, since a
// conflict ends in a random backoff. The bank has 400 customers, and the order entry 4 warehouses.
//
//	go test -run='^$' -bench=Twin -benchtime=1x ./txn
func BenchmarkTwin(b *testing.B) {
	b.Run(harness.Name("of", "Transactions", "clock", "virtual"), func(b *testing.B) {
		harness.Twin(b, 120, 750_019*time.Nanosecond, startTwin)
	})
}

func startTwin(tb testing.TB) (harness.Spec, func(*harness.Client) error) {
	var disks twin.Disks
	w := &bench{world: startNodes(tb, worldOptions{nodes: twin.Nodes, local: cluster.LocalOptions{Node: disks.Configure}})}
	bounds := make([]string, twin.Nodes+1)
	for i := 1; i < twin.Nodes; i++ {
		bounds[i] = fmt.Sprintf("%02d", 100*i/twin.Nodes)
	}
	w.ids = twin.CreateShards(tb, w.Local, bounds)
	// A new leaseholder assumes that all keys were read and written in the near future, and takes other paths until then.
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	bank, err := newSmallBank(w, 400)
	require.NoError(tb, err)
	orders := &orderEntry{w, 4}
	l := baselineWorkload(tb, twin.Nodes, bank, orders)
	workers := w.newWorkers(&l)
	fill(tb, workers, twin.Nodes, bank.fill)
	fill(tb, workers, orders.warehouses, orders.fill)
	l.spec.Warmup = 40
	l.spec.Counters = disks.Counters(w.Local)
	return l.spec, func(cl *harness.Client) error {
		k := workers[cl.ID]
		k.ctx, k.rand, k.kind = cl.Context, cl.Rand, cl.Kind
		return l.op(k)
	}
}
