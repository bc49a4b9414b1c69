package bisectsearch

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func mustSearch(t *testing.T, l Lab, path []string, o Options) *Result {
	t.Helper()
	r, err := Search(l, path, o)
	require.NoError(t, err)
	return r
}

func TestSteadyCounterNeedsFewRuns(t *testing.T) {
	l := newSimulation(1)
	r := mustSearch(t, l, l.history(256, map[int]float64{77: 3}), counters)
	require.Equal(t, []string{"c76", "c77"}, r.Steps[0].Path)
	require.Equal(t, [2]float64{100, 103}, [2]float64{r.Steps[0].Base, r.Steps[0].Head})
	require.InDelta(t, 0, r.Unexplained, 1e-9)
	require.True(t, r.Complete)
	require.Len(t, l.built, 2+8)
	require.Equal(t, 2*confirmPairs+8*steadyRuns+2*confirmPairs, l.runs)
}

// Background work allocates per second, so its share of an operation follows the load of the machine.
func TestCounterThatDrifts(t *testing.T) {
	for seed := range uint64(10) {
		l, background := newSimulation(seed), 0.0
		l.noise = func(v float64) float64 {
			background += l.random.NormFloat64() + 0.3
			return v + background + 2*l.random.NormFloat64()
		}
		r := mustSearch(t, l, l.history(200, map[int]float64{60: 12, 130: 8}), counters)
		require.Equal(t, []string{"c60", "c130"}, names(r.Steps, true), "seed %d", seed)
	}
}

func TestCounterFromZero(t *testing.T) {
	l := newSimulation(1)
	r := mustSearch(t, l, l.line("none", "c", 20, map[int]float64{3: 1, 9: 2}), counters)
	require.Equal(t, []string{"c9", "c3"}, names(r.Steps, true))
}

func TestRateIsWorseWhenItFalls(t *testing.T) {
	l := newSimulation(1)
	path := l.history(50, map[int]float64{7: -20})
	r := mustSearch(t, l, path, Options{Threshold: 0.05, HigherIsBetter: true})
	require.Equal(t, []string{"c7"}, names(r.Steps, true))
	require.InDelta(t, -0.2, float64(r.Steps[0].Effect), 1e-9)
	require.Equal(t, verdict.Improve, mustSearch(t, l, path, times).Verdict)
}

func TestImprovementHidesNoRegression(t *testing.T) {
	l := newSimulation(1)
	// The first half becomes better as a whole.
	r := mustSearch(t, l, l.history(100, map[int]float64{10: 5, 30: -20, 80: 25}), counters)
	require.Equal(t, []string{"c80", "c10"}, names(r.Steps, true))
	require.Equal(t, []string{"c30"}, names(r.Steps, false))
	require.InDelta(t, 0, r.Unexplained, 1e-9)
}

func TestLimitKeepsTheLargestSteps(t *testing.T) {
	l, o := newSimulation(1), counters
	steps := map[int]float64{150: 9, 170: 6}
	for i := 1; i <= 15; i++ {
		steps[6*i] = 1
	}
	o.MaxCulprits = 2
	r := mustSearch(t, l, l.history(200, steps), o)
	require.Equal(t, []string{"c150", "c170"}, names(r.Steps, true))
	require.False(t, r.Complete)
	require.InDelta(t, 0.5, r.Unexplained, 1e-9)
	left := 0.0
	for _, c := range r.Left {
		require.Equal(t, NotSearched, c.Why)
		left += c.Share
	}
	require.InDelta(t, 0.5, left, 1e-9)
}

func TestTinyStepsAreLeftAsRanges(t *testing.T) {
	l, steps := newSimulation(1), map[int]float64{}
	for i := 1; i <= 16; i++ {
		steps[i] = 1
	}
	r := mustSearch(t, l, l.history(32, steps), times)
	require.Empty(t, r.Steps)
	require.InDelta(t, 1, r.Unexplained, 1e-9)
	require.Equal(t, []string{"c4", "c8", "c12", "c16"}, names(r.Left, true))
	require.Equal(t, Spread, r.Left[0].Why)
}

func TestCulpritAmongBrokenCommitsIsARange(t *testing.T) {
	l := newSimulation(1)
	path := l.history(100, map[int]float64{50: 4, 20: 2})
	for _, c := range path[48:53] {
		l.broken[c] = true
	}
	r := mustSearch(t, l, path, counters)
	require.Len(t, r.Steps, 2)
	require.Equal(t, path[47:54], r.Steps[0].Path)
	require.Equal(t, path[19:21], r.Steps[1].Path)
}

