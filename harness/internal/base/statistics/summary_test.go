package statistics

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSummaries(t *testing.T) {
	values := []float64{9, 1, 4, 2}
	require.InDeltaSlice(t, []float64{4, 3, math.Sqrt(38.0 / 3), 1.5}, []float64{Mean(values), Median(values), StdDev(values), MedianDeviation(values)}, 1e-12)
	require.Equal(t, []float64{9, 1, 4, 2}, values)
	require.Zero(t, Mean(nil)+Median(nil)+StdDev(nil)+MedianDeviation(nil))
}

func TestStudentMatchesItsTable(t *testing.T) {
	for degrees, want := range map[float64]float64{1: 12.706, 2: 4.303, 5: 2.571, 30: 2.042, 1e4: 1.960} {
		require.InDelta(t, want, Student(0.95, degrees), 1e-3, degrees)
	}
	require.InDelta(t, 4.032, Student(0.99, 5), 1e-3)
}

func TestIntervalsCoverTheCenter(t *testing.T) {
	const trials = 2000
	for name, c := range map[string]struct {
		estimate func([]float64, float64) Estimate
		n        int
	}{"mean of three": {StudentMean, 3}, "mean": {StudentMean, 12}, "trimmed mean": {TrimmedMean, 60}} {
		random, covered := rand.New(rand.NewPCG(5, 6)), 0
		for range trials {
			values := make([]float64, c.n)
			for i := range values {
				values[i] = random.NormFloat64()
			}
			e := c.estimate(values, 0.95)
			covers := e.Low <= 0 && 0 <= e.High
			require.Equal(t, covers, e.P >= 0.05, name)
			if covers {
				covered++
			}
		}
		require.InDelta(t, 0.95, float64(covered)/trials, 0.015, name)
	}
	require.True(t, math.IsInf(StudentMean([]float64{1}, 0.95).High, 1))
}

func TestAutocorrelationOfAnAutoregression(t *testing.T) {
	random, values := rand.New(rand.NewPCG(7, 8)), make([]float64, 5000)
	for i := 1; i < len(values); i++ {
		values[i] = 0.6*values[i-1] + random.NormFloat64()
	}
	require.InDelta(t, 0.6, Autocorrelation(values[:2000], values[2000:]), 0.03)
	require.Zero(t, Autocorrelation([]float64{1, -1, 1, -1}))
}
