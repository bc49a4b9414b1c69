package exec_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/value"
)

// A conditionSource generates conditions on the columns of the table t.
type conditionSource struct {
	*rand.Rand
	joins bool // values can be those of a row of o
}

func (g conditionSource) oneOf(list ...string) string { return list[g.IntN(len(list))] }

func (g conditionSource) number() string {
	if g.joins && g.IntN(3) > 0 {
		return g.oneOf("o.x", "o.y", "o.x + 1")
	}
	return g.oneOf("0", "1", "2", "3", "4", "255", "-1", "null::int")
}

func (g conditionSource) condition(depth int) string {
	if depth > 0 && g.IntN(3) > 0 {
		return "(" + g.condition(depth-1) + g.oneOf(" and ", " or ") + g.condition(depth-1) + ")"
	}
	column, test := "t."+g.oneOf("a", "a", "b", "c", "c", "d", "u"), g.oneOf(" = ", " = ", " < ", " <= ", " > ", " >= ")
	columns, pattern := g.oneOf("(t.a, t.b)", "(t.c, t.d)", "(t.u, t.d)", "(t.c, t.a)"), g.oneOf("'a%'", "'ab_'", "'%b'", `'a\%%'`, "'b'")
	pair := func() string { return "(" + g.number() + ", " + g.number() + ")" }
	if g.joins {
		pattern = g.oneOf(pattern, "o.p", "o.p")
	}
	return g.oneOf(
		column+test+g.number(), column+test+g.number(), g.number()+test+column, column+" in "+pair(), column+" between "+g.number()+" and "+g.number(),
		column+" = any (array["+g.number()+", "+g.number()+"])", column+g.oneOf(" is null", " is not null"), column+" is not distinct from "+g.number(),
		columns+test+pair(), columns+" in ("+pair()+", "+pair()+")", "(t.c, t.d, t.a)"+test+"(1, "+pair()[1:],
		"t.s like "+pattern, "starts_with(t.s, "+pattern+")", "t.s ~ "+g.oneOf("'^ab'", "'^ab?'", "'^ab*c'", "'^a|b'", `'^a\.?b'`, "'^ab{0}$'", "'^a(b)?'", "'^ab(?#)?$'"),
		g.oneOf("t.f", "not t.f"), "("+g.number()+" is null or "+column+" = 2)",
	)
}

// join returns a join of o with t, or with a query of it.
func (g conditionSource) join() string {
	const columns = "a, b, c, d, u, s, f"
	right := g.oneOf("t", "t", "t", "(select * from t where d <> 1) t",
		"(select "+columns+" from t union all select b, a, d, c, u, s, f from t where f) t",
		"(select "+columns+" from t union all values (1, 2, 3, 4, 1, 'ab', true)) t",
		"(select a, max(b) b, c, count(*) d, min(u) u, s, bool_or(f) f from t group by a, c, s) t",
		"(select a, b, c, rank() over (partition by a, c order by b) d, u, s, f from t) t",
		"(select l.a, r.b, l.c, r.d, r.u, l.s, l.f from t l "+g.oneOf("join", "left join")+" t r on r.a = l.d and r.b = l.b) t",
		"(select * from t where b >= (select min(x) + 2 from o)) t")
	on := g.condition(g.IntN(3))
	return g.oneOf(
		"select o.k, t.* from o "+g.oneOf("join ", "left join ")+right+" on "+on+" where o.k = "+g.oneOf("1", "2", "3"),
		"select o.k, o.x, t.a, t.b from o "+g.oneOf("join ", "left join ")+right+" on "+on,
		"select o.* from o where o.k = "+g.oneOf("1", "2")+g.oneOf(" and", " and not")+" exists (select from "+right+" where "+on+")")
}

// Filters and joins find by keys and indexes the rows that the reference evaluator finds, each once.
func TestSpansHaveAllMatches(t *testing.T) {
	t.Logf("seed %d (PHANTOM_SEED)", harness.Seed())
	for i, sharding := range []string{"", " shard by range", " shard by hash (b)"} {
		t.Run(sharding, func(t *testing.T) {
			r, d := rand.New(rand.NewPCG(harness.Seed(), uint64(i))), memory.New(memory.Executed, 3)
			for _, sql := range []string{
				"create table t (a int, b bigint, c smallint, d int, u int, s varchar(9), f bool, primary key (a, b))" + sharding,
				"create index on t (c, d)", "create index on t (s)", "create index on t (f, b)", "create unique index on t (u, d)",
				"insert into t select g % 6, g / 6, nullif(g * 7 % 5, 3), nullif(g * g % 7, 2), case when g < 6 then g when g = 9 then 255 end, " +
					"(array['a', 'ab', 'abc', 'a%b', 'b', '', null])[1 + g % 7], nullif(g % 3, 2) = 1 from generate_series(0, 35) g",
				"create table o (k int, n int, x int, y bigint, p text, primary key (k, n)) shard by hash (k)",
				"insert into o select g % 4, g, nullif(g % 5, 4), nullif(g % 7, 0) - 1, (array['a%', 'ab', '_b%', null, ''])[1 + g % 5] from generate_series(1, 12) g",
			} {
				_, err := d.Run(t.Context(), sql)
				require.NoError(t, err, sql)
			}
			var plans strings.Builder
			reference := func(ctx context.Context, q *plan.Query, d *memory.Tables) ([][]value.Value, error) {
				plans.WriteString(plan.Tree(plan.Distribute(plan.Optimize(q, nil), nil).Rel))
				return memory.Naive(ctx, q, d)
			}
			modes := memory.ExecutionModes()
			for n := range slowtest.Rounds(40, 120) {
				sql := "select * from t where " + conditionSource{r, false}.condition(3)
				if n%2 == 1 {
					sql = conditionSource{r, true}.join()
				}
				d.Answer(reference)
				want, err := d.Run(t.Context(), sql)
				require.NoError(t, err, sql)
				for _, way := range modes {
					if !slices.Contains([]string{"distributed", "lookup joins", "random statistics"}, way.Name) {
						continue
					}
					d.Answer(way.Answer)
					got, err := d.Run(t.Context(), sql)
					require.NoError(t, err, sql)
					require.Equal(t, texts(want, false), texts(got, false), sql)
				}
			}
			require.Greater(t, strings.Count(plans.String(), "probe where"), 1)
		})
	}
}
