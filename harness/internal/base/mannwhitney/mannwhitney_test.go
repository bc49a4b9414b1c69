package mannwhitney_test

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/perf/benchmath"

	"github.com/phantomdb/phantomdb/harness/internal/base/mannwhitney"
)

// draw returns n of the given number of distinct values.
func draw(r *rand.Rand, n, distinct int, shift float64) []float64 {
	xs := make([]float64, n)
	for i := range xs {
		xs[i] = float64(r.IntN(distinct)) + shift
	}
	return xs
}

// enumerate computes p from every way to divide the values into two samples.
func enumerate(a, b []float64) float64 {
	all := slices.Concat(a, b)
	u := func(first uint) (sum float64) {
		for i, x := range all {
			for j, y := range all {
				switch {
				case first>>i&1 == 0 || first>>j&1 == 1:
				case x > y:
					sum++
				case x == y:
					sum += 0.5
				}
			}
		}
		return sum
	}
	observed := u(1<<len(a) - 1)
	var low, high, ways float64
	for first := range uint(1) << len(all) {
		if bits.OnesCount(first) != len(a) {
			continue
		}
		ways++
		v := u(first)
		if v <= observed {
			low++
		}
		if v >= observed {
			high++
		}
	}
	return min(1, 2*min(low, high)/ways)
}

func TestMannWhitneyEqualsEnumeration(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		distinct := []int{1, 2, 3, 5, 1000}[r.IntN(5)]
		a, b := draw(r, 1+r.IntN(8), distinct, 0), draw(r, 1+r.IntN(5), distinct, float64(r.IntN(2)))
		require.InDelta(t, enumerate(a, b), mannwhitney.P(a, b), 1e-12, "%v %v", a, b)
	}
}

func TestMannWhitneyOrderOfSamplesAndValuesIsIrrelevant(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	negate := func(xs []float64) (out []float64) {
		for _, x := range xs {
			out = append(out, -x)
		}
		return out
	}
	for range 100 {
		distinct := []int{2, 4, 30, 1 << 30}[r.IntN(4)]
		a, b := draw(r, 1+r.IntN(80), distinct, 0), draw(r, 1+r.IntN(80), distinct, 0)
		p := mannwhitney.P(a, b)
		require.True(t, p > 0 && p <= 1, "%v", p)
		require.InDelta(t, p, mannwhitney.P(b, a), 1e-12)
		require.InDelta(t, p, mannwhitney.P(negate(a), negate(b)), 1e-12)
	}
}

// With two distinct values the distribution is hypergeometric.
func TestMannWhitneyTiesInSamplesOfDifferentSizes(t *testing.T) {
	sample := func(high, low int) []float64 {
		return slices.Concat(slices.Repeat([]float64{120}, high), slices.Repeat([]float64{100}, low))
	}
	require.InDelta(t, 2*6006.0/53130, mannwhitney.P(sample(16, 4), sample(2, 3)), 1e-12)
	require.InDelta(t, 2*10.0/1010, mannwhitney.P(sample(1000, 0), sample(9, 1)), 1e-12)
	require.Equal(t, 1.0, mannwhitney.P(nil, sample(1, 1)))
}

func TestMannWhitneyAgreesWithBenchstatWhereThatIsRight(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for _, c := range []struct{ m, n, distinct int }{{6, 10, 1 << 30}, {10, 10, 8}, {50, 50, 1 << 30}, {60, 200, 1 << 30}, {300, 400, 20}, {20_000, 30_000, 1000}} {
		a, b := draw(r, c.m, c.distinct, 0), draw(r, c.n, c.distinct, 0)
		p := mannwhitney.P(a, b)
		want := benchmath.AssumeNothing.Compare(benchmath.NewSample(a, &benchmath.DefaultThresholds), benchmath.NewSample(b, &benchmath.DefaultThresholds)).P
		require.InDelta(t, want, p, 1e-9, "%+v", c)
	}
}
