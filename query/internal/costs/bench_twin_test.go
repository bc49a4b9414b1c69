package costs_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
)

// BenchmarkTwin asks what transactions with prepared statements cost, in counts that repeat. Those of pgbench run on three nodes, and
// another node than the client's leads all shards. Those of an application run on one. Unlike in TestBudgets, time passes, so background
// work counts too.
//
//	go test -run='^$' -bench=Twin -benchtime=1x ./query/internal/costs
func BenchmarkTwin(b *testing.B) {
	selectOnly := func(cl *client, id int) []exchange {
		return []exchange{cl.prepared(selectByKey+"$1", "0; SELECT 1", id)}
	}
	const readInterval, writeInterval = 40_009 * time.Nanosecond, 400_009 * time.Nanosecond
	for _, mix := range []twin{
		{"select-only", 3, 900, readInterval, loadPgbench, selectOnly},
		{"tpcb-like", 3, 200, writeInterval, loadPgbench, tpcbLike},
		{"row-by-key", 1, 900, readInterval, loadShop, orderByKey},
		{"children-of-ten", 1, 200, readInterval, loadShop, linesOfTenOrders},
		{"sorted-page", 1, 200, readInterval, loadShop, pageOfOrders},
		{"insert-child", 1, 200, writeInterval, loadShop, insertLine},
		{"delete-cascade", 1, 200, writeInterval, loadShop, deleteOrder},
	} {
		b.Run(harness.Name("of", mix.name, "clock", "virtual"), func(b *testing.B) { harness.Twin(b, mix.ops, mix.interval, mix.start) })
	}
}

// A twin is a list of transactions, one for each id from 1 on.
type twin struct {
	name       string
	nodes, ops int
	interval   time.Duration
	load       func(cl *client, ids int)
	exchanges  func(cl *client, id int) []exchange
}

func loadPgbench(cl *client, ids int) {
	for _, t := range tables {
		if slices.Contains([]string{"accounts", "tellers", "branches", "history"}, t.name) {
			cl.do(t.create(), t.fill(ids))
		}
	}
}

// loadShop gives each customer 20 orders, and each order two lines.
func loadShop(cl *client, ids int) {
	cl.do(simple(fmt.Sprintf(`do $$ begin
		create table orders (id bigint primary key, customer bigint not null, total numeric(12, 2) not null, placed timestamptz not null)
			with (autovacuum_enabled = off);
		create table lines (id bigint primary key, order_id bigint not null references orders on delete cascade, quantity int not null check (quantity > 0))
			with (autovacuum_enabled = off);
		insert into orders select g, g / 20, g, '2026-01-01 00:00+00' from generate_series(1, %d) g;
		insert into lines select 2 * id + n, id, 1 + n from orders, generate_series(0, 1) n;
		create index on orders (customer);
		create index on lines (order_id);
	end $$`, max(ids, 3000)), "DO"), simple("analyze", "ANALYZE"))
}

// orderByKey has the limit that Django adds.
func orderByKey(cl *client, id int) []exchange {
	want := fmt.Sprintf("%d|%d|%d.00|2026-01-01 00:00:00+00; SELECT 1", id, id/20, id)
	return []exchange{cl.prepared("select * from orders where id = $1 limit 21", want, id)}
}

func linesOfTenOrders(cl *client, id int) []exchange {
	const sql = "select quantity from lines where order_id in ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)"
	return []exchange{cl.prepared(sql, strings.Repeat("1; 2; ", 10)+"SELECT 20", id, id+1, id+2, id+3, id+4, id+5, id+6, id+7, id+8, id+9)}
}

func pageOfOrders(cl *client, id int) []exchange {
	customer := 1 + id%100
	want := fmt.Sprintf("%d.00; %d.00; SELECT 2", 20*customer+1, 20*customer+2)
	return []exchange{cl.prepared("select total from orders where customer = $1 order by total, id limit $2 offset $3", want, customer, 2, 1)}
}

func insertLine(cl *client, id int) []exchange {
	return []exchange{cl.prepared("insert into lines values ($1, $2, 1) returning id", fmt.Sprint(1e6+id, "; INSERT 0 1"), 1e6+id, id)}
}

func deleteOrder(cl *client, id int) []exchange {
	return []exchange{cl.prepared("delete from orders where id = $1", "DELETE 1", id)}
}

func (w twin) start(tb testing.TB) (harness.Spec, func(*harness.Client) error) {
	const warmup = 100
	usual := runner.FirstRowID
	tb.Cleanup(func() { runner.FirstRowID = usual })
	runner.FirstRowID = func(uint64) int64 { return 1 << 61 }
	c := startCluster(tb, w.nodes)
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // fixes when the leases of the schema are renewed
	cl := c.newClient(levels[0])
	cl.connect()
	context.AfterFunc(tb.Context(), func() { _ = cl.conn.Close() }) // which also ends a read that hangs
	w.load(cl, warmup+w.ops)
	c.placeShards()
	time.Sleep(time.Second) // for the new leaseholder, as in reachSteadyState

	// The client encodes before the measurement and decodes after it, so that nearly all counted work is the server's.
	transactions := make([][]exchange, warmup+w.ops)
	for i, id := range rand.New(rand.NewPCG(1, 1)).Perm(len(transactions)) {
		transactions[i] = w.exchanges(cl, id+1)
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
