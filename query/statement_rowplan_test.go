package query_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/base/stats"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// fewRowsSchema has each kind of key by which a statement finds few rows.
var fewRowsSchema = []step{
	{SQL: "create table owner (id int primary key, name text unique, score numeric(6,2), note varchar(8), born date)"},
	{SQL: "create table pet (owner int references owner on delete cascade, n smallint, kind text check (kind <> 'x'), friend int, primary key (owner, n))"},
	{SQL: "create index on pet (kind)"},
	{SQL: "insert into owner select i, 'o' || i, nullif(i % 7, 0) * 1.25, case when i % 3 > 0 then 'n' || i end, date '2020-01-01' + i from generate_series(1, 600) i"},
	{SQL: "insert into pet select i / 3 + 1, i % 3, 'k' || i % 150, nullif(i % 700, 5) from generate_series(0, 1500) i"},
	{SQL: "analyze"},
}

// fewRowsStatements have # in the place of a number. Queries come first.
var fewRowsStatements = []string{
	"select * from owner where id = #",
	"select name, score * 2, coalesce(note, name), born + 1 from owner where name = 'o#' and (score > 2 or note is null)",
	"select case when score > 5 then 'high' when score > 2 then note else 'low' end, not (score > 3 and note > 'n2') from owner where # = id",
	"select nullif(id % 2, 1), greatest(score, #), length(note)::bigint, name between 'o1' and 'o4' from owner where id = # + 1 order by 1 limit 1",
	"select 10 / (id - #) from owner where id = 3",
	"select 1 from owner where id = # and id = #",
	"select o.name, p.kind from owner o, pet p where o.id = # and p.owner = # and p.n = 1",
	"select o.name, p.kind from pet p join owner o on o.id = p.friend where p.owner = # and p.n = 2 and o.score > 2",
	"select p.friend, o.name, o.one from pet p left join (select *, 1 as one from owner where score > 3) o on o.id = p.friend where p.owner = # and p.n = 0",
	"select a + 1, upper(b) from (values (#, 'a'), (null, 'b'), (#, null)) v(a, b) where a > 100 or b = 'b'",
	"select sum(score), count(*) from owner where id between # and # + 40",
	"select id, name from owner where id >= # and id < # + 3",
	"select id, note from owner where id > # order by id desc limit 5",
	"select * from pet where owner = #",
	"select owner, n, friend from pet where kind = 'k#' order by owner desc, n limit 4",
	"select id, name from owner where id >= # order by id limit 5 offset # % 3",
	"select id, score from owner where name > 'o#' order by name limit 4",
	"select n, kind, friend from pet where owner = # order by n desc limit 2",
	"select owner, n, friend from pet where kind = 'k#' order by owner desc, n desc limit 3 offset 1",
	"select p.owner, p.n, o.name from pet p left join owner o on o.id = p.friend where p.kind = 'k#' order by p.owner, p.n limit 6",
	"select * from (select id, note from owner where id < # order by id limit 9) o where note is not null order by id desc limit 3",
	"select owner, n, friend from pet where kind = 'k#' and friend > 100 order by friend desc nulls last, owner, n limit 4 offset 1",
	"select p.n, o.name, o.score from pet p left join owner o on o.id = p.friend where p.owner = # order by o.score, p.n desc",
	"select * from (select owner, n, friend % 7 f from pet where kind = 'k#' order by 3, 1, 2 limit 5) p where f > 1 order by n desc, owner limit 2",
	"select n, 10 / (2 - n) from pet where owner = # and n < 2",
	"select distinct kind from pet where owner in (#, #, #)",
	"select p.n, o.name from pet p join owner o on o.id = p.friend where p.owner between # and # + 5",
	"select id, name from owner where id in (#, null, # + 9, 3) order by score nulls first, id limit 21",
	"select id from owner where name in ('o#', 'o#', 'none')",
	"select owner, count(*), max(kind), avg(friend), count(distinct friend % 2) from pet where owner between # and # + 4 group by owner having count(friend) > 1",
	"select count(*), sum(friend), min(kind) filter (where n > 0) from pet where owner = -#",
	"select o.id, (select count(*) from pet where owner = o.id), (select kind from pet where owner = o.id and n = 1) from owner o where id between # and # + 3",
	"select id from owner o where id between # and # + 6 and exists (select from pet where owner = o.id and friend % 5 = 0)",
	"select id from owner o where id between # and # + 6 and not exists (select from pet where owner = o.id and friend % 5 = 0)",
	"select id, id + 1 in (select friend from pet where owner = o.id) from owner o where id between # and # + 2",
	"select o.id, p.n, f.name from owner o left join pet p on p.owner = o.id and p.friend % 2 = 0 left join owner f on f.id = p.friend where o.id in (#, # + 2)",
	"select o.id, p.n from owner o, lateral (select n from pet where owner = o.id order by n desc limit 2) p where o.id in (#, # + 2)",
	"select name from owner where id = # union all select kind from pet where owner = #",
	"select count(*), sum(p.friend) from owner o join pet p on p.owner = o.id where o.id between # and # + 50 * (# % 12)",
	"update owner set score = coalesce(score, 0) + 1, note = left(name, 3) where id = # returning score, note",
	"update owner set name = 'o#' where name = 'o#'",
	"update pet set kind = 'k#', n = (n + 1) % 4 where owner = # and n = 1",
	"update pet set friend = # where kind = 'k#'",
	"insert into pet values (#, 3, 'k#', #) on conflict (owner, n) do update set friend = pet.friend + excluded.friend returning friend",
	"insert into owner (id, name) values (#, 'o#'), (# + 1000, null)",
	"delete from owner where id = # returning name",
}

