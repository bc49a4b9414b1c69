package pgwire_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

const (
	nestingSchema = `
		create table item (id int primary key, n int);
		create table rich (id int primary key, n int check (n > 0), twice int generated always as (2 * n) stored);
		create table child (id int primary key, n int references rich on update cascade on delete cascade);
		create table log (note text);
		create table fire (v int);
		create view shown as select id, n from item where n > 0 with check option;
		create materialized view summary as select count(*) from item;
		create function bump(k int) returns int language sql as 'update item set n = n + 1 where id = k returning n';
		create procedure add_item(k int) language sql as 'insert into item values (k + 2, k)';
		create function audit() returns trigger language plpgsql as $$ begin
			if tg_when = 'BEFORE' then new.n = new.n + 100; else insert into log values (tg_op); end if;
			return new;
		end $$;
		create trigger adjust before insert or update on rich for each row execute function audit();
		create trigger audit after insert or update or delete on rich for each row execute function audit();
		create function fired() returns trigger language plpgsql as 'begin return null; end';
		create trigger fired before insert on fire for each row execute function fired();
		prepare reader(int) as select id, n from item where id = $1;
		prepare writer(int) as delete from item where id = $1 returning id, n`
	nestingState = `select 'item' || t::text from item t union all select 'rich' || t::text from rich t
		union all select 'child' || t::text from child t union all select 'log' || t::text from log t`
	fillItem = "delete from item; insert into item values (1, 10), (2, 20), (3, 30)"
	fillRich = "delete from rich; insert into rich values (1, 10), (2, 20); insert into child values (1, 2); delete from log"

	mergeActions = ` t using (values (1), (2), (4)) s (k) on t.id = k when matched and k = {v} then delete
		when matched then update set n = {v} when not matched then insert values (k, {v})`
)

// nestedStatements have a slot {v} for the value 2. Most return two integers, so that one function signature fits them.
var nestedStatements = []struct{ name, sql string }{
	{"select", "select id, n from item where id >= {v} order by -n"},
	{"values", "values (1, {v} + 1)"},
	{"for update", "select id, n from item where id = {v} for update"},
	{"skip locked", "select id, n from item where id >= {v} order by -n limit 1 for update skip locked"},
	{"locking subquery", "select id, n from item where id in (select id from rich where id = {v} for share)"},
	{"writing function", "select 1 as id, bump({v}) as n"},
	{"recursive", "with recursive up (id, n) as (select 1, 1 union all select id + 1, n * 3 from up where id < {v}) select * from up"},
	{"insert", "insert into item values (4, {v})"},
	{"insert returning", "insert into item select id + 3, n from item where id >= {v} returning id, n"},
	{"insert duplicate", "insert into item values (4, 0), ({v}, 0) returning id, n"},
	{"update", "update item set n = n + 1 where id >= {v}"},
	{"update returning", "update item set n = n + 1 where id = {v} returning id, n"},
	{"delete", "delete from item where id = {v}"},
	{"delete returning", "delete from item where id = {v} returning id, n"},
	{"upsert", "insert into item values ({v}, 1), (4, 1) on conflict (id) do update set n = item.n + {v} returning id, n"},
	{"merge", "merge into item" + mergeActions},
	{"insert triggers", "insert into rich values (4, {v}) returning id, twice"},
	{"update triggers", "update rich set id = 5 where id = {v} returning id, twice"},
	{"delete triggers", "delete from rich where id = {v}"},
	{"upsert triggers", "insert into rich values ({v}, 1) on conflict (id) do update set n = excluded.n returning id, twice"},
	{"merge triggers", "merge into rich" + mergeActions},
	{"insert orphan", "insert into child values (2, {v} + 7) returning id, n"},
	{"update view", "update shown set n = n + 1 where id = {v} returning id, n"},
	{"with delete", "with gone as (delete from item where id = {v} returning id, n) select * from gone"},
	{"with move", "with gone as (delete from item where id = {v} returning id, n) insert into rich select id + 2, n from gone returning id, n"},
	{"with merge", "with gone as (delete from child where n = {v} returning n) merge into item using gone on id = gone.n when matched then delete"},
	{"create table as", "create table inner_table as select id, n from item where id = {v}"},
	{"select into", "select id, n into inner_table from item where id = {v}"},
	{"create matview", "create materialized view inner_view as select id, n from item where id = {v}"},
	{"refresh", "refresh materialized view summary"},
	{"execute select", "execute reader({v})"},
	{"execute delete", "execute writer({v})"},
	{"explain analyze", "explain (analyze, format json) delete from item where id = {v}"}, // one row, whatever the plan
	{"declare", "declare inner_cursor cursor with hold for select id, n from item where id = {v}"},
	{"call", "call add_item({v})"},
	{"prepare", "prepare inner_plan(int) as select $1 + $2"}, // its parameters are its own
	{"show", "show standard_conforming_strings"},
	{"truncate", "truncate child"},
}

