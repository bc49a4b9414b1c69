package query_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/value"
)

// Statements that only differ in constants share a plan, unless the plan depends on the constant.
func TestConstants(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 3).Engines[0].Session()
		defer s.Close(t.Context())
		ask := func(sql string) [][]string {
			t.Helper()
			r, err := s.Run(t.Context(), sql)
			require.NoError(t, err, sql)
			rows := [][]string{}
			for _, row := range r.Rows {
				texts := []string{}
				for _, v := range row {
					texts = append(texts, v.String())
				}
				rows = append(rows, texts)
			}
			return rows
		}
		ask("create table t (a int primary key, b text, c numeric(10, 2))")
		ask("insert into t values (1, 'z', 1.5), (2, 'y', 2.5), (3, 'x', 3.5)")
		ask("insert into t values (4, 'w', 4.5), (5, 'v', 5.5), (6, 'u', 6.5)")
		for _, c := range []struct {
			sql  string
			want [][]string
		}{
			{"select a from t where a = 1", [][]string{{"1"}}},
			{"select a from t where a = 2", [][]string{{"2"}}},
			{"select a from t where a = 2000000000000", [][]string{}},
			{"select a, b from t where a < 3 order by 1", [][]string{{"1", "z"}, {"2", "y"}}},
			{"select a, b from t where a < 4 order by 2", [][]string{{"3", "x"}, {"2", "y"}, {"1", "z"}}},
			{"select a from t order by a limit 1", [][]string{{"1"}}},
			{"select a from t order by a limit 2", [][]string{{"1"}, {"2"}}},
			{"select date '2000-01-31' + interval '1' month", [][]string{{"2000-02-29 00:00:00"}}},
			{"select date '2000-01-31' + interval '2' month", [][]string{{"2000-03-31 00:00:00"}}},
			{"select 1.50::numeric(5, 1), 'abc'", [][]string{{"1.5", "abc"}}},
			{"select 1.55::numeric(5, 2), 'abd'", [][]string{{"1.55", "abd"}}},
			{"select a + 1, count(*) from t where a < 2 group by a + 1", [][]string{{"2", "1"}}},
			{"select a + 2, count(*) from t where a < 2 group by a + 2", [][]string{{"3", "1"}}},
			{"select a % 2, count(*) from t group by 1 order by 1", [][]string{{"0", "3"}, {"1", "3"}}},
			{"select a % 3, count(*) from t group by 1 order by 1", [][]string{{"0", "2"}, {"1", "2"}, {"2", "2"}}},
			{"select extract(year from date '2001-02-03') + a from t where a = 1", [][]string{{"2002"}}},
			{"select extract(day from date '2001-02-03') + a from t where a = 2", [][]string{{"5"}}},
			{"select extract('day' from date '2001-02-04') + a from t where a = 2", [][]string{{"6"}}},
			{"select extract('month' from date '2001-02-04') + a from t where a = 2", [][]string{{"4"}}},
			{"select b from t where c = 1.5 and b like 'z%'", [][]string{{"z"}}},
			{"select b from t where c = 1.5 and b like 'y%'", [][]string{}},
			{"select - -5, -(-(6)), -7 - -8", [][]string{{"5", "6", "1"}}},
		} {
			for range 2 {
				require.Equal(t, c.want, ask(c.sql), c.sql)
			}
		}
		plans, err := s.Plans("select extract(year from date '2001-02-03') + a from t where a = 1")
		require.NoError(t, err)
		require.NotEmpty(t, plans)
		for _, c := range []struct {
			number string
			kind   value.Kind
		}{
			{"-2147483649", value.Int8}, {"-2147483648", value.Int4},
			{"-9223372036854775809", value.Numeric}, {"-9223372036854775808", value.Int8},
		} {
			r, err := s.Run(t.Context(), "select "+c.number)
			require.NoError(t, err)
			require.Equal(t, c.kind, r.Columns[0].Type.Kind, c.number)
			require.Equal(t, c.number, r.Rows[0][0].String())
		}
		for i := 1; i < 4; i++ {
			sql := fmt.Sprintf("select a + - /* 9 */ %d from t where a = 4 and c > -%d.5", i, i)
			require.Equal(t, [][]string{{strconv.Itoa(4 - i)}}, ask(sql))
			plans, err := s.Plans(sql)
			require.NoError(t, err)
			require.Len(t, plans, 1, "a number is a parameter with its sign")
		}
		ask("alter table t rename column b to d")
		_, err = s.Run(t.Context(), "select b from t where c = 1.5 and b like 'z%'")
		require.ErrorContains(t, err, `column "b" does not exist`, "a plan is one for the tables that it was made for")
	})
}

