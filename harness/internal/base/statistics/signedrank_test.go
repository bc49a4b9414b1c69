package statistics

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// enumerated is SignedRankP by trying all signs.
func enumerated(d []float64) float64 {
	var values []float64
	for _, v := range d {
		if v != 0 {
			values = append(values, v)
		}
	}
	rank := func(v float64) (r float64) {
		for _, w := range values {
			if math.Abs(w) < math.Abs(v) {
				r++
			} else if math.Abs(w) == math.Abs(v) {
				r += 0.5
			}
		}
		return r + 0.5
	}
	all, up := 0.0, 0.0
	for _, v := range values {
		all += rank(v)
		if v > 0 {
			up += rank(v)
		}
	}
	extreme := 0
	for signs := range 1 << len(values) {
		sum := 0.0
		for i, v := range values {
			if signs>>i&1 == 1 {
				sum += rank(v)
			}
		}
		if math.Abs(sum-all/2) >= math.Abs(up-all/2) {
			extreme++
		}
	}
	return float64(extreme) / float64(int(1)<<len(values))
}

func TestSignedRankIsExact(t *testing.T) {
	require.InDelta(t, 2.0/4096, SignedRankP([]float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}), 1e-12)
	require.InDelta(t, 1, SignedRankP([]float64{0, 0, 0}), 0)
	require.InDelta(t, 1, SignedRankP(nil), 0)
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		d := make([]float64, random.IntN(11))
		for i := range d {
			d[i] = float64(random.IntN(9)-3) / 2 // ties and zeros
		}
		require.InDelta(t, enumerated(d), SignedRankP(d), 1e-12, "%v", d)
	}
}

// The tables of Wilcoxon's statistic have these sums for a two-sided level of 5 %.
func TestCriticalSums(t *testing.T) {
	for n, sum := range map[int]int{5: -1, 6: 0, 8: 3, 10: 8, 12: 13, 20: 52, 24: 81} {
		require.Equal(t, sum, criticalRank(n, 0.025)-1, n)
	}
}

func TestIntervalCoversTheEffect(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	const trials = 2000
	covered := 0
	for range trials {
		d := make([]float64, 12)
		for i := range d {
			d[i] = 0.1 + 0.05*random.NormFloat64()
		}
		if e := SignedRank(d, 0.95); e.Low <= 0.1 && 0.1 <= e.High {
			covered++
		}
	}
	require.InDelta(t, 0.957, float64(covered)/trials, 0.015)

	spiked := SignedRank([]float64{0.1, 0.11, 0.09, 0.1, 0.12, 0.08, 0.1, 0.1, 9, 8}, 0.95)
	require.InDelta(t, 0.105, spiked.Center, 0.02, "two spikes do not move it")
	require.True(t, math.IsInf(SignedRank(make([]float64, 5), 0.95).High, 1))
}
