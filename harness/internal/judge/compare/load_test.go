package compare_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

const loadName = "BenchmarkLoad/script=order/clients=20/rate=50"

// loadRun returns the file of a load whose log latency is an autoregressive series by the second, with a deviation of 0.2.
func loadRun(random *rand.Rand, seconds int, correlation, factor float64) string {
	var batches strings.Builder
	level, total := random.NormFloat64(), 0.0
	line := func(name string, nanos, noise float64) string {
		vary := func(times float64) float64 { return times * nanos * math.Exp(noise*random.NormFloat64()) }
		return fmt.Sprintf("%s 500 %g avg-ns %g p50-ns %g p90-ns %g p99-ns 0 errors/op\n", name, nanos, vary(0.8), vary(2), vary(4))
	}
	for range 10 {
		mean := 0.0
		for range seconds / 10 {
			level = correlation*level + math.Sqrt(1-correlation*correlation)*random.NormFloat64()
			mean += factor * 1e6 * math.Exp(0.2*level) / float64(seconds/10)
		}
		total += mean / 10
		batches.WriteString(line(loadName+benchtext.BatchSuffix, mean, 0.03))
	}
	return "pkg: " + benchtext.LoadPackage + "\n" + line(loadName, total, 0.01) + batches.String()
}

// Two runs of an unchanged load regress less often than the significance level of 5 %, although their seconds are correlated. Larger
// changes are still found.
func TestFalseAlarmsOfLoads(t *testing.T) {
	slowtest.Mark(t)
	unchanged, changed := 300, 100 // numbers of trials
	if harness.CurrentMode() == harness.ModeStandard {
		unchanged = 1000
	}
	random := rand.New(rand.NewPCG(1, 2))
	for _, x := range []struct {
		seconds     int
		correlation float64
	}{{10, 0}, {10, 0.5}, {10, 0.8}, {10, 0.9}, {60, 0.9}, {60, 0.97}, {600, 0.99}} {
		share := func(factor float64, trials int, statuses ...int) (share float64) {
			for range trials {
				if slices.Contains(statuses, build(t, loadRun(random, x.seconds, x.correlation, 1), loadRun(random, x.seconds, x.correlation, factor)).Status) {
					share += 1 / float64(trials)
				}
			}
			return share
		}
		alarms, doubled, tenfold := share(1, unchanged, 1), share(2, changed, 1, 3), share(10, changed, 1)
		t.Logf("%+v: %.1f %% false alarms; twice the latency fails %.0f %%, ten times regresses in %.0f %%", x, 100*alarms, 100*doubled, 100*tenfold)
		assert.LessOrEqual(t, alarms, 0.05, x)
		assert.Greater(t, doubled, 0.8, x)
		assert.Greater(t, tenfold, 0.95, x)
	}
}

func TestTwoRunsOfALoad(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	run := func(factor float64) string { return loadRun(random, 10, 0.5, factor) }
	c := build(t, "# server: PostgreSQL 15\n"+run(1), "# server: PostgreSQL 18\n"+run(16))
	require.Equal(t, "1 of 1 benchmark regressed", c.Sentence)
	require.Contains(t, c.Changes[0].Note, "within these two runs")
	require.Contains(t, c.Caution, "not that between runs")
	require.Contains(t, c.Gate, " versus ")

	c = build(t, run(1)+run(1)+run(1)+run(1), run(16)+run(16)+run(16)+run(16))
	require.Equal(t, []int{1, 4}, []int{c.Status, c.Rows[0].New.Samples}, "enough whole runs")
	require.NotContains(t, c.Caution, "within")

	released, _, _ := strings.Cut(run(1), loadName+benchtext.BatchSuffix)
	c = build(t, released, run(16))
	require.Equal(t, 3, c.Status)
	require.Empty(t, c.OnlyNew)

	c = build(t, loadRun(random, 60, 0, 1), loadRun(random, 60, 0, 1))
	require.Zero(t, c.Status, c.Sentence)
	require.Regexp(t, `^no regression seen: the p50 of all scripts together is at most \d+ % higher`, c.Sentence)

	steady := loadRun(random, 60, 0, 1)
	other := "pkg: a.b/c\n"
	c = build(t, steady+other+sampled("A", 6, 100, 1.5, ""), steady+other+sampled("A", 6, 120, 1.5, ""))
	require.Equal(t, 3, c.Status, "the load does not stand in for another benchmark")
	failing := func(share string) string { return strings.Replace(steady, " 0 errors/op", " "+share+" errors/op", 1) }
	require.Equal(t, 3, build(t, failing("0.1"), failing("0.28")).Status)

	same := run(1)
	c = build(t, same, regexp.MustCompile(`rate=50 (.*) \S+ p99-ns`).ReplaceAllString(same, "rate=50 $1 1e9 p99-ns"))
	require.True(t, c.Status == 3 && c.Changes[0].Doubt, "one stall")
	require.Contains(t, c.Changes[0].Note, "over the whole run")

	c = build(t, same, strings.Replace(same, " 0 errors/op", " 0.05 errors/op", 1))
	require.Equal(t, 3, c.Status, "one burst of errors")
	require.Equal(t, []string{"errors/op", "true"}, []string{c.Changes[0].Unit, fmt.Sprint(c.Changes[0].Doubt)})
	require.Equal(t, verdict.Equivalent, build(t, same, run(1)).Rows[4].Verdict, "no errors in either")

	invalid := func(why string) string {
		return fmt.Sprintf("pkg: %s\n%s 500 20 ops/s 1 invalid 0 errors/op\n# skipped %[2]s: %s\n", benchtext.LoadPackage, loadName, why)
	}
	require.Equal(t, 1, build(t, same, invalid("overloaded: 9 of 90 were waiting")).Status)
	require.Equal(t, verdict.Improve, build(t, invalid("overloaded: 9 of 90 were waiting"), same).Rows[0].Verdict)
	require.Equal(t, 3, build(t, same, invalid("cut short after 2s")).Status)
}
