package turns_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/turns"
)

// The test is repeated after each sample, which must not add up to false alarms or false passes.
func TestTurnsErrorRatesOfSequentialTest(t *testing.T) {
	const gates = 300
	random := rand.New(rand.NewPCG(1, 1))
	verdicts := func(effect, deviation float64) map[gate.Verdict]int {
		counts := map[gate.Verdict]int{}
		for range gates {
			var samples []turns.Sample
			verdict := gate.Inconclusive
			for verdict == gate.Inconclusive && len(samples) < 48 {
				head := (1 + effect) * math.Exp(deviation*random.NormFloat64())
				samples = append(samples, turns.Sample{Layout: len(samples) + 1, CPU: [2]float64{1, head}})
				verdict = turns.Judge(samples, turns.Threshold, 1).Verdict
			}
			counts[verdict]++
		}
		return counts
	}
	require.LessOrEqual(t, verdicts(0, 0.06)[gate.Regress], gates/100)
	require.Greater(t, verdicts(0, 0.03)[gate.Equivalent], gates*95/100)
	require.Greater(t, verdicts(0.03, 0.03)[gate.Regress], gates*95/100)
}

func TestTurnsSamplesOfOneLayoutCountOnce(t *testing.T) {
	var samples []turns.Sample
	for i := range 40 {
		samples = append(samples, turns.Sample{Layout: 1 + i%4, CPU: [2]float64{100, float64(110 + i)}})
	}
	r := turns.Judge(samples, turns.Threshold, 1)
	require.Equal(t, gate.Inconclusive, r.Verdict)
	require.Equal(t, 4, r.Layouts)
}