// Sessions that see the same schema share plans, also while others still see the one before a change.
func TestPlansWhileTablesChange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 2, 1)
		const sql = "select count(*) from t where id = 1"
		s, late := w.Engines[1].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		defer late.Close(t.Context())
		play(t, w.Engines[0].Session(), []step{{"create table t (id int primary key)", nil}})
		play(t, late, []step{{"begin", nil}, {sql, []string{"0"}}})
		before, _ := w.Engines[1].CachedSchemas()
		play(t, w.Engines[0].Session(), []step{{"alter table t add column n int", nil}})
		var work sync.WaitGroup
		for range 16 {
			work.Go(func() {
				s := w.Engines[1].Session()
				defer s.Close(t.Context())
				_, err := s.Run(t.Context(), sql)
				assert.NoError(t, err)
			})
		}
		work.Wait()
		latest, past := w.Engines[1].CachedSchemas()
		require.NotSame(t, before, latest)
		require.Same(t, before, past)
		play(t, late, []step{{sql, []string{"0"}}, {"commit", nil}})
		plans, err := s.Plans(sql)
		require.NoError(t, err)
		require.Len(t, plans, 2)
	})
}

// A statement has separate plans for rare and for common values, and only a few in all.
func TestPlansBySelectivity(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 4)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		var large, small []string
		for i := range 2000 {
			state := "open"
			if i%500 == 0 {
				state = "stuck"
			}
			large = append(large, fmt.Sprintf("(%d, %d, '%s')", i, i%300, state))
		}
		for i := range 300 {
			small = append(small, fmt.Sprintf("(%d, 'n%d')", i, i))
		}
		play(t, s, []step{
			{"create table job (id int primary key, owner int, state text)", nil},
			{"create table person (number int primary key, name text)", nil},
			{"insert into job values " + strings.Join(large, ", "), nil},
			{"insert into person values " + strings.Join(small, ", "), nil},
			{"analyze", nil},
		})
		require.NotNil(t, w.Engines[0].Statistics(t.Context(), "job"))
		const sql = "select count(*), min(name) from job join person on owner = number where state = '%s'"
		for _, c := range []struct {
			state, want string
			plans       int
		}{{"open", "1996|n0", 1}, {"stuck", "4|n0", 2}, {"open", "1996|n0", 2}, {"stuck", "4|n0", 2}} {
			play(t, s, []step{{fmt.Sprintf(sql, c.state), []string{c.want}}})
			plans, err := s.Plans(fmt.Sprintf(sql, c.state))
			require.NoError(t, err)
			require.Len(t, plans, c.plans, c.state)
		}
		plans, err := s.Plans(fmt.Sprintf(sql, "open"))
		require.NoError(t, err)
		require.NotEqual(t, plans[0], plans[1])
		for i := range 40 {
			play(t, s, []step{{fmt.Sprintf("select count(*) from job where id < %d and owner < %d", 1<<(i%11), 1<<(i%7)), nil}})
		}
		plans, err = s.Plans("select count(*) from job where id < 1 and owner < 1")
		require.NoError(t, err)
		require.LessOrEqual(t, len(plans), 8)
	})
}

