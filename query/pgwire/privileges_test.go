package pgwire_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A privilegeSuite has statements about one table, which is @ in them, and the privileges that they may need.
type privilegeSuite struct {
	table      string
	privileges []string
	// anywhere are statements that also run in functions, and direct those that only a client can run. A statement with ! at its
	// beginning is not for views.
	anywhere, direct []string
}

var rowStatements = []string{
	"select * from @", "select count(*) from @", "select id from @ order by secret", "select x from @ x", "select x.id from @ x join @ y using (secret)",
	"select 1 where exists (select from @ where secret = 'one')", "select id from @ for update", "select id from @ where a = 10 for key share",
	"insert into @ values (3, 10, 'three')", "insert into @ (id, a) values (3, 10) returning secret", "insert into @ (id, a) select id + 2, 10 from @",
	"insert into @ (id, a) values (1, 10) on conflict do nothing", "insert into @ (id, a) values (1, 10) on conflict (id) do update set a = excluded.a",
	"insert into @ (id, a) values (1, 10) on conflict (id) do update set a = null",
	"insert into @ (id, a) values (1, 10)", "insert into @ values (3, 10, 'one')", "insert into @ (id) values (3)", "insert into @ (id, a) values (3, 11)",
	"update @ set a = 30", "update @ set a = 30 where secret = 'one'", "update @ set secret = secret || '!'", "update @ set a = null where id = 1",
	"update @ set a = 100 where id = 1", "update @ set a = 11", "update @ set secret = 'same'", "update @ set id = 5 where a = 20",
	"delete from @", "delete from @ where id = 1 returning secret", "with gone as (delete from @ where id = 1 returning a) select * from gone",
	"!select nextval('app.numbers'), currval('app.numbers')", "!select setval('app.numbers'::regclass, 1)",
	"with changed as (update @ set a = null where id = 1) select 1",
	"!merge into @ t using (values ('one')) s (v) on t.secret = s.v when matched then update set a = 30",
	"!merge into @ t using (values (1)) s (v) on t.id = s.v when matched and t.secret = 'one' then delete",
	"!merge into @ t using (values (1)) s (v) on t.id = s.v when matched then update set a = null",
	"!merge into @ t using (values (3)) s (v) on t.id = s.v when not matched then insert (id, a) values (v, 10)",
	"!merge into @ t using (values (1)) s (v) on t.a = s.v when matched then do nothing",
}

var tableStatements = []string{
	"explain update @ set a = 1 where secret = ''", "prepare p as select secret from @; execute p", "declare c cursor for select secret from @; fetch c",
	"do 'begin perform secret from @; end'", "!copy @ to stdout", "copy (select a from @) to stdout", "!copy @ (id, a) from stdin\n3\t10\n",
	"!copy @ (id, a) from stdin\n3\t100\n", "!copy @ (id, a) from stdin\n1\t10\n", "!copy @ (id, a) from stdin\n3\t11\n",
	"!truncate @ cascade", "!lock table @ in access share mode", "!lock table @ in row exclusive mode", "!lock table @",
	"create table own.t as select secret from @", "create table own.t as select secret from @ with no data", "create view own.v as select secret from @",
	"create materialized view own.m as select secret from @ with no data", "!create table own.t (like @)", "!create table own.t (id int references @)",
	"!alter table own.mine add foreign key (id) references @", "!create trigger g before insert on @ for each row execute function ways.fire()",
	"!grant select on @ to keeper", "!comment on table @ is ''", "!alter table @ add b int", "!create index on @ (a)", "!drop table @ cascade",
}

