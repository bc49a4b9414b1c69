package regression

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// agree requires that the levels of a row differ by its effect.
func agree(t *testing.T, r *Row) {
	t.Helper()
	require.InDelta(t, float64(r.Effect), r.Head/r.Base-1, 1e-9, "%s: %v to %v", r.Unit, r.Base, r.Head)
}

// Medians of the runs of each side, 112 and 91 ns, say the opposite of what the pairs say: the machine has two speeds, and
// changed between the runs of a single pair.
func TestLevelsAgreeWithTheEffect(t *testing.T) {
	s := Series{}
	for _, p := range [][2]float64{{75, 91}, {112, 136}, {75, 91}, {112, 91}, {112, 136}, {75, 91}, {112, 136}} {
		s.Screen = append(s.Screen, Pair{Values{"ns/op": p[0]}, Values{"ns/op": p[1]}})
	}
	r := Judge([]Series{s})[0]
	require.InDelta(t, 0.214, float64(r.Effect), 0.001)
	agree(t, r)
	require.InDelta(t, 92, r.Base, 20)
	move := Moves(&Series{Screen: slices.Repeat(s.Screen, 15)})[0]
	require.InDelta(t, float64(move.Effect), move.Head/move.Base-1, 1e-9)
}

// The pairs that confirm a row give its effect, so that the levels must be theirs too.
func TestLevelsOfConfirmedRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pairs := func(n int, speed, effect float64) (list []Pair) {
		for range n {
			b := speed * (1 + random.Float64()/100)
			list = append(list, Pair{Values{"ns/op": b}, Values{"ns/op": b * effect * (1 + random.Float64()/100)}})
		}
		return list
	}
	r := Judge([]Series{{Screen: pairs(12, 100, 1.5), Confirm: pairs(24, 200, 1.2)}})[0]
	require.Equal(t, verdict.Regress, r.Verdict)
	agree(t, r)
	require.InDelta(t, 200, r.Base, 10)
}

// A ratio from nothing needs a resolution, which must not show as a figure.
func TestLevelsFromNothing(t *testing.T) {
	var s Series
	for i := range 12 {
		s.Screen = append(s.Screen, Pair{Values{"msgs/op": 0}, Values{"msgs/op": 2 + float64(i%2)/100}})
	}
	r := Judge([]Series{s})[0]
	require.Zero(t, r.Base)
	require.InDelta(t, 2, r.Head, 0.02)
	require.Equal(t, "from 0", r.Range())
	require.Equal(t, "-100.0 %", (&Row{Base: 1, Effect: -0.5}).Range(), "and not half of it")
	require.Contains(t, (&Cause{Moved: Moves(&s)}).sentences(), "msgs/op: 0 to 2.005")
}

// An exact counter that varies has the effect of its medians.
func TestLevelsOfVaryingExactCounters(t *testing.T) {
	var s Series
	for i := range 7 {
		s.Screen = append(s.Screen, Pair{Values{"exact-msgs/op": float64(8 + i%2)}, Values{"exact-msgs/op": float64(8 + (i+1)%2)}})
	}
	r := Judge([]Series{s})[0]
	require.Equal(t, verdict.Unstable, r.Verdict)
	agree(t, r)
}
