package exec_test

import (
	"context"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// next simulates a function of the session that counts its calls, such as nextval.
var next = &function.Scalar{Name: "next", Result: value.Float8, Volatile: true, Session: true}

// withNext returns an operator tree with next in the place of random.
func withNext(r plan.Rel) plan.Rel {
	var replace func(e *plan.Expr) *plan.Expr
	replace = func(e *plan.Expr) *plan.Expr {
		return e.Rewrite(func(e *plan.Expr) *plan.Expr {
			c := *e
			switch {
			case e.Op == plan.Call && e.Func.Name == "random":
				c.Func = next
			case e.Sub != nil:
				c.Sub, c.Args = withNext(e.Sub), slices.Clone(e.Args)
				for i, a := range c.Args {
					c.Args[i] = replace(a)
				}
			default:
				return e
			}
			return &c
		})
	}
	return plan.Map(r, replace)
}

// noNext fails if a fragment calls next.
func noNext(t *testing.T, r plan.Rel, sql string) {
	t.Helper()
	if g, ok := r.(*plan.Gather); ok {
		require.False(t, plan.Volatile(g.Input), "%s: a fragment calls a function of the session\n%s", sql, plan.Tree(r))
	}
	for _, in := range r.Inputs() {
		noNext(t, in, sql)
	}
}

// A volatile function is called once for each row for which PostgreSQL calls it, wherever the plan computes it, and a
// function of the session never in a fragment.
func TestVolatileCalls(t *testing.T) {
	calls := 0
	tables := memory.New(memory.Executed, 3)
	for _, sql := range []string{
		"create table t (i int primary key, g int)", "insert into t select i, i % 10 from generate_series(1, 3000) i",
		"create table u (i int primary key, g int)", "insert into u select i, i % 10 from generate_series(1, 20) i",
		"create table f (x float8 primary key)", "insert into f select i from generate_series(1, 20) i",
	} {
		_, err := tables.Run(t.Context(), sql)
		require.NoError(t, err)
	}
	run := func(rows func(plan.Rel) float64, bytes int64) memory.Answer {
		return func(ctx context.Context, q *plan.Query, d *memory.Tables) (out [][]value.Value, err error) {
			c := *q
			c.Rel = withNext(q.Rel)
			q = plan.Distribute(plan.Optimize(&c, nil), rows)
			noNext(t, q.Rel, "")
			p, err := exec.Compile(q.Rel, q.Outputs())
			if err != nil {
				return nil, err
			}
			in := exec.Input{Source: d, Bucket: -1, Now: value.NewTimestamp(0), MemoryBytes: bytes, Disk: &exec.Disk{FS: vfs.NewMem()}}
			in.Calls = func(_ context.Context, f *function.Scalar, args [][]value.Value) (list []value.Value, err error) {
				require.Same(t, next, f)
				for range args {
					calls++
					list = append(list, value.NewFloat(float64(calls)))
				}
				return list, nil
			}
			return out, p.Run(ctx, &in, func(b *batch.Batch) error {
				out = b.AppendValues(out)
				return nil
			})
		}
	}
	for _, c := range []struct {
		sql   string
		calls int
	}{
		{"select random()", 1},
		{"select random() from t", 3000},
		{"select random() from t where i <= 10", 10},
		{"select i from t where random() > 0 and i = 7", 1},
		{"select i from t where random() > 0 and random() > 0", 6000},
		{"select i from t where random() < 0 or random() < 0", 6000},
		{"select * from (select i, random() r from t) s where i <= 10", 10},
		{"select r, r from (select random() r from t) s", 3000},
		{"select i from (select i, random() r from t) s where r > 5 and r < 1e9", 3000},
		{"select count(*) from (select random() from t) s", 3000},
		{"select random() from t order by random() limit 3", 3000},
		{"select i from t order by random() limit 3", 3000},
		{"select (select random()) from t", 1},
		{"select i from t where i > (select random() * 0)", 1},
		{"select (select random() where t.i > 0) from t", 3000},
		{"select (select count(*) from u where u.g = t.g and random() > 0) from t where i <= 5", 10},
		{"select case random() when 0 then 'a' when -1 then 'b' end from t", 3000},
		{"select i from t where random() in (0, -1, -2)", 3000},
		{"select sum(random()), sum(random()) from t", 6000},
		{"select g, max(random()) from t group by g", 3000},
		{"select i % 30, count(distinct random() || repeat('x', 50)) from t group by 1", 3000},
		{"select random(), random() from t join u on t.i = u.i", 40},
		{"select t.i from t join u on t.i = u.i where random() > 0", 20},
		{"select t.i from t join u on t.i = u.i and random() > 0", 20},
		{"select count(*) from t join u on t.i < 4 and t.g = u.g + random() * 0", 60},
		{"select a.i from (select i, random() r from u) a join t on t.i = a.i where t.g < 100", 20},
		{"select random() from u union all select 1", 20},
		{"select max(r) from (select g, random() r from u) a join t on t.g = a.g", 20},
		{"select case when i < 5 then r end from (select i, random() r from u) s", 20},
		{"select x.i from (select a.i from u a join t b on a.i = b.i where random() > 0) x join t c on c.i = x.i where c.g < 5", 20},
		{"select x.i from (select a.i from u a join t b on a.i = b.i and random() > 0) x join t c on c.i = x.i where c.g < 5", 20},
		{"select a.i from u a join u b on a.g = b.g join u c on c.g = b.g where random() > 0", 80},
		{"select a.i from (u a join u b on a.g = b.g and random() > 0) join u c on c.g = b.g", 40},
		{"select count(*) from u a join f on f.x = a.i + random() * 0 where a.i = 5", 20},
		{"select count(*) from u a join (select i from t where random() > 0) x on x.i = a.i where a.i = 5", 1},
		{"select count(*) from u a join (select i from t where random() > 0) x on x.i = a.g where a.i = 5", 3000},
		{"select count(*) from u a join (select g from t where random() > 0) x on x.g = a.g", 3000},
		{"select a.i from u a where exists (select 1 from u b where b.g = a.g and random() < 0)", 40},
		{"select a.i, r from u a, lateral (select random() r from u b where b.g = a.g) s", 40},
		{"select i, r from (select i, random() r from u) s where exists (select t.g from t where t.i < s.r group by t.g having count(*) > 1)", 20},
		{"select (select count(*) from (select random() r from u) x where x.r > a.i) from u a", 400},
		{"select random() in (select g + 0.5 from u) from t", 3000},
		{"select i from generate_series(1, 9) i order by i limit random()::bigint", 1},
		{"select row_number() over (order by random()) from t", 3000},
		{"insert into u (i, g) values (100, random()), (101, random())", 2},
		{"update u set g = random() where i = 10", 1},
	} {
		for name, answer := range map[string]memory.Answer{
			"without statistics": run(nil, 0), "with statistics": run(func(plan.Rel) float64 { return 1000 }, 0), "with little memory": run(nil, 100<<10),
		} {
			t.Run(name+"/"+c.sql, func(t *testing.T) {
				tables.Answer(answer)
				_, err := tables.Run(t.Context(), "begin")
				require.NoError(t, err)
				calls = 0
				_, err = tables.Run(t.Context(), c.sql)
				require.NoError(t, err)
				require.Equal(t, c.calls, calls)
				_, err = tables.Run(t.Context(), "rollback")
				require.NoError(t, err)
			})
		}
	}
}
