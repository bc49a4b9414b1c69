//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A listed user without a role cannot log in, and is named at the start. A node that has run alone can get a certificate, and then peers.
func TestUsersWithoutRolesAndCertificates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret, err := pgwire.NewSecret("pw")
	require.NoError(t, err)
	users, data, certs := filepath.Join(dir, "users"), filepath.Join(dir, "node"), filepath.Join(dir, "certs")
	require.NoError(t, os.WriteFile(users, []byte(strings.ReplaceAll("ann #\nphantom #\nzed #\n", "#", secret.String())), 0o600))
	at, log, stop := servingWithLog(t, "--users", users, "--data", data)
	run := func(user, sql string) string {
		out, errs, _ := sqlWith(t, sql, "postgres://"+user+":pw@"+at["sql"]+"/phantom")
		return out + errs
	}
	require.Eventually(t, func() bool { return strings.Contains(log.String(), "user=zed") }, time.Minute, time.Millisecond)
	require.Contains(t, log.String(), "cannot log in, because it has no role")
	require.NotContains(t, log.String(), "user=phantom")
	require.Contains(t, run("zed", "select 1"), `role "zed" does not exist`)
	require.Contains(t, run("phantom", "create role ann login"), "CREATE ROLE")
	stop()

	lines := procedure(t, "security.md", "Add certificates to a cluster", " cert ", " cert --certs "+certs+" ", "/var/lib/phantomdb", data, "db1.example.com", "127.0.0.1")
	for _, line := range append(lines, strings.Replace(lines[1], "node 1", "node 2", 1)) {
		follow(t, line)
	}
	at, _ = serving(t, "--users", users, "--data", data, "--certs", filepath.Join(certs, "node1"), "--hardened", "--listen", at["listen"])
	at, _ = serving(t, "--users", users, "--certs", filepath.Join(certs, "node2"), "--join", at["listen"])
	require.Contains(t, run("ann", "create role zed login"), "permission denied")
}
