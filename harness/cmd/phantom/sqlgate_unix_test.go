//go:build unix

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

const (
	gatedSchema = `create table orders (id int primary key, buyer int, n int, note text); create table audit (id int);
		insert into orders select i, i * 7919 % 30011, 0, '' from generate_series(1, 30000) i; create index by_buyer on orders (buyer); analyze;`
	gatedScript = `\set id random(1, 30000)
select id from orders where buyer = :id;
update orders set n = n + 1 where id = :id;
select note from orders where id = :id;
`
)

// regressions runs the gate with few pairs, and returns its status and a line for each regression that no time has decided.
func regressions(t *testing.T, args ...string) (status int, text string) {
	t.Helper()
	out, errs, status := phantom(t, clitest.NoGo, append([]string{"versus", "--json", "--budget=1ms", "--fail-on=counters", "-c=4"}, args...)...)
	type judgement struct {
		Place, Verdict, Fix string
		Reasons, Plan       []string
		ByTime              bool `json:"by_time"`
	}
	var report struct {
		Statements []judgement
		Migration  struct{ Locks []judgement }
	}
	if json.Unmarshal([]byte(out), &report) != nil {
		return status, errs
	}
	for _, j := range append(report.Statements, report.Migration.Locks...) {
		if j.Verdict == "regress" && !j.ByTime {
			text += j.Place + ": " + strings.Join(append(append(j.Reasons, j.Plan...), j.Fix), "; ") + "\n"
		}
	}
	return status, text
}

func TestGateNamesWhatAMigrationDoes(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	at, script := postgres.Need(t).Address(), scriptFile(t, "a.sql", gatedScript)
	mustRunSQL(t, gatedSchema, at)
	status, text := regressions(t, script, at, "--change", scriptFile(t, "m.sql", `drop index by_buyer;
		create function note() returns trigger language plpgsql as 'begin insert into audit values (new.id); return new; end';
		create trigger note after update on orders for each row execute function note();
		begin;
		alter table orders drop note;
		select count(*) from orders;
		commit;
		vacuum full orders;`))
	require.Equal(t, cli.StatusMiss, status, text)
	require.Regexp(t, `^a.sql:2: rows read [\d.]+ → 30,000, .*; - Index Scan using by_buyer on orders; \+ Seq Scan on orders; index on public.orders \(buyer\)
a.sql:3: rows written 1 → 2.*; it writes 1 row of audit, and wrote 0; .*\+ in the function note:.*
a.sql:4: it fails now: ERROR: column "note" does not exist.*
m.sql:5: it holds AccessExclusiveLock on orders while m.sql:6 reads or writes 30,000 rows.*
m.sql:8: it holds AccessExclusiveLock on orders while it reads or writes 30,000 rows.*
$`, text)
	require.Equal(t, "0", answerOf(t, at, "select sum(n) from orders where note = ''"), "the database is only read")

	status, text = regressions(t, script, at, "--change", scriptFile(t, "m.sql", "select 1;\nalter table missing add a int;"))
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, text, `the migration fails at m.sql:2: ERROR: relation "missing" does not exist`)
}

func TestGatePassesASafeMigration(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	at, dir := postgres.Need(t).Address(), t.TempDir()
	mustRunSQL(t, gatedSchema, at)
	script := scriptFile(t, "a.sql", gatedScript+"begin; delete from orders where id = :id; rollback;")
	status, text := regressions(t, script, at, "--out", filepath.Join(dir, "out.txt"), "--change", scriptFile(t, "m.sql", `
		create table labels as select id from orders; alter table labels add primary key (id);
		begin; alter table labels rename to tags; alter table orders add old int; commit;
		alter table tags add foreign key (id) references orders on delete cascade not valid;
		create role reader; create index concurrently on orders (n);
		alter table orders add paid bool not null default false, add constraint positive check (n >= 0) not valid;
		alter table orders validate constraint positive;
		do $$ begin for i in 0..29 loop update orders set paid = true where id between i * 1000 and i * 1000 + 999; commit; end loop; end $$;`))
	require.Zero(t, status, text)
	require.Empty(t, text)
	lines, err := os.ReadFile(filepath.Join(dir, "out.txt"))
	require.NoError(t, err)
	require.Regexp(t, `\nBenchmarkSQL/statement=a.sql:3/server=after\t1\t\d+ ns/op\t.*\t1 rows-written/op\n`, string(lines))
}

