package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/testdata/reads"
)

// createItems creates a table of n rows with several indexes, and one of 300 rows that it refers to.
func createItems(t *testing.T, s *query.Session, n int) {
	t.Helper()
	for _, sql := range []string{
		"create table items (k int primary key, v int, u int unique, price numeric, kind int, note text)",
		"create table kinds (id int primary key, name text)",
		"create index on items (v)",
		"create index on items (price, kind)",
		fmt.Sprintf("insert into items select g, g %% 97, case when g %% 3 > 0 then -g end, (g * 7 %% 1000) / 10.0, g %% 300, 'n' || g from generate_series(1, %d) g", n),
		"insert into kinds select g, 'kind ' || g from generate_series(0, 299) g",
	} {
		run(t, s, sql)
	}
}

// A cursor returns the rows of its query at DECLARE, in whatever parts they are fetched and whatever its transaction does in between.
func TestCursorAgreesWithQuery(t *testing.T) {
	sorted := []string{
		"select * from items order by k",
		"select k, note || '!' from items order by k desc",
		"select k from items where k > 100 and k <= 2500 and v % 2 = 0 order by k desc",
		"select v, k from items order by v, k",
		"select note from items order by v desc, k desc",
		"select note from items order by v desc, k",
		"select u from items order by u",
		"select u from items order by u desc",
		"select k from items where v in (3, 5, 8, 13, 21, 34, 55, 60, 61, 62, 89) order by v, k",
		"select price, note from items order by price, kind, k",
		"select k, name from items join kinds on id = kind where id <> 7 order by k",
		"select k, (select name from kinds where id = kind) from items order by k offset 10 limit 2000",
		"select a.k, b.note from items a left join items b on b.u = -a.k order by a.k",
		"select k from items where k > (select min(id) + 5 from kinds) order by k",
		"select v, count(*) from items group by v order by v",
		"select * from pairs order by a, b",
		"select * from pairs where a = 1 order by b desc",
		"select * from pairs order by a desc, c",
	}
	unsorted := []string{
		"select note from items", "select 1 from items", "select u from items where u is null", "select note from items where v < 30",
		"select k, name from items, kinds where id = kind", "select k from items union all select id from kinds",
		"select k, generate_series(1, 2) from items where exists (select from kinds where id = v * 5)",
	}
	between := []string{
		"select count(*) from items", "update items set v = v + 1, note = 'new' where k % 50 = 0", "delete from items where k % 70 = 1",
		"insert into items select max(k) + 1, 5 from items", "update kinds set name = 'new' where id < 20", "delete from pairs where c % 9 = 0",
		"savepoint a",
	}
	for _, nodes := range []int{3, 1}[:slowtest.Rounds(1, 2)] {
		t.Run(fmt.Sprintf("nodes=%d", nodes), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				e := boot(t, nodes, 4).Engines[0]
				s := e.Session()
				defer s.Close(t.Context())
				createItems(t, s, 3000)
				run(t, s, "create table pairs (a int, b text, c int, primary key (a, b)) shard by range")
				run(t, s, "insert into pairs select g % 3, 'b' || g, -g from generate_series(1, 2000) g")
				for round := range 2 {
					for i, sql := range append(sorted, unsorted...) {
						if !slowtest.IsSampled(harness.Seed(), 2, round, i) {
							continue
						}
						random := rand.New(rand.NewPCG(uint64(2*i+round), uint64(nodes)))
						run(t, s, "begin isolation level "+[]string{"serializable", "read committed"}[random.IntN(2)])
						if random.IntN(3) == 0 {
							run(t, s, between[1])
						}
						want, got := rows(run(t, s, sql)), []string{}
						run(t, s, "declare c cursor for "+sql)
						for {
							part := rows(run(t, s, fmt.Sprintf("fetch %d c", 1+random.IntN(1<<random.IntN(12)))))
							if got = append(got, part...); len(part) == 0 {
								break
							}
							if random.IntN(4) == 0 {
								run(t, s, between[random.IntN(len(between))])
							}
						}
						if i >= len(sorted) {
							requireSameRows(t, want, got, sql)
						} else {
							require.Equal(t, want, got, sql)
						}
						run(t, s, "rollback")
					}
					if round == 0 {
						run(t, s, "analyze")
					}
				}
				require.Zero(t, e.SuspendedBytes())
				require.Zero(t, e.Memory().Used())
			})
		})
	}
}

