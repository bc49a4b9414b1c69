package query_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/tpch"
	"github.com/phantomdb/phantomdb/query/value"
)

// The tables of benchmarks: a shop with 10,000 orders of 1,000 customers for each MB of PHANTOM_DATA. Orders are co-located
// with their customers.
func orders() int { return max(shopBytes()/100, 1_000) }

// shopBytes is replaced by BenchmarkTwin, whose size is fixed.
var shopBytes = harness.DataBytes

func customers() int { return orders() / 10 }

func items() int { return max(orders()/100, 200) }

// tables makes the tables of a shop.
func (w *testCluster) tables(b testing.TB) {
	b.Helper()
	for _, sql := range []string{
		"create table customer (c_id int primary key, region text not null, name text not null)",
		"create table item (i_id int primary key, category int not null, price bigint not null) shard by reference",
		`create table orders (c_id int not null, o_id bigint not null, item_id int not null, d int not null, amount bigint not null,
			status smallint not null, primary key (c_id, o_id)) shard by hash (c_id)`,
	} {
		_, err := w.Engines[0].Session().Run(b.Context(), sql)
		require.NoError(b, err, sql)
	}
}

// bootBench boots a cluster with the tables of a shop, with a shard for each node, or with the given number of shards.
func bootBench(b *testing.B, nodes, shards int) *testCluster {
	b.Helper()
	harness.Begin(b)
	w := boot(b, nodes, shards)
	w.shop(b)
	return w
}

// shop makes the tables of a shop, and fills them.
func (w *testCluster) shop(b testing.TB) {
	b.Helper()
	w.tables(b)
	w.fill(b, "customer", customers(), func(i int) string { return fmt.Sprintf("%d,R%d,customer-%d", i, i%8, i) })
	w.fill(b, "item", items(), func(i int) string { return fmt.Sprintf("%d,%d,%d", i, i%16, i*37%1000) })
	w.fill(b, "orders", orders(), func(i int) string {
		return fmt.Sprintf("%d,%d,%d,%d,%d,%d", i*7919%customers(), i, i*104729%items(), i*31%365, i*7907%100000, i%5)
	})
}

// analyze runs ANALYZE, and loads the statistics on all nodes.
func (w *testCluster) analyze(b testing.TB) {
	b.Helper()
	_, err := w.Engines[0].Session().Run(b.Context(), "analyze")
	require.NoError(b, err)
	for _, e := range w.Engines {
		_, err := e.Session().Run(b.Context(), "select from orders limit 0") // it has to know the table first
		require.NoError(b, err)
		e.AdoptStatistics(w.Engines[0])
		require.NotNil(b, e.Statistics(b.Context(), "orders"))
	}
}

// A benchQuery is a kind of statement with random arguments.
type benchQuery struct {
	name string
	sql  string
	args func(r *rand.Rand) []value.Value
}

func integer(n int) value.Value { return value.NewInt(value.Int4, int64(n)) }

// half are the bounds of days that about half of all orders are from.
func half(r *rand.Rand) []value.Value {
	low := r.IntN(180)
	return []value.Value{integer(low), integer(low + 180)}
}

// until is the end of days that about half of all orders are from.
func until(r *rand.Rand) []value.Value { return []value.Value{integer(150 + r.IntN(65))} }

var benchQueries = []benchQuery{
	{"point", "select amount from orders where c_id = $1 and o_id = $2", func(r *rand.Rand) []value.Value {
		i := r.IntN(orders())
		return []value.Value{integer(i * 7919 % customers()), integer(i)}
	}},
	{"range", "select o_id, amount from orders where c_id = $1 order by o_id", func(r *rand.Rand) []value.Value { return []value.Value{integer(r.IntN(customers()))} }},
	{"scatter", "select count(*), sum(amount), min(amount), max(amount) from orders where d between $1 and $2", half},
	{"topn", "select c_id, o_id, amount from orders where status = $1 order by amount desc, o_id limit 10",
		func(r *rand.Rand) []value.Value { return []value.Value{integer(r.IntN(5))} }},
	{"groupby", "select item_id, count(*), sum(amount) from orders where d between $1 and $2 group by item_id", half},
	{"distinct", "select distinct status, d from orders where d between $1 and $2", half},
	{"colocated", "select c.region, count(*), sum(o.amount) from orders o join customer c on o.c_id = c.c_id where o.d < $1 group by c.region order by c.region", until},
	{"broadcast", "select i.category, count(*), sum(o.amount) from orders o join item i on o.item_id = i.i_id where o.d < $1 group by i.category order by 3 desc limit 5", until},
	{"lookup", "select o_id, amount, place, weight from (select o_id, amount from orders where c_id = $1) o join parcel using (o_id)",
		func(r *rand.Rand) []value.Value { return []value.Value{integer(r.IntN(customers()))} }},
	{"apart", `select o.status, count(*), sum(o.amount + p.amount) from orders o
		join (select item_id, d, amount from orders where c_id between $1 and $2) p on o.item_id = p.item_id and o.d = p.d group by o.status`,
		func(r *rand.Rand) []value.Value {
			low := r.IntN(customers() * 9 / 10)
			return []value.Value{integer(low), integer(low + customers()/10 - 1)}
		}},
}

