package paired

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// The machine gets 5 % slower with each run.
func TestSteadyDriftCancels(t *testing.T) {
	var times [6][2]float64
	took := 1.0
	require.NoError(t, Rounds(len(times), 2, func(round, side int) error {
		times[round][side], took = took, took*1.05
		return nil
	}))
	ratios := LogRatios(times[:], func(p [2]float64) float64 { return LogRatio(p[0], p[1], 1e-9) })
	require.InDelta(t, 0, Mean(ratios, Confidence).Mean, 1e-9)
	require.InDelta(t, 0, Typical(ratios).Center, 1e-9)
}

func TestOnlyTheMeanCountsACollapse(t *testing.T) {
	for _, n := range []int{12, 2 * maxRanked} {
		ratios := slices.Repeat([]float64{math.Log(1.1)}, n)
		for i := range n / 12 {
			ratios[i] = math.Log(0.1)
		}
		require.InDelta(t, math.Log(1.1), Typical(ratios).Center, 1e-9)
		require.Negative(t, Mean(ratios, Confidence).Mean)
	}
}

func TestSequenceKeepsThePairsBeforeAnError(t *testing.T) {
	s := Sequence[int]{Measure: func(number int) (int, error) {
		if number == 3 {
			return 0, errors.ErrUnsupported
		}
		return 10 * number, nil
	}}
	require.NoError(t, s.Extend(2))
	require.ErrorIs(t, s.Extend(5), errors.ErrUnsupported)
	require.Equal(t, []int{0, 10, 20}, s.Pairs)
}

func TestFormatChange(t *testing.T) {
	require.Equal(t, "+0 % (-12 % to 3.5x)", Change{-0.001, -0.12, 2.5}.String())
}