// Statements that run one row at a time, or read their few rows in one step, return what the naive executor does. That includes
// the writes of their own transaction.
func TestFewRowsAgreeWithNaiveExecutor(t *testing.T) {
	slowtest.Mark(t)
	t.Logf("PHANTOM_SEED=%d repeats it", harness.Seed())
	for _, nodes := range []int{1, 3} {
		virtualtime.Run(t, fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			s := boot(t, nodes, 0).Engines[nodes-1].Session()
			defer s.Close(t.Context())
			play(t, s, fewRowsSchema)
			play(t, s, []step{{SQL: "set verify = on"}})
			rng := rand.New(rand.NewPCG(harness.Seed(), uint64(nodes)))
			for range slowtest.Rounds(1, 12) {
				play(t, s, []step{{SQL: "begin"}})
				for _, i := range rng.Perm(len(fewRowsStatements)) {
					sql, near := fewRowsStatements[i], rng.IntN(1+rng.IntN(640))
					for strings.Contains(sql, "#") {
						sql = strings.Replace(sql, "#", fmt.Sprint(near+rng.IntN(2)), 1)
					}
					play(t, s, []step{{SQL: "savepoint s"}})
					if _, err := s.Run(t.Context(), sql); err != nil {
						require.Contains(t, []string{"22", "23"}, string(sqlstate.Of(err))[:2], "%s: %v", sql, err)
						play(t, s, []step{{SQL: "rollback to s"}})
					}
				}
				play(t, s, []step{{SQL: "commit"}})
			}
		})
	}
}

// A range with few stored rows can have any number of rows that the transaction has written.
func TestShortRangeHasAllOwnRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{SQL: "create table item (list int, n int, tag int, primary key (list, n))"},
			{SQL: "create index on item (tag)"},
			{SQL: "create table copied (n int primary key)"},
			{SQL: "insert into item select 7, g, g from generate_series(61, 70) g"},
			{SQL: "insert into item select 8, g, g from generate_series(101, 900) g"},
			{SQL: "analyze"},
		})
		for sql, want := range map[string]int{
			"select n from item where list = 7":                                70,
			"select n from item where list = 7 and n + 0 = 66":                 1,
			"select n from item where list = 7 for update nowait":              70,
			"select n from item where list = 7 for update skip locked":         70,
			"select n from item where list = 7 order by n % 9 offset 40":       30,
			"select n from item where tag = 0":                                 45,
			"insert into copied select n from item where list = 7 returning n": 70,
		} {
			play(t, s, []step{
				{SQL: "begin isolation level read committed"},
				{SQL: "insert into item select 7, g, g from generate_series(1, 60) g"},
				{SQL: "update item set tag = 0 where list = 8 and n <= 145"},
			})
			if got := len(run(t, s, sql).Rows); got != want {
				t.Errorf("%s returns %d rows, expected %d", sql, got, want)
			}
			play(t, s, []step{
				{SQL: "merge into copied c using (select n from item where list = 7) i on c.n = -i.n when not matched then insert values (-i.n)"},
				{"select count(*) from copied where n < 0", []string{"70"}},
				{SQL: "rollback"},
			})
		}
	})
}

