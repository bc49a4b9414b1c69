package bisectsearch

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var ranges = flag.Int("ranges", 48, "`number` of simulated ranges in each test of the reach")

var (
	times    = Options{Threshold: 0.05}
	counters = Options{Threshold: 0.01, Counter: true, Resolution: 0.4}
)

// plant returns a history of 200 commits, of which n are worse by what step returns for the value before them.
func plant(l *simulation, n int, step func(before float64) float64) (path, planted []string) {
	steps, value := map[int]float64{}, 100.0
	for _, i := range slices.Sorted(slices.Values(l.random.Perm(200)[:n])) {
		steps[i+1] = step(value)
		value += steps[i+1]
		planted = append(planted, fmt.Sprint("c", i+1))
	}
	return l.history(200, steps), planted
}

func TestFindsNineOfTenSlowdowns(t *testing.T) {
	benchmarks, recorded := recordedTimes(t)
	all, found, wrong := 0, 0, 0
	for b, name := range benchmarks {
		planted, hits, runs, builds, n := 0, 0, 0, 0, *ranges/len(benchmarks)
		for i := range n {
			l := newSimulation(uint64(1000*b + i))
			l.replay(recorded[b])
			path, want := plant(l, 1+i%3, func(before float64) float64 { return 0.15 * before })
			r, err := Search(l, path, times)
			require.NoError(t, err)
			for _, commit := range names(r.Steps, true) {
				if slices.Contains(want, commit) {
					hits++
				} else {
					wrong++
				}
			}
			planted, runs, builds = planted+len(want), runs+l.runs, builds+len(l.built)
		}
		t.Logf("%-8s found %d of %d, with %d builds and %d runs per range", name, hits, planted, builds/n, runs/n)
		all, found = all+planted, found+hits
	}
	t.Logf("found %d of %d, and blamed %d others", found, all, wrong)
	require.GreaterOrEqual(t, 10*found, 9*all)
	require.LessOrEqual(t, wrong, all/100)
}

func TestBlamesNothingInCleanRanges(t *testing.T) {
	_, recorded := recordedTimes(t)
	for i := range *ranges {
		l := newSimulation(uint64(i))
		l.replay(recorded[i%len(recorded)])
		r, err := Search(l, l.history(200, nil), times)
		require.NoError(t, err)
		require.Empty(t, r.Steps, "seed %d", i)
	}
}

func TestFindsEveryCounterChange(t *testing.T) {
	for name, noise := range map[string]func(l *simulation, v float64) float64{
		"steady": func(_ *simulation, v float64) float64 { return v },
		// Background work adds a fraction, and now and then much more.
		"fractional": func(l *simulation, v float64) float64 {
			if l.random.IntN(50) == 0 {
				v += 3
			}
			return v + 0.1*l.random.ExpFloat64()
		},
		// Package testing rounds down.
		"rounded": func(l *simulation, v float64) float64 { return math.Floor(v + 0.1 + 0.06*l.random.NormFloat64()) },
	} {
		t.Run(name, func(t *testing.T) {
			for i := range *ranges {
				l := newSimulation(uint64(i))
				l.noise = func(v float64) float64 { return noise(l, v) }
				path, want := plant(l, i%4, func(float64) float64 { return []float64{1, 1, 2, 150}[l.random.IntN(4)] })
				r, err := Search(l, path, counters)
				require.NoError(t, err)
				require.ElementsMatch(t, want, names(r.Steps, true), "seed %d", i)
			}
		})
	}
}
