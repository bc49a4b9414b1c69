package query_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

// BenchmarkAnalysis asks what analytical queries cost on one node, over 100,000 rows in 16 buckets: a join with ten rows of
// which a third match, a count of distinct values, a self-join of a tenth of the rows with their successors, ranks of a
// tenth within partitions, and top-10 by two columns: with a first column of few distinct values, with zone maps that
// exclude nothing, and with an offset. Then what a column of 300 strings costs in conditions, functions and groups; grouping by several
// columns; and lag and lead.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Analysis -count=10 ./query
func BenchmarkAnalysis(parent *testing.B) {
	if !harness.Full() {
		parent.SkipNow()
	}
	const rows = 100_000
	testCluster := shared(parent, 1, 1, func(b *testing.B, w *testCluster) {
		w.load(b, []string{
			"create table fact (id int primary key, few int not null, many int not null) shard by hash (id) buckets 16",
			"create table event (id int primary key, few int not null, many int not null, name text not null) shard by hash (id) buckets 16",
			"insert into event select i, i * 7919 % 31, i * 7919 % 5000, 'name ' || i * 7919 % 300 from generate_series(0, " + strconv.Itoa(rows-1) + ") i",
			"create table dim (id int primary key, name text not null)",
			"insert into dim select i, 'name ' || i from generate_series(0, 9) i",
		}, func(yield func(string, []string) bool) {
			for i := 0; i < rows && yield("fact", []string{strconv.Itoa(i), strconv.Itoa(i * 7919 % 30), strconv.Itoa(i * 7919 % 5000)}); i++ {
			}
		})
		_, err := w.Engines[0].Session().Run(b.Context(), "analyze")
		require.NoError(b, err)
	})
	for _, q := range []struct {
		name, sql string
		want      int64
	}{
		{"join", "select sum(n) from (select d.name, count(*) n from fact f join dim d on f.few = d.id group by d.name) s", 33331},
		{"distinct", "select count(distinct many) from fact", 5000},
		{"self-join", "select count(*) from fact a join fact b on b.id = a.id + 1 where a.few < 3", 10000},
		{"row-number", "select max(n) from (select row_number() over (partition by few order by many) n from fact where few < 3) s", 3334},
		{"top", "select sum(id) from (select id from fact order by few desc, id limit 10) s", 1360},
		{"top-scattered", "select sum(many) from (select many from fact order by few, many limit 10) s", 30},
		{"top-offset", "select sum(id) from (select id from fact order by few desc, id limit 10 offset 1000) s", 301360},
		{"like", "select sum(n) from (select name, count(*) n from event where name like '%7%' group by name) s", 19000},
		{"ilike", "select count(*) from event where name ilike '%E 7%'", 3666},
		{"in-list", "select count(*) from event where name in ('name 7', 'name 70', 'name 200')", 1000},
		{"group-function", "select count(*) from (select upper(substr(name, 1, 6)) from event group by 1) s", 10},
		{"group-two", "select count(*) from (select few, name from event group by 1, 2 having sum(many) >= 0) s", 9300},
		{"group-three", "select count(*) from (select few, many / 1000, id % 2 from event group by 1, 2, 3) s", 310},
		{"group-many", "select count(*) from (select few, many from event group by 1, 2 having sum(id) >= 0) s", 100000},
		{"lag", "select sum(p) from (select lag(few) over (partition by many order by id) p from event) s", 1425014},
		{"lead-by-text", "select sum(p) from (select lead(few, 2) over (partition by name order by id) p from event) s", 1491027},
	} {
		parent.Run(harness.Name("query", q.name, "rows", rows), func(b *testing.B) {
			s := testCluster(b).Engines[0].Session()
			defer s.Close(b.Context())
			harness.Run(b, harness.Spec{Warmup: untilColumns}, func(c *harness.Client) error {
				_, err := s.Run(c.Context, q.sql)
				return err
			})
			r, err := s.Run(b.Context(), q.sql)
			require.NoError(b, err)
			require.Equal(b, strconv.FormatInt(q.want, 10), r.Rows[0][0].String())
			b.ReportMetric(1, "verified-ops")
		})
	}
}