var privilegeSuites = []privilegeSuite{{
	table: "whole", anywhere: rowStatements, direct: tableStatements,
	privileges: []string{
		"usage on schema app", "select on @", "insert on @", "update on @", "delete on @", "truncate on @, app.users", "references on @", "trigger on @",
	},
}, {
	table: "parts", anywhere: rowStatements, direct: tableStatements,
	privileges: []string{
		"select (id) on @", "select (a) on @", "select (secret) on @", "insert (id, a) on @", "insert (secret) on @", "update (a) on @",
		"update (id, secret) on @", "delete on @", "references (id) on @",
	},
}, {
	table: "computed",
	privileges: []string{
		"usage on schema code", "usage on app.computed_id_seq", "execute on function code.in_check", "execute on function code.in_index",
		"execute on function code.in_generated", "execute on function code.in_domain", "execute on function code.in_default",
		"execute on function code.inlined", "execute on function code.called", "execute on function code.listed", "execute on function code.fired",
		"execute on procedure code.performed",
	},
	anywhere: []string{
		"insert into @ (a, b, d) values (1, 1, 1)", "insert into @ (id, n, a, b, c, d) values (default, default, 1, 1, default, 1)",
		"insert into @ (id, a, b, c, d) values (0, 1, 1, 1, 1)", "update @ set plain = 1", "update @ set a = 2", "update @ set b = 2", "update @ set d = 2",
		"!update @ set c = default", "delete from @", "select a from @", "select count(x.*) from @ x", "select code.inlined(a) from @",
		"select code.called(a) from @ where a < 0", "!select code.inlined(1)", "!select * from code.listed()", "!call code.performed()",
		"!select nextval('app.computed_n_seq') > 0",
	},
	direct: []string{
		"!copy @ (a, b, c, d) from stdin\n1\t1\t1\t1\n", "!copy @ (a, b, d) from stdin\n1\t1\t1\n",
		"!create view own.v as select code.called(1)", "!create table own.t (a int default code.called(1))",
		"!create index on own.mine (code.inlined(a))", "!alter table own.mine add check (code.inlined(a) < 5)", "!alter table own.mine add b int default code.inlined(1)",
		"!alter table own.mine alter a type bigint using code.inlined(a)", "!create trigger g before insert on own.mine for each row execute function code.fired()",
		"!create function own.f(a int default code.called(1)) returns int language sql as 'select a'", "!alter function code.called security definer",
		"!grant execute on function code.called to keeper", "!drop function code.called",
	},
}}

// privilegeWays are the ways by which caller reaches a table: a prefix of a view's name, or a statement that runs another one, which
// is $ in it. With byBuilder the privileges of builder may count too.
var privilegeWays = []struct {
	view, sql string
	byBuilder bool
}{
	{},
	{view: "ways.", byBuilder: true},
	{view: "ways.invoker_", byBuilder: true},
	{sql: "select ways.run($)"},
	{sql: "select ways.run_as_owner($)", byBuilder: true},
	{sql: "call ways.call_as_owner($)", byBuilder: true},
	{sql: "insert into ways.fires values ($)"},
	{sql: "insert into ways.fires_as_owner values ($)", byBuilder: true},
	{sql: "update ways.early set sql = $", byBuilder: true},
	{sql: "update ways.late set sql = $", byBuilder: true},
	{sql: "set local way.sql = $; insert into ways.defaults default values"},
	{sql: "set local way.sql = $; select * from ways.calls", byBuilder: true},
	{sql: "set local way.sql = $; set local role none; refresh materialized view ways.stored", byBuilder: true},
}

// cases returns the statements to run while a role lacks a privilege, as far as they are sampled.
func (s *privilegeSuite) cases(role string, sampled func(direct bool) bool) (list []string) {
	for _, way := range privilegeWays {
		statements := s.anywhere
		if way.sql == "" {
			statements = append(statements[:len(statements):len(statements)], s.direct...)
		}
		for _, sql := range statements {
			sql, notForViews := strings.CutPrefix(sql, "!")
			if role == "builder" && !way.byBuilder || way.view != "" && notForViews {
				continue
			}
			if way.view != "" {
				sql = strings.ReplaceAll(sql, "@", way.view+s.table)
			}
			if sql = strings.ReplaceAll(sql, "@", "app."+s.table); way.sql != "" {
				sql = strings.Replace(way.sql, "$", "$$"+sql+"$$", 1)
			}
			if sampled(way.sql+way.view == "") {
				list = append(list, sql)
			}
		}
	}
	return list
}

