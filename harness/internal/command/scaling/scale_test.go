package scaling

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/scale"
)

// The text is that of a real sweep on a machine that did other things as well.
func TestScaleOfRecordedOutput(t *testing.T) {
	out, errs, status := phantom(t, clitest.NoGo, "scale", "testdata/scale.txt", "--predict", "1000")
	require.Zero(t, status, errs)
	require.Equal(t, strings.TrimLeft(`
the efficiency at nodes=50 is 114.6 %

consensus Propose/nodes=*/disk=shared/net=sim/groups=3*nodes/clients=20/size=128 (real time, all nodes on 2 CPUs):
nodes  ops/s  ops/CPU-s  factor  efficiency  loss each  load cv   Jain  busiest  n
    3   1136       7499       1     100.0 %          -   0.0686  0.995        -  1
    5   1310       7409    1.65      98.8 %      0.6 %   0.0458  0.998        -  1
   10   2682       7067    3.14      94.2 %      0.9 %   0.0184  1.000        -  1
   20   3515       8190    7.28     109.2 %     -1.5 %   0.0368  0.999        -  1
   35   3566       9734    15.1     129.8 %     -1.2 %    0.867  0.571        -  1
   50   3085       8593    19.1     114.6 %      0.8 %     1.23  0.400        -  1

  compared: operations per CPU-second, times nodes
  no bottleneck at nodes=50: nothing was busy for 70 %; busy: processors 18 % (cpu-ns/op, ops/s)
  scalability law: 9030 ops/s [5367, 12.08 k] at size 1; contention 0 [0, 0.0201], crosstalk 1.19e-05 [0, 0.000513]; peak at 289 [44.1, infinity]; fit error 14.4 %
  no prediction for size 1000: measured from 3 to 50, expected 1 to 100
`, "\n"), out)

	out, _, status = phantom(t, clitest.NoGo, "scale", "testdata/scale.txt", "--markdown")
	require.Zero(t, status)
	require.Regexp(t, "^## Scaling: the efficiency at nodes=50 is 114.6 %\n", out)
	file := filepath.Join(t.TempDir(), "scale.md")
	require.NoError(t, os.WriteFile(file, []byte("### a curve of release 0.6.0\n\n| nodes |\n|--:|\n"), 0o600))
	for range 2 {
		_, errs, status := phantom(t, clitest.NoGo, "scale", "testdata/scale.txt", "--markdown="+file)
		require.Zero(t, status, errs)
	}
	require.Contains(t, out, "### consensus Propose/nodes=\\*/disk=shared")
	require.Contains(t, out, "\n| 10 | 2682 | 7067 | 3.14 | 94.2 % | 0.9 % | 0.0184 | 1.000 | - | 1 |\n")

	out, _, status = phantom(t, clitest.NoGo, "scale", "testdata/scale.txt", "--json", "--predict", "60")
	require.Zero(t, status)
	var doc struct{ Curves []curveJSON }
	require.NoError(t, json.Unmarshal([]byte(out), &doc))
	require.Len(t, doc.Curves, 1)
	c := doc.Curves[0]
	require.Equal(t, "real", c.Time)
	require.Len(t, c.Steps, 6)
	require.InDelta(t, 0.942, c.Steps[2].Efficiency.Value, 0.001)
	require.Nil(t, c.Law.Predicted, "the points are too noisy")
	require.Contains(t, c.Law.Unforeseen, "no prediction for size 60")

	_, errs, status = phantom(t, clitest.NoGo, "scale", "testdata/scale.txt", "--match", "Transactions")
	require.Equal(t, 3, status)
	require.Contains(t, errs, "no benchmark at two sizes")
}

// sweepGo is a go command whose benchmark does more with each client, and costs nothing.
type sweepGo struct {
	args, envs [][]string
	status     int
}

func (f *sweepGo) run(_ context.Context, args, env []string, out io.Writer) (int, error) {
	f.args, f.envs = append(f.args, args), append(f.envs, env)
	clients, procs := 1, 2
	for _, v := range slices.Concat(env, args) {
		_, _ = fmt.Sscanf(v, "PHANTOM_CLIENTS=%d", &clients)
		_, _ = fmt.Sscanf(v, "-cpu=%d", &procs)
	}
	fmt.Fprintf(out, "phantom-mode: quick\nphantom-fs: ext4\npkg: example.com/a\nBenchmarkP/clients=%d-%d \t 100\t %d ops/s\nPASS\nok  \texample.com/a\t2s\n", clients, procs, 100*clients*procs)
	return f.status, nil
}

