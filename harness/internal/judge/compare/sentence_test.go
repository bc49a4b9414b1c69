package compare_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/compare"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// sampled returns the lines of a benchmark whose times are spread evenly around a value. rest are its other values.
func sampled(name string, samples int, ns, spread float64, rest string) string {
	var s strings.Builder
	for i := range samples {
		fmt.Fprintf(&s, "Benchmark%s-8 1000 %g ns/op %s\n", name, ns*(1+spread*(float64(i)/float64(samples)-0.5)), rest)
	}
	return s.String()
}

// Equal allocations used to pass each of these.
func TestNotJudgedIsNoPass(t *testing.T) {
	const allocs = "2 allocs/op"
	steady := func(name string) string { return sampled(name, 10, 100, 0.01, allocs) }
	for want, texts := range map[string][2]string{
		"ns/op of 1 of 1 benchmark not judged: another machine":                                {steady("A"), "cpu: Another\n" + sampled("A", 10, 130, 0.01, allocs)},
		"ns/op of 1 of 2 benchmarks not judged: too few samples":                               {steady("A") + steady("B"), steady("A") + sampled("B", 1, 100, 0, allocs)},
		"times not judged: their samples are inconclusive":                                     {sampled("A", 10, 100, 1, allocs), sampled("A", 10, 110, 1, allocs)},
		"1 of 2 benchmarks may have regressed: the samples are too few or too noisy to decide": {steady("A") + sampled("B", 6, 100, 1.5, allocs), steady("A") + sampled("B", 6, 140, 1.5, allocs)},
		"no regression seen, and results are missing":                                          {steady("A") + steady("B"), steady("A")},
		"no regression seen, 1 improved, and results are missing":                              {steady("A"), sampled("A", 10, 50, 0.01, "")},
	} {
		c := build(t, header+texts[0], header+texts[1])
		require.Equal(t, []any{3, want}, []any{c.Status, c.Sentence})
	}
}

func TestVerdictNeverContradictsTheRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(values ...float64) float64 { return values[random.IntN(len(values))] }
	seen := map[int]bool{}
	for range 400 {
		texts := [2]string{header, header + []string{"", "", "", "cpu: Another\n"}[random.IntN(4)]}
		for i, name := range []string{"A", "B", "C"}[:1+random.IntN(3)] {
			samples, spread := int(pick(1, 3, 6, 10, 10)), pick(0.01, 0.01, 0.5)
			texts[0] += sampled(name, samples, 100, spread, "2 allocs/op")
			if i == 0 || random.IntN(8) > 0 {
				texts[1] += sampled(name, samples, pick(100, 100, 100, 70, 150), spread, fmt.Sprint(pick(2, 2, 2, 2, 1, 3), " allocs/op"))
			}
		}
		failOn := []threshold.FailOn{threshold.FailOnAll, threshold.FailOnCounters}[random.IntN(2)]
		c, err := compare.Build([2]string{"a", "b"}, results.Read("a", strings.NewReader(texts[0]+"PASS\n")), results.Read("b", strings.NewReader(texts[1]+"PASS\n")), compare.Options{FailOn: failOn})
		require.NoError(t, err)
		has := func(is func(*compare.Row) bool) bool {
			return slices.ContainsFunc(c.Rows, func(r *compare.Row) bool { return (failOn == threshold.FailOnAll || r.Unit == "allocs/op") && is(r) })
		}
		regressed := has(func(r *compare.Row) bool { return r.Verdict == verdict.Regress })
		require.Equal(t, regressed, c.Status == 1, c.Sentence)
		require.Equal(t, regressed, regexp.MustCompile(`^\d+ of \d+ benchmarks? regressed`).MatchString(c.Sentence), c.Sentence)
		if c.Status == 0 {
			require.Empty(t, c.OnlyOld)
			require.False(t, has(func(r *compare.Row) bool {
				return r.Doubt || r.Unit == "ns/op" && (r.Old.Samples < 4 || strings.Contains(texts[1], "Another"))
			}), c.Sentence)
		}
		if strings.HasPrefix(c.Sentence, "nothing regressed") || strings.HasPrefix(c.Sentence, "no counter regressed") {
			require.Zero(t, c.Status, c.Sentence)
			require.False(t, has(func(r *compare.Row) bool { return r.Verdict == verdict.Inconclusive }), c.Sentence)
		}
		seen[c.Status] = true
	}
	require.Len(t, seen, 3)
}