// The requests that wait for a lock are seen on both systems, with the statement that has taken it.
func TestGateSeesBlockedRequests(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	node, _ := serving(t)
	for _, at := range []string{postgres.Need(t).Address(), node["sql"]} {
		mustRunSQL(t, strings.ReplaceAll(gatedSchema, "30000", "3000"), at)
		change := scriptFile(t, "m.sql", "-- +goose Up\nlock table orders;\nselect pg_sleep(2);\n-- +goose Down\ndrop table orders;")
		out, errs, _ := phantom(t, clitest.NoGo, "versus", scriptFile(t, "a.sql", gatedScript), at, "--change", change, "--budget=1ms", "-c=2", "--max-block=1h")
		require.Regexp(t, `m.sql:2: lock table orders\n  \d sessions? waited up to .* for its AccessExclusiveLock on orders, while m.sql:3 ran, such as: `, out, errs)
	}
}

func TestGateBlamesTheStatementThatTookALock(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	at := postgres.Need(t).Address()
	mustRunSQL(t, gatedSchema+"create view recent as select id from orders", at)
	script := scriptFile(t, "a.sql", "select id from recent where id = 1;\nselect pg_advisory_xact_lock_shared(1);")
	change := scriptFile(t, "m.sql", `begin; create or replace view recent as select id, n from orders;
		select pg_sleep(1); commit;
		select pg_advisory_lock(1);
		select pg_sleep(1);`)
	out, errs, status := phantom(t, clitest.NoGo, "versus", script, at, "--change", change, "--budget=1ms", "-c=2", "--max-block=1h", "--fail-on=counters")
	require.Equal(t, cli.StatusMissing, status, out+errs)
	require.Regexp(t, `m.sql:1: create or replace .*\n.* for its AccessExclusiveLock on recent, while m.sql:2 ran`, out)
	require.Regexp(t, `not judged m.sql:3: .*\n.* for its advisory lock, while m.sql:4 ran`, out)
}

// The tables are small, so that no load runs.
func TestGateFollowsTheToolOfTheFiles(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	at := postgres.Need(t).Address()
	mustRunSQL(t, "create table orders (id int primary key, n int); create type mood as enum ('a')", at)
	const copying = "alter table orders add note text;\ncreate table totals as select sum(n) from orders;"
	for i, c := range []struct {
		name, sql, flag string
		status          int
		want            string
	}{
		{"1_a.sql", copying, "", cli.StatusMissing, `(?s)not judged 1_a.sql:1.*if each file is one transaction.*ran as with psql,.*from the second run`},
		{"1_a.sql", copying, "--single-transaction", cli.StatusMiss, "psql and --single-transaction, .*a transaction for each migration"},
		{"1_a.sql", copying, "--single-transaction=false", cli.StatusOK, "a transaction for each statement"},
		{"1_a.sql", "alter table orders add a int;\nalter table orders add b int;", "", cli.StatusOK, "also ran.*from the first run"},
		{"1_a.sql", "create index on orders (n);\nalter table orders add b int;", "", cli.StatusMiss, "also ran"},
		{"1_a.sql", "alter type mood add value 'b';\nselect 'b'::mood;", "", cli.StatusMissing, "it fails if each file is one transaction"},
		{"1_a.sql", "create temp table x (a int) on commit drop;\ntable x;", "", cli.StatusBadInput, "(?s)--single-transaction.*fails at 1_a.sql:2.*42P01"},
		{"V1__a.sql", "create index on orders (n);", "", cli.StatusMiss, "may fix it: CONCURRENTLY.*transactional.lock=false"},
		{"V1__a.sql", "create index concurrently on orders (n);", "", cli.StatusMissing, "waits for ever.*transactional.lock=false"},
		{"V1__a.sql", "reindex index concurrently orders_pkey;", "", cli.StatusBadInput, "executeInTransaction=false.*transactional.lock=false.*25001"},
	} {
		if !slowtest.IsSampled(harness.Seed(), 3, i) {
			continue
		}
		args := []string{"versus", scriptFile(t, "a.sql", "select n from orders where id = 1;"), at, "--change", scriptFile(t, c.name, c.sql)}
		out, errs, status := phantom(t, clitest.NoGo, append(args, strings.Fields(c.flag)...)...)
		require.Equal(t, c.status, status, out+errs)
		require.Regexp(t, c.want, out+errs)
	}
}

