package pgwire_test

import (
	"io"
	"runtime"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/target/shop"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// buckets is the number of buckets of the benchmarks' tables.
const buckets = 4

// onlyFull leaves a benchmark out of all but the full matrix: the quick mode has no time for more.
func onlyFull(b *testing.B) {
	if !harness.Full() {
		b.SkipNow()
	}
}

// BenchmarkWire asks what statements cost over PostgreSQL's protocol on loopback, with server and
// clients in one process: by pgx, or by a client that does next to nothing. An unprepared statement is a simple query with
// other constants each time. Then it asks what the transactions of pgbench and sysbench take, and each of their stages; in
// hotrow all clients update one row. With PHANTOM_TARGET it measures another server, which may be any that speaks the
// protocol.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Wire -count=10 ./query/pgwire
//	PHANTOM_TARGET=postgres://me@127.0.0.1:5432/db go test -run='^$' -bench=Wire -count=10 ./query/pgwire
func BenchmarkWire(b *testing.B) {
	if len(harness.Targets()) == 0 {
		onlyFull(b)
	}
	shop.Measure(b, "", append(shop.Cases(), shop.Mixes()...), func(b *testing.B) shop.System {
		return shop.System{Addresses: []string{serve(b, boot(b), pgwire.Options{}).address("")}, Buckets: buckets}
	})
}

// BenchmarkConnections asks what idle connections cost, after one statement each: their memory, without the kernel's, and
// their effect on 20 clients that read rows by key.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Connections -count=10 ./query/pgwire
func BenchmarkConnections(b *testing.B) {
	onlyFull(b)
	for _, idle := range []int{100, 5_000} {
		b.Run(harness.Name("idle", idle), func(b *testing.B) {
			harness.Begin(b)
			at := serve(b, boot(b), pgwire.Options{MaxConnections: 10_000}).address("")
			s, err := shop.Open(b.Context(), []string{at}, "", buckets)
			require.NoError(b, err)
			before := memory()
			for range idle {
				c, err := pgconn.Connect(b.Context(), at)
				require.NoError(b, err)
				_, err = c.Prepare(b.Context(), "s", "select amount from orders where c_id = 1 and o_id = 1", nil)
				require.NoError(b, err)
				require.NoError(b, c.ExecPrepared(b.Context(), "s", nil, nil, nil).Read().Err)
				bare, err := c.Hijack() // what the driver keeps is no cost of the server
				require.NoError(b, err)
				defer func(c io.Closer) { _ = c.Close() }(bare.Conn)
			}
			each := (memory() - before) / float64(idle)
			s.RunQueries(b, shop.Case{Client: "raw", Query: "point", Clients: 20, Prepared: true}, harness.Spec{})
			b.ReportMetric(each, "B/conn")
		})
	}
}

// memory is what the heap and the stacks of goroutines take when nothing is left to collect.
func memory() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // stacks are made smaller by one, and given back by the next
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}
