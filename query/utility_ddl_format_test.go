package query_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// What nodes of format 4 would misread or ignore waits until the format is raised.
func TestDefinitionsWaitForFormat5(t *testing.T) {
	setup := []string{
		"create table t (a int primary key, b text check (b similar to 'a%'))", "create domain d as int",
		"create function f(int, int) returns int language sql as 'select 1'", "create extension if not exists pgcrypto",
		"create table later (like t including constraints)", "create view plain as table t",
		"create function fired() returns trigger language plpgsql as 'begin return new; end'", "create trigger g after insert on t execute function fired()",
	}
	waiting := []string{
		"alter table later inherit t", "create extension citext", "create table m (a money)", "alter table t add c interval day", "create view v as select current_time",
		"create domain e as d", "create table ds (a d[])", "create function g(d[]) returns int language sql as 'select 1'",
		"alter table t add check (b similar to b)", "create operator ## (function = f, leftarg = int, rightarg = int)",
		"create aggregate fs(int) (sfunc = f, stype = int)", "create index on t using brin (a)",
		"create table p (a int) partition by list (a)", "create table heir () inherits (t)", "create policy p on t using (true)",
		"alter table t enable row level security", "create table r (a int4range)", "alter table t add check (a <@ int4range(1, 9))",
		"alter table t add unique (b) deferrable", "create table u (a int unique initially deferred)", "create table x (a int, exclude (a with =))",
		"create constraint trigger c after insert on t for each row execute function fired()", "alter table t enable replica trigger g",
		"create trigger i instead of insert on plain for each row execute function fired()", "create statistics s on a, b from t",
		"create function h(refcursor) returns int return 1", "set session_replication_role = replica",
	}
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 1, 2, func(o *cluster.Options) { o.Format = 4 })
		s := w.engines[0].Session()
		defer s.Close(t.Context())
		for _, sql := range setup {
			play(t, s, []step{{sql, nil}})
		}
		for _, sql := range waiting {
			_, err := s.Run(t.Context(), sql)
			assert.ErrorContains(t, err, "upgrade", sql)
		}
		w.raiseFormat(t, 5)
		for _, sql := range waiting {
			play(t, s, []step{{sql, nil}})
		}
	})
}
