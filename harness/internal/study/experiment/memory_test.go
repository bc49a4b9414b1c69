package experiment

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// An undecided row without a note is never measured again.
func TestKeptMemoryNearItsNoiseIsDecided(t *testing.T) {
	u := memoryUnit{name: keptUnit, threshold: 0.1, least: 650, pairs: 4}
	for _, x := range [][2]float64{{720, 100}, {100, 720}, {640, 660}, {600, 10}} {
		r := u.judge([]regression.Pair{{Base: regression.Values{keptUnit: x[0]}, Head: regression.Values{keptUnit: x[1]}}})
		require.Equal(t, verdict.Equivalent, r.Verdict, x)
	}
}