// inPLpgSQL returns the steps that define and call a function with the variable v.
func inPLpgSQL(volatility, body string) string {
	return "create or replace function pl(v int) returns setof text language plpgsql " + volatility +
		" as $$ declare r record; c bigint; begin " + body + "; end $$ | select * from pl(2)"
}

const (
	returnRecord = "return next (to_jsonb(r) - 'QUERY PLAN')::text"
	returnCount  = "get diagnostics c = row_count; return next concat(c, found)"
)

// nestingContexts put a statement at {s} and a value in its slot. A bar separates the steps.
var nestingContexts = []struct{ name, value, steps string }{
	{"alone", "2", "{s}"},
	{"transaction", "2", "begin isolation level read committed | {s} | commit"},
	{"savepoint", "2", "begin | savepoint s | {s} | rollback to s | commit"},
	{"read only", "2", "begin read only | {s} | commit"},
	{"extended", "$1", extendedStep + "{s}"},
	{"prepare", "$1", "prepare outer_plan(int) as {s} | execute outer_plan(2) | execute outer_plan(1)"},
	{"explain", "2", "explain {s}"},
	{"explain analyze", "2", "explain analyze {s}"},
	{"explain execute", "$1", "prepare outer_plan(int) as {s} | explain execute outer_plan(2)"},
	{"explain analyze execute", "$1", "prepare outer_plan(int) as {s} | explain analyze execute outer_plan(2)"},
	{"create as", "2", "create table outer_table as {s}"},
	{"create as no data", "2", "create table outer_table as {s} with no data"},
	{"create as execute", "$1", "prepare outer_plan(int) as {s} | create table outer_table as execute outer_plan(2)"},
	{"create as execute no data", "$1", "prepare outer_plan(int) as {s} | create table outer_table as execute outer_plan(2) with no data"},
	{"matview", "2", "create materialized view outer_view as {s}"},
	{"with", "2", "with w as ({s}) select * from w"},
	{"with unread", "2", "with w as ({s}) select 1 as one"},
	{"subquery", "2", "select * from ({s}) q"},
	{"cursor", "2", "begin | declare outer_cursor cursor for {s} | fetch all outer_cursor | commit"},
	{"held cursor", "2", "declare outer_cursor cursor with hold for {s}"},
	{"copy", "2", "copy ({s}) to stdout (format csv, header)"},
	{"sql void", "v", "create or replace function sql_void(v int) returns void language sql as $$ {s} $$ | select 1 as one from sql_void(2)"},
	{"sql rows", "$1", "create or replace function sql_rows(int) returns table (a int, b int) language sql as $$ {s} $$ | select * from sql_rows(2)"},
	{"plpgsql", "v", inPLpgSQL("", "{s}; "+returnCount)},
	{"into", "v", inPLpgSQL("", "{s} into r; "+returnRecord)},
	{"for loop", "v", inPLpgSQL("", "for r in {s} loop "+returnRecord+"; end loop")},
	{"dynamic", "$1", inPLpgSQL("", "execute $q$ {s} $q$ using v; "+returnCount)},
	{"exception", "v", inPLpgSQL("", "{s}; raise division_by_zero; exception when others then return next sqlstate")},
	{"stable", "v", inPLpgSQL("stable", "{s} into r; "+returnRecord)},
	{"return query", "v", `create or replace function pl_rows(v int) returns table (a int, b int) language plpgsql
		as $$ begin return query {s}; end $$ | select * from pl_rows(2)`},
	{"open", "v", inPLpgSQL("", "declare cur refcursor; begin open cur for {s}; fetch cur into r; close cur; end; "+returnRecord)},
	{"trigger", "new.v", "create or replace function fired() returns trigger language plpgsql as $$ begin {s}; return null; end $$ | insert into fire values (2)"},
	{"procedure", "v", "create or replace procedure pl_call(v int) language plpgsql as $$ begin {s}; end $$ | call pl_call(2)"},
}

