package turns

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/gate"
)

// The test is repeated after each sample, which must not add up to false alarms or false passes.
func TestErrorRatesOfSequentialTest(t *testing.T) {
	const gates = 300
	random := rand.New(rand.NewPCG(1, 1))
	verdicts := func(effect, deviation float64) map[gate.Verdict]int {
		counts := map[gate.Verdict]int{}
		for range gates {
			var samples []Sample
			verdict := gate.Inconclusive
			for verdict == gate.Inconclusive && len(samples) < 48 {
				samples = append(samples, Sample{len(samples) + 1, [2]float64{1, (1 + effect) * math.Exp(deviation*random.NormFloat64())}})
				verdict = Judge(samples, Threshold, 1).Verdict
			}
			counts[verdict]++
		}
		return counts
	}
	require.LessOrEqual(t, verdicts(0, 0.06)[gate.Regress], gates/100)
	require.Greater(t, verdicts(0, 0.03)[gate.Equivalent], gates*95/100)
	require.Greater(t, verdicts(0.03, 0.03)[gate.Regress], gates*95/100)
}

func TestSamplesOfOneLayoutCountOnce(t *testing.T) {
	var samples []Sample
	for i := range 40 {
		samples = append(samples, Sample{1 + i%4, [2]float64{100, float64(110 + i)}})
	}
	r := Judge(samples, Threshold, 1)
	require.Equal(t, gate.Inconclusive, r.Verdict)
	require.Equal(t, 4, r.Layouts)
}