func TestScaleMeasuresInRounds(t *testing.T) {
	f := &sweepGo{}
	name := filepath.Join(t.TempDir(), "out.txt")
	out, errs, status := phantom(t, f.run, "scale", "--clients", "4,1,2", "--count", "2", "--mode", "standard", "--bench", "P", "--out", name, "./a")
	require.Zero(t, status, errs)
	var order []string
	for _, env := range f.envs {
		require.Equal(t, "PHANTOM_MODE=standard", env[0])
		order = append(order, env[1])
	}
	require.Equal(t, []string{"PHANTOM_CLIENTS=1", "PHANTOM_CLIENTS=2", "PHANTOM_CLIENTS=4", "PHANTOM_CLIENTS=4", "PHANTOM_CLIENTS=2", "PHANTOM_CLIENTS=1"}, order)
	require.Equal(t, []string{"-p=1", "-run=^$", "-bench=P", "-count=1", "./a"}, f.args[0][3:])
	require.Contains(t, f.args[0], "-artifacts", "which tell what was busy")
	require.Contains(t, out, "example.com/a P/clients=* (real time, 2 CPUs):\n")
	require.Contains(t, out, "\n      4    800          -       4     100.0 %      0.0 %")
	require.Contains(t, out, "cannot fit the scalability law: 3 sizes: expected 6 or more")
	require.Contains(t, errs, "the output is in "+name)
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, 6, strings.Count(string(text), "ops/s"))

	// Two processors are one ratio.
	f = &sweepGo{status: 1}
	out, _, status = phantom(t, f.run, "scale", "--cpu", "1,2", "--count", "1", "--out", name+"2", "./a")
	require.Equal(t, 1, status, "that of go test")
	require.Contains(t, f.args[1], "-cpu=2")
	require.Empty(t, f.envs[1])
	require.Contains(t, out, "cannot fit the scalability law: 2 sizes")
	require.Contains(t, out, "\n  2    200 ")
}

// A regexp that names a size matches at no other, which three rounds would not change.
func TestScaleEndsWithoutSizes(t *testing.T) {
	f := &sweepGo{}
	run := func(ctx context.Context, args, env []string, out io.Writer) (int, error) {
		if !slices.Contains(env, "PHANTOM_CLIENTS=2") {
			out = io.Discard
		}
		return f.run(ctx, args, env, out)
	}
	_, errs, status := phantom(t, run, "scale", "--clients", "1,2,4", "--bench", "P/clients=2", "--out", filepath.Join(t.TempDir(), "out.txt"), "./a")
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "--bench: 1 of 3 sizes with a benchmark that matches: expected a regexp without the value of clients")
	require.Len(t, f.envs, 3)
}