func TestRowPlanChecksLimitsOfEmptyRange(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{SQL: "create table pair (a int, b int, primary key (a, b))"},
			{"select b from pair where a = 9 order by b % 2 limit -1", []string{"!2201W"}},
			{"select b from pair where a = 9 order by b % 2 offset -1", []string{"!2201X"}},
			{"select b from pair where a = 9 order by b % 2 limit 1 / 0", []string{"!22012"}},
		})
	})
}

// A row whose large value a statement needs goes to the vectorized executor, before any volatile function is called.
func TestRowPlanMeetsLargeValue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{SQL: "create sequence calls"},
			{SQL: "create table doc (id int primary key, n int, body text)"},
			{SQL: "insert into doc values (1, 5, repeat('ab', 1000000))"},
			{"select n from doc where id = 1", []string{"5"}},
			{"select nextval('calls'), length(body) from doc where id = 1", []string{"1|2000000"}},
			{"update doc set n = nextval('calls') where id = 1 returning n", []string{"2"}},
			{"select n, right(body, 3) from doc where id = 1", []string{"2|bab"}},
		})
	})
}

// A commit conflicts with writes to the rows and ranges that its transaction has read by an index, and with no others in the table.
func TestCommitValidatesWhatWasRead(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 0)
		setup := w.Engines[0].Session()
		defer setup.Close(t.Context())
		play(t, setup, fewRowsSchema)
		for node, e := range w.Engines { // one reads directly, the others by fragments
			s := e.Session()
			defer s.Close(t.Context())
			for i, other := range []step{
				{SQL: "update pet set friend = friend + 1 where owner = 2 and n = 1"},
				{SQL: "insert into pet values (%d, 7, 'k77')"},
				{"update pet set friend = friend + 1 where owner = 3 and n = 1", []string{"!40001"}},
				{"insert into pet values (%d, 8, 'k7')", []string{"!40001"}},
			} {
				play(t, s, []step{{SQL: "analyze"}, {SQL: "begin"}, {SQL: "select sum(friend) from pet where kind = 'k7'"}})
				play(t, setup, []step{{SQL: strings.Replace(other.SQL, "%d", fmt.Sprint(1+node), 1)}})
				play(t, s, []step{{SQL: fmt.Sprintf("update owner set score = %d where id = 9", i)}, {"commit", other.Want}})
			}
		}
	})
}

// A page conflicts with writes up to its last row, and with no later ones. It goes on where a shard ends.
func TestPageValidatesItsRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 0)
		s, other := w.Engines[0].Session(), w.Engines[0].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		sqltest.RunEach(t, s, "create table t (id int primary key, n int)", "insert into t select 2 * g, 0 from generate_series(1, 2000) g", "analyze")
		for _, write := range []step{
			{SQL: "insert into t values (15, 0)"},
			{SQL: "update t set n = 1 where id = 8"},
			{"update t set n = 1 where id = 14", []string{"!40001"}},
			{"insert into t values (13, 0)", []string{"!40001"}},
		} {
			play(t, s, []step{{SQL: "begin isolation level serializable"}, {"select id from t where id > 9 order by id limit 3", []string{"10", "12", "14"}}})
			sqltest.RunEach(t, other, write.SQL)
			play(t, s, []step{{SQL: "update t set n = n + 1 where id = 1000"}, {"commit", write.Want}})
		}
		w.SplitAnywhere(t, rand.New(rand.NewPCG(1, 1)), 10)
		sqltest.RunEach(t, s, "set verify = on")
		for from := 0; from < 4000; from += 100 {
			sqltest.RunEach(t, s, fmt.Sprintf("select id from t where id > %d order by id limit 60", from))
		}
	})
}

