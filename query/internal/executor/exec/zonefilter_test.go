package exec_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// Zone maps skip groups of rows that cannot match a condition, the keys of a join's build side, or the
// boundary of a top-N sort.
func TestZoneMapsSkipGroups(t *testing.T) {
	var skipped, read int64
	answer := func(ctx context.Context, q *plan.Query, d *memory.Tables) (out [][]value.Value, err error) {
		q = plan.Optimize(q, nil)
		p, err := exec.Compile(q.Rel, q.Outputs())
		if err != nil {
			return nil, err
		}
		report := new(exec.Report)
		err = p.Run(ctx, &exec.Input{Source: memory.Columns(d, 10), Bucket: -1, Report: report}, func(b *batch.Batch) error {
			out = b.AppendValues(out)
			return nil
		})
		skipped, read = 0, 0
		var visit func(plan.Rel)
		visit = func(r plan.Rel) {
			if c, ok := report.Of(r); ok {
				skipped, read = skipped+c.Skipped, read+c.Columns
			}
			for _, in := range r.Inputs() {
				visit(in)
			}
		}
		visit(q.Rel)
		return out, err
	}
	d := memory.New(memory.Executed, 1)
	for _, sql := range []string{
		"create table n (x int primary key)",
		"insert into n values (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)",
		"create table t (a int primary key, b smallint, c text, d float8, e int)",
		"insert into t select i, i, 'c' || (100 + i / 10), i, case when i >= 150 then i end from (select 100 * x.x + 10 * y.x + z.x i from n x, n y, n z where x.x < 2) i",
		"create table few (b bigint)",
		"insert into few values (42), (55), (null)",
	} {
		_, err := d.Run(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	for _, c := range []struct {
		sql           string
		skipped, read int64
	}{
		{"select a from t", 0, 20},
		{"select a from t where b between 35 and 44", 18, 2},
		{"select a from t where b = 35 or b = 177", 18, 2},
		{"select a from t where b < 10 and b > 10", 20, 0},
		{"select a from t where b > 185::bigint", 18, 2},
		{"select a from t where c = 'c107'", 19, 1},
		{"select a from t where c >= 'c118'", 18, 2},
		{"select a from t where d <= 9", 19, 1},
		{"select a from t where e is null", 5, 15},
		{"select a from t where e is not null", 15, 5},
		{"select a from t where e < 1000", 15, 5},
		{"select a from t where b <> 3", 0, 20},
		{"select a from t where b = 3 or c = 'c103'", 0, 20},
		{"select t.a from t join few on t.b = few.b order by a", 18, 3},
		{"select a from t where b in (select b from few) order by a", 18, 3},
		{"select t.a from t left join few on t.b = few.b and few.b > 50 where t.c > 'c118' order by a", 19, 2},
		{"select a from t order by b limit 3", 19, 1},
		{"select a from t order by b desc limit 3", 19, 1},
		{"select a from t order by e desc nulls last, a limit 3", 19, 1},
		{"select a from t order by e nulls first, a limit 3", 19, 1},
		{"select a from t order by c, d desc limit 3", 19, 1},
		{"select a from t order by c desc, d limit 3", 19, 1},
		{"select count(*) from (select a from t order by b limit 3) x", 19, 1},
		{"select a from t where a >= 5 order by b desc limit 3", 0, 20},
		{"select max(a) from t group by b order by b limit 1", 0, 20},
	} {
		d.Answer(memory.Naive)
		want, err := d.Run(t.Context(), c.sql)
		require.NoError(t, err, c.sql)
		d.Answer(answer)
		got, err := d.Run(t.Context(), c.sql)
		require.NoError(t, err, c.sql)
		require.Equal(t, append([][]value.Value{}, want...), append([][]value.Value{}, got...), c.sql)
		assert.Equal(t, []int64{c.skipped, c.read}, []int64{skipped, read}, c.sql)
	}
}
