package costs_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
)

// BenchmarkTwin asks what the transactions of pgbench -M prepared cost on three nodes, in counts that repeat. Another node than
// the client's leads all shards. Unlike in TestBudgets, time passes, so background work counts too.
//
//	go test -run='^$' -bench=Twin -benchtime=1x ./query/internal/costs
func BenchmarkTwin(b *testing.B) {
	selectOnly := func(cl *client, id int) []exchange {
		return []exchange{cl.prepared(selectByKey+"$1", "0; SELECT 1", id)}
	}
	for _, mix := range []struct {
		name      string
		ops       int
		interval  time.Duration
		exchanges func(cl *client, id int) []exchange
	}{
		{"select-only", 900, 40_009 * time.Nanosecond, selectOnly},
		{"tpcb-like", 200, 400_009 * time.Nanosecond, tpcbLike},
	} {
		b.Run(harness.Name("of", mix.name, "clock", "virtual"), func(b *testing.B) {
			harness.Twin(b, mix.ops, mix.interval, func(tb testing.TB) (harness.Spec, func(*harness.Client) error) {
				return startTwin(tb, mix.ops, mix.exchanges)
			})
		})
	}
}

func startTwin(tb testing.TB, ops int, exchanges func(cl *client, id int) []exchange) (harness.Spec, func(*harness.Client) error) {
	const warmup = 100
	usual := runner.FirstRowID
	tb.Cleanup(func() { runner.FirstRowID = usual })
	runner.FirstRowID = func(uint64) int64 { return 1 << 61 }
	c := startCluster(tb, 3)
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // fixes when the leases of the schema are renewed
	cl := c.newClient(levels[0])
	cl.connect()
	context.AfterFunc(tb.Context(), func() { _ = cl.conn.Close() }) // which also ends a read that hangs
	for _, t := range tables {
		if slices.Contains([]string{"accounts", "tellers", "branches", "history"}, t.name) {
			cl.do(t.create(), t.fill(warmup+ops))
		}
	}
	c.placeShards()
	time.Sleep(time.Second) // for the new leaseholder, as in reachSteadyState

	// The client encodes before the measurement and decodes after it, so that nearly all counted work is the server's.
	transactions := make([][]exchange, warmup+ops)
	for i, id := range rand.New(rand.NewPCG(1, 1)).Perm(len(transactions)) {
		transactions[i] = exchanges(cl, id+1)
	}
	cl.sent = slices.Concat(transactions...)
	cl.responses = make([]byte, 0, 1<<20)
	tb.Cleanup(cl.verify)

	c.setDelays(10*time.Microsecond, 25*time.Microsecond)
	all := c.counters()
	counters := func() harness.Counters { return harness.Counters{Messages: all["messages"](), Fsyncs: all["syncs"]()} }
	return harness.Spec{Warmup: warmup, Counters: counters}, func(h *harness.Client) error {
		for _, e := range transactions[h.Iter] {
			cl.write(e)
			if err := cl.awaitResponse(); err != nil {
				return err
			}
		}
		return nil
	}
}

// setDelays sets about how long messages between nodes and syncs take. The delays differ from node to node, because Go's
// scheduler would decide the order of simultaneous events.
func (c *testCluster) setDelays(message, sync time.Duration) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.net.delays = map[int]time.Duration{}
	for i, d := range c.disks {
		c.net.delays[firstNodePort+i] = message + time.Duration(7+211*i)
		d.mu.Lock()
		d.delay = sync + time.Duration(13+307*i)
		d.mu.Unlock()
	}
}

// awaitResponse reads up to the next ReadyForQuery.
func (cl *client) awaitResponse() error {
	for {
		have := len(cl.responses)
		n, err := cl.conn.Read(cl.responses[have:cap(cl.responses)])
		cl.responses = cl.responses[:have+n]
		if err != nil || cl.isReady() {
			return err
		}
	}
}