// Once a row has had a conflict, a change of columns that a transaction has not used no longer aborts it. All other changes do.
func TestUnusedColumnsDoNotConflict(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 2)
		other := w.Engines[0].Session()
		defer other.Close(t.Context())
		play(t, other, []step{{SQL: "create table shop (id int primary key, tax numeric, sold int)"}, {SQL: "create table sale (id int primary key, n int)"},
			{SQL: "insert into sale select i, 0 from generate_series(1, 8) i"}})
		const tax, sell = "select tax from shop where id = 1", "update shop set sold = sold + 1 where id = 1"
		aborted := []string{"!40001"}
		for _, e := range w.Engines {
			s := e.Session()
			defer s.Close(t.Context())
			for _, write := range []string{"update sale set n = n + 1 where id = 1", "update sale set n = n + 1"} { // one shard, and two
				for i, c := range []struct {
					reads  []string
					change string
					want   []string
				}{
					{[]string{tax}, "update shop set tax = 2 where id = 1", aborted},
					{[]string{tax}, sell, nil},
					{[]string{tax}, "update shop set tax = 1.00 where id = 1", aborted},
					{[]string{tax}, "delete from shop where id = 1", aborted},
					{[]string{tax + " and sold = 0"}, sell, aborted},
					{[]string{tax, "select sold from shop where id = 1"}, sell, aborted},
					{[]string{"select sold from shop where id = 1", tax}, sell, aborted},
					{[]string{tax, "select sum(sold) from shop"}, sell, aborted},
					{[]string{tax, "select sum(sold) from shop where id in (1, 2)"}, sell, aborted},
				} {
					t.Log(write, i)
					play(t, other, []step{{SQL: "delete from shop"}, {SQL: "insert into shop values (1, 1.0, 0)"}})
					time.Sleep(time.Second) // until all nodes see it
					play(t, s, []step{{SQL: "begin"}})
					for _, sql := range c.reads {
						play(t, s, []step{{SQL: sql}})
					}
					play(t, other, []step{{SQL: c.change}})
					play(t, s, []step{{SQL: write}, {"commit", c.want}})
				}
			}
			// The read timestamp moves to that of the row to write.
			play(t, s, []step{{SQL: "begin"}, {SQL: tax}})
			play(t, other, []step{{SQL: sell}, {SQL: "update sale set n = 0 where id = 1"}})
			play(t, s, []step{{"update sale set n = n + 1 where id = 1 returning n", []string{"1"}}, {SQL: "commit"}})
		}
	})
}

// The consumer of a queue does not conflict with its producers, however short the queue is.
func TestFirstRowDoesNotConflictWithAppends(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 0)
		producer := w.Engines[0].Session()
		defer producer.Close(t.Context())
		play(t, producer, []step{{SQL: "create table q (topic int, n int, primary key (topic, n))"}, {SQL: "insert into q select 1, i from generate_series(1, 8) i"}})
		for node, e := range w.Engines {
			s := e.Session()
			defer s.Close(t.Context())
			for n, want := range map[int][]string{100 + node: nil, -node: {"!40001"}} {
				time.Sleep(time.Second) // until all nodes see the earlier commits
				play(t, s, []step{{SQL: "begin"}, {SQL: "delete from q where topic = 1 and n = (select min(n) from q where topic = 1)"}})
				play(t, producer, []step{{SQL: fmt.Sprintf("insert into q values (1, %d)", n)}})
				play(t, s, []step{{"commit", want}})
			}
		}
	})
}