// nestingObjects are read and then reset after each combination that names them.
var nestingObjects = []struct{ name, read, reset string }{
	{"inner_table", "table inner_table", "drop table inner_table"},
	{"outer_table", "table outer_table", "drop table outer_table"},
	{"inner_view", "table inner_view", "drop materialized view inner_view"},
	{"outer_view", "table outer_view", "drop materialized view outer_view"},
	{"inner_cursor", "fetch all inner_cursor", "close inner_cursor"},
	{"outer_cursor", "fetch all outer_cursor", "close outer_cursor"},
	{"inner_plan", "execute inner_plan(1, 2)", "deallocate inner_plan"},
	{"summary", "table summary", "delete from item; refresh materialized view summary; " + fillItem},
}

// Each statement in each context has the result and the effects that it has on PostgreSQL 15. An answer lists the results of the
// steps up to the first error, the rows that the tables have lost and gained, and the contents of new objects.
//
//	go test ./query/pgwire -run=TestNesting -postgres -rewrite
func TestNesting(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	s := newRecordedSession(t)
	s.mustRun(nestingSchema, fillItem, fillRich)
	initial := s.mustRun(nestingState)
	for _, outer := range nestingContexts {
		for _, inner := range nestedStatements {
			steps := strings.ReplaceAll(outer.steps, "{s}", strings.ReplaceAll(inner.sql, "{v}", outer.value))
			answer := s.runSteps(strings.Split(steps, " | ")...)
			state := s.mustRun(nestingState)
			changes := missingRows(" -", initial, state) + missingRows(" +", state, initial)
			answer += changes
			for _, o := range nestingObjects {
				if !strings.Contains(steps, o.name) {
					continue
				}
				if r := s.run(o.read); !slices.Contains([]string{"42P01", "34000", "26000"}, r.code) {
					answer += fmt.Sprintf(" %s=%s", o.name, r)
					s.mustRun(o.reset)
				}
			}
			s.record(outer.name+"/"+inner.name, answer)
			if strings.Contains(steps, "outer_plan") {
				s.run("deallocate outer_plan") // which fails if PREPARE has failed
			}
			if strings.Contains(changes, "item") {
				s.mustRun(fillItem)
			}
			if strings.Count(changes, "(") > strings.Count(changes, "item(") {
				s.mustRun(fillRich)
			}
		}
	}
	s.compare("testdata/nesting.txt")
}

// missingRows lists the rows that others lacks, each after a mark.
func missingRows(mark string, rows, others []string) (list string) {
	for _, row := range rows {
		if !slices.Contains(others, row) {
			list += mark + row
		}
	}
	return list
}

// COPY completes and checks rows as the statements of the script rowwriters.sql do. A script cannot send data to COPY.
//
//	go test ./query/pgwire -run=TestCopyAsOtherWriters -postgres -rewrite
func TestCopyAsOtherWriters(t *testing.T) {
	t.Parallel()
	script, err := os.ReadFile("../testdata/schema/rowwriters.sql")
	require.NoError(t, err)
	schema, _, found := strings.Cut(string(script), "-- The writers.")
	require.True(t, found)
	s := newRecordedSession(t)
	s.mustRun(schema)
	for _, triggers := range []string{"with", "without"} {
		for _, name := range s.mustRun("select distinct name from input") {
			s.mustRun("call start_over()")
			rows := s.mustRun("select id, amount, owner from input where name = '" + name + "'")
			answer := s.runSteps("copy target (id, amount, owner) from stdin (format csv)\n" + strings.Join(rows, "\n"))
			s.record(triggers+" triggers/"+name, fmt.Sprint(answer, " ", s.mustRun("table outcome")))
		}
		s.mustRun("drop function if exists audit, adjust cascade")
	}
	s.compare("testdata/copywriter.txt")
}

// A recordedSession collects named answers from a new cluster, or with -postgres from PostgreSQL.
type recordedSession struct {
	t       *testing.T
	conn    *pgconn.PgConn
	lines   []string
	message string   // of the error that has ended the last steps
	reasons []string // the message for each line
}

func newRecordedSession(t *testing.T) *recordedSession {
	if *compared {
		conn, err := pgconn.Connect(t.Context(), postgres.Need(t, "fsync=off").Address())
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close(t.Context()) })
		return &recordedSession{t: t, conn: conn}
	}
	// Each of hundreds of schema changes waits for the maximum clock offset.
	began := time.Now()
	clock, err := hlc.NewClock(func() time.Time { return began.Add(time.Since(began)) }, time.Millisecond)
	require.NoError(t, err)
	w := bootNodes(t, 1, 0, func(_ *cluster.Options, o *txn.Options) { o.Clock = clock })
	return &recordedSession{t: t, conn: serve(t, w.engines[0], pgwire.Options{}).connect(t, "").PgConn()}
}

