package bisect

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

// timedBench returns the toolchain of costs with the benchmarks Work/k=0 and so on. A run takes its --benchtime on the clock of a
// bubble. edit changes the values that a benchmark prints.
func timedBench(benchmarks int, edit func(k int, values string) string) *bench {
	return &bench{(&costs{}).goCommand, func(_, file string) cli.GoTest {
		return func(_ context.Context, args, _ []string, out io.Writer) (int, error) {
			text, err := os.ReadFile(file)
			_, values, _ := strings.Cut(string(text), " ")
			for k := range benchmarks {
				if slices.Contains(args, "-test.v") || strings.HasSuffix(args[1], fmt.Sprintf("^k=%d$", k)) {
					fmt.Fprintf(out, "BenchmarkWork/k=%d%s %s", k, benchio.ProcessorSuffix(), edit(k, values))
				}
			}
			for _, a := range args {
				length, _ := time.ParseDuration(strings.TrimPrefix(a, "-test.benchtime="))
				time.Sleep(length * 3 / 2) // as long as package testing takes for such a run
			}
			return 0, err
		}
	}}
}

func TestBisectDividesItsBudget(t *testing.T) {
	same := func(_ int, values string) string { return values }
	// onlyIn hides the change from all benchmarks but one.
	onlyIn := func(changed int, others func() string) func(int, string) string {
		return func(k int, values string) string {
			if k == changed {
				return values
			}
			return others()
		}
	}
	steady := func() string { return "100 1000 ns/op 200 allocs/op\nPASS\n" }
	// In Work/k=1 the first pairs of the ends show a large slowdown, and all later ones are noise.
	random, runs := rand.New(rand.NewPCG(1, 1)), 0
	misleading := func(k int, values string) string {
		if k == 0 {
			return values
		}
		if runs++; runs <= 26 {
			return strings.Replace(values, "1060", "2000", 1)
		}
		return fmt.Sprintf("100 %.0f ns/op 200 allocs/op\nPASS\n", 1000*math.Exp(random.NormFloat64()))
	}
	for name, c := range map[string]struct {
		cost, budget string
		x            *bench
		flags        []string
	}{
		"a counter of many benchmarks":   {"0 50", "6s", timedBench(40, same), nil},
		"long runs of named benchmarks":  {"0 50", "200s", timedBench(20, onlyIn(7, steady)), []string{"--bench=Work", "--benchtime=1s"}},
		"a time among many":              {"300 0", "12s", timedBench(20, onlyIn(13, steady)), nil},
		"a time behind an undecided one": {"60 0", "40s", timedBench(2, misleading), []string{"--bench=Work", "--layouts=1"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newCostRepository(t)
			r.commit("culprit", "culprit.cost", c.cost)
			r.commit("harmless", "harmless.cost", "0 0")
			synctest.Test(t, func(t *testing.T) {
				out, errs, status := c.x.bisect(t.Context(), append(c.flags, "HEAD~2", "--budget", c.budget)...)
				require.Equal(t, cli.StatusMiss, status, out+errs)
				require.Contains(t, out, r.expand("worse: {culprit} culprit\n"))
				require.NotContains(t, errs, "10m at most")
			})
		})
	}
}

// A larger budget continues with the measurements and the run length of a short one.
func TestBisectResumesWithAnotherBudget(t *testing.T) {
	r := newCostRepository(t)
	r.commit("harmless", "harmless.cost", "0 0")
	x := timedBench(10, func(_ int, values string) string { return values })
	synctest.Test(t, func(t *testing.T) {
		out, errs, status := x.bisect(t.Context(), "HEAD~1", "--budget=2s")
		require.Equal(t, cli.StatusMissing, status, out+errs)
		require.Contains(t, errs, "in runs of 50ms and for 2s at most")
		require.Contains(t, out, "not compared:\n")
		out, errs, status = x.bisect(t.Context(), "HEAD~1", "--budget=1h")
		require.Zero(t, status, out+errs)
		require.Contains(t, errs, "in runs of 50ms and for 1h at most")
	})
}