func requireSameRows(t *testing.T, want, got []string, sql string) {
	t.Helper()
	slices.Sort(want)
	slices.Sort(got)
	require.Equal(t, want, got, sql)
}

// The keys that a cursor or a loop reads grow with the rows that it fetches, and not with its table.
func TestCursorReadsInProportion(t *testing.T) {
	synctest.Test(t, testCursorReadsInProportion) // not in parallel: the counters are those of the process
}

func testCursorReadsInProportion(t *testing.T) {
	s := boot(t, 1, 4).Engines[0].Session()
	defer s.Close(t.Context())
	createItems(t, s, 40_000)
	run(t, s, "analyze")
	run(t, s, "create function twice(x int) returns int language plpgsql as $$ begin return 2 * x; end $$")
	requireKeys := func(most int64, statements ...string) {
		t.Helper()
		keys := func() int64 { return reads.Total().Keys + stats.MirrorRows.Load() }
		run(t, s, "begin")
		before := keys()
		for _, sql := range statements {
			run(t, s, sql)
		}
		require.Less(t, keys()-before, most, statements)
		run(t, s, "rollback")
	}
	for _, sql := range []string{
		"select * from items", "select * from items order by k", "select * from items order by k desc", "select k from items order by v, k",
		"select twice(k) from items order by k", "select k from items where twice(k) > 0 order by k",
		"select k, name from items join kinds on id = kind order by k",
	} {
		declare := "declare c cursor with hold for " + sql
		requireKeys(2500, declare, "fetch 10 c", "select * from items where k = 1", "update items set note = '' where k = 2", "set timezone = 'UTC'", "fetch 10 c")
		requireKeys(25_000, declare, "fetch 2100 c", "fetch 100 c")
		requireKeys(2500, "do $$ declare r record; begin for r in "+sql+" loop update kinds set name = '' where id = 1; exit; end loop; end $$")
		requireKeys(2500, "do $$ declare r record; begin for r in execute '"+sql+"' loop exit; end loop; end $$")
		requireKeys(2500, "do $$ declare r record; c cursor for "+sql+"; begin open c; fetch c into r; fetch c into r; end $$")
	}
}

// A cursor goes on when its shard is split between two pages, and when its joins change to the plan for large chunks.
func TestCursorAcrossSplits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table t (k int primary key, v int) shard by range")
		run(t, s, "insert into t select g, g % 300 from generate_series(1, 25000) g")
		run(t, s, "create table names as select g id, 'n' || g as name from generate_series(1, 299) g")
		run(t, s, "analyze")
		for i, sql := range []string{"select k from t order by k", "select k from t order by k desc", "select k, name from t join names on id = v order by k"} {
			want := rows(run(t, s, sql))
			play(t, s, []step{{"begin", nil}, {"declare c cursor for " + sql, nil}, {"fetch 70 c", want[:70]}})
			schema, _ := w.Engines[0].CachedSchemas()
			for _, k := range []int{200 + i, 24800 - i} {
				_, err := w.Node(1).Split(t.Context(), schema.Table("t").RowKey([]value.Value{value.NewInt(value.Int4, int64(k)), {}}))
				require.NoError(t, err)
			}
			rest := run(t, s, "fetch all c")
			require.NoError(t, rest.ReadAll())
			require.Equal(t, want[70:], rows(rest), sql)
			run(t, s, "commit")
		}
	})
}

// Cursors beyond the node's memory for suspended queries compute all their rows instead of failing.
func TestCursorCompletesWithoutMemory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		e, err := query.New(w.Node(1), w.Clients[0], query.Options{MemoryBytes: 1 << 20, TempDir: t.TempDir()})
		require.NoError(t, err)
		s := e.Session()
		defer s.Close(t.Context())
		run(t, s, "begin")
		for i := range 50 {
			run(t, s, fmt.Sprintf("declare c%d cursor for select -g from generate_series(1, 2000) g", i))
			play(t, s, []step{{fmt.Sprintf("fetch c%d", i), []string{"-1"}}})
			require.LessOrEqual(t, e.SuspendedBytes(), int64(8<<20))
		}
		play(t, s, []step{{"fetch last c0", []string{"-2000"}}, {"fetch last c49", []string{"-2000"}}})
	})
}

