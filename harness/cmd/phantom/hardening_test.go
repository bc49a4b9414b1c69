package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A listed user without a role is named at the start. It is a superuser, unless the node is hardened.
func TestUsersWithoutRoles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret, err := pgwire.NewSecret("pw")
	require.NoError(t, err)
	users := filepath.Join(dir, "users")
	require.NoError(t, os.WriteFile(users, []byte(strings.ReplaceAll("ann #\nphantom #\nzed #\n", "#", secret.String())), 0o600))
	start := func(warning string, flags ...string) (run func(user, sql string) string, log *clitest.Buffer, stop func() int) {
		at, log, stop := servingWithLog(t, append(flags, "--users", users, "--data", filepath.Join(dir, "node"))...)
		require.Eventually(t, func() bool { return strings.Contains(log.String(), "user=zed") }, time.Minute, time.Millisecond)
		require.Contains(t, log.String(), warning)
		require.NotContains(t, log.String(), "user=phantom")
		return func(user, sql string) string {
			out, errs, _ := sqlWith(t, sql, "postgres://"+user+":pw@"+at["sql"]+"/phantom")
			return out + errs
		}, log, stop
	}
	run, log, stop := start("is a superuser, because it has no role")
	require.Contains(t, log.String(), "user=ann")
	require.Contains(t, run("zed", "create role ann login"), "CREATE ROLE")
	stop()

	run, log, _ = start("cannot log in, because it has no role", "--hardened")
	require.NotContains(t, log.String(), "user=ann")
	require.Contains(t, run("zed", "select 1"), `role "zed" does not exist`)
	require.Contains(t, run("ann", "create role zed login"), "permission denied")
	require.Contains(t, run("phantom", "create role zed login"), "CREATE ROLE")
	require.Contains(t, run("zed", "show unknown_databases"), "refused")

	_, errs, status := phantom(t, clitest.NoGo, "serve", "--data", dir, "--hardened")
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "--hardened ")
}