func ask(name string) *benchQuery {
	return &benchQueries[slices.IndexFunc(benchQueries, func(q benchQuery) bool { return q.name == name })]
}

// measure runs a mix of queries from clients, each on a node of its own. It then runs some again with verification, and
// reports their number as verified-ops.
func (w *testCluster) measure(b *testing.B, s harness.Spec, list ...*benchQuery) {
	b.Helper()
	sessions := make([]*query.Session, max(s.Clients, 1))
	for i := range sessions {
		sessions[i] = w.Engines[i%len(w.Engines)].Session()
		defer sessions[i].Close(b.Context())
		for _, sql := range w.settings {
			_, err := sessions[i].Run(b.Context(), sql)
			require.NoError(b, err, sql)
		}
	}
	harness.Run(b, s, func(c *harness.Client) error {
		q := list[c.Kind]
		_, err := sessions[c.ID].Run(c.Context, q.sql, q.args(c.Rand)...)
		return err
	})
	verified, rng := 0, rand.New(rand.NewPCG(harness.Seed(), 2))
	_, err := sessions[0].Run(b.Context(), "set verify = on")
	require.NoError(b, err)
	for _, q := range list {
		for range harness.Points([]int{1}, []int{1, 2, 3}) {
			_, err := sessions[0].Run(b.Context(), q.sql, q.args(rng)...)
			require.NoError(b, err, q.sql)
			verified++
		}
	}
	b.ReportMetric(float64(verified), "verified-ops")
}

// BenchmarkExecute asks what kinds of statements cost, over 1.2 MB of orders in as many shards
// as there are nodes, each with three replicas: one order by its key, the ten of a customer,
// and over half of all orders a sum, the ten highest, 200 groups, and the distinct values. Plans are cached.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Execute -count=10 ./query
func BenchmarkExecute(parent *testing.B) {
	for _, shards := range harness.Points([]int{20}, []int{1, 4, 20}) {
		cases := &series{TB: parent}
		shop := shared(cases, 20, shards, func(b *testing.B, w *testCluster) { w.shop(b) })
		for _, name := range harness.Points([]string{"point", "groupby"}, []string{"point", "range", "scatter", "topn", "groupby", "distinct"}) {
			for _, clients := range harness.Points([]int{20}, []int{1, 20}) {
				parent.Run(harness.Name("query", name, "shards", shards, "clients", clients), func(b *testing.B) {
					shop(b).measure(b, harness.Spec{Clients: clients}, ask(name))
				})
			}
		}
		cases.end()
	}
}

// BenchmarkJoin asks what it costs to join 10,000 orders, half of which match the filter: with 1,000
// customers in the same shards, and with 200 items that are sent to all shards. Ten orders of one
// customer are joined with their parcels, which are looked up among 10,000 in other shards. Then orders
// are joined with 1,000 others of the same item and day, where neither side is sharded by the key: both
// are gathered on one node, or repartitioned, with or without a Bloom filter that drops orders without
// a match.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Join -count=10 ./query
func BenchmarkJoin(parent *testing.B) {
	testCluster := shared(parent, 20, 20, func(b *testing.B, w *testCluster) {
		w.shop(b)
		_, err := w.Engines[0].Session().Run(b.Context(), "create table parcel (o_id bigint primary key, place text not null, weight int not null)")
		require.NoError(b, err)
		w.fill(b, "parcel", orders(), func(i int) string { return fmt.Sprintf("%d,P%d,%d", i, i%97, i*31%100) })
		w.analyze(b)
	})
	for _, kind := range harness.Points([]string{"lookup"}, []string{"colocated", "broadcast", "lookup"}) {
		parent.Run(harness.Name("kind", kind, "rows", orders()), func(b *testing.B) {
			testCluster(b).measure(b, harness.Spec{Clients: harness.Clients()}, ask(kind))
		})
	}
	for _, kind := range []string{"gather", "repartition"} {
		for _, filter := range harness.Points([]string{"bloom"}, []string{"bloom", "none"}) {
			parent.Run(harness.Name("kind", kind, "filter", filter, "rows", orders()), func(b *testing.B) {
				w := testCluster(b)
				w.settings = []string{"set join_strategy = " + kind, "set join_filter = " + map[string]string{"bloom": "on", "none": "off"}[filter]}
				w.measure(b, harness.Spec{Clients: harness.Clients()}, ask("apart"))
			})
		}
	}
}

// BenchmarkQueries is the standard case of this layer, for which its service level is defined: 5,000 queries of 20 clients
// over 1.2 MB in 20 shards of three replicas on 20 nodes, with cached plans. Of 100 queries, 40 read one order by its key
// and 20 the orders of a customer. The rest scan half of all orders, 10 each for a sum, the ten highest, sums of joined
// customers, and sums of joined items. Each kind has a line of its own.
//
//	PHANTOM_MODE=standard go test -run='^$' -bench='^BenchmarkQueries$' -count=10 ./query
func BenchmarkQueries(b *testing.B) { benchmarkMix(b, baselineMix) }

