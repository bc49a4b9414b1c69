package query_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/stats"
)

// The parts of a statement with locking subqueries are planned once, whatever its constants and their rows are.
func TestLockingSubqueryIsPlannedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not in parallel: the counter is that of the process
		s := boot(t, 1, 4).Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table jobs (id int primary key, worker text, note char(3) default 'a') with (autovacuum_enabled = off)")
		run(t, s, "insert into jobs select generate_series(1, 20)")
		run(t, s, `create function take(name text, after int) returns int language plpgsql as $$ declare n int; begin
			update jobs set worker = name where id = (select id from jobs where worker is null and id > after order by id limit 1 for update) returning id into n;
			return n; end $$`)
		const free = "(select id from jobs where worker is null and id > %d order by id limit %d for update skip locked)"
		round := func(i int) {
			text := func(offset int) string { return fmt.Sprint(4*i + offset) }
			play(t, s, []step{
				{fmt.Sprintf("update jobs set worker = 'w%d' where id = "+free+" returning id, worker", i, i, 1), []string{text(1) + "|w" + fmt.Sprint(i)}},
				{fmt.Sprintf("with f as "+free+" delete from jobs using f where jobs.id = f.id returning f.id", i, 2), []string{text(2), text(3)}},
				{fmt.Sprintf("update jobs set worker = 'x' where id in "+free+" or id in "+free+" returning id", 100+i, 1, i, 1), []string{text(4)}},
				{fmt.Sprintf("select take('p', %d)", 12+i), []string{fmt.Sprint(13 + i)}},
			})
		}
		round(0)
		before := stats.PlanCacheMisses.Load()
		round(1)
		round(2)
		require.Equal(t, before, stats.PlanCacheMisses.Load())
		for range 2 {
			play(t, s, []step{
				{"select count(*) from " + fmt.Sprintf(free, 18, 5) + " f", []string{"2"}},
				{"select count(*) from " + fmt.Sprintf(free, 19, 5) + " f", []string{"1"}},
				{"select note || '.' from (select note from jobs where id = 1 for update) j", []string{"a."}},
			})
		}
	})
}

// The plans of the parts count against the memory of the plan cache, although their statements are few and short.
func TestPlansOfPartsFillTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not in parallel: the counter is that of the process
		s := boot(t, 1, 4).Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table jobs (id int primary key, a int, b int, c int) with (autovacuum_enabled = off)")
		run(t, s, "insert into jobs select generate_series(1, 64)")
		const other = "select a from jobs where id = 1"
		run(t, s, other)
		for i := range 16 * 32 {
			run(t, s, fmt.Sprintf("select count(*) as n%d from (select * from jobs where id <= %d for update) j", i/32, 33+i%32))
		}
		before := stats.PlanCacheMisses.Load()
		run(t, s, other)
		require.Greater(t, stats.PlanCacheMisses.Load(), before, "the cache was cleared")
	})
}