// outcomeAsCaller runs statements as caller, and rolls them back. The lines after the first are the data of a COPY. It returns the
// SQLSTATE, with the message of a refusal and the detail of a violation.
func outcomeAsCaller(t *testing.T, c *pgconn.PgConn, sql string) string {
	t.Helper()
	sql, data, copies := strings.Cut(sql, "\n")
	require.NoError(t, c.Exec(t.Context(), "begin; set local role caller").Close())
	var err error
	switch {
	case copies:
		_, err = c.CopyFrom(t.Context(), strings.NewReader(data), sql)
	case strings.HasPrefix(sql, "copy"):
		_, err = c.CopyTo(t.Context(), io.Discard, sql)
	default:
		err = c.Exec(t.Context(), sql).Close()
	}
	undo := "rollback"
	if strings.HasPrefix(sql, "prepare") {
		undo += "; deallocate all"
	}
	require.NoError(t, c.Exec(t.Context(), undo).Close())
	var e *pgconn.PgError
	switch {
	case err == nil:
		return "done"
	case !errors.As(err, &e):
		t.Fatalf("%s: %v", sql, err)
	case strings.HasPrefix(e.Code, "23"):
		return e.Code + " " + e.Detail
	}
	return e.Code + " " + strings.Replace(e.Message, "function code.", "function ", 1) // PostgreSQL sometimes repeats the schema
}

// Each kind of statement, by each way to reach a table, ends as in PostgreSQL: with all privileges, and with each one missing in turn.
// A privilege belongs to a role of its own, so that revoking it does not change the schema, and cached plans are used again.
func TestPrivilegesAgainstPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	reference, err := pgconn.Connect(t.Context(), postgres.Need(t).Address())
	require.NoError(t, err)
	defer reference.Close(t.Context())
	own := serve(t, boot(t), pgwire.Options{}).connect(t, "").PgConn()
	both := func(sql string) {
		t.Helper()
		require.NoError(t, errors.Join(reference.Exec(t.Context(), sql).Close(), own.Exec(t.Context(), sql).Close()), sql)
	}
	setup, err := os.ReadFile("testdata/privileges.sql")
	require.NoError(t, err)
	for sql := range strings.SplitSeq(string(setup), ";\n") {
		both(sql)
	}
	for _, s := range privilegeSuites {
		for i, p := range s.privileges {
			both(fmt.Sprintf("create role %s%d role caller, builder; grant %s to %[1]s%[2]d", s.table, i, strings.ReplaceAll(p, "@", "app."+s.table)))
		}
	}
	taken, outcomes := map[bool]int{}, map[string]int{}
	sampled := func(direct bool) bool { // all 19,000 cases take half a minute
		taken[direct]++
		return harness.CurrentMode() == harness.ModeStandard || taken[direct]%map[bool]int{true: 3, false: 31}[direct] == 0
	}
	compare := func(s *privilegeSuite, role, missing string) {
		for _, sql := range s.cases(role, sampled) {
			want := outcomeAsCaller(t, reference, sql)
			if got := outcomeAsCaller(t, own, sql); got != want {
				t.Errorf("%s lacks %s: %q\nis       %s\nexpected %s", role, missing, sql, got, want)
			}
			outcomes[strings.Fields(want)[0]]++
		}
	}
	for _, s := range privilegeSuites {
		compare(&s, "caller", "nothing")
		for i, p := range s.privileges {
			for _, role := range []string{"caller", "builder"} {
				both(fmt.Sprintf("revoke %s%d from %s", s.table, i, role))
				compare(&s, role, p)
				both(fmt.Sprintf("grant %s%d to %s", s.table, i, role))
			}
		}
	}
	t.Log(outcomes)
	for _, outcome := range []string{"done", "42501", "23502", "23503", "23505", "23514"} {
		require.Positive(t, outcomes[outcome], outcome)
		delete(outcomes, outcome)
	}
	require.Empty(t, outcomes, "statements are wrong")
}
