package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// The gate judges the migrate command of an application behind PgBouncer by its traffic, and leaves its database as it was. The nightly
// .ci/check/faults installs python3-django and python3-psycopg2 for it.
//
//	PHANTOM_MODE=standard go test -v -run TestDjangoApplication ./harness/cmd/phantom
func TestDjangoApplication(t *testing.T) {
	slowtest.Mark(t)
	if harness.CurrentMode() != harness.ModeStandard {
		t.Skip("it takes too long for each change: the nightly job runs it with PHANTOM_MODE=standard")
	}
	server := postgres.Need(t, "shared_preload_libraries=pg_stat_statements", "wal_level=logical")
	direct, pooled, dir := server.Address()+" application_name=test", startPooler(t, server), t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/django")))
	t.Setenv("DATABASE_URL", pooled)
	t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
	manage := "/usr/bin/python3 '" + filepath.Join(dir, "manage.py") + "' "
	mustManage := func(commands ...string) {
		for _, command := range commands {
			out, err := exec.CommandContext(t.Context(), "sh", "-c", manage+command).CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
	}
	mustManage("makemigrations shop", "migrate", "seed")
	mustRunSQL(t, `create extension pg_stat_statements; create publication events for all tables;
		select pg_create_logical_replication_slot('events', 'pgoutput'); select pg_stat_statements_reset()`, direct)
	mustManage("traffic")
	mustRunSQL(t, `do $$ begin assert (select count(*) from pg_stat_statements where query ~ '^(SELECT|INSERT|UPDATE|DELETE) ') > 100; end $$`, direct)

	state := func() []string {
		return []string{
			answerOf(t, pooled, `select concat_ws(' ', pg_backend_pid(), (select count(*) from pg_prepared_statements),
				(select string_agg(name || '=' || setting, ' ') from pg_settings where setting <> reset_val),
				(select string_agg(pid::text, ' ' order by pid) from pg_stat_activity where backend_type in ('client backend', 'walsender') and application_name <> 'test'),
				(select string_agg(concat_ws(' ', slot_name, active, confirmed_flush_lsn), ' ') from pg_replication_slots))`),
			answerOf(t, direct, `select string_agg(concat_ws(' ', relname, relnatts,
				case when relkind in ('r', 'S') then md5(query_to_xml(format('select * from %I order by 1', relname), true, false, '')::text) end), ' ' order by relname)
				from pg_class where relnamespace = 'public'::regnamespace`),
		}
	}
	before := state()
	judge := func(want int, change, variable string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(dir, "changes", change))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "shop/migrations/0002_change.py"), text, 0o600))
		out, errs, status := phantom(t, clitest.NoGo, "versus", pooled, "-c=2", "--budget=1ms", "--fail-on=counters", "--migrate", manage+"migrate", "--migrate-env", variable)
		t.Log(out, errs)
		assert.Equal(t, want, status, change)
		assert.NotContains(t, out+errs, "secret")
		assert.Equal(t, before, state(), "after %s", change)
		return out + errs
	}
	report := judge(cli.StatusMiss, "harmful.py", "DATABASE_URL")
	assert.Contains(t, report, "shop_order_reference_")
	assert.Contains(t, report, `null value in column "is_verified"`)
	judge(cli.StatusOK, "harmless.py", "DATABASE_URL")
	assert.Contains(t, judge(cli.StatusBadInput, "harmful.py", "MISTYPED_URL"), "add --migrate-env DATABASE_URL")
}