// BenchmarkQueriesCrossShard is BenchmarkQueries without its reads by key: every query reads all shards.
//
//	PHANTOM_MODE=standard go test -run='^$' -bench=QueriesCrossShard -count=10 ./query
func BenchmarkQueriesCrossShard(b *testing.B) { benchmarkMix(b, crossShardMix) }

func benchmarkMix(b *testing.B, newMix func(testing.TB) (load.Mix, []*benchQuery)) {
	nodes, clients := harness.Nodes(), harness.Clients()
	b.Run(harness.Name("nodes", nodes, "clients", clients), func(b *testing.B) {
		mix, list := newMix(b)
		w := bootBench(b, nodes, nodes)
		w.analyze(b)
		w.cachePlans(b, list)
		w.measure(b, harness.Spec{Clients: clients, Mix: mix}, list...)
	})
}

// cachePlans runs each query on each node. The warm-up of a short sample has too few operations for that, so the sample would mostly
// measure planning.
func (w *testCluster) cachePlans(b *testing.B, list []*benchQuery) {
	rng := rand.New(rand.NewPCG(harness.Seed(), 3))
	for _, e := range w.Engines {
		s := e.Session()
		for _, q := range slices.Repeat(list, 3) {
			_, err := s.Run(b.Context(), q.sql, q.args(rng)...)
			require.NoError(b, err, q.sql)
		}
		s.Close(b.Context())
	}
}

var crossShardKinds = []load.Kind{{Name: "scatter", Weight: 10}, {Name: "topn", Weight: 10}, {Name: "colocated", Weight: 10}, {Name: "broadcast", Weight: 10}}

// baselineMix returns the mix of BenchmarkQueries, and the query of each kind.
func baselineMix(b testing.TB) (load.Mix, []*benchQuery) {
	return queryMix(b, append([]load.Kind{{Name: "point", Weight: 40}, {Name: "range", Weight: 20}}, crossShardKinds...))
}

// crossShardMix returns the mix of BenchmarkQueriesCrossShard, and the query of each kind.
func crossShardMix(b testing.TB) (load.Mix, []*benchQuery) { return queryMix(b, crossShardKinds) }

func queryMix(b testing.TB, kinds []load.Kind) (load.Mix, []*benchQuery) {
	var list []*benchQuery
	for _, k := range kinds {
		list = append(list, ask(k.Name))
	}
	mix, err := load.NewMix(kinds...)
	require.NoError(b, err)
	return mix, list
}

// plans are statements of which BenchmarkPlan makes plans: of one table, of two and of five.
var plans = map[string][]string{
	"point": {ask("point").sql}, "range": {ask("range").sql}, "scatter": {ask("scatter").sql}, "join2": {ask("colocated").sql},
	"join5": {`select a.region, count(*) from customer a, customer b, orders o, orders p, item i
		where a.c_id = o.c_id and b.c_id = p.c_id and o.item_id = i.i_id and p.item_id = i.i_id and a.region = 'R1' and i.price > 10 group by a.region`},
}

// BenchmarkPlan asks what it costs to get from a text to an executable plan: by parsing, binding and optimizing, or from
// the plan cache. tpch is the mean of the 22 queries of testdata/tpch.sql, which are TPC-H-derived, not comparable to TPC
// results.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Plan -count=10 ./query
func BenchmarkPlan(parent *testing.B) {
	tables := harness.Share(parent, func(b *testing.B, life testing.TB, ofTPCH bool) *testCluster {
		w := boot(life, 1, 4)
		if !ofTPCH {
			w.tables(b)
			return w
		}
		for _, sql := range tpch.Tables {
			_, err := w.Engines[0].Session().Run(b.Context(), sql)
			require.NoError(b, err)
		}
		return w
	})
	names, caches := []string{"point", "tpch"}, []string{"cold", "hit"}
	if harness.CurrentMode() == harness.ModeStress { // its clients and data do not affect a plan
		names, caches = []string{"tpch"}, []string{"cold"}
	}
	for _, name := range harness.Points(names, []string{"point", "range", "scatter", "join2", "join5", "tpch"}) {
		list := plans[name]
		if name == "tpch" {
			list = corpus.Queries(parent, "testdata/tpch.sql")
		}
		for _, cache := range harness.Points(caches, []string{"cold", "hit"}) {
			parent.Run(harness.Name("query", name, "cache", cache), func(b *testing.B) {
				s := tables(b, name == "tpch").Engines[0].Session()
				args := make([]value.Value, strings.Count(list[0], "$"))
				for i := range args {
					args[i] = integer(i)
				}
				for _, sql := range list {
					_, err := s.Run(b.Context(), sql, args...)
					require.NoError(b, err)
				}
				next := 0
				harness.Micro(b, func() error {
					next++
					return s.Plan(list[next%len(list)], args, cache == "hit")
				})
			})
		}
	}
}
