package run

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// unevenGo is a go command with a steady benchmark and one that scatters by a fifth.
type unevenGo struct{ patterns []string }

func (f *unevenGo) run(_ context.Context, args, env []string, out io.Writer) (int, error) {
	pattern := args[slices.IndexFunc(args, func(a string) bool { return strings.HasPrefix(a, "-bench=") })]
	if slices.Contains(env, "PHANTOM_LIST=1") {
		fmt.Fprint(out, "# case BenchmarkSteady/k=1 1s\n# case BenchmarkNoisy 1s\nPASS\nok  \texample.com/a\t0.1s\n")
		return 0, nil
	}
	f.patterns = append(f.patterns, pattern)
	fmt.Fprint(out, "phantom-mode: quick\npkg: example.com/a\n")
	if pattern == "-bench=." || strings.Contains(pattern, "Steady") {
		fmt.Fprintf(out, "BenchmarkSteady/k=1-2 \t 100\t %d ns/op\n", 1000+len(f.patterns))
	}
	if pattern == "-bench=." || strings.Contains(pattern, "Noisy") {
		fmt.Fprintf(out, "BenchmarkNoisy-2 \t 100\t %d ns/op\n", 1000+200*(len(f.patterns)%3))
	}
	fmt.Fprint(out, "PASS\nok  \texample.com/a\t2s\n")
	return 0, nil
}

func TestRoundsAreInterleaved(t *testing.T) {
	name := filepath.Join(t.TempDir(), "results.txt")
	f := &unevenGo{}
	_, errs, status := phantom(t, f.run, "run", "--rounds", "3", "--out", name, "./a")
	require.Zero(t, status, errs)
	require.Equal(t, []string{"-bench=.", "-bench=.", "-bench=."}, f.patterns)
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	var order []string
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "Benchmark") {
			order = append(order, strings.Fields(line)[0])
		}
	}
	require.Equal(t, slices.Repeat([]string{"BenchmarkSteady/k=1-2", "BenchmarkNoisy-2"}, 3), order)
	require.Contains(t, errs, "6 samples in "+name)
}

func TestPrecisionStopsSteadyCases(t *testing.T) {
	name := filepath.Join(t.TempDir(), "results.txt")
	f := &unevenGo{}
	_, errs, status := phantom(t, f.run, "run", "--precision", "2%", "--rounds", "12", "--out", name, "./a")
	require.Zero(t, status, errs)
	require.Len(t, f.patterns, 12)
	settled := slices.Index(f.patterns, "-bench=^BenchmarkNoisy$")
	require.Positive(t, settled)
	require.NotContains(t, f.patterns[:settled], "-bench=^BenchmarkNoisy$")
	for _, p := range f.patterns[settled:] {
		require.Equal(t, "-bench=^BenchmarkNoisy$", p)
	}

	require.Contains(t, errs, "not known within 2% after 12 rounds: Noisy (±17 %); --rounds and --benchtime give them more\n")

	for _, wrong := range []string{"0%", "2", "x%", "100%"} {
		_, errs, status = phantom(t, f.run, "run", "--precision", wrong, "./a")
		require.Equal(t, 2, status)
		require.Contains(t, errs, "expected a share such as 2%")
	}
}

// Testing the precision after each round must not stop a case by chance. With any noise, few cases end with a larger error than
// requested.
func TestPrecisionDoesNotStopByChance(t *testing.T) {
	const asked, cases = precision(0.02), 500
	random := rand.New(rand.NewPCG(1, 2))
	for _, noise := range []float64{0.01, 0.03, 0.05, 0.1} {
		ended, wrong := 0, 0
		for range cases {
			var values []float64
			for len(values) < precisionRounds {
				if values = append(values, math.Exp(noise*random.NormFloat64())); asked.isMetBy(values) {
					ended++
					if math.Abs(results.Summarize(values).Median-1) > float64(asked) {
						wrong++
					}
					break
				}
			}
		}
		require.LessOrEqual(t, wrong, cases/100, "noise %v", noise)
		if noise == 0.01 {
			require.Equal(t, cases, ended, "what is steady ends")
		}
	}
}

// Results in a folder that the command has chosen are not taken for changes of the repository.
func TestRunLeavesTheRepositoryAlone(t *testing.T) {
	benchtest.TinyModule(t)
	benchtest.Git(t, "rm", "-q", ".gitignore")
	benchtest.Git(t, "commit", "-q", "-m", "a")
	_, errs, status := phantom(t, (&unevenGo{}).run, "run", "./a")
	require.Zero(t, status, errs)
	require.DirExists(t, runFolder())
	changes, err := exec.Command("git", "status", "--porcelain").Output()
	require.NoError(t, err)
	require.Empty(t, string(changes))
}

// On one processor a number at the end of a name belongs to it.
func TestPrecisionOfNamesWithNumbers(t *testing.T) {
	var text strings.Builder
	for i := range 8 {
		fmt.Fprintf(&text, "pkg: example.com/a\nBenchmarkPut/steady 1 %d ns/op\nBenchmarkPut/size%s 1 %d ns/op\nPASS\n", 1000+i, benchio.ProcessorSuffix(), 1000+100*i)
	}
	cases := []gorunner.Case{{Pkg: "example.com/a", Name: "BenchmarkPut/steady"}, {Pkg: "example.com/a", Name: "BenchmarkPut/size" + benchio.ProcessorSuffix()}}
	open := precision(0.02).unreachedBy(cases, results.Read("", strings.NewReader(text.String())))
	require.Len(t, open, 1)
	require.Equal(t, "Put/size"+benchio.ProcessorSuffix(), open[0].Name)
}

// To name the benchmarks of any module takes no longer than one operation of each.
func TestListMeasuresNothing(t *testing.T) {
	benchtest.TinyModule(t)
	x := &fakeGo{}
	_, errs, status := phantom(t, x.run, "run", "--list", "--count", "9", "--benchtime", "1h", "./a")
	require.Zero(t, status, errs)
	require.Len(t, x.calls, 1)
	require.Contains(t, x.calls[0], "-benchtime=1x")
	require.Contains(t, x.calls[0], "-count=1")
}
