package query_test

import (
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/value"
)

// BenchmarkSpill asks what spilling costs: a statement groups 10,000 orders into 10,000 groups and sorts these, under the
// memory limit of the case. It needs about 1 MB, and spills what exceeds the limit.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Spill -count=10 ./query
func BenchmarkSpill(b *testing.B) {
	const sql = "select o_id, sum(amount) total from orders group by o_id order by total desc, o_id"
	for _, limit := range harness.Points([]int{256 << 10}, []int{256 << 10, 64 << 20}) {
		b.Run(harness.Name("limit", limit, "rows", orders()), func(b *testing.B) {
			w := bootBench(b, 3, 3)
			e, err := query.New(w.Node(1), w.Clients[0], query.Options{StatementBytes: int64(limit), TempDir: b.TempDir()})
			require.NoError(b, err)
			w.Engines = []*query.Engine{e}
			w.measure(b, harness.Spec{Clients: 1}, &benchQuery{"spill", sql, func(*rand.Rand) []value.Value { return nil }})
			b.ReportMetric(float64(w.written(b, sql)), "spilled-B/op")
		})
	}
}

// written is how many bytes a statement spills to disk.
func (w *testCluster) written(b *testing.B, sql string) (total int) {
	b.Helper()
	s := w.Engines[0].Session()
	defer s.Close(b.Context())
	r, err := s.Run(b.Context(), "explain analyze "+sql)
	require.NoError(b, err)
	for _, line := range r.Rows {
		for _, found := range regexp.MustCompile(`(\d+) bytes written`).FindAllStringSubmatch(line[0].String(), -1) {
			n, err := strconv.Atoi(found[1])
			require.NoError(b, err)
			total += n
		}
	}
	return total
}
