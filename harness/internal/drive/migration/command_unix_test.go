//go:build unix

package migration

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

func TestValuesMakeNoNewStep(t *testing.T) {
	var steps stepTable
	for i, same := range [][]string{
		{"insert into t values (1, 'a'::date)", "insert into t values (-2, NULL), (true, E'b') /* c */;"},
		{"update t set a = 1 where id in ($1)", "update t set a = null where id in ($1, $2)"},
		{`SAVEPOINT "s140_x1"`, `SAVEPOINT "s977_x2"`},
		{"drop table t1"}, {"drop table t2"}, {"do $$ a $$"}, {"do $$ b $$"},
	} {
		for _, sql := range same {
			assert.Equal(t, i+1, steps.intern(partOf(sql)).Line, sql)
		}
	}
}

func TestCommandMigratesOnlyTheCopy(t *testing.T) {
	slowtest.Mark(t)
	ctx, address := t.Context(), postgres.Need(t).Address()
	source, err := sqladdress.Parse(address)
	require.NoError(t, err)
	conn, err := sqladdress.Connect(ctx, source)
	require.NoError(t, err)
	defer conn.Close(ctx)
	holds := func(condition string) bool {
		answer, err := sqlrows.Text(ctx, conn, "select "+condition)
		return err == nil && answer == "t"
	}
	require.NoError(t, conn.Exec(ctx, "create database copied").Close())
	copied := source.Copy()
	copied.Database = "copied"
	settings := filepath.Join(t.TempDir(), "settings")
	require.NoError(t, os.WriteFile(settings, []byte(address), 0o600))
	t.Setenv("SETTINGS", settings)
	t.Setenv("REAL", address)

	var output string
	command := func(line string) *Command {
		output = ""
		return &Command{Line: line, Variables: []string{"URL"}, Withheld: []*pgconn.Config{source}, IsUnconfined: true, Show: func(line string) { output += line }}
	}
	const create = " -Xc 'create table t (n int)'"
	require.NoError(t, command("cat; psql $URL -c 'drop table t'"+create+" && pg_dump {url} | grep 'TABLE public.t'").Apply(ctx, copied, intrude))
	for _, c := range []struct{ line, failure, output string }{
		{"echo do\\ne", "status 0 and sent nothing.*were withheld: .*REAL", "done"},
		{"psql" + create, "sent nothing", nowhere},
		{`psql "$REAL"` + create, "add --migrate-env REAL", "withheld"},
		{`psql "$REAL"` + create + "; psql {url} -Xc 'select 1'", "add --migrate-env REAL", ""},
		{`PGGEQO=on psql "$(cat $SETTINGS)"` + create, "sent nothing", guard},
		{`psql "$(cat $SETTINGS) options=-cjit=off"` + create, "sent nothing", "geqo"},
		{"psql {url}?password=guess" + create, "sent nothing", "wrong password"},
		{"psql {url}?dbname=other" + create, "database other, which has no copy", "no copy"},
		{"psql {url} -Xc begin -c 'select\nmissing' -c 'select 1'", "at migrate:2 .select missing.: .*status 1.*42703", ""},
		{"psql {url} -Xc 'select 1'; exit 7", "at migrate:1 .select ..: .*status 7", ""},
	} {
		err := command(c.line).Apply(ctx, copied, intrude)
		require.True(t, holds("to_regclass('t') is null"), c.line)
		require.ErrorAs(t, err, new(*StepError), c.line)
		assert.Regexp(t, c.failure, err.Error())
		assert.Contains(t, output, c.output, c.line)
		assert.Equal(t, c.output == "", output == "", c.line)
	}
	verbose := command("psql {url}" + create)
	verbose.ShowsValues = true
	require.ErrorAs(t, verbose.Apply(ctx, copied, intrude), new(*pgconn.PgError))
	assert.Contains(t, output, "already exists")

	interrupted, interrupt := context.WithCancel(ctx)
	defer interrupt()
	result := make(chan error, 1)
	go func() {
		result <- command("psql {url} -Xc 'select pg_sleep(600)' | sleep 600").Apply(interrupted, copied, intrude)
	}()
	const sleeps = "exists (select from pg_stat_activity where wait_event = 'PgSleep')"
	require.Eventually(t, func() bool { return holds(sleeps) }, time.Minute, 5*time.Millisecond)
	interrupt()
	require.ErrorIs(t, <-result, context.Canceled)
	require.Eventually(t, func() bool { return holds("not " + sleeps) }, time.Minute, 5*time.Millisecond)
}
