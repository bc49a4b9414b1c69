package exec_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
)

// A shared build side gives the same results as separate ones: with keys that are dense, sparse, null
// or duplicate, if some fragments run on another node, and if it exceeds the memory limit.
func TestSharedBuildSide(t *testing.T) {
	d := memory.New(memory.Executed, 7)
	run := func(sql string) []string {
		rows, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
		return texts(rows, true)
	}
	run("create table many (i int primary key, near int, far bigint, word text, f float8)")
	run("insert into many select i, nullif(i % 900, 11), nullif(i::bigint * 1000003 % 7001, 5) * 1000000007, 'w' || i % 800, i % 500 / 4.0 from generate_series(1, 700) i")
	run("create table few (k int primary key, near int, far bigint, word text, f float8)")
	run("insert into few select k, nullif(k * 3, 12) - 20, k::bigint % 200 * 1000000007, 'w' || k, k % 50 from generate_series(1, 90) k")
	run("create table none (k int primary key, near int)")
	many := func(r plan.Rel) float64 { // few and none are sent
		if strings.Contains(plan.Tree(r), "scan many") {
			return 1e6
		}
		return 10
	}
	ways := map[string]memory.Answer{"local": memory.SharedMemory(many, 0, 100), "tight": memory.SharedMemory(many, 1<<15, 100), "apart": memory.Columnar(many, 100)}
	for i, on := range []string{
		"m.near = f.near", "m.near = f.near + 1", "m.far = f.far", "m.word = f.word", "m.f = f.f", "m.near = f.near and m.word = f.word", "m.near is not distinct from f.near",
		"m.near = f.near and m.i > f.k * 3", "m.i = f.k * 10",
	} {
		for j, sql := range []string{
			"select m.i, f.k, f.word from many m join few f on %s order by 1, 2", "select count(*), sum(f.k) from many m join few f on %s",
			"select m.i, f.k from many m left join few f on %s order by 1, 2", "select m.i from many m where exists (select 1 from few f where %s) order by 1",
			"select count(*) from many m where not exists (select 1 from few f where %s)", "select f.word, count(*) from many m join few f on %s join few g on g.k = m.near group by f.word order by 1",
		} {
			if !slowtest.IsSampled(harness.Seed(), 3, i, j) {
				continue
			}
			sql = fmt.Sprintf(sql, on)
			d.Answer(memory.Naive)
			want := run(sql)
			for name, way := range ways {
				d.Answer(way)
				require.Equal(t, want, run(sql), "%s: %s", name, sql)
			}
		}
	}
	d.Answer(ways["local"])
	require.Equal(t, []string{"0|"}, run("select count(*) from many m join none n on m.near = n.near"))
}