// A cached statement that reads no table needs no transaction.
func TestTablelessStatementNeedsNoTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		play(t, s, []step{{"create table t (a int)", nil}, {"select 1 + 1", []string{"2"}}, {"select (select count(*) from t)", []string{"0"}}})
		require.True(t, s.IsTableless("select 1 + 2"))
		require.False(t, s.IsTableless("select (select count(*) from t)"))
		play(t, s, []step{{"select 't'::regclass", []string{"t"}}})
		require.False(t, s.IsTableless("select 't'::regclass"), "another session can drop it")
		play(t, s, []step{{"select 1 + 2", []string{"3"}}, {"select 1 + 'x'", []string{"!22P02"}}, {"select 1 + 0", []string{"1"}}})
	})
}

// A constant that decides whether a partial index can be used does not share the plan of others, and other constants still
// share one.
func TestPlansForConstantsOfIndexes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).Engines[0].Session()
		play(t, s, []step{{"create table t (id int primary key, a int, b text)", nil}, {"create index t_open on t (a) where b = 'open'", nil}})
		const open = "select id from t where a = 1 and b = 'open'"
		for range 2 {
			for _, sql := range []string{"select id from t where a = 2 and b = 'closed'", open, "select id from t where a = 3 and b = 'late'", "select id from t where a = 4 and b = 'open'"} {
				ids := sqltest.FirstColumn(t, s, sql)
				require.Empty(t, ids)
			}
		}
		plans, err := s.Plans(open)
		require.NoError(t, err)
		require.Len(t, plans, 2)
		require.Contains(t, plans[0], "index t_open")
		require.NotContains(t, plans[1], "index t_open")
	})
}

// The parts of a statement whose WITH changes rows keep their plans, one for each number of rows. Those of another run must not show.
func TestChangingWithQueriesKeepTheirPlans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not in parallel: the counter is that of the process
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, "create type mood as enum ('ok', 'sad')",
			`create table a (id int primary key, owner int, v int, name varchar(5), price numeric(6, 2), u uuid, at timestamptz, j jsonb, tags text[], m mood)`,
			`insert into a select g, g % 10, 0, 'n' || g, g / 4.0, md5(g::text)::uuid, '2026-01-01 00:00Z', '{"a": 1}', '{x}', 'ok' from generate_series(1, 400) g`,
			"create table owner (id int primary key, total int)", "insert into owner select g, 0 from generate_series(0, 9) g",
			"create table log (id int, note text)", "analyze")
		round := func(id int) (misses int64) {
			before := stats.PlanCacheMisses.Load()
			for n := range 3 {
				ids, count := fmt.Sprintf("id between %d and %d", id, id+n-1), fmt.Sprint(n)
				play(t, s, []step{
					{"with d as (update a set v = v + 1 where " + ids + " returning *) select count(*) from d where name = 'n' || id and price = id / 4.0 and m = 'ok'", []string{count}},
					{"with d as (update a set v = v + 1 where " + ids + " returning owner), o as (update owner set total = total + 1 from d where id = d.owner returning id), " +
						fmt.Sprintf("l as (insert into log select id, 'r%d' from o) select count(*) from d", id), []string{count}},
					{fmt.Sprintf("with d as (delete from log where note = 'r%d' returning id) select count(*) from d", id), []string{count}},
					{"with j as (update a set v = 0 where id in (select id from a where " + ids + " for update skip locked) returning v) select count(*) from j where v = 0", []string{count}},
				})
			}
			return stats.PlanCacheMisses.Load() - before
		}
		require.Positive(t, round(100))
		require.Zero(t, round(110)+round(120))
		play(t, s, []step{
			{"select sum(total), sum(v) from owner, (select sum(v) v from a) a", []string{"9|0"}},
			{"with d as (update a set v = v + 1 where id between 1 and 400 returning *) select count(*) from d where name = 'n' || id and price = id / 4.0 and m = 'ok'", []string{"400"}},
			{SQL: "alter table a drop column m"},
			{"with d as (update a set v = v + 1 where id between 1 and 1 returning *) select count(*) from d where name = 'n' || id and price = id / 4.0 and m = 'ok'", []string{"!42703"}},
		})
	})
}
