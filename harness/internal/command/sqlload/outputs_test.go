package sqlload

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/study/versus"
)

// noGate has no flags, so it never runs.
type noGate struct{ Gate }

func (noGate) DefineFlags(*flag.FlagSet) {}

func TestOutputsAreCheckedBeforeTheRun(t *testing.T) {
	dir := t.TempDir()
	script, missing := filepath.Join(dir, "a.sql"), filepath.Join(dir, "missing", "x")
	require.NoError(t, os.WriteFile(script, []byte("select 1"), 0o600))
	c := &cli.Console{Out: new(cli.Buffer), Err: new(cli.Buffer)}
	for _, flag := range []string{"--out=" + missing, "--page=" + missing, "--out=" + dir, "--page=" + dir} {
		_, err := parseArguments(c, Command(nil), []string{script, "--nodes=1", flag})
		require.ErrorContains(t, err, "cannot be written", flag)
		_, _, _, err = parseVersus(c, VersusCommand(versus.Servers{}, nil), []string{script, "phantomdb", "postgres", flag}, noGate{})
		require.ErrorContains(t, err, "cannot be written", flag)
	}
	_, err := parseArguments(c, Command(nil), []string{script, "--nodes=1", "--artifacts=" + script})
	require.ErrorContains(t, err, "--artifacts "+script+" cannot be written")

	folder, earlier := filepath.Join(dir, "new"), filepath.Join(dir, "earlier.txt")
	require.NoError(t, os.WriteFile(earlier, []byte("goos: linux"), 0o600))
	_, err = parseArguments(c, Command(nil), []string{script, "--nodes=1", "--artifacts=" + folder, "--page=" + filepath.Join(folder, "x"), "--out=" + earlier})
	require.NoError(t, err)
	left, err := os.ReadDir(folder)
	require.NoError(t, err)
	require.Empty(t, left)
	text, err := os.ReadFile(earlier)
	require.NoError(t, err)
	require.Equal(t, "goos: linux", string(text))
}

func TestTableSurvivesAFailedWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out.txt")
	server := mockServer(func(string) (string, string) {
		_ = os.Mkdir(path, 0o700) // after the check of the outputs
		return "0", ""
	})
	out, _, status := runMock(t, time.Hour, server.dial, mockAddress, "-b=select-only", "-s=1", "--rate=10", "--out="+path)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, out, "\n10/s ")
}

func TestLateGeneratorIsExplained(t *testing.T) {
	_, r := taking(time.Millisecond).load(t, "--rate=10")
	r.Measurements[0].Result.Invalid = pace.Late(pace.Times{Mean: 4_680_677}, pace.Times{Mean: 10_234_567}, pace.LagShare)
	require.Regexp(t, `late by 4\.68ms on average, of a mean latency of 10\.2ms\n\n.*different machine.*--lag`, printed(t, r))
}

func TestHelpNamesTheTableOfLists(t *testing.T) { require.Contains(t, loadHelp, faults.HistoryTable) }

func TestBadInputForAdapters(t *testing.T) {
	load, compare := Command(nil), VersusCommand(versus.Servers{}, func() Gate { return noGate{} })
	for _, x := range []struct {
		command *cli.Command
		args    []string
		want    string
	}{
		{load, []string{"redis://127.0.0.1:1", "-M=prepared"}, "the adapter of redis has only the simple protocol"},
		{load, []string{"redis://127.0.0.1:1", "127.0.0.1:1"}, "expected one address for an adapter"},
		{load, []string{"etcd://127.0.0.1:1", "--rate=1", "--for=1m", "--faults=analyze"}, "faults need a server that speaks PostgreSQL's protocol"},
		{load, []string{"127.0.0.1:1", "--adapter=postgres=./a"}, "expected a system that does not speak"},
		{load, []string{"127.0.0.1:1", "--adapter=store"}, "expected a command"},
		{compare, []string{"postgres", "new=mariadb", "-M=extended"}, "the adapter of mariadb has only the simple protocol"},
		{compare, []string{"postgres", "redis", "--cache=1"}, "--cache is 1, expected 64 to"},
		{compare, []string{"postgres", "redis", "--assume=crdb copies=3"}, "there is no server crdb: expected one of postgres, redis"},
		{compare, []string{"postgres", "redis", "--assume=redis copies=0"}, "expected 1 or more copies"},
		{compare, []string{"postgres", "redis", "--assume=redis speed=1"}, "expected a server and its copies"},
	} {
		errs := new(cli.Buffer)
		status := x.command.Run(t.Context(), &cli.Console{Out: new(cli.Buffer), Err: errs}, x.command, append([]string{"ycsb"}, x.args...))
		assert.Equal(t, cli.StatusBadInput, status, x.args)
		assert.Contains(t, errs.String(), x.want, x.args)
	}
}

type selectableGate struct{ Gate }

func (selectableGate) DefineFlags(fs *flag.FlagSet) { fs.Bool("gate", false, "") }

func TestOnlyTheGateTakesShortRuns(t *testing.T) {
	parse := func(flags ...string) error {
		c := &cli.Console{Out: new(cli.Buffer), Err: new(cli.Buffer)}
		_, _, _, err := parseVersus(c, VersusCommand(versus.Servers{}, nil), append(flags, "smallbank", "phantomdb", "postgres"), selectableGate{})
		return err
	}
	require.NoError(t, parse("--gate", "--for=500ms"))
	require.ErrorContains(t, parse("--gate", "--for=0"), "expected 100ms or more")
	require.ErrorContains(t, parse("--for=500ms"), "expected 1s or more")
}

func TestManyScriptsAreSummarized(t *testing.T) {
	dir, args := t.TempDir(), []string{mockAddress, "--rate=100"}
	for i := range 30 {
		path := filepath.Join(dir, fmt.Sprintf("s%d.sql", i))
		require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "select a from t%d where b = 'secret'", i), 0o600))
		args = append(args, fmt.Sprint(path, "@", 1+i))
	}
	out, _, status := runMock(t, time.Hour, mockServer(func(string) (string, string) { return "0", "" }).dial, args...)
	require.Zero(t, status, out)
	require.Contains(t, out, " clients, 30 scripts\n")
	require.Regexp(t, `\n  s29 .* select a from t29 where b = \?\n`, out)
}
