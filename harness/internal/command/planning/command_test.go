package planning

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

const scaling = "BenchmarkS/time=virtual/nodes=3-2 1 3000 ops/s\nBenchmarkS/time=virtual/nodes=6-2 1 5400 ops/s\nBenchmarkS/time=virtual/nodes=12-2 1 9000 ops/s\nPASS\n"

func TestPlan(t *testing.T) {
	f := benchtest.Files(t, benchtest.Head+benchtest.Capacity, benchtest.Head+scaling)
	var loads strings.Builder
	for day := range 20 {
		fmt.Fprintf(&loads, "%s %d\n", time.Date(2026, 5, 1+day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly), 8000+100*day)
	}
	history := filepath.Join(t.TempDir(), "loads.txt")
	require.NoError(t, os.WriteFile(history, []byte(loads.String()), 0o600))
	out, errs, status := phantom(t, clitest.NoGo, "plan", f[0], "--load", "4000", "--history", history, "--machines", "3", "--scaling", f[1])
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Equal(t, `The capacity is reached on 21 May 2026; 6 nodes hold at least until 30 May 2026, with one down (by a model).

Capacity/clients=512
  capacity 10 k/s, n = 1, within the benchmark's own service level; 10.5 k/s broke it
  headroom 60 % at 4000/s
  6 nodes hold 12 k/s with one of them down

load on 2026-05-30: 10.9 k/s, from 10.9 k/s to 10.9 k/s with 95 %; +100/s per day
  history: 20 steps of 1 day from 2026-05-01
  earlier forecasts of this history were off by 0 % on average, and their 95 % intervals held for 100 % of 10 values

assuming that
  a capacity of fewer than 6 samples is their median, else the lower end of its interval
  the load is like the measured one, in kind and in size
  the capacity is that of 3 machines, and grows as in S/time=virtual/nodes=* with 3, 6, 12 nodes
  that curve holds, although it is a model: real processes scale worse than this model: phantom validate measures them
  with one node down the others are used to 80 %
  the trend and the cycles of the load go on
`, out)

	for want, args := range map[string][]string{
		"no measurement shows how the capacity grows with nodes": {"--target", "50000"},
		"the model supports no more than 22 k/s, on 12 nodes":    {"--target", "50000", "--machines", "3", "--scaling", f[1]},
		"no measurement supports 20 nodes":                       {"--nodes", "20", "--machines", "3", "--scaling", f[1]},
		"--machines 1, which the scaling curve does not cover":   {"--target", "100", "--scaling", f[1]},
	} {
		out, _, status = phantom(t, clitest.NoGo, append([]string{"plan", f[0]}, args...)...)
		require.Equal(t, 3, status, out)
		require.Contains(t, out, want)
	}

	out, _, status = phantom(t, clitest.NoGo, "plan", f[0], "--machines", "3", "--nodes", "3", "--target", "50000")
	require.Equal(t, 1, status)
	require.Contains(t, out, "3 nodes hold 5333/s with one of them down, less than 50 k/s")

	out, _, status = phantom(t, clitest.NoGo, "plan", f[0], "--load", "12000", "--json")
	require.Equal(t, 1, status, "there is no room")
	var doc struct{ Capacities []struct{ Headroom *float64 } }
	require.NoError(t, json.Unmarshal([]byte(out), &doc))
	require.InDelta(t, -0.2, *doc.Capacities[0].Headroom, 1e-9)
}

