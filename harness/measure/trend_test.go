package measure

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func line(n int, slope float64, noise func(i int) float64) (xs, ys []float64) {
	for i := range n {
		xs = append(xs, float64(i))
		ys = append(ys, 100+slope*float64(i)+noise(i))
	}
	return xs, ys
}

func TestTheilSenOfKnownLines(t *testing.T) {
	none := func(int) float64 { return 0 }
	xs, ys := line(50, 3, none)
	got, ok := TheilSen(xs, ys, 0.95)
	require.True(t, ok)
	require.Equal(t, Trend{Slope: 3, Low: 3, High: 3, Points: 50}, got)

	ys[25] = 1e9
	got, _ = TheilSen(xs, ys, 0.95)
	require.InDelta(t, 3, got.Slope, 1e-9, "one outlier bends nothing")

	xs, ys = line(5000, -2, none)
	got, ok = TheilSen(xs, ys, 0.99)
	require.True(t, ok)
	require.InDelta(t, -2, got.Slope, 1e-9)
	require.LessOrEqual(t, got.Points, maxTrendPoints)
}

// The interval must hold the true slope about as often as it says. The count of
// 400 fixed seeds is a constant; the bounds are five standard deviations wide.
func TestTheilSenCovers(t *testing.T) {
	held, positive := 0, 0
	for seed := range uint64(400) {
		rnd := rand.New(rand.NewPCG(seed, 9))
		xs, ys := line(60, 0, func(int) float64 { return rnd.NormFloat64() })
		got, ok := TheilSen(xs, ys, 0.9)
		require.True(t, ok)
		require.LessOrEqual(t, got.Low, got.Slope)
		require.LessOrEqual(t, got.Slope, got.High)
		if got.Low <= 0 && got.High >= 0 {
			held++
		}
		if got.Low > 0 {
			positive++
		}
	}
	require.InDelta(t, 360, held, 30)
	require.InDelta(t, 20, positive, 22)
}

func TestTheilSenSeesGrowthInNoise(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 1))
	xs, ys := line(200, 0.05, func(int) float64 { return rnd.NormFloat64() })
	got, ok := TheilSen(xs, ys, 0.99)
	require.True(t, ok)
	require.Positive(t, got.Low)
	require.InDelta(t, 0.05, got.Slope, 0.01)
}

func TestTheilSenHasNoAnswer(t *testing.T) {
	nan := math.NaN()
	for _, c := range []struct{ xs, ys []float64 }{
		{nil, nil},
		{[]float64{1, 2, 3}, []float64{1, 2, 3}},
		{make([]float64, 20), make([]float64, 20)}, // one moment
		{[]float64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, []float64{1, nan, nan, 1, 1, 1, 1, 1, 1, math.Inf(1), 1}},
	} {
		_, ok := TheilSen(c.xs, c.ys, 0.95)
		require.False(t, ok, "%v", c)
	}
	xs, ys := line(20, 1, func(int) float64 { return 0 })
	for _, confidence := range []float64{0, 1, -1, nan} {
		_, ok := TheilSen(xs, ys, confidence)
		require.False(t, ok, "confidence %v", confidence)
	}
}

// wander returns a steady process in which each value keeps a share of the one
// before.
func wander(rnd *rand.Rand, share float64) func(int) float64 {
	x := rnd.NormFloat64()
	return func(int) float64 {
		x = share*x + math.Sqrt(1-share*share)*rnd.NormFloat64()
		return x
	}
}

// Neighbours that resemble each other must not make the bounds too sure: without
// a correction they held the slope in 30 % of the cases at 0.9, for the 90 %
// promised, and in 17 % at 0.97.
func TestTheilSenCoversAutocorrelatedNoise(t *testing.T) {
	seeds := slowtest.Rounds(40, 200)
	for _, share := range []float64{0, 0.5, 0.9, 0.97} {
		held := 0
		for seed := range uint64(seeds) {
			xs, ys := line(200, 0, wander(rand.New(rand.NewPCG(seed, 5)), share))
			got, ok := TheilSen(xs, ys, 0.9)
			require.True(t, ok)
			if got.Low <= 0 && got.High >= 0 {
				held++
			}
		}
		require.GreaterOrEqual(t, held, seeds*165/200, "share %v", share)
	}
	// Growth that is plain beside it is still seen.
	xs, ys := line(200, 0.1, wander(rand.New(rand.NewPCG(1, 5)), 0.9))
	got, ok := TheilSen(xs, ys, 0.99)
	require.True(t, ok)
	require.Positive(t, got.Low)
	// So is growth that is plain and not straight, whose residuals resemble each
	// other most: in steps, and by a clock whose lateness adds up.
	late, rnd := 0.0, rand.New(rand.NewPCG(1, 6))
	for _, of := range []func(i int) float64{
		func(i int) float64 { return float64(i / 20) },
		func(i int) float64 { late += rnd.Float64() / 10; return float64(i) - late },
	} {
		xs, ys = line(200, 0, of)
		got, _ = TheilSen(xs, ys, 0.999)
		require.Positive(t, got.Low)
	}
}
