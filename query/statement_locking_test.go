package query_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/value"
)

// An UPDATE in a block uses the latest committed version of a row, as long as everything else that the
// block has read is unchanged.
func TestRowsThatAreChangedAreLocked(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table hot (id int primary key, n int)", nil}, {"insert into hot values (1, 0), (2, 0)", nil},
			{"begin isolation level repeatable read", nil}, {"select n from hot where id = 2", []string{"0"}},
		})
		play(t, other, []step{{"update hot set n = n + 1 where id = 1", nil}})
		play(t, s, []step{{"update hot set n = n + 10 where id = 1", nil}, {"select n from hot where id = 1", []string{"11"}}, {"commit", nil}})
		play(t, other, []step{{"select n from hot where id = 1", []string{"11"}}})
	})
}

// SELECT ... FOR UPDATE locks rows exclusively until the block ends, whichever way they were found.
// Waiting transactions then continue with the new version.
func TestSelectForUpdate(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		s, other, third := w.Engines[0].Session(), w.Engines[1].Session(), w.Engines[2].Session()
		defer other.Close(t.Context())
		defer third.Close(t.Context())
		play(t, s, []step{{"create table hot (id int primary key, n int, note char(3))", nil}, {"insert into hot select i, 0, 'x' from generate_series(1, 20) i", nil}})
		total := 0
		for _, q := range []string{"id = 1 for update", "id in (1, 2) order by id for no key update", "note = 'x' and id < 3 order by id for update of hot"} {
			sql := "select n from hot where " + q
			now := rows(run(t, other, sql))
			play(t, s, []step{{"begin", nil}, {sql, now}, {"savepoint a", nil}, {"rollback to a", nil}})
			play(t, third, []step{
				{"begin", nil}, {"select n from hot where id = 1 for share nowait", []string{"!55P03"}}, {"rollback", nil},
				{"begin", nil}, {"select n from hot where n >= 0 for update nowait", []string{"!55P03"}}, {"rollback", nil},
				{"select count(*) from hot where id = 1", []string{"1"}}, {sql + " nowait", []string{"!55P03"}},
			})
			play(t, other, []step{{"begin", nil}})
			waits := sqltest.Later(t, other, sql)
			sqltest.RequireWaits(t, waits)
			play(t, s, []step{{"update hot set n = n + 1 where id < 3", nil}, {"commit", nil}})
			total++
			for i := range now {
				now[i] = string(rune('0' + 2*total - 1))
			}
			require.Equal(t, now, <-waits, sql)
			play(t, other, []step{{"update hot set n = n + 1 where id < 3", nil}, {"commit", nil}})
		}
		play(t, third, []step{
			{"select sum(n) from hot", []string{"12"}}, // nothing was lost
			{"begin read only", nil}, {"select n from hot for update", []string{"!25006"}}, {"rollback", nil},
		})
	})
}

// FOR SHARE blocks writers, but not other readers FOR SHARE.
func TestSelectForShare(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer other.Close(t.Context())
		play(t, s, []step{{"create table hot (id int primary key, n int)", nil}, {"insert into hot values (1, 0), (2, 0)", nil}})
		share := "select n from hot order by id for share nowait"
		play(t, s, []step{{"begin", nil}, {share, []string{"0", "0"}}})
		play(t, other, []step{{"begin", nil}, {share, []string{"0", "0"}},
			{"select n from hot where id = 1 and n = 9 for update nowait", []string{}}, {"select n from hot where id = 1 for update nowait", []string{"!55P03"}}, {"rollback", nil},
		})
		writes := sqltest.Later(t, other, "update hot set n = 1 where id = 1")
		sqltest.RequireWaits(t, writes)
		play(t, s, []step{{"select n from hot where id = 1", []string{"0"}}, {"commit", nil}})
		require.Empty(t, <-writes)
		play(t, s, []step{{"select n from hot where id = 1", []string{"1"}}})
	})
}

// In a deadlock of two transactions, one gets an error, and the other continues.
func TestSelectForUpdateDeadlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		play(t, s, []step{
			{"create table hot (id int primary key, n int)", nil}, {"insert into hot values (1, 0), (2, 0)", nil},
			{"begin", nil}, {"select n from hot where id = 1 for update", []string{"0"}},
		})
		play(t, other, []step{{"begin", nil}, {"select n from hot where id = 2 for update", []string{"0"}}})
		waits := sqltest.Later(t, other, "select n from hot where id = 1 for update")
		mine := <-sqltest.Later(t, s, "select n from hot where id = 2 for update")
		if mine[0] == "!40P01" {
			play(t, s, []step{{"rollback", nil}})
			require.Equal(t, []string{"0"}, <-waits)
			return
		}
		require.Equal(t, []string{"0"}, mine)
		require.Equal(t, []string{"!40P01"}, <-waits)
	})
}

