package scale

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// measured returns points of a law, each off by a few percent.
func measured(l Law, noise float64, seed uint64, sizes ...float64) []Point {
	r := rand.New(rand.NewPCG(seed, 0))
	var points []Point
	for _, n := range sizes {
		points = append(points, Point{n, l.At(n) * (1 + noise*r.NormFloat64())})
	}
	return points
}

// The measurements of Gunther's book "Guerrilla Capacity Planning", which other
// programs have fitted too: sigma 0.02773, kappa 1.0434e-4, lambda 89.99, and the
// highest throughput, 1884, at 96.
func TestFitAgreesWithPublishedResults(t *testing.T) {
	f, err := FitLaw([]Point{{1, 65}, {18, 996}, {36, 1652}, {72, 1853}, {108, 1829}, {144, 1775}, {216, 1702}})
	require.NoError(t, err)
	require.InDelta(t, 0.02773, f.Sigma, 1e-5)
	require.InDelta(t, 1.0434e-4, f.Kappa, 1e-8)
	require.InDelta(t, 89.99, f.Lambda, 0.01)
	require.InDelta(t, 96.5, f.Peak(), 0.1)
	require.InDelta(t, 1883.8, f.At(f.Peak()), 0.1)
	require.Less(t, f.PeakIn.Low, 96.5)
	require.Greater(t, f.PeakIn.High, 96.5)
}

func TestFitRecoversKnownParameters(t *testing.T) {
	sizes := []float64{1, 2, 4, 8, 16, 32, 64}
	for _, law := range []Law{{1000, 0.05, 0.0005}, {7e6, 0.3, 0}, {3, 0, 0.001}, {50, 0, 0}, {1000, 1, 0.01}} {
		f, err := FitLaw(measured(law, 0, 1, sizes...))
		require.NoError(t, err)
		require.InEpsilon(t, law.Lambda, f.Lambda, 1e-5, "%v", law)
		require.InDelta(t, law.Sigma, f.Sigma, 1e-6, "%v", law)
		require.InDelta(t, law.Kappa, f.Kappa, 1e-7, "%v", law)
		require.Less(t, f.Misfit, 1e-5)
	}
}

// With noise, the confidence intervals cover the true values about as often as their level says. The seeds are fixed, so the
// counts are always the same.
func TestIntervalsCoverTrueParameters(t *testing.T) {
	for _, law := range []Law{{1000, 0.02, 0}, {1000, 0.05, 0.0005}, {1000, 0.3, 0.001}} {
		series := slowtest.Rounds(20, 40)
		var sigma, kappa, ahead int
		for seed := range uint64(series) {
			f, err := FitLaw(measured(law, 0.03, seed, 3, 5, 10, 20, 35, 50))
			require.NoError(t, err)
			holds := func(in Range, v float64) int {
				if in.Low <= v && v <= in.High {
					return 1
				}
				return 0
			}
			sigma += holds(f.SigmaIn, law.Sigma)
			kappa += holds(f.KappaIn, law.Kappa)
			ahead += holds(f.interval(func(l Law) float64 { return l.At(100) }), law.At(100))
		}
		for _, n := range []int{sigma, kappa, ahead} {
			require.GreaterOrEqual(t, n, series*85/100, "of %d series: sigma %d, kappa %d, at 100 %d", series, sigma, kappa, ahead)
		}
	}
}

func TestFewSizesHaveNoFit(t *testing.T) {
	points := measured(Law{1000, 0.05, 0.001}, 0.01, 1, 1, 2, 4, 8, 16)
	// Another sample of a size is no other size.
	points = append(points, Point{16, points[4].X * 1.01}, Point{1, points[0].X})
	_, err := FitLaw(points)
	var few *FewError
	require.ErrorAs(t, err, &few)
	require.Equal(t, 5, few.Sizes)
	require.EqualError(t, err, "scale: 5 sizes: expected 6 or more for the three parameters of the law and their error")

	for _, p := range []Point{{0, 1}, {1, 0}, {1, -1}, {1, math.NaN()}, {math.Inf(1), 1}, {1, math.Inf(1)}} {
		_, err := FitLaw([]Point{p})
		require.ErrorContains(t, err, "expected a positive one, of a size of 1 or more")
	}
}

func TestPredictionsStayWithinReach(t *testing.T) {
	law := Law{1000, 0.02, 0.0001}
	f, err := FitLaw(measured(law, 0.005, 1, 3, 5, 10, 20, 35, 50))
	require.NoError(t, err)
	x, in, err := f.Predict(60)
	require.NoError(t, err)
	require.InEpsilon(t, law.At(60), x, 0.05)
	require.Less(t, in.Low, x)
	require.Greater(t, in.High, x)
	_, _, err = f.Predict(101)
	require.EqualError(t, err, "scale: no prediction for size 101: measured from 3 to 50, expected 1 to 100")
	_, _, err = f.Predict(0)
	require.ErrorContains(t, err, "expected 1 to 100")

	f, err = FitLaw(measured(law, 0.1, 4, 1, 2, 3, 4, 5, 6))
	require.NoError(t, err)
	_, _, err = f.Predict(12)
	require.ErrorContains(t, err, "by these points, expected an interval of at most 50 %")
}

// Throughput that has nothing to do with the size follows no law, and the fit says so.
func TestCurvesThatDoNotScale(t *testing.T) {
	f, err := FitLaw([]Point{{1, 100}, {2, 900}, {4, 80}, {8, 1200}, {16, 90}, {32, 1000}, {64, 120}})
	require.NoError(t, err)
	require.Greater(t, f.Misfit, MaxMisfit)
	_, _, err = f.Predict(10)
	require.ErrorContains(t, err, "from the law, expected at most 15 %")

	// As much with many as with one, and then less: it is highest at the beginning.
	f, err = FitLaw(measured(Law{100, 1, 0}, 0, 1, 1, 2, 4, 8, 16, 32))
	require.NoError(t, err)
	require.InDelta(t, 1, f.Sigma, 1e-6)
	f, err = FitLaw([]Point{{1, 100}, {2, 90}, {4, 70}, {8, 45}, {16, 25}, {32, 13}})
	require.NoError(t, err)
	require.InDelta(t, 1, f.Peak(), 0.1)
	require.True(t, math.IsInf(Law{1, 0.1, 0}.Peak(), 1))
}
