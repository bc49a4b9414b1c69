package tune

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
)

func TestMain(m *testing.M) { harness.Main(m) }

// recommendations returns how many of 400 changes pass screening and confirmation, if pairs vary by 15 %.
func recommendations(t *testing.T, after func(random *rand.Rand) sample) (n int) {
	for seed := range uint64(400) {
		random := rand.New(rand.NewPCG(seed, 3))
		next := func(int) (pair, error) {
			p := pair{sample{Rate: 1, P99: time.Second, Done: 100, Statements: taking(time.Second)}, after(random)}
			p.After.Rate *= math.Exp(0.15 * random.NormFloat64())
			p.After.P99 = time.Duration(float64(p.After.P99) * math.Exp(0.15*random.NormFloat64()))
			return p, nil
		}
		if isPromising, _ := screen(&paired.Sequence[pair]{Measure: next}); isPromising {
			objection, err := confirm(&paired.Sequence[pair]{Measure: next})
			if require.NoError(t, err); objection == "" {
				n++
			}
		}
	}
	return n
}

func taking(d time.Duration) map[int]statementSum { return map[int]statementSum{0: {1, d}} }

// An index for a rare statement gains less than the pairs vary.
func TestFasterStatementGetsMorePairs(t *testing.T) {
	count := func(rate float64, statement time.Duration) int {
		return recommendations(t, func(*rand.Rand) sample {
			return sample{Rate: rate, P99: time.Second, Done: 100, Statements: taking(statement)}
		})
	}
	without, with, useless := count(1.07, time.Second), count(1.07, time.Second/5), count(1, time.Second/5)
	t.Logf("a gain of 7 %%: %d without a faster statement, %d with one; no gain, but a faster statement: %d", without, with, useless)
	require.GreaterOrEqual(t, with, 360)
	require.LessOrEqual(t, useless, 10)
}

func TestStatementThatTheFirstRunLacksDeservesPatience(t *testing.T) {
	pairs := []pair{{sample{Rate: 1}, sample{Rate: 1.1}}}
	for range minScreening {
		pairs = append(pairs, pair{sample{Rate: 1, Statements: taking(time.Second)}, sample{Rate: 1, Statements: taking(time.Millisecond)}})
	}
	require.True(t, deservesPatience(pairs))
}

func TestVerdicts(t *testing.T) {
	constant := func(s sample) func(*rand.Rand) sample { return func(*rand.Rand) sample { return s } }
	require.LessOrEqual(t, recommendations(t, constant(sample{Rate: 1, P99: time.Second, Done: 100})), 4, "no effect")
	require.GreaterOrEqual(t, recommendations(t, constant(sample{Rate: 1.15, P99: time.Second, Done: 100})), 360, "a gain of 15 %")
	require.LessOrEqual(t, recommendations(t, constant(sample{Rate: 2, P99: 1500 * time.Millisecond, Done: 100})), 0, "a higher p99")
	require.Zero(t, recommendations(t, constant(sample{Rate: 2, P99: time.Second, Done: 90, Failed: 10})), "failures are fast")
	unstable := func(random *rand.Rand) sample {
		return sample{Rate: []float64{1.3, 1.3, 0.55}[random.IntN(3)], P99: time.Second, Done: 100}
	}
	require.LessOrEqual(t, recommendations(t, unstable), 24, "it mostly gains, and sometimes collapses")
}