// A stepResult has sorted rows and a command tag, or an error.
type stepResult struct {
	columns, rows      []string
	tag, code, message string
}

func (r stepResult) String() string {
	switch {
	case r.code != "":
		return "!" + r.code
	case len(r.columns) == 0:
		return r.tag
	case r.columns[0] == "QUERY PLAN":
		return r.tag + " (plan)"
	}
	return fmt.Sprintf("%s (%s)%v", r.tag, strings.Join(r.columns, ","), r.rows)
}

// extendedStep begins a step that uses the extended protocol, with 2 for $1.
const extendedStep = "/* extended */ "

// run runs one step. The data of COPY FROM follows its first line.
func (s *recordedSession) run(sql string) (r stepResult) {
	ctx := s.t.Context()
	var tag pgconn.CommandTag
	var err error
	read := func(reader *pgconn.ResultReader) {
		for _, field := range reader.FieldDescriptions() {
			r.columns = append(r.columns, field.Name)
		}
		for reader.NextRow() {
			r.rows = append(r.rows, string(bytes.Join(reader.Values(), []byte(","))))
		}
		tag, err = reader.Close()
	}
	switch {
	case strings.HasPrefix(sql, extendedStep):
		read(s.conn.ExecParams(ctx, sql, [][]byte{[]byte("2")}, []uint32{pgtype.Int4OID}, nil, nil))
	case strings.Contains(sql, " to stdout"):
		var out strings.Builder
		tag, err = s.conn.CopyTo(ctx, &out, sql)
		header, rows, _ := strings.Cut(out.String(), "\n")
		r.columns, r.rows = []string{header}, strings.Fields(rows)
	case strings.Contains(sql, " from stdin"):
		command, data, _ := strings.Cut(sql, "\n")
		tag, err = s.conn.CopyFrom(ctx, strings.NewReader(data), command)
	default:
		results := s.conn.Exec(ctx, sql)
		for results.NextResult() {
			read(results.ResultReader())
		}
		err = results.Close()
	}
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return stepResult{code: refusal.Code, message: refusal.Message}
	}
	require.NoError(s.t, err, sql)
	r.tag = tag.String()
	slices.Sort(r.rows)
	return r
}

// mustRun returns the rows of the last step.
func (s *recordedSession) mustRun(steps ...string) (rows []string) {
	for _, sql := range steps {
		r := s.run(sql)
		require.Empty(s.t, r.code, "%s: %s, after %q", sql, r.message, s.lines[max(0, len(s.lines)-1):])
		rows = r.rows
	}
	return rows
}

// runSteps returns the results up to the first error, except for steps that only set up a context. It leaves no transaction open.
func (s *recordedSession) runSteps(steps ...string) string {
	var results []string
	for _, sql := range steps {
		r := s.run(sql)
		s.message = r.message
		if !slices.Contains([]string{"BEGIN", "SAVEPOINT", "COMMIT", "PREPARE", "CREATE FUNCTION", "CREATE PROCEDURE"}, r.tag) {
			results = append(results, r.String())
		}
		if r.code != "" {
			s.mustRun("rollback")
			break
		}
	}
	return strings.Join(results, "; ")
}

func (s *recordedSession) record(name, answer string) {
	s.lines = append(s.lines, name+": "+answer)
	s.reasons = append(s.reasons, s.message)
}

// compare reports each answer that differs from its line in a file. Only PostgreSQL's answers can rewrite the file.
func (s *recordedSession) compare(path string) {
	command := "go test ./query/pgwire -run=" + s.t.Name() + " -postgres -rewrite"
	if *compared && flag.Lookup("rewrite").Value.String() == "true" {
		text := "# PostgreSQL 15's answers, written by: " + command + "\n" + strings.Join(s.lines, "\n") + "\n"
		require.NoError(s.t, os.WriteFile(path, []byte(text), 0o600))
	}
	text, err := os.ReadFile(path)
	require.NoError(s.t, err)
	recorded := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })[1:]
	require.Equal(s.t, len(s.lines), len(recorded), "%s is out of date; record it with: %s", path, command)
	for i, line := range s.lines {
		if line != recorded[i] {
			name, _, _ := strings.Cut(line, ": ")
			s.t.Errorf("%s, expected %s  %s", line, strings.TrimPrefix(recorded[i], name+": "), s.reasons[i])
		}
	}
}