func TestScaleInVirtualTime(t *testing.T) {
	var calls [][]string
	measured := func(_ context.Context, args, env []string, out io.Writer) (int, error) {
		calls = append(calls, slices.Concat(env, args))
		fmt.Fprint(out, "phantom-mode: standard\nphantom-fs: ext4\npkg: example.com/a\n"+
			"BenchmarkS/time=virtual/nodes=3-2 1 3000 ops/s 500000 cpu-ns/op 0.99 cpu-busy\nBenchmarkS/time=virtual/nodes=6-2 1 4500 ops/s 500000 cpu-ns/op 0.98 cpu-busy\n"+
			"BenchmarkM/time=virtual/nodes=3-2 1 4000 ops/s 500000 cpu-ns/op\nBenchmarkM/time=real/nodes=3-2 9 1000 ops/s 400000 cpu-ns/op\nPASS\nok  \texample.com/a\t2s\n")
		return 0, nil
	}
	name := filepath.Join(t.TempDir(), "out.txt")
	out, errs, status := phantom(t, measured, "scale", "--virtual", "--out", name)
	require.Zero(t, status, errs)
	require.Len(t, calls, 1)
	require.Equal(t, "PHANTOM_MODE=standard", calls[0][0])
	require.Subset(t, calls[0], []string{"-bench=^Benchmark(Scaling|Model)$", "-count=1", benchio.Module + "/harness/scale"})
	require.Contains(t, out, "example.com/a S/time=virtual/nodes=* (a model: virtual time, a machine for each node):\n")
	require.Contains(t, out, benchio.ModelHint)
	require.Contains(t, out, "bottleneck at nodes=6: processors")
	require.Contains(t, out, "example.com/a M/time=*/nodes=3: 2000 ops/CPU-s in virtual time, 2500 in real time: the model is off by -20 %\n")

	out, _, status = phantom(t, clitest.NoGo, "scale", name, "--markdown")
	require.Zero(t, status)
	require.Contains(t, out, "- example.com/a M/time=\\*/nodes=3: 2000 ops/CPU-s in virtual time")
	out, _, status = phantom(t, clitest.NoGo, "scale", name, "--json")
	require.Zero(t, status)
	require.Regexp(t, `"time": *"virtual"`, out)
	require.Regexp(t, `"error": *-0\.(2|19)`, out)

	text := modelLines([]*scale.Model{{Virtual: results.Summary{Median: 2}, Real: results.Summary{Median: 1}, Others: 0.8}})
	require.Contains(t, text[0], "off by +100 %, or the real run is: other programs had 80 % of the CPU time")

	// With sizes of the user's the model is not asked how far it is off.
	calls = nil
	_, _, status = phantom(t, measured, "scale", "--virtual", "--nodes", "3,6", "--count", "2", "--out", name+"2")
	require.Zero(t, status)
	require.Len(t, calls, 4)
	require.Subset(t, calls[3], []string{"PHANTOM_NODES=3", "-bench=^BenchmarkScaling$"})
}

func TestScaleInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	f := &sweepGo{}
	name := filepath.Join(t.TempDir(), "out.txt")
	var out, errs clitest.Buffer
	c := &cli.Console{Out: &out, Err: &errs, Getenv: func(string) string { return "" }, GoTest: func(ctx context.Context, args, env []string, w io.Writer) (int, error) {
		if len(f.args) == 2 {
			cancel()
			return cli.StatusInterrupted, nil
		}
		return f.run(ctx, args, env, w)
	}}
	require.Equal(t, cli.StatusInterrupted, dispatch(ctx, c, []string{"scale", "--clients", "1,2,4", "--out", name, "./a"}))
	require.Contains(t, out.String(), "P/clients=*", "what there is")
	require.Contains(t, errs.String(), "the run is incomplete: interrupted after 2 of 9 runs")
	require.FileExists(t, name+gorunner.PartialSuffix)
}

func TestScaleRefuses(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "no files and no sizes: expected benchmark text such as results.txt, or --nodes 3,5,10"},
		{[]string{"--nodes", "3"}, "1 size: expected two or more, such as 1,2,4"},
		{[]string{"--nodes", "3,x"}, `size "x": expected different numbers of 1 or more`},
		{[]string{"--nodes", "3,3"}, `size "3": expected different numbers of 1 or more`},
		{[]string{"--nodes", "3,5", "--clients", "1,2"}, "expected one kind of sizes at a time"},
		{[]string{"--json", "--markdown", "x"}, "expected one of them"},
		{[]string{"--shards", "1,2"}, "--shards: expected --bench too"},
		{[]string{"--nodes", "3,5", "--count", "0"}, "--count 0: expected 1 or more"},
		{[]string{"--nodes", "3,5", "--mode", "fast"}, `mode "fast": expected one of`},
		{[]string{"--nodes", "3,5", "--out", "command.go"}, "--out command.go: the file exists"},
		{[]string{"--virtual", "--clients", "1,2"}, "--virtual chooses packages and benchmarks"},
		{[]string{"--virtual", "./txn"}, "--virtual chooses packages and benchmarks"},
		{[]string{"x", "--match", "("}, `--match "("`},
		{[]string{"gone.txt"}, "gone.txt: "},
	} {
		out, errs, status := phantom(t, clitest.NoGo, append([]string{"scale"}, c.args...)...)
		require.Equal(t, 2, status, c.args)
		require.Empty(t, out)
		require.Contains(t, errs, c.want)
	}
}