func TestEqualProgramsAreNotCompared(t *testing.T) {
	l := newSimulation(1)
	path := l.history(100, map[int]float64{33: 20})
	for _, c := range path {
		l.programs[c] = fmt.Sprint(l.values[c])
	}
	require.Equal(t, []string{"c33"}, names(mustSearch(t, l, path, times).Steps, true))
	require.Equal(t, 4*confirmPairs, l.runs, "the ends, and the confirmation")
}

func TestMerges(t *testing.T) {
	for name, c := range map[string]struct {
		branch map[int]float64
		merge  float64
		want   map[string]float64
	}{
		"branch": {map[int]float64{3: 5}, 5, map[string]float64{"b3": 5}},
		"merge":  {nil, 5, map[string]float64{"c12": 5}},
		"both":   {map[int]float64{3: 5}, 8, map[string]float64{"b3": 5, "c12": 3}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newSimulation(1)
			path := l.history(20, map[int]float64{12: c.merge})
			l.branches["c12"] = [][]string{l.line("c4", "b", 6, c.branch)}
			l.broken["b6"] = true
			got := map[string]float64{}
			for _, step := range mustSearch(t, l, path, counters).Steps {
				_, head := step.Ends()
				if got[head] = step.Head - step.Base; head == "b3" {
					require.Equal(t, []string{"c12"}, step.Merges)
				}
			}
			require.Equal(t, c.want, got)
		})
	}
}

func TestCutsSaveBuilds(t *testing.T) {
	l, o := newSimulation(1), times
	o.Cuts = map[string]bool{"c76": true, "c77": true}
	require.Equal(t, []string{"c77"}, names(mustSearch(t, l, l.history(200, map[int]float64{77: 30}), o).Steps, true))
	require.Len(t, l.built, 4)
}

// A noisySuspect is a Lab in which the fresh pairs of one commit never decide.
type noisySuspect struct {
	*simulation
	commit string
	pairs  int
}

func (l *noisySuspect) Pair(base, head string, stage regression.Stage, n int) (float64, float64, error) {
	if stage == regression.Confirming && head == l.commit {
		l.pairs++
		return 100, []float64{20, 500}[n%2], nil
	}
	return l.simulation.Pair(base, head, stage, n)
}

func TestDoubtfulSuspectWaitsForClearSteps(t *testing.T) {
	l, o := &noisySuspect{simulation: newSimulation(1), commit: "c5"}, times
	o.MaxCulprits = 1
	r := mustSearch(t, l, l.history(20, map[int]float64{5: 30, 15: 20}), o)
	require.Equal(t, []string{"c15"}, names(r.Steps, true))
	require.Equal(t, NotConfirmed, r.Left[0].Why)
	require.Equal(t, confirmPairs, l.pairs)
}

// A misled is a Lab in which a commit is slow until it is confirmed.
type misled struct{ *simulation }

func (l misled) Pair(base, head string, stage regression.Stage, n int) (float64, float64, error) {
	if stage == regression.Confirming {
		return 100, 100, nil
	}
	return l.simulation.Pair(base, head, stage, n)
}

func TestFreshPairsAcquit(t *testing.T) {
	l := misled{newSimulation(1)}
	r := mustSearch(t, l, l.history(20, map[int]float64{5: 30}), times)
	require.Empty(t, r.Steps)
	require.InDelta(t, 1, r.Unexplained, 1e-9)
}

func TestInterruptedSearchResumes(t *testing.T) {
	_, recorded := recordedTimes(t)
	start := func() (*simulation, []string) {
		l := newSimulation(1)
		l.replay(recorded[0])
		return l, l.history(200, map[int]float64{40: 20, 160: 30})
	}
	whole, path := start()
	want := mustSearch(t, whole, path, times)
	l, _ := start()
	for l.maxRuns = 25; l.maxRuns < whole.runs-1; l.maxRuns += 50 {
		r, err := Search(l, path, times)
		require.ErrorIs(t, err, errInterrupted)
		require.False(t, r.Complete)
		require.NotEmpty(t, r.Left)
	}
	l.maxRuns = 0
	require.Equal(t, want, mustSearch(t, l, path, times))
	require.Equal(t, whole.runs, l.runs)
}
