package sqlload

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

func parseAsPgbench(line string, variables map[string]string) (*arguments, string) {
	var errs clitest.Buffer
	p, _ := parseArguments(&cli.Console{Out: &errs, Err: &errs, Getenv: func(name string) string { return variables[name] }}, Command(nil), strings.Fields(line))
	return p, errs.String()
}

func TestPgbenchDefaults(t *testing.T) {
	p, errs := parseAsPgbench("--pgbench", map[string]string{"PGDATABASE": "shop", "PGBENCH_RANDOM_SEED": "7"})
	require.Empty(t, errs)
	require.Equal(t, "tpcb-like", p.Scripts[0].Name)
	require.Equal(t, []int{1, 10, 1, 7, 0}, []int{p.Clients, int(p.PerClient), p.MaxTries, int(p.Options.Seed), int(p.WarmUp)})
	require.Equal(t, []string{"shop", maxRate}, []string{p.Nodes[0].Database, p.rateText})
}

func TestPgbenchSpellings(t *testing.T) {
	for _, line := range []string{
		"-h db1 -p 6432 -U me -n -S -c 8 -j 2 -T 60 -R 1.5 -L 2.5 -M prepared -r shop",
		"shop -nSrc8 -hdb1 -p6432 -Ume -j2 -T60 -R1.5 -L2.5 -Mprepared",
		"--host=db1 --port 6432 --user=me --no-vac --select-only --client=8 --jobs=2 --time=60 --rate=1.5 --latency-limit=2.5 --protocol=prepared --report-per-command -- shop",
		"-h db1 -p 6432 -U me -nSr -c8 -T60 -R1.5 -L2.5 -Mprepared -d shop",
		"-h db1 -p 6432 -U me -nSr -c8 -T60 -R1.5 -L2.5 -Mprepared --dbname=shop",
		"-h other -p 6432 -U me -nSr -c8 -j2 -T60 -R1.5 -L2.5 -Mprepared postgres://db1/shop",
	} {
		p, errs := parseAsPgbench("--warmup 1s --pgbench "+line, nil)
		require.Empty(t, errs, line)
		node := p.Nodes[0]
		require.Equal(t, []string{"db1", "me", "shop", "1.5", "select-only"}, []string{node.Host, node.User, node.Database, p.rateText, p.Scripts[0].Name}, line)
		require.Equal(t, []int{6432, 8}, []int{int(node.Port), p.Clients}, line)
		require.Equal(t, []time.Duration{time.Minute, 2500 * time.Microsecond, time.Second}, []time.Duration{p.Length, p.SkipAfter, p.WarmUp}, line)
		require.True(t, p.outputs.ShowsStatements && p.Prelude == nil && p.Options.Protocol == pgbench.Prepared, line)
	}
}

func TestPgbenchReadsAScriptFromStandardInput(t *testing.T) {
	var errs clitest.Buffer
	c := &cli.Console{In: strings.NewReader("\ufeffselect 1;\r\n"), Out: &errs, Err: &errs, Getenv: func(string) string { return "" }}
	p, err := parseArguments(c, Command(nil), strings.Fields("--pgbench -n -f - shop"))
	require.NoError(t, err, errs.String())
	require.Len(t, p.Scripts, 1)
	require.False(t, p.IsBuiltin)
}

func TestPgbenchRefusals(t *testing.T) {
	for line, want := range map[string]string{
		"-i -s 10":      "-i is not supported: make the tables with pgbench -i",
		"--log":         "--log is not supported: use --artifacts",
		"-d -n shop":    "-d: expected the name of a database",
		"-d a b":        "2 arguments",
		"-nl":           "-l is not supported",
		"--level p99":   "--level: pgbench has no such option; the flags of load go before --pgbench",
		"-c":            "-c: expected a value after it",
		"-c 1.5":        "-c 1.5: expected a whole number above 0",
		"-t 1 -T 1":     "-t and -T: expected one of them",
		"--max-tries=0": "--max-tries 0: expected -T or -L too",
		"a b":           "2 arguments: expected only the name of a database",
	} {
		p, errs := parseAsPgbench("--pgbench "+line, nil)
		require.Nil(t, p, line)
		require.Contains(t, errs, want)
	}
}