// Sqitch keeps a transaction open while psql runs a script.
func TestGateLeavesNoSnapshotInTheSessionOfATool(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	at := postgres.Need(t).Address()
	mustRunSQL(t, "create table orders (n int); create table changes (n int)", at)
	const tool = `psql "$URL" -Xc begin -c 'lock changes' -c '\! psql "$URL" -Xc "set lock_timeout = 20000" -c "create index concurrently on orders (n)"' -c commit`
	out, errs, status := phantom(t, clitest.NoGo, "versus", scriptFile(t, "a.sql", "select n from orders;"), at, "--migrate", tool, "--migrate-env", "URL", "--migrate-unconfined")
	require.Equal(t, cli.StatusOK, status, out+errs)
	require.Contains(t, out, "index:orders.orders_n_idx (added)")
}

func TestGateComparesServersAndScripts(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	at, script := postgres.Need(t).Address(), scriptFile(t, "a.sql", gatedScript)
	mustRunSQL(t, gatedSchema+"create database other template postgres;", at)
	mustRunSQL(t, "drop index by_buyer", at+" dbname=other")
	status, text := regressions(t, script, "old="+at, "new="+at+" dbname=other", "--gate")
	require.Equal(t, cli.StatusMiss, status, text)
	require.Regexp(t, `^a.sql:2: rows read .*\n$`, text)
	status, _ = regressions(t, script, at, at+" dbname=other", "--accept=a.sql:2")
	require.Zero(t, status)

	inLoop := strings.Replace(gatedScript, "select note from orders where id = :id;", "\\repeat i 20\nselect note from orders where id = :id + :i;\n\\endrepeat", 1)
	status, text = regressions(t, script, at, "--after", scriptFile(t, "b.sql", inLoop))
	require.Equal(t, cli.StatusMiss, status, text)
	require.Regexp(t, `^b.sql:5: it runs 20 times as often; buffers `, text)
}

// Failures count also where a trace does not see them: at a commit, in a rare branch, and only while the migration runs.
func TestGateSeesFailures(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	at := postgres.Need(t).Address()
	mustRunSQL(t, gatedSchema, at)
	rare := scriptFile(t, "rare.sql", "-- A trace has client 0.\n\\if :client_id > 0\nselect note from orders limit 1;\n\\endif\nselect id from orders limit 1;")
	block := scriptFile(t, "block.sql", "begin;\ninsert into audit values (0);\ncommit;")
	status, text := regressions(t, rare, block, at, "--change", scriptFile(t, "m.sql", `begin; alter table orders drop note; commit;
		begin;
		alter table orders alter n type bigint; commit;
		alter table audit add foreign key (id) references orders deferrable initially deferred not valid;`))
	require.Equal(t, cli.StatusMiss, status, text)
	require.Regexp(t, `^block.sql:3: it fails now: .*violates foreign key.*\nrare.sql:3: it fails now: .*\nm.sql:3: it holds AccessExclusiveLock on orders while it `, text)

	status, text = regressions(t, scriptFile(t, "a.sql", gatedScript), at, "--change", scriptFile(t, "m.sql", "alter table orders rename to away; select pg_sleep(1); alter table away rename to orders;"))
	require.Equal(t, cli.StatusMiss, status, text)
	require.Regexp(t, `^migration: \d+ requests fail while it runs.*42P01`, text)
}
