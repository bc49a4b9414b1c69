package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// On each node, a statement makes each stable call of a condition at most once, and does not scan a table that the result can search.
func TestStableCallIsSearchKey(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		first := w.Engines[0].Session()
		defer first.Close(t.Context())
		play(t, first, []step{
			{"create table t (id int primary key, team int, code int unique, at int, n int, tags int[])", nil},
			{"insert into t select g, g % 500, g, g, 0, array[g] from generate_series(1, 8000) g", nil},
			{"create function twice(n int) returns int immutable language plpgsql as 'begin return 2 * n; end'", nil},
			{"create index on t (team, at)", nil}, {"create index on t using gin (tags)", nil}, {"create index on t (twice(at))", nil},
			{"create table u (id int primary key)", nil}, {"insert into u select generate_series(1, 8000)", nil},
			{"analyze t", nil}, {"analyze u", nil}, {"create sequence calls cache 1", nil},
			{"create function me() returns int stable language plpgsql as $$ begin perform nextval('calls'); return 8; end $$", nil},
			{"create table log (n serial, id int)", nil},
			{"create view mine as select * from t where team = me()", nil},
		})
		const scans = "select sum(seq_scan) from pg_stat_user_tables"
		for i, e := range w.Engines {
			s := e.Session()
			defer s.Close(t.Context())
			for j, c := range []struct{ sql, want string }{
				{"select id from t where id = me()", "8"},
				{"select id from t where code = me()", "8"},
				{"select count(*) from t where team = me()", "16"},
				{"select count(*) from t where id between me() and me() + 2", "3"},
				{"select count(*) from t where id in (me(), me() + 1)", "2"},
				{"select count(*) from t where id = any (array[me(), 1])", "2"},
				{"select id from t where id = (select me())", "8"},
				{"select id from t where tags @> array[me()]", "8"},
				{"select id from t where twice(at) = me()", "4"},
				{"select id from mine order by at desc limit 1", "7508"},
				{"select max(at) from mine", "7508"},
				{"select count(*) from t join u using (id) where u.id = me()", "1"},
				{"select count(*) from u join t on t.at = u.id and t.team = me() where u.id = 508", "1"},
				{"select sum((select count(*) from u where u.id = me() and u.id <= t.id)) from t where id < 10", "2"},
				{"select id from t where me() in (id)", "8"},
				{"select count(*) from t where 1 = 1 and id = me()", "1"},
				{"select count(*) from t where id < 10 and me() > 0", "9"},
				{"update t set n = me() where id = me() returning n + me()", "16"},
				{"delete from t where team = me() and n < 0 returning 1", ""},
			} {
				if !slowtest.IsSampled(harness.Seed(), len(w.Engines), i, j) {
					continue
				}
				scanned := run(t, s, scans).Rows
				run(t, s, "select setval('calls', 1)")
				got := ""
				if rows := run(t, s, c.sql).Rows; len(rows) > 0 {
					got = fmt.Sprint(rows[0][0])
				}
				require.Equal(t, c.want, got, c.sql)
				require.LessOrEqual(t, int(run(t, s, "select nextval('calls') - 2").Rows[0][0].Int()), max(1, strings.Count(c.sql, "me()")), "calls of %s", c.sql)
				require.Equal(t, scanned, run(t, s, scans).Rows, "scans of %s", c.sql)
			}
			scanned := run(t, s, scans).Rows
			run(t, s, "insert into log (id) select id from t join u using (id) where u.id = me()")
			require.Equal(t, scanned, run(t, s, scans).Rows, "scans of a statement that calls nextval")
		}
	})
}

func TestCheckCallsFunctionThatIsNotImmutable(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create function ok(n int) returns bool language plpgsql as 'begin return n > 0; end'", nil},
			{"create table t (n int check (ok(n)))", nil}, {"insert into t values (0)", []string{"!23514"}},
			{"create function rare(n int) returns bool language plpgsql as 'begin return not exists (select from t); end'", nil},
			{"alter table t add check (rare(n))", []string{"!0A000"}}, {"create domain d as int check (rare(value))", []string{"!0A000"}},
			{"create function most() returns int stable language sql as $$ select current_setting('a.most')::int $$", nil},
			{"alter table t add check (n < most())", []string{"!0A000"}},
		})
	})
}