func TestPlanRefuses(t *testing.T) {
	f := benchtest.Files(t, benchtest.Head+benchtest.Capacity, benchtest.Head+benchtest.Put+"PASS\n", "2026-05-04 100\n", "yesterday 100\n",
		benchtest.Head+"# skipped BenchmarkCapacity/clients=512: invalid twice: the generator was late\nBenchmarkCapacity/clients=512-2 90 1 invalid\nPASS\n",
		benchtest.Head+"BenchmarkCapacity/clients=512-2 90 8 steps 0 confirms 9900 ops/s\nPASS\n")
	for _, c := range []struct {
		args   []string
		status int
		want   string
	}{
		{nil, 2, "no files: expected benchmark text"},
		{[]string{f[1]}, 3, "no capacity in the results"},
		{[]string{f[0], "--bench", "Other"}, 3, "no capacity in the results"},
		{[]string{f[4]}, 3, "Capacity/clients=512: invalid twice: the generator was late: expected a machine that is not busy"},
		{[]string{f[4], "--bench", "Other"}, 3, "no capacity in the results: expected BenchmarkCapacity"},
		{[]string{f[5]}, 3, "Capacity/clients=512 missed its service level at every load"},
		{[]string{f[0], "--bench", "("}, 2, `--bench "(": `},
		{[]string{f[0], "--use", "0"}, 2, "--use 0: expected a share"},
		{[]string{f[0], "--load", "-1"}, 2, "--load -1"},
		{[]string{f[0], "--machines", "0"}, 2, "--machines 0"},
		{[]string{f[0], "--until", "2026-06-01"}, 2, "--until needs --history"},
		{[]string{f[0], "--history", f[2], "--until", "soon"}, 2, "--until soon: expected a day"},
		{[]string{f[0], "--history", f[2]}, 3, "expected at least 8 for a forecast"},
		{[]string{f[0], "--history", f[3]}, 2, "line 1: "},
		{[]string{f[0], "--history", f[3] + ".gone"}, 2, "--history: "},
		{[]string{f[2]}, 2, "no benchmark results"},
	} {
		out, errs, status := phantom(t, clitest.NoGo, append([]string{"plan"}, c.args...)...)
		require.Equal(t, c.status, status, "%v: %s", c.args, errs)
		require.Empty(t, out)
		require.Contains(t, errs, c.want)
	}
}

// Failed searches are reported next to the successful ones.
func TestPlanReportsFailedSearches(t *testing.T) {
	const found, none = " 90 8 steps 1 confirms 9900 ops/s 9000 capacity-ops/s\n", " 90 8 steps 3 confirms 700 ops/s\n"
	f := benchtest.Files(t, benchtest.Head+"BenchmarkCapacity/clients=8-2"+found+"BenchmarkCapacity/clients=8-2"+none+"BenchmarkCapacity/clients=512-2"+none+"PASS\n")
	out, errs, status := phantom(t, clitest.NoGo, "plan", f[0])
	require.Zero(t, status)
	require.Contains(t, out, "Capacity/clients=8\n  capacity 9000/s, n = 1, within the benchmark's own service level; 1 more searches found none\n")
	require.Equal(t, "phantom plan: Capacity/clients=512 missed its service level at every load; see the lines with # capacity\n", errs)
}

const loadCurve = `pkg: github.com/phantomdb/phantomdb/load
BenchmarkLoad/script=order/clients=20/load=max 9000 1000 ops/s 0 errors/op 9e7 p99-ns 2e8 max-ns
BenchmarkLoad/script=order/clients=20/load=0.1 900 100 ops/s 0 errors/op 3e6 p90-ns 9e6 max-ns
BenchmarkLoad/script=order/clients=20/load=0.5 5000 500 ops/s 0 errors/op 15e6 p99-ns 9e7 max-ns
BenchmarkLoad/script=order/clients=20/load=0.7 7000 700 ops/s 0 errors/op 4e7 p99-ns 9e7 max-ns
BenchmarkLoad/script=order/clients=20/load=0.9 9000 800 ops/s 1 invalid 0.1 errors/op
# skipped BenchmarkLoad/script=order/clients=20/load=0.9: overloaded: 9 of 90 operations were waiting
BenchmarkLoad/script=order/clients=20/rate=750 9000 750 ops/s 1 invalid 0 errors/op
# skipped BenchmarkLoad/script=order/clients=20/rate=750: cut short after 2s
BenchmarkLoad/script=order/clients=20/rate=950 9000 950 ops/s 0 errors/op 9e7 p99-ns 9e7 max-ns
BenchmarkLoad/script=order/clients=20/rate=950 9000 900 ops/s 1 invalid 0 errors/op
# skipped BenchmarkLoad/script=order/clients=20/rate=950: overloaded: 9 of 90 operations were waiting
PASS
`

func TestPlanReadsTheCurveOfALoad(t *testing.T) {
	f := benchtest.Files(t, loadCurve)
	for p99, want := range map[string]string{
		"10ms": "capacity 100/s, n = 1, within p99 <= 10ms; 500/s broke it",
		"20ms": "capacity 500/s, n = 1, within p99 <= 20ms; 700/s broke it",
		"0s":   "capacity 700/s, n = 1, within the rate that the server keeps up with; 950/s broke it",
	} {
		out, errs, status := phantom(t, clitest.NoGo, "plan", f[0], "--p99", p99)
		require.Zero(t, status, errs)
		require.Contains(t, out, "Load/script=order/clients=20\n  "+want+"\n")
	}
	_, errs, status := phantom(t, clitest.NoGo, "plan", f[0], "--p99", "1ms")
	require.Equal(t, 3, status)
	require.Contains(t, errs, "no load held")
}

