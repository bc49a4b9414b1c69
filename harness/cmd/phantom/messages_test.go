package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/backup"
)

func TestVersion(t *testing.T) {
	build, ok := debug.ReadBuildInfo()
	require.True(t, ok)
	for _, arg := range []string{"version", "--version"} {
		out, errs, status := phantom(t, clitest.NoGo, arg)
		require.Zero(t, status, errs)
		require.Contains(t, out, "phantom "+cmp.Or(build.Main.Version, "(devel)")+"\n")
		require.Contains(t, out, "go: "+runtime.Version())
		require.Contains(t, out, fmt.Sprintf("storage formats: 1 to %d\n", meta.Format))
		require.Regexp(t, `(?m)^time zones: IANA 20\d\d[a-z]$`, out)
	}
}

func TestMissingPassword(t *testing.T) {
	for _, input := range []string{"", "\n"} {
		var out, errs strings.Builder
		require.Equal(t, cli.StatusBadInput, dispatch(t.Context(), &cli.Console{In: strings.NewReader(input), Out: &out, Err: &errs}, []string{"user", "app"}))
		require.Empty(t, out.String())
		require.Regexp(t, `^phantom user: no password given: .*\n$`, errs.String())
	}
}

func TestSQLAtTheWrongPort(t *testing.T) {
	t.Parallel()
	at, _ := serving(t)
	// The HTTP server waits 5 s for a request, and a client that tries TLS first connects twice.
	for _, address := range []string{at["listen"], "postgres://" + at["http"] + "?sslmode=disable", at["http"]}[:slowtest.Rounds(2, 3)] {
		_, errs, status := phantom(t, clitest.NoGo, "sql", address, "-c", "select 1")
		require.Equal(t, cli.StatusBadInput, status)
		require.Contains(t, errs, "check that the address is the --sql address of a node", address)
	}
}

func TestBackupProgressLine(t *testing.T) {
	require.Equal(t, "backing up: 4.0 MiB, 2.0 MiB/s, elapsed", admin.DescribeProgress("backing up", backup.Progress{Bytes: 4 << 20}, 2*time.Second))
	require.Equal(t, "verifying: 1.0 MiB of 4.0 MiB (25%), 1.0 MiB/s, elapsed",
		admin.DescribeProgress("restoring", backup.Progress{Bytes: 1 << 20, Total: 4 << 20, Verifying: true}, time.Second))
}
