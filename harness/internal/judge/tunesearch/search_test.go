package tunesearch

import (
	"errors"
	"flag"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A method returns the configuration that it chooses.
type method func(pool [][]int, knobs []Knob, trials int, measure Measure, random *rand.Rand) []int

func byModel(pool [][]int, knobs []Knob, trials int, measure Measure, random *rand.Rand) []int {
	w, _ := maximizeAmong(pool, knobs, trials, measure, random)
	return w.Configuration
}

// atRandom chooses the best measurement. The pool begins with the usual advice, so that is no advantage of the model.
func atRandom(pool [][]int, _ []Knob, trials int, measure Measure, _ *rand.Rand) (best []int) {
	highest := 0.0
	for trial := range trials {
		c := pool[trial%len(pool)]
		if gain, _ := measure(c); best == nil || gain > highest {
			best, highest = c, gain
		}
	}
	return best
}

// atRandomWithHalving is a stronger baseline: the search without its forest.
func atRandomWithHalving(pool [][]int, _ []Knob, trials int, measure Measure, _ *rand.Rand) []int {
	byIndex := func(i int) (float64, error) { return measure(pool[i]) }
	var results []result
	for i := range min(int(exploreShare*float64(trials)), len(pool)) {
		gain, _ := byIndex(i)
		results = append(results, result{i, []float64{gain}})
	}
	sortBestFirst(results)
	best, _ := halve(results, trials-len(results), byIndex)
	return pool[best.configuration]
}

// trueGains returns the gain of a method's choice in each repetition. Measurements vary by noise, and one in 20 by three times as much.
func trueGains(s surface, choose method, trials int, noise float64, repetitions int) (gains []float64) {
	for seed := range uint64(repetitions) {
		random := rand.New(rand.NewPCG(seed, 0))
		knobs, pool, gain := s.draw(random)
		measure := func(c []int) (float64, error) {
			deviation := noise
			if random.IntN(20) == 0 {
				deviation *= 3
			}
			return gain(c) + deviation*random.NormFloat64(), nil
		}
		gains = append(gains, gain(choose(pool, knobs, trials, measure, random)))
	}
	return gains
}

// The pool is small to save time.
func TestModelNeedsTwoThirdsOfTheTrials(t *testing.T) {
	whole := syntheticSurface("", 4, 1, 0.05)
	s := surface{draw: func(random *rand.Rand) ([]Knob, [][]int, func([]int) float64) {
		knobs, pool, gain := whole.draw(random)
		return knobs, pool[:300], gain
	}}
	mean := func(choose method, trials int) float64 {
		return statistics.Mean(trueGains(s, choose, trials, 0.03, 40))
	}
	model := mean(byModel, 40)
	require.Greater(t, model, mean(atRandom, 60))
	require.Greater(t, model, 1.05*mean(atRandomWithHalving, 60), "without its forest the search comes close to 1")
}

// Knob 0 gains 20 % at its last value, knob 1 costs much at any other, and knob 2 does nothing.
func TestWinnerAfterAnError(t *testing.T) {
	knobs, stop := []Knob{{Values: 4}, {Values: 3, Current: 1, Guess: 2}, {Values: 3}}, errors.New("stop")
	var tried [][]int
	w, err := Maximize(knobs, 64, func(c []int) (float64, error) {
		if len(tried) == 20 {
			return 0, stop
		}
		tried = append(tried, c)
		return []float64{0, 0, 0.05, 0.2}[c[0]] + []float64{-2, 0, -0.3}[c[1]], nil
	}, rand.New(rand.NewPCG(1, 1)))
	require.ErrorIs(t, err, stop)
	require.Equal(t, 20, w.Tried)
	require.Equal(t, []int{0, 2, 0}, tried[0], "the usual advice")
	require.NotContains(t, tried, currentOf(knobs))
	require.Equal(t, []int{3, 1}, w.Configuration[:2])
	require.InDelta(t, 0.2, w.Gain, 0.01)
	require.Zero(t, w.Effects[1], "the winner has its current value")
}

// The first value of configuration 0 was luck.
func TestHalvingDropsALuckyWinner(t *testing.T) {
	var results []result
	for i, v := range []float64{2, 1.5, 1.4, 1.3, 1.2, 1.1, 1, 1, 1} {
		results = append(results, result{i, []float64{v}})
	}
	runs := 0
	best, err := halve(results, 24, func(i int) (float64, error) {
		if runs++; i == 3 {
			return 1.3, nil
		}
		return 1, nil
	})
	require.NoError(t, err)
	require.Equal(t, 3, best.configuration)
	require.Equal(t, 24, runs)
}

var (
	repetitions  = flag.Int("repetitions", 0, "`number` of searches on each surface")
	noise        = flag.Float64("noise", 0.1, "standard `deviation` of a pair")
	surfaceFiles = flag.String("surface", "", "CSV `files` of further runs, separated by commas: see publicSurface")
)

// Design a change of the search on the fitted surfaces alone, or it needs new held-out ones.
func studiedSurfaces(t *testing.T) (fitted, heldOut []surface) {
	fitted = append(recordedSurfaces(t, "fitted.json"), syntheticSurface("synthetic, 4 knobs", 4, 1, 0.05))
	heldOut = append(recordedSurfaces(t, "heldout.json"), syntheticSurface("synthetic, 7 knobs", 7, 4, 0.04))
	for path := range strings.FieldsFuncSeq(*surfaceFiles, func(r rune) bool { return r == ',' }) {
		heldOut = append(heldOut, publicSurface(t, path))
	}
	return fitted, heldOut
}

// go test ./harness/internal/judge/tunesearch -run Recorded -v -repetitions 50 -surface SYSBENCH_20knob.csv,JOB_20knob.csv
func TestRecordedSurfaces(t *testing.T) {
	if *repetitions == 0 {
		t.Skip("needs -repetitions, and minutes")
	}
	fitted, heldOut := studiedSurfaces(t)
	for i, surfaces := range [][]surface{fitted, heldOut} {
		var model, random []float64
		for _, s := range surfaces {
			gains := func(choose method, trials int) []float64 { return trueGains(s, choose, trials, *noise, *repetitions) }
			short, long, plain, halved := gains(byModel, 40), gains(byModel, 60), gains(atRandom, 60), gains(atRandomWithHalving, 60)
			t.Logf("%-28s model in 40 trials %4.1f, in 60 %4.1f; random in 60 %4.1f, with halving %4.1f; model in 60 no worse in %.0f %% and %.0f %%", s.name,
				100*statistics.Mean(short), 100*statistics.Mean(long), 100*statistics.Mean(plain), 100*statistics.Mean(halved), 100*shareAtLeast(long, plain), 100*shareAtLeast(long, halved))
			model, random = append(model, short...), append(random, plain...)
		}
		t.Logf("%s: model in 40 trials %.1f, random in 60 %.1f", []string{"fitted", "held out"}[i], 100*statistics.Mean(model), 100*statistics.Mean(random))
		require.GreaterOrEqual(t, statistics.Mean(model), statistics.Mean(random))
	}
}

func shareAtLeast(a, b []float64) (share float64) {
	for i := range a {
		if a[i] >= b[i] {
			share += 1 / float64(len(a))
		}
	}
	return share
}