// The server of this test holds its level up to 300 per second, and the curve says 500.
func TestPlanVerifies(t *testing.T) {
	load := &cli.Command{Run: func(_ context.Context, c *cli.Console, _ *cli.Command, args []string) int {
		require.Subset(t, args, []string{"order.sql", "db1:5432", "-c", "20"})
		rate, err := strconv.ParseFloat(args[slices.Index(args, "--rate")+1], 64)
		require.NoError(t, err)
		fmt.Fprintf(c.Out, `{"measurements": [{"done": 2000, "failed": %d, "overloaded": %v, "latency_ms": {"p99": %v}}]}`, map[float64]int{100: 200}[rate], rate > 800, (rate-100)/10)
		return map[bool]int{true: cli.StatusMiss}[rate > 800]
	}}
	f := benchtest.Files(t, loadCurve)
	for _, x := range []struct {
		target, want string
		status       int
	}{
		{"200", "The prediction held: at 200/s the level held, with a p99 of 10 ms, in 2000 transactions.", 0},
		{"100", "the level was missed, in 2200 transactions of which 200 failed.", 1},
		{"400", "The prediction did not hold: at 400/s the level was missed", 1},
		{"600", "No measurement predicted the level at 600/s; in a run the level was missed", 3},
		{"900", "The prediction held: at 900/s the level was missed", 0},
	} {
		out, errs, status := clitest.Run(t, &cli.CommandLine{Commands: []*cli.Command{Command(load)}}, clitest.NoGo,
			"plan", f[0], "--p99", "20ms", "--target", x.target, "--verify", "--", "order.sql", "db1:5432")
		require.Equal(t, x.status, status, errs)
		require.Contains(t, out, x.want)
	}
}

func TestPlanForecastsAMetric(t *testing.T) {
	var sizes strings.Builder
	for hour := range 10 * 24 {
		fmt.Fprintf(&sizes, "%s,%d GB\n", time.Date(2026, 5, 1, hour, 0, 0, 0, time.UTC).Format(time.DateTime), 100+hour)
	}
	f, page := benchtest.Files(t, "time,<b>size\n"+sizes.String()), filepath.Join(t.TempDir(), "plan.html")
	out, errs, status := phantom(t, clitest.NoGo, "plan", "--forecast", f[0], "--horizon", "2h", "--csv")
	require.Zero(t, status, errs)
	require.Equal(t, "time,value,lower,upper\n2026-05-11T00:00:00Z,340000000000,340000000000,340000000000\n2026-05-11T01:00:00Z,341000000000,341000000000,341000000000\n", out)
	require.Contains(t, errs, "intervals held for 100 %")

	out, errs, status = phantom(t, clitest.NoGo, "plan", "--forecast", f[0], "--step", "1d", "--limit", "400GB", "--page", page)
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Contains(t, out, "The limit of 400 G is reached on 13 May 2026.")
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(text), "&lt;b&gt;size, 10 steps of 1 day")

	var latency strings.Builder
	for day := range 20 {
		fmt.Fprintf(&latency, "2026-05-%02d,%d ms\n", 1+day, 750+10*day)
	}
	out, _, _ = phantom(t, clitest.NoGo, "plan", "--forecast", benchtest.Files(t, latency.String())[0], "--limit", "0.995s")
	require.Contains(t, out, "The limit of 995 is reached on 26 May 2026.", "in the unit of the file")

	var free strings.Builder
	for day := range 20 {
		fmt.Fprintf(&free, "2026-05-%02d,%d\n", 1+day, 300-10*day)
	}
	out, _, _ = phantom(t, clitest.NoGo, "plan", "--forecast", benchtest.Files(t, free.String())[0], "--limit", "50")
	require.Contains(t, out, "The limit of 50 is reached from above on 26 May 2026.")

	_, errs, status = phantom(t, clitest.NoGo, "plan", "--forecast", f[0], "--horizon", "30d")
	require.Equal(t, 3, status)
	require.Contains(t, errs, "the history supports one from 2026-05-11T00:00:00Z up to 2026-05-15T23:00:00Z")
}
