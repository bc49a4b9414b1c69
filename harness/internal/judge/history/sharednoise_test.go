package history

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// suite returns runs of some benchmarks with noise of their own, on a machine whose slowness is around 100. Odd benchmarks report a rate.
// cost gives the factor by which the code of a run is slower, or 0 if the run lacks the benchmark.
func suite(r *rand.Rand, slowness []float64, benchmarks int, noise float64, cost func(run, benchmark int) float64) []Stored {
	runs := history(slowness, "ns/op")
	for i := range runs {
		var text strings.Builder
		for b := range benchmarks {
			switch ns := float64(b+1) * slowness[i] * cost(i, b) * math.Exp(noise*r.NormFloat64()); {
			case ns == 0:
			case b%2 == 1:
				fmt.Fprintf(&text, "BenchmarkB%d 1 %g ops/s\n", b, 1e9/ns)
			default:
				fmt.Fprintf(&text, "BenchmarkB%d 1 %g ns/op\n", b, ns)
			}
		}
		runs[i].Results = results.Read("results.txt", strings.NewReader(text.String()+"PASS\n"))
	}
	return runs
}

// step returns a cost that is a factor from a run on for the given benchmarks, or for all.
func step(from int, factor float64, benchmarks ...int) func(run, benchmark int) float64 {
	return func(run, benchmark int) float64 {
		if run >= from && (benchmarks == nil || slices.Contains(benchmarks, benchmark)) {
			return factor
		}
		return 1
	}
}

func TestSharedNoiseHidesNoRegression(t *testing.T) {
	for name, c := range map[string]struct {
		benchmarks int
		cost       func(run, benchmark int) float64
		want       string // the regressions and suspects
	}{
		"a time":                {8, step(28, 1.12, 2), "regressed B2 28"},
		"a rate, of three":      {3, step(15, 1.12, 1), "regressed B1 15"},
		"two of six":            {6, step(20, 1.12, 0, 3), "regressed B0 20, regressed B3 20"},
		"the last runs":         {6, step(37, 1.3, 4), "suspect B4 37"},
		"all":                   {3, step(20, 2), "regressed B0 20, regressed B1 20, regressed B2 20"},
		"all in the last runs":  {3, step(37, 4), "suspect B0 37, suspect B1 37, suspect B2 37"},
		"most":                  {4, step(20, 2, 0, 1, 2), "regressed B0 20, regressed B1 20, regressed B2 20"},
		"most improve":          {5, step(20, 0.5, 0, 1, 2), ""},
		"most improve lately":   {5, step(37, 0.4, 0, 1, 2), ""},
		"one after all improve": {5, func(run, b int) float64 { return step(15, 0.5)(run, b) * step(30, 1.12, 4)(run, b) }, "regressed B4 30"},
		"others come later": {6, func(run, b int) float64 {
			if b > 2 && run < 20 {
				return 0
			}
			return step(28, 1.12, 2)(run, b)
		}, "regressed B2 28"},
	} {
		r := random()
		var found []string
		for _, one := range Analyse(suite(r, noisy(r, 40, 0.12, 0, 0), c.benchmarks, 0.01, c.cost), nil, Choice{}).Changes {
			if one.New() || one.State == "suspect" {
				found = append(found, fmt.Sprintf("%s %s %s", one.State, one.Benchmark, strings.TrimLeft(one.Bad, "0")))
			}
		}
		require.Equal(t, c.want, strings.Join(found, ", "), name)
	}
}

// Three of eight benchmarks seem slower than the rest, but the raw values rather say that five have become faster.
func TestMinorityThatStaysIsOnlySuspect(t *testing.T) {
	r := random()
	slowness := noisy(r, 28, 0.15, 0, 0)
	slowness = append(slowness, slowness[:12]...)
	changes := Analyse(suite(r, slowness, 8, 0.01, step(28, 0.9, 0, 1, 2, 3, 4)), nil, Choice{}).Changes
	require.Len(t, changes, 3)
	for _, c := range changes {
		require.EqualValues(t, "suspect", c.State)
	}
}

// Removing shared noise, or looking for it where there is none, makes no alarms.
func TestSharedNoiseIsNoChange(t *testing.T) {
	for _, c := range []struct {
		benchmarks                       int
		shared, resemblance, spikes, own float64
	}{{8, 0.15, 0, 0, 0.01}, {8, 0.1, 0.3, 0.05, 0.04}, {3, 0, 0, 0, 0.05}} {
		r, stores := random(), max(*series/4, 1)
		count := map[State]int{}
		for range stores {
			for _, one := range Analyse(suite(r, noisy(r, 30, c.shared, c.resemblance, c.spikes), c.benchmarks, c.own, step(0, 1)), nil, Choice{}).Changes {
				count[one.State]++
			}
		}
		t.Logf("%v in %d series with noise %+v", count, stores*c.benchmarks, c)
		require.LessOrEqual(t, float64(count[StateRegressed]+count[StateDrift]+count["suspect"]), 1+0.01*float64(stores*c.benchmarks))
	}
}
