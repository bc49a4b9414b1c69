package query_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// Volatile functions have a value for each row in defaults, prepared statements, cached plans, ON CONFLICT and COPY.
func TestVolatileFunctions(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).Engines[0].Session()
		defer s.Close(t.Context())
		several := "select count(*), count(distinct r) from t"
		play(t, s, []step{
			{"create table t (i int primary key, r float8 default random())", nil},
			{"insert into t select i from generate_series(1, 50) i", nil}, {several, []string{"50|50"}},
			{"insert into t values (51, default), (52, default), (53, default), (54, random())", nil}, {several, []string{"54|54"}},
			{"insert into t values (55, default), (56, default), (57, default), (58, random())", nil}, {several, []string{"58|58"}}, // by the cached plan
			{"prepare put (int) as insert into t select i from generate_series($1, $1 + 1) i", nil},
			{"execute put (61)", nil}, {"execute put (63)", nil}, {several, []string{"62|62"}},
			{"insert into t values (1), (2) on conflict (i) do update set r = random() + 1", nil}, {several + " where r > 1", []string{"2|2"}},
			{"update t set r = random() + 2 returning r > 2 and r < 3 and i < 0", nil}, {several + " where r > 2", []string{"62|62"}},
			{"set verify = on", nil}, {several + " where random() < 2", []string{"62|62"}}, {"select count(*) > 100 from t where random() < 0.5", []string{"f"}}, {"set verify = off", nil},
			{"with x as (select random() r from t) select count(*) from x", []string{"62"}},
			{"with x as (select random() r from t), y as (select * from x) select count(*) from y", []string{"62"}},
			{"with x as (select random() r from t) select count(*) from x join x y on x.r = y.r", []string{"62"}},
			{"create table coins (i int, side text default case floor(random() * 2) when 0 then 'head' when 1 then 'tail' end)", nil},
			{"insert into coins select i from generate_series(1, 60) i", nil}, {"select distinct side from coins order by side", []string{"head", "tail"}},
			{"select proname, provolatile from pg_proc where proname in ('random', 'sqrt') order by proname limit 2", []string{"random|v", "sqrt|i"}},
			{"begin", nil}, {"select pg_sleep(0.001)", nil},
			{"select now() < statement_timestamp(), statement_timestamp() < clock_timestamp() from pg_sleep(0.001)", []string{"t|t"}}, {"commit", nil},
			{"select now() = statement_timestamp()", []string{"t"}},
		})
		rows := run(t, s, "explain (verify) select random()").Rows
		require.Contains(t, rows[len(rows)-1][0].Text(), "not verified")
	})
}

// A volatile default of a new column has a value for each old row.
func TestVolatileDefaultOfNewColumn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (i int primary key)", nil}, {"alter table t add r float8 not null default random()", nil},
			{"insert into t values (1), (2)", nil}, {"select count(distinct r) from t", []string{"2"}},
			{"alter table t add s float8", nil}, {"alter table t alter s set default random()", nil}, {"insert into t values (3), (4)", nil},
			{"select count(s), count(distinct s) from t", []string{"2|2"}},
			{"alter table t add id uuid not null default gen_random_uuid()", nil}, {"select count(distinct id) from t", []string{"4"}},
		})
	})
}

// Subqueries of a select list and outer joins leave the rows, and so the calls of functions, in the order of the outer query.
func TestOuterJoinKeepsOrder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).Engines[0].Session()
		defer s.Close(t.Context())
		// Odd keys have no row, 100 has rows for several batches, and the other even keys have three.
		play(t, s, []step{
			{"create table t (id int primary key, k int)", nil}, {"create index on t (k)", nil}, {"create sequence q", nil},
			{"insert into t select g, case when g < 9000 then g / 3 * 2 else 100 end from generate_series(0, 13999) g", nil}, {"analyze t", nil},
		})
		for _, n := range []int{5, 5000} {
			series := fmt.Sprintf(" from generate_series(1, %d) g ", n)
			for _, sql := range []string{
				"select g, (select count(*) from t where k = g)" + series,
				"select g, exists (select from t where k = g and id % 2 = 0)" + series,
				"select g, (select k from t where id = 4 * g and k % 3 = 0)" + series,
				"select g, id" + series + "left join t on k = g",
				"select g, id" + series + "left join t on k = g and id % 5 = g % 5",
				"select g, id" + series + "left join t on k = g and id + g = 14099",
				"select g, id" + series + "left join t on k = g and id + g < 0",
			} {
				var got []int64
				for _, row := range run(t, s, sql).Rows {
					got = append(got, row[0].Int())
				}
				require.True(t, slices.IsSorted(got), sql)
				require.Len(t, slices.Compact(got), n, sql)
			}
			run(t, s, "select setval('q', 1, false)")
			for _, row := range run(t, s, "select g, nextval('q'), (select count(*) from t where k = g)"+series).Rows {
				require.Equal(t, row[0].Int(), row[1].Int())
			}
		}
		play(t, s, []step{
			{"select count(*), count(id) from generate_series(1, 5000) g left join t on k = g and id + g = 14099", []string{"5000|1"}},
			{"select count(*), count(id) from generate_series(1, 5000) g left join t on k = g", []string{"15000|12500"}},
		})
	})
}

// A result that differs from the reference evaluator's is not called verified, even if an inner LIMIT could explain the difference.
func TestInnerLimitIsNotCalledVerified(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Sessions(t)[0]
		sqltest.RunEach(t, s, "create table t (id int primary key, n int)", "create index on t (n)", "insert into t select i, -i from generate_series(1, 3000) i", "analyze t")
		for column, want := range map[string]string{"count(*)": "^verified", "sum(id)": "^not verified"} {
			rows := run(t, s, "explain (verify) select "+column+" from (select id from t where n between -20 and -10 limit 3) s").Rows
			require.Regexp(t, want, rows[len(rows)-1][0].Text())
		}
	})
}
