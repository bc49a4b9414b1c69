package pgwire_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// measured runs a benchmark in a process of its own against a server, and returns what it prints.
func measured(t *testing.T, target, pattern string) (out, errs string, err error) {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self, "-test.run=^$", "-test.bench="+pattern, "-test.benchtime=20x")
	for _, kv := range os.Environ() {
		if !strings.HasPrefix(kv, "PHANTOM_") { // which are for this process
			cmd.Env = append(cmd.Env, kv)
		}
	}
	cmd.Env = append(cmd.Env, "PHANTOM_TARGET="+target, "PHANTOM_MATRIX=full")
	var o, e strings.Builder
	cmd.Stdout, cmd.Stderr = &o, &e
	err = cmd.Run()
	return o.String(), e.String(), err
}

// TestBenchmarksOfAnotherServer has a process measure this one by its address. It prints nothing that
// only this one could know, and leaves nothing.
func TestBenchmarksOfAnotherServer(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	c := s.connect(t, "")
	_, err := c.Exec(t.Context(), "create table orders (mine int primary key)")
	require.NoError(t, err)
	out, errs, err := measured(t, s.address(""), "^BenchmarkWire$/^client=(pgx|raw)$/^query=(update|join)$/^clients=1$/^prepared=true$|^BenchmarkWire$/^mix=/^clients=20$")
	require.NoError(t, err, "%s%s", out, errs)
	for _, name := range []string{"client=pgx/query=join", "client=pgx/query=update", "client=raw/query=join", "client=raw/query=update"} {
		require.Regexp(t, `(?m)^BenchmarkWire/`+name+`/clients=1/prepared=true\S*\s+20\s.* 0 errors/op.* ops/s`, out)
	}
	for _, mix := range []string{"tpcb-like", "simple-update", "select-only", "oltp_read_write", "oltp_write_only", "hotrow"} {
		require.Regexp(t, `(?m)^BenchmarkWire/mix=`+mix+`/clients=20\S*\s+20\s.* ops/s`, out)
	}
	require.Regexp(t, `(?m)^BenchmarkWire/mix=hotrow/.* commit-ns.* handover-p50-ns.* update-branches-ns`, out)
	require.NotRegexp(t, `(?m)^Benchmark.* (cpu-ns|B|allocs)/op`, out)
	var left string
	require.NoError(t, c.QueryRow(t.Context(), "select string_agg(tablename, ' ') from pg_tables where schemaname = 'public'").Scan(&left))
	require.Equal(t, "orders", left)

	out, errs, err = measured(t, "postgres://ann:secret@127.0.0.1:1/shop", "^BenchmarkWire$")
	require.Error(t, err)
	require.Equal(t, 1, strings.Count(out, "shop: failed to connect"), "%s%s", out, errs)
	require.NotContains(t, out+errs, "secret")
}
