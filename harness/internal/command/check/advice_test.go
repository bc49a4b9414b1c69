package check

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/explain/advice"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// waiting has a row of which the advice is to have fewer clients.
const waiting = "BenchmarkPut/clients=64-2 500 10000 ops/s 6400000 avg-ns\nBenchmarkPut/clients=8-2 500 9500 ops/s 840000 avg-ns\n"

// The what-if alternates with the unchanged case, and the result is printed next to what
// was expected.
func TestAdviceIsVerified(t *testing.T) {
	f := benchtest.Files(t, strings.Replace(benchtest.Head, "standard", "quick", 1)+waiting+"PASS\n")
	var order []string
	run := func(_ context.Context, args, env []string, out io.Writer) (int, error) {
		require.Equal(t, []string{"test", "-C"}, args[:2])
		side, rate := "as it was", 9000
		if slices.Contains(env, "PHANTOM_CLIENTS=8") {
			require.Contains(t, args, "-bench=^BenchmarkPut$/^clients=8$")
			side, rate = "what if", 8900
		}
		order = append(order, side)
		fmt.Fprintf(out, "%sBenchmarkPut/clients=1-2 500 %d ops/s\nPASS\n", benchtest.Head, rate)
		return 0, nil
	}
	out, errs, status := phantom(t, run, "report", f[0], "--verify-advice", "--markdown", "-")
	require.Zero(t, status, errs)
	require.Equal(t, "queue, Put/clients=64: ops/s expected 10 k -> 10 k, measured 9000 -> 8900: as expected\n", errs)
	require.Contains(t, strings.ReplaceAll(out, "\u202f", " "), "; measured 9.00 k/s → 8.90 k/s in 3 pairs: as expected")
	require.Equal(t, []string{"as it was", "what if", "what if", "as it was", "as it was", "what if"}, order)

	run = func(context.Context, []string, []string, io.Writer) (int, error) { return 1, nil }
	_, errs, status = phantom(t, run, "report", f[0], "--verify-advice", "--markdown", "-")
	require.Zero(t, status)
	require.Equal(t, "queue, Put/clients=64: ops/s expected 10 k -> 10 k: not run: go test ended with status 1\n", errs)
}

// Of a mix, the line of the same kind counts.
func TestAdviceKnowsKinds(t *testing.T) {
	f := benchtest.Files(t, strings.Replace(benchtest.Head, "standard", "quick", 1)+strings.ReplaceAll(waiting, "-2 ", "/kind=read-2 "))
	run := func(_ context.Context, _, _ []string, out io.Writer) (int, error) {
		fmt.Fprintf(out, "%sBenchmarkPut/clients=1-2 500 1 ops/s\nBenchmarkPut/clients=1/kind=read-2 500 7000 ops/s\nPASS\n", benchtest.Head)
		return 0, nil
	}
	_, errs, _ := phantom(t, run, "report", f[0], "--verify-advice", "--markdown", "-")
	require.Contains(t, errs, "measured 7000 -> 7000: as expected")
}

func TestAdviceVerdictsOfPairs(t *testing.T) {
	for _, c := range []struct {
		expected, from, to []float64
		want               string
	}{
		{[]float64{1, 1}, []float64{10, 10, 10}, []float64{10, 11, 9}, "as expected"},
		{[]float64{1, 1}, []float64{10, 10, 10}, []float64{5, 5, 5}, "refuted: it does matter"},
		{[]float64{1, 2}, []float64{10, 10, 10}, []float64{18, 19, 20}, "as expected, by at least half of the change"},
		{[]float64{2, 1}, []float64{10, 10, 10}, []float64{9, 9, 9}, "less than half of the expected effect: there are other causes"},
		{[]float64{1, 2}, []float64{10, 10, 10}, []float64{5, 5, 5}, "refuted: it went the other way"},
		{[]float64{1, 2}, []float64{10, 10, 10}, []float64{5, 20, 20}, "not shown: the pairs differ by more than the effect"},
		{[]float64{1, 2}, []float64{10, 0, 10}, []float64{5, 20, 20}, "not shown: nothing was measured in some of the runs"},
		{[]float64{1, 0}, []float64{1, 0, 1}, []float64{0, 0, 0}, "as expected"},
		{[]float64{1, 0}, []float64{0, 0, 0}, []float64{0, 0, 0}, "not shown: the cause did not recur, or persists"},
	} {
		require.Equal(t, c.want, compareAdvice(advice.Change{From: c.expected[0], To: c.expected[1]}, c.from, c.to))
	}
}

// The medians, 112 and 91, say the opposite of two pairs out of three.
func TestMiddlePair(t *testing.T) {
	from, to := medianPair([]float64{75, 112, 112}, []float64{91, 136, 70})
	require.Equal(t, []float64{75, 91}, []float64{from, to})
	from, to = medianPair([]float64{1, 0, 1}, []float64{0, 0, 0})
	require.Equal(t, []float64{0, 0}, []float64{min(from, 0), to})
}

func TestValueIn(t *testing.T) {
	set := results.Read("test", strings.NewReader("BenchmarkX/kind=a 5 9 p50-ns\nBenchmarkX/kind=b 3 7 ops/s\nBenchmarkX/kind=c 100 8 p50-ns 1 invalid\n"))
	v, err := valueIn(set, "p50-ns", "a")
	require.NoError(t, err)
	require.Equal(t, 9.0, v)
	_, err = valueIn(set, "p50-ns", "b")
	require.EqualError(t, err, "no p50-ns in a valid sample: 3 operations are too few for it")
	_, err = valueIn(set, "p50-ns", "c")
	require.EqualError(t, err, "no valid sample: the harness has no such case, or skipped it")
}