// A short range of an integer key, which the row cache answers once it is warm, has the rows of the transaction's snapshot.
func TestShortRangesOfIntegerKeys(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 0).Engines[0]
		s, other := e.Session(), e.Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		play(t, s, []step{
			{SQL: "create table r (v int, id bigint primary key)"},
			{SQL: "insert into r select 1, i from generate_series(-300, 300) i where i % 10 <> 0"},
			{SQL: "insert into r values (1, 9223372036854775807), (1, -9223372036854775808)"},
		})
		sums := func(want map[string]string) {
			t.Helper()
			for where, sum := range want {
				for range 20 { // each run caches a few more keys
					play(t, s, []step{{SQL: "select sum(v), min(id), max(id) from r where " + where, Want: []string{sum}}})
				}
			}
		}
		sums(map[string]string{
			"id between -12 and 12":                                     "22|-12|12",
			"id > 251 and id < 259":                                     "7|252|258",
			"id > 1 and id >= 4 and id < 9 and id <= 6":                 "3|4|6",
			"id >= 295 and id <= 320":                                   "5|295|299",
			"id >= 9223372036854775800 and id <= 9223372036854775807":   "1|9223372036854775807|9223372036854775807",
			"id >= -9223372036854775808 and id <= -9223372036854775800": "1|-9223372036854775808|-9223372036854775808",
			"id >= -9223372036854775808 and id <= 9223372036854775807":  "542|-9223372036854775808|9223372036854775807",
		})
		play(t, s, []step{{SQL: "begin isolation level repeatable read"}})
		sums(map[string]string{"id between 1 and 12": "11|1|12"})
		play(t, other, []step{{SQL: "insert into r values (100, 10)"}, {SQL: "delete from r where id = 1"}})
		sums(map[string]string{"id between 1 and 12": "11|1|12"})
		play(t, s, []step{{SQL: "commit"}, {SQL: "begin"}, {SQL: "delete from r where id = 12"}, {SQL: "insert into r values (1000, 1)"}})
		sums(map[string]string{"id between 1 and 12": "1109|1|11"})
		play(t, other, []step{{SQL: "update r set v = 2 where id = 5"}})
		_, err := s.Run(t.Context(), "commit")
		require.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err))
	})
}

// The entries of a unique index also have one integer as their key, but are no rows.
func TestShortRangeOfUniqueIndex(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{SQL: "create table u (id int primary key, n int unique)"},
			{SQL: "insert into u select i, i + 100000 from generate_series(1, 10000) i"},
			{SQL: "analyze"},
		})
		for range 5 {
			play(t, s, []step{{SQL: "select id from u where n between 100005 and 100006 order by id", Want: []string{"5", "6"}}})
		}
	})
}

// A prepared statement that has run often still follows the settings that its plan depends on.
func TestPreparedFollowsSettings(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{SQL: "create table d (id int primary key, day date)"}, {SQL: "insert into d values (1, '2020-03-04')"}})
		p, err := s.Prepare(t.Context(), "select day::text from d where id = 1", nil)
		require.NoError(t, err)
		for _, c := range [][2]string{{"reset all", "2020-03-04"}, {"set datestyle = german", "04.03.2020"}, {"reset datestyle", "2020-03-04"}} {
			play(t, s, []step{{SQL: c[0]}})
			for range 4 {
				r, err := s.RunPrepared(t.Context(), p, nil)
				require.NoError(t, err)
				require.Equal(t, c[1], r.Rows[0][0].Text())
			}
		}
	})
}

// Drivers prepare every statement.
func TestPreparedExplainAnalyze(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table d (id int primary key)")
		for _, sql := range []string{"explain analyze insert into d values (1)", "explain analyze select * from d where id = 1", "explain (verify) select * from d"} {
			p, err := s.Prepare(t.Context(), sql, nil)
			require.NoError(t, err)
			r, err := s.RunPrepared(t.Context(), p, nil)
			require.NoError(t, err, sql)
			require.Equal(t, "QUERY PLAN", r.Columns[0].Name)
		}
	})
}

// A prepared statement keeps its entry of the plan cache. When that is dropped, it plans once and keeps the new one.
func TestPreparedOutlivesItsPlans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not in parallel: the counter is that of the process
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		run(t, s, "create table d as select 0 as n")
		p, err := s.Prepare(t.Context(), "select n from d", nil)
		require.NoError(t, err)
		for n := range int64(4) {
			misses := stats.PlanCacheMisses.Load()
			for range 5 {
				r, err := s.RunPrepared(t.Context(), p, nil)
				require.NoError(t, err)
				require.Equal(t, n, r.Rows[0][0].Int())
			}
			require.Equal(t, misses+1, stats.PlanCacheMisses.Load())
			require.Positive(t, p.KeptPlans())
			run(t, s, "drop table d")
			run(t, s, fmt.Sprintf("create table d as select %d as n", n+1))
			run(t, s, "select 1 from d")
			require.Zero(t, p.KeptPlans(), "an idle statement keeps an old version of the catalog")
		}
	})
}

