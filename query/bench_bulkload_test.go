package query_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/txn"
)

// BenchmarkBulkLoad asks what it costs to write a whole table on one node: rows in the order of their keys or not, into an empty
// table or one with a row, and a new primary key or index. An operation is one statement over 300,000 rows.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=BulkLoad -benchtime=1x -count=10 ./query
func BenchmarkBulkLoad(parent *testing.B) {
	if !harness.Full() {
		parent.SkipNow()
	}
	const (
		rows     = 300_000
		keyed    = "create table t (a int primary key, b int, c text) shard by hash (a) buckets 16"
		heap     = "create table t (a int, b int, c text)"
		ordered  = "insert into t select i, i % 1000, 'row ' || i from generate_series(1, 300000) i"
		shuffled = "insert into t select i::bigint * 7919 % 300007, i % 1000, 'row ' || i from generate_series(1, 300000) i"
	)
	for _, c := range []struct {
		name   string
		before []string
		sql    string
	}{
		{"ordered", []string{keyed}, ordered},
		{"shuffled", []string{keyed}, shuffled},
		{"indexed", []string{keyed, "create index on t (b)"}, ordered},
		{"filled", []string{keyed, "insert into t values (0, null)"}, ordered},
		{"primary-key", []string{heap, ordered}, "alter table t add primary key (a)"},
		{"index", []string{keyed, ordered}, "create index on t (b)"},
	} {
		parent.Run(harness.Name("write", c.name, "rows", rows), func(b *testing.B) {
			harness.Begin(b)
			w := boot(b, 1, 1, func(o *txn.Options) { o.Store.MemTableBytes = 64 << 20 })
			e, err := query.New(w.Node(1), w.Clients[0], query.Options{Tended: true}) // so that statements do not remove old rows
			require.NoError(b, err)
			s := e.Session()
			defer s.Close(b.Context())
			for b.Loop() {
				b.StopTimer()
				for _, sql := range append([]string{"drop table if exists t"}, c.before...) {
					_, err := s.Run(b.Context(), sql)
					require.NoError(b, err)
				}
				b.StartTimer()
				_, err := s.Run(b.Context(), c.sql)
				require.NoError(b, err)
			}
			r, err := s.Run(b.Context(), "select count(b) from t")
			require.NoError(b, err)
			require.Equal(b, strconv.Itoa(rows), r.Rows[0][0].String())
			b.ReportMetric(float64(b.N*rows)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}