// Functions run, and errors occur, at the FETCH that reaches their row. The answers are PostgreSQL's.
func TestCursorComputesRowWhenFetched(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 4).Engines[0].Session()
		defer s.Close(t.Context())
		createItems(t, s, 1000)
		play(t, s, []step{
			{"create sequence n", nil}, {"create table log (k int)", nil},
			{"create function note(x int) returns int language plpgsql as $$ begin insert into log values (x); return x; end $$", nil},
			{"begin", nil}, {"declare c scroll cursor for select k, nextval('n') from items order by k", nil}, {"select nextval('n')", []string{"1"}},
			{"fetch 2 c", []string{"1|2", "2|3"}}, {"select nextval('n')", []string{"4"}}, {"fetch c", []string{"3|5"}}, {"fetch prior c", []string{"2|3"}},
			{"declare d cursor for select note(k) from items order by k", nil}, {"fetch 3 d", []string{"1", "2", "3"}},
			{"alter table kinds add column more int", nil}, {"delete from items where k = 4", nil},
			{"select count(*) from log", []string{"3"}}, {"fetch d", []string{"4"}}, {"select count(*) from log", []string{"4"}},
			{"declare e cursor for select 6 / (3 - k) from items order by k", nil}, {"fetch 2 e", []string{"3", "6"}},
			{"savepoint a", nil}, {"fetch e", []string{"!22012"}}, {"rollback to a", nil}, {"fetch d", []string{"5"}}, {"fetch e", []string{"!55000"}},
			{"rollback", nil},
			{"begin", nil}, {"declare h cursor with hold for select note(k) from items order by k", nil}, {"fetch h", []string{"1"}},
			{"select count(*) from log", []string{"1"}}, {"commit", nil}, {"select count(*) from log", []string{"1000"}}, {"fetch h", []string{"2"}},
			{"begin", nil}, {"declare bad cursor with hold for select 1 / (500 - k) from items", nil}, {"commit", []string{"!22012"}},
			{"truncate log", nil},
			{"create function first_of_loop() returns bigint language plpgsql as $$ declare r record; begin " +
				"for r in select note(k) from items order by k loop exit; end loop; return (select count(*) from log); end $$", nil},
			{"select first_of_loop()", []string{"10"}},
			{"do $$ declare r record; begin for r in select note(k) from items order by k loop exit; end loop; end $$", nil},
			{"select count(*) from log", []string{"11"}},
			{"do $$ declare x int; c cursor for select note(k) from items order by k; begin open c; fetch c into x; fetch c into x; end $$", nil},
			{"select count(*) from log", []string{"13"}},
			// This query reads between the calls of a function that writes, so it is completed before another statement writes.
			{"begin", nil}, {"declare w cursor for select note(k), (select count(*) from log where log.k < items.k) from items order by k", nil},
			{"fetch w", []string{"1|0"}}, {"select count(*) from log", []string{"14"}}, {"delete from log", nil}, {"fetch w", []string{"2|3"}}, {"rollback", nil},
		})
	})
}

// At READ COMMITTED a cursor keeps the snapshot of its DECLARE, while the statements between its fetches take new ones.
func TestCursorKeepsSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		createItems(t, s, 2000)
		play(t, s, []step{{"begin isolation level read committed", nil}, {"declare c cursor for select note from items order by k", nil}, {"fetch c", []string{"n1"}}})
		run(t, other, "update items set note = 'new'")
		play(t, s, []step{
			{"select note from items where k = 1500", []string{"new"}}, {"fetch absolute 1500 c", []string{"n1500"}},
			{"update items set note = note || 'er' where k = 2000 returning note", []string{"newer"}}, {"fetch last c", []string{"n2000"}}, {"commit", nil},
		})
	})
}