// With SKIP LOCKED, workers take different jobs from a queue without waiting for each other or
// conflicting at the commit, and each job is done once.
func TestSkipLocked(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		s, other, third := w.Engines[0].Session(), w.Engines[1].Session(), w.Engines[2].Session()
		defer third.Close(t.Context())
		play(t, s, []step{{"create table jobs (id int primary key, state text)", nil}, {"insert into jobs select i, 'new' from generate_series(1, 40) i", nil}})
		next := "select id from jobs where state = 'new' order by id limit 2 for update skip locked"
		for _, worker := range []struct {
			s    *query.Session
			gets []string
		}{{s, []string{"1", "2"}}, {other, []string{"3", "4"}}} {
			play(t, worker.s, []step{{"begin", nil}, {next, worker.gets}})
		}
		play(t, third, []step{
			{next, []string{"5", "6"}}, // by itself it keeps no locks
			{"begin", nil},
			{"select id from jobs where state = 'new' order by id limit 2 offset 1 for update skip locked", []string{"6", "7"}},
			{"select id from jobs where id < 9 order by id for update skip locked", []string{"5", "6", "7", "8"}},
			{"select id from jobs limit 0 for update skip locked", nil}, {"rollback", nil},
			{"begin", nil}, {"select id from jobs limit -1 for update skip locked", []string{"!2201W"}}, {"rollback", nil},
		})
		play(t, s, []step{{"update jobs set state = 'done' where id in (1, 2)", nil}, {next, []string{"5", "6"}}, {"commit", nil}})
		play(t, other, []step{{"update jobs set state = 'done' where id in (3, 4)", nil}, {"commit", nil}})
		play(t, third, []step{{"select id from jobs where state = 'done' order by id", []string{"1", "2", "3", "4"}}, {"begin", nil}, {next, []string{"5", "6"}}, {"rollback", nil}})
	})
}

// Subqueries lock their rows as well: statements that take the next job from a queue in a subquery do
// not conflict.
func TestLockingSubqueries(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 2, 4)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		play(t, s, []step{{"create table jobs (id int primary key, state text)", nil}, {"insert into jobs select i, 'new' from generate_series(1, 12) i", nil}})
		play(t, other, []step{{"begin", nil}, {"select id from jobs where id = 1 for update", []string{"1"}}})
		play(t, s, []step{
			{"delete from jobs where id = (select id from jobs order by id limit 1 for update skip locked) returning id", []string{"2"}},
			{"with next (n) as (select id from jobs order by id limit 1 for update skip locked) update jobs set state = 'run' from next where id = n returning id, state", []string{"3|run"}},
			{"insert into jobs select id + 100, state from jobs where id < 4 for update skip locked returning id", []string{"103"}},
			{"update jobs set state = 'x' where id in (select id from jobs where id = 1 for update nowait)", []string{"!55P03"}},
			{"update jobs set state = 'x' where id in (select id from jobs where id = 99 for update) returning id", []string{}},
			{"select state from (select * from jobs where id = 1 for update nowait) x", []string{"!55P03"}},
			{"select (select state from jobs j where j.id = k.id for update) from jobs k where id = 4", []string{"new"}},
			{"select (select state from jobs j where j.id = k.id for update nowait) from jobs k", []string{"!55P03"}},
			{"begin read only", nil}, {"select state from (select * from jobs where id = 5 for update) x", []string{"!25006"}}, {"rollback", nil},
			{"set default_transaction_read_only = on", nil}, {"select state from (select * from jobs where id = 5 for update) x", []string{"!25006"}}, {"reset default_transaction_read_only", nil},
			{"begin", nil},
			{"with k as (select 5 as n), l as (select id, state from jobs join k on id = n for share of jobs) select l.state from l, (select id from jobs where id = 6 for update) x where l.id = 5", []string{"new"}},
			{"explain select 1 from (select 1 from jobs where id = 7 for update) x", nil},
			{"explain analyze select 1 from (select 1 from jobs where id = 8 for update) x", nil},
		})
		play(t, other, []step{{"rollback", nil}, {"begin", nil}, {"select id from jobs where id between 5 and 8 order by id for update skip locked", []string{"7"}}, {"rollback", nil}})
		play(t, s, []step{{"rollback", nil}})

		p, err := s.Prepare(t.Context(), "update jobs set state = $1 where id = (select id from jobs where id > $2 order by id limit 1 for update) returning id, state", nil)
		require.NoError(t, err)
		for _, state := range []string{"a", "b"} {
			r, err := s.RunPrepared(t.Context(), p, []value.Value{value.NewText(state), value.NewInt(value.Int4, 8)})
			require.NoError(t, err)
			require.Equal(t, []string{"9|" + state}, rows(r))
		}
	})
}

// A locking subquery has the same column types and result as without a lock.
func TestLockingSubqueryTypes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 2, 4)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table jobs (id int primary key, v varchar(5), c char(3), n numeric(6, 2))", nil}, {"insert into jobs values (1, 'a', 'b', 1.5), (2, 'a', 'b', 2)", nil},
			{"create table archive (id int primary key, at timestamp, c char(3))", nil},
			{"insert into archive (id, at) select id, null from jobs where id = 1 for update returning id, at is null", []string{"1|t"}},
			{"insert into archive select id, '2001-02-03', c from jobs where id = 2 for update returning *", []string{"2|2001-02-03 00:00:00|b  "}},
			{"insert into archive select id, 'soon' from jobs for update", []string{"!22007"}},
			{"begin", nil},
			{"select count(*) from jobs where id in (select i from jobs j, generate_series(1, 1100) i, generate_series(1, 100) where j.id = 1 for update of j)", []string{"2"}},
		})
		sql := "select v, c, n, c = 'b' from (select * from jobs where id = $1 for update) x"
		p, err := s.Prepare(t.Context(), sql, nil)
		require.NoError(t, err)
		one := value.NewInt(value.Int4, 1)
		r, err := s.RunPrepared(t.Context(), p, []value.Value{one})
		require.NoError(t, err)
		require.Equal(t, []string{"a|b  |1.50|t"}, rows(r))
		r, err = s.Run(t.Context(), sql, one)
		require.NoError(t, err)
		require.Equal(t, []string{"a|b  |1.50|t"}, rows(r))
	})
}

// A parameter without a value is an error. It is not mistaken for a lifted constant.
func TestMissingParameter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table hot (id int primary key, n int)", nil}, {"insert into hot values (7, 0)", nil},
			{"update hot set n = $1 where id = 7", []string{"!42P02"}}, {"select n from hot", []string{"0"}},
		})
	})
}