// A join that finds its rows by key in the place of a scan locks only those that the statement returns or changes.
func TestJoinByKeyLocksNoOtherRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 0).Engines[0]
		s, holder := e.Session(), e.Session()
		defer s.Close(t.Context())
		defer holder.Close(t.Context())
		sqltest.RunEach(t, s, "create table job (id int primary key, is_new bool, v int)", "create table pick (id int primary key, job int)",
			"insert into job select g, g % 2 = 0, g from generate_series(1, 10) g", "insert into pick select g, g from generate_series(1, 8) g",
			"analyze", "set lock_timeout = '1s'")
		sqltest.RunEach(t, holder, "begin", "select from job where id = 3 for update")
		for _, level := range []string{"read committed", "repeatable read", "serializable"} {
			play(t, s, []step{
				{SQL: "begin isolation level " + level},
				{"select j.id from pick p join job j on j.id = p.job order by j.is_new desc, j.id limit 1 for update of j", []string{"2"}},
				{"select j.id from job j join job x on x.id = j.id + 1 where j.is_new order by 1 for update of j", []string{"2", "4", "6", "8"}},
				{SQL: "update job j set v = x.v from job x where x.id = j.id + 1 and j.is_new"},
				{"select j.id from pick p join job j on j.id = p.job where p.id = 3 for update of j", []string{"!55P03"}},
				{SQL: "rollback"},
			})
		}
	})
}

// The texts that a plan has built for earlier rows must not exhaust the memory of its statement.
func TestRowPlanGivesUpBuildingTexts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 0)
		e, err := query.New(w.Node(1), w.Clients[0], query.Options{StatementBytes: 16 << 20})
		require.NoError(t, err)
		s := e.Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{SQL: "create table t (id int primary key, x text)"},
			{SQL: "insert into t select g, 'x' from generate_series(1, 2000) g"},
			{SQL: "analyze"},
			{"select count(*) from t where id <= 200 and octet_length(repeat(x, 3000000)) > id", []string{"200"}},
		})
	})
}

// Listed keys of a unique index beat another index on their first column, unless that has fewer entries.
func TestUniqueKeysBeatWiderIndex(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 0).Engines[0].Session()
		defer s.Close(t.Context())
		sqltest.RunEach(t, s, "create table t (id int primary key, a int, b int, c int, v int, unique (a, b))", "create index by_a on t (a)",
			"create index by_c on t (c)", "insert into t select g, g / 200, g % 200, g, g from generate_series(0, 9999) g")
		planOf := func(cond string) string { return fmt.Sprint(run(t, s, "explain select v from t where "+cond).Rows) }
		for range 2 {
			for _, cond := range []string{"a = 7 and b in (1, 2, 3, 4, 5)", "a = 7 and b = any('{1, 2}')", "a in (7, 8) and b = 3", "a = 7 and (b = 1 or b = 2)"} {
				require.NotContains(t, planOf(cond), "by_a", cond)
			}
			play(t, s, []step{{"select sum(v) from t where a = 7 and b in (1, 2, 200)", []string{"2803"}}, {SQL: "analyze"}})
		}
		require.Contains(t, planOf("a = 7 and b in (1, 2, 3, 4, 5) and c = 1402"), "by_c")
	})
}

// A small query leaves its frame to the next one, of any session. Neither may see or change what belongs to the other's caller.
func TestReusedFrameSharesNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 0).Engines[0]
		sessions := []*query.Session{e.Session(), e.Session()}
		defer sessions[0].Close(t.Context())
		defer sessions[1].Close(t.Context())
		sqltest.RunEach(t, sessions[0], "create table t (id int primary key, v int)", "insert into t select g, 10 * g from generate_series(0, 99) g")
		var results []*query.Result
		var arguments [][]value.Value
		for i := range 60 {
			args := append(make([]value.Value, 0, 8), integer(i))
			sql := []string{"select v from t where id = $1", fmt.Sprintf("select v - %d + $1 from t where id = %d", i, i), "update t set v = v + 0 where id = $1 returning v"}[i%3]
			r, err := sessions[i%2].Run(t.Context(), sql, args...)
			require.NoError(t, err)
			results, arguments = append(results, r), append(arguments, args)
		}
		for i, r := range results {
			require.Equal(t, [][]value.Value{{integer(10 * i)}}, r.Rows)
			require.Equal(t, []value.Value{integer(i), {}}, arguments[i][:2])
		}
	})
}