// Cursors and loops outlast writes that exceed the transaction's buffer, and changes of their tables.
func TestCursorReadsAhead(t *testing.T) {
	slowtest.Mark(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 4)
		c, err := txn.NewClient(w.Node(1), w.Participants[0], txn.ClientOptions{Level: txn.Serializable, MaxBytes: 1 << 20})
		require.NoError(t, err)
		e, err := query.New(w.Node(1), c, query.Options{Buckets: 4})
		require.NoError(t, err)
		s := e.Session()
		defer s.Close(t.Context())
		createItems(t, s, 3000)
		run(t, s, "create function fill(x int) returns int language sql as $$ update items set note = repeat('x', 900) where k = 3001 - x returning x $$")
		for _, change := range []string{"update items set note = repeat('x', 900)", "alter table items drop column note", "truncate items", "drop table items cascade"} {
			play(t, s, []step{
				{"begin", nil}, {"declare c cursor for select note, 1 / (3000 - k) from items order by k", nil}, {"declare d cursor for select note from items order by k", nil},
				{"fetch c", []string{"n1|0"}}, {change, nil}, {"fetch absolute 2999 c", []string{"n2999|1"}}, {"fetch last d", []string{"n3000"}},
				{"fetch c", []string{"!22012"}}, {"rollback", nil},
			})
		}
		play(t, s, []step{
			{"begin", nil}, {"declare c cursor for select fill(k), note from items order by k", nil}, {"fetch last c", []string{"3000|n3000"}}, {"rollback", nil},
			{"do $$ declare r record; begin for r in select k, note from items order by k loop assert r.note = 'n' || r.k; perform fill(r.k); end loop; end $$", nil},
			{"select count(*) from items where length(note) = 900", []string{"3000"}},
		})
	})
}

// A function that makes a cursor read ahead does not lend its privileges to the functions of that cursor.
func TestReadAheadKeepsRole(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 2).Engines[0].Session()
		defer s.Close(t.Context())
		createItems(t, s, 1000)
		play(t, s, []step{
			{"create role guest", nil}, {"grant select on items to guest", nil},
			{"create function who(x int) returns text stable language plpgsql as $$ begin return current_user; end $$", nil},
			{"create function migrate() returns void security definer language plpgsql as $$ begin create table other (k int); end $$", nil},
			{"set role guest", nil}, {"begin", nil}, {"declare c cursor for select who(k) from items", nil}, {"select migrate()", nil},
			{"fetch last c", []string{"guest"}}, {"rollback", nil},
		})
	})
}

// Each FETCH has its own context and statement_timeout. A session that ends frees its suspended queries.
func TestFetchIsCanceledByItself(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 2).Engines[0]
		s := e.Session()
		createItems(t, s, 1000)
		play(t, s, []step{{"begin", nil}, {"set statement_timeout = '5s'", nil}, {"declare d cursor for select k from items order by k", nil}})
		ctx, cancel := context.WithCancel(t.Context())
		_, err := s.Run(ctx, "declare c cursor for select k, pg_sleep(1) from items order by k")
		require.NoError(t, err)
		cancel()
		play(t, s, []step{{"fetch 4 c", nil}, {"fetch 4 c", nil}, {"savepoint a", nil}})
		_, err = s.Run(t.Context(), "fetch 6 c")
		require.Equal(t, sqlstate.QueryCanceled, sqlstate.Of(err))
		require.ErrorContains(t, err, "statement timeout")
		play(t, s, []step{{"rollback to a", nil}, {"fetch d", []string{"1"}}})
		require.Positive(t, e.SuspendedBytes())
		require.Zero(t, e.Memory().Used())
		s.Close(t.Context())
		require.Zero(t, e.SuspendedBytes())
		require.Zero(t, e.Memory().Used())
	})
}

// Parse in a transaction block sees a table that another session has created since BEGIN, if the statement itself would.
func TestPrepareSeesNewTable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 2).Engines[0]
		s, other := e.Session(), e.Session()
		defer s.Close(t.Context())
		for i, before := range [][]string{{"begin isolation level read committed", "select count(*) from pg_class"}, {"begin"}} {
			for _, sql := range before {
				run(t, s, sql)
			}
			run(t, other, fmt.Sprintf("create table t%d (k int)", i))
			_, err := s.Prepare(t.Context(), fmt.Sprintf("select * from t%d", i), nil)
			require.NoError(t, err, before)
			run(t, s, "rollback")
		}
	})
}

// A role statement makes its transaction serializable, which must not move an open cursor to the latest snapshot.
func TestCursorOutlastsRoleStatement(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		run(t, s, "create table t (id int primary key, n int)")
		run(t, s, "insert into t select g, 0 from generate_series(1, 3000) g")
		run(t, s, "begin isolation level read committed")
		run(t, s, "declare c cursor for select n from t order by id")
		run(t, s, "fetch c")
		run(t, other, "update t set n = 1 where id = 2960")
		run(t, s, "select from t limit 1")
		run(t, s, "create role r")
		play(t, s, []step{{"fetch absolute 2960 c", []string{"0"}}})
	})
}
