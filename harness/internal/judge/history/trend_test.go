package history

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

var series = flag.Int("series", 20, "how many series tests make up where chance has a part; figures need hundreds")

// noisy returns points around 100 with a standard deviation, each of which resembles the one before by
// a share, and a share of which are spikes.
func noisy(r *rand.Rand, n int, deviation, resemblance, spikes float64) []float64 {
	xs := make([]float64, n)
	stray := r.NormFloat64()
	for i := range xs {
		stray = resemblance*stray + math.Sqrt(1-resemblance*resemblance)*r.NormFloat64()
		xs[i] = 100 * (1 + deviation*stray)
		if r.Float64() < spikes {
			xs[i] *= 1.2 + r.Float64()
		}
	}
	return xs
}

// raise makes the points from one on larger by a share.
func raise(xs []float64, from int, share float64) []float64 {
	for i := from; i < len(xs); i++ {
		xs[i] *= 1 + share
	}
	return xs
}

// history makes runs that measured a case, each of a commit of its own that is its number.
func history(xs []float64, unit string) []Stored {
	var list []Stored
	for i, x := range xs {
		r := run(i)
		r.Environment.Commit = fmt.Sprintf("%07d", i)
		r.ID = r.id(text(x))
		line := fmt.Sprintf("phantom-mode: standard\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\npkg: a.b/c\ncpu: x\nBenchmarkPut-2 100 %g %s\nPASS\n", x, unit)
		list = append(list, Stored{r, results.Read("results.txt", strings.NewReader(line))})
	}
	return list
}

// describeChanges lists the changes as state, effect in percent and range of commits.
func describeChanges(runs []Stored, notes ...Annotation) []string {
	list := []string{}
	for _, c := range Analyse(runs, notes, Choice{}).Changes {
		list = append(list, fmt.Sprintf("%s %+.0f %s..%s", c.State, 100*c.Effect, strings.TrimLeft(c.Good, "0"), strings.TrimLeft(c.Bad, "0")))
	}
	return list
}

func random() *rand.Rand { return rand.New(rand.NewPCG(8, 8)) }

// Each suite of a commit is a run of its own. A series is only gone if later commits lack it.
func TestManySuitesDoNotHideARegression(t *testing.T) {
	runs := history(raise(noisy(random(), 40, 0.01, 0, 0), 25, 0.2), "ns/op")
	withOthers := func(commit func(i int) string) []Stored {
		all := slices.Clone(runs)
		for i := range 20 {
			other := runs[len(runs)-1]
			other.ID, other.Environment.Commit = fmt.Sprintf("%s%02d", other.ID, i), commit(i)
			other.Results = results.Read("", strings.NewReader(fmt.Sprintf("pkg: a.b/c\nBenchmarkOther%d 1 1 ns/op\nPASS\n", i)))
			all = append(all, other)
		}
		return all
	}
	require.Equal(t, []string{"regressed +20 24..25"}, describeChanges(withOthers(func(int) string { return "0000039" })))
	require.Equal(t, []string{"gone +20 24..25"}, describeChanges(withOthers(func(i int) string { return fmt.Sprintf("%07d", 40+i) })))
}

func TestKnownChanges(t *testing.T) {
	r := random()
	require.Equal(t, []string{"regressed +20 24..25"}, describeChanges(history(raise(noisy(r, 40, 0.01, 0, 0), 25, 0.2), "ns/op")))
	require.Equal(t, []string{"improved -20 24..25"}, describeChanges(history(raise(noisy(r, 40, 0.01, 0, 0), 25, -0.2), "ns/op")))
	require.Equal(t, []string{"regressed -20 24..25"}, describeChanges(history(raise(noisy(r, 40, 0.01, 0, 0), 25, -0.2), "ops/s")))
	require.Equal(t, []string{"regressed +20 29..30", "regressed +29 14..15"},
		describeChanges(history(raise(raise(noisy(r, 45, 0.01, 0, 0), 15, 0.3), 30, 0.2), "ns/op")))
	require.Equal(t, []string{"improved -28 29..30", "recovered +39 14..15"},
		describeChanges(history(raise(raise(noisy(r, 45, 0.01, 0, 0), 15, 0.4), 30, 1/1.4-1), "ns/op")), "what is undone is no news")
	// The last four runs are enough where there are many before them.
	require.Equal(t, []string{"regressed +40 35..36"}, describeChanges(history(raise(noisy(r, 40, 0.01, 0, 0), 36, 0.4), "ns/op")))
	// A counter without noise.
	require.Equal(t, []string{"regressed +12 19..20"}, describeChanges(history(raise(noisy(r, 30, 0, 0, 0), 20, 0.125), "msgs/op")))
	require.Equal(t, []string{"regressed +100 19..20"}, describeChanges(history(append(make([]float64, 20), noisy(r, 10, 0, 0, 0)...), "errors/op")), "from nothing")
	require.Equal(t, []string{"improved -27 29..30", "recovered +39 14..15"},
		describeChanges(history(raise(raise(noisy(r, 45, 0.01, 0, 0), 15, 0.4), 30, 1.02/1.4-1), "ns/op")), "what is left is below the floor")
}

// One allocation more is seen wherever there are runs enough on both sides: a counter has no noise that
// could hide it, and sums of its values have rounding errors that must not.
func TestStepOfACounter(t *testing.T) {
	for n := LeastPoints; n <= slowtest.Rounds(LeastPoints+10, 40); n += 5 {
		for at := minLevelPoints; at <= n-minLevelPoints; at++ {
			for _, level := range []float64{2, 0.1, 7} {
				xs := make([]float64, n)
				for i := range xs {
					if xs[i] = level; i >= at {
						xs[i] = 1.5 * level
					}
				}
				require.Equal(t, []string{fmt.Sprintf("regressed +50 %d..%d", at-1, at)}, describeChanges(history(xs, "allocs/op")), "%d of %d runs before it", at, n)
			}
		}
	}
}

// The better direction of a unit comes from the results, or else from its name. Without either, a change is not reported.
func TestDirectionOfAChange(t *testing.T) {
	for _, c := range []struct{ unit, declared, up, down string }{
		{"req/s", "", "improved", "regressed"},
		{"ms/block", "", "regressed", "improved"},
		{"hit-ratio", "", "changed", "changed"},
		{"hit-ratio", "Unit hit-ratio better=higher\n", "improved", "regressed"},
		{"stalls/s", "Unit stalls/s better=lower\n", "regressed", "improved"},
	} {
		for share, want := range map[float64]string{0.5: c.up, -0.5: c.down} {
			runs := history(raise(noisy(random(), 30, 0.01, 0, 0), 15, share), c.unit)
			last := &runs[len(runs)-1]
			line := fmt.Sprintf("phantom-mode: standard\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\npkg: a.b/c\ncpu: x\nBenchmarkPut-2 100 %g %s\nPASS\n", 100*(1+share), c.unit)
			last.Results = results.Read("results.txt", strings.NewReader(line+c.declared))
			require.Equal(t, []string{fmt.Sprintf("%s %+.0f 14..15", want, 100*share)}, describeChanges(runs), "%s %s", c.unit, c.declared)
		}
	}
}

// A step that is many times as large as the noise is detected, with any noise.
func TestLargeStep(t *testing.T) {
	r := random()
	for range slowtest.Rounds(5, 20) {
		for at := 7; at <= 13; at++ {
			changes := Analyse(history(raise(noisy(r, 20, 0.01, 0, 0), at, 1), "ns/op"), nil, Choice{}).Changes
			require.Len(t, changes, 1, "after %d runs", at)
			require.Equal(t, StateRegressed, changes[0].State)
			require.InDelta(t, 1, changes[0].Effect, 0.03)
			require.Less(t, changes[0].Good, fmt.Sprintf("%07d", at), "the commit is in the range")
			require.GreaterOrEqual(t, changes[0].Bad, fmt.Sprintf("%07d", at))
		}
	}
}

func TestNoChanges(t *testing.T) {
	r := random()
	for name, xs := range map[string][]float64{
		"below the floor":        raise(noisy(r, 40, 0.001, 0, 0), 20, 0.03),
		"one slow run":           raise(noisy(r, 1, 0, 0, 0), 0, 9),
		"few points":             raise(noisy(r, LeastPoints-1, 0.01, 0, 0), 6, 0.1),
		"three slow runs so far": raise(noisy(r, 40, 0.01, 0, 0), 37, 0.1),
		"three fast runs so far": raise(noisy(r, 40, 0.01, 0, 0), 37, -0.5),
		"all the same":           noisy(r, 40, 0, 0, 0),
	} {
		require.Empty(t, describeChanges(history(xs, "ns/op")), name)
	}
	for at := 0; at < 40; at += slowtest.Rounds(3, 1) {
		xs := noisy(r, 40, 0.02, 0, 0)
		xs[at] *= 10
		require.Empty(t, describeChanges(history(xs, "ns/op")), "a spike at %d", at)
	}
	require.Empty(t, describeChanges(history(raise(noisy(r, 40, 0.01, 0, 0), 20, 0.1), "p99-ns")), "tails have a floor of their own")
}

// Fewer than 1 % of the series of pure noise have a change, even with spikes. With autocorrelation there are
// more.
func TestNoiseIsNoChange(t *testing.T) {
	for _, c := range []struct{ resemblance, spikes, most float64 }{{0, 0, 0.01}, {0, 0.05, 0.01}, {0.3, 0.05, 0.03}} {
		r, found := random(), 0
		for range *series {
			found += len(describeChanges(history(noisy(r, 30, 0.05, c.resemblance, c.spikes), "ns/op")))
		}
		t.Logf("%d changes in %d series of noise; neighbours resemble each other by %v, %v are spikes", found, *series, c.resemblance, c.spikes)
		require.LessOrEqual(t, float64(found), 1+c.most*float64(*series), "one may be chance")
	}
}

// This measures how soon a change of 20 % is found: with 4 % noise and spikes, and with little
// noise and few runs. The range of commits must include the culprit.
func TestNightsToAChange(t *testing.T) {
	for _, c := range []struct {
		before, nights    int
		deviation, spikes float64
		least             float64
	}{{24, 6, 0.04, 0.03, 0.7}, {24, 8, 0.04, 0.03, 0.85}, {12, 6, 0.01, 0, 0.85}} {
		r, found, inside := random(), 0, 0
		for range *series {
			for _, one := range Analyse(history(raise(noisy(r, c.before+c.nights, c.deviation, 0, c.spikes), c.before, 0.2), "ns/op"), nil, Choice{}).Changes {
				if one.New() {
					found++
				}
				if commit := fmt.Sprintf("%07d", c.before); one.Good < commit && one.Bad >= commit {
					inside++
				}
			}
		}
		t.Logf("after %d nights, and %d before, %d of %d are found, and %d ranges have the commit", c.nights, c.before, found, *series, inside)
		require.GreaterOrEqual(t, float64(found), c.least*float64(*series))
		require.GreaterOrEqual(t, float64(inside), 0.95*float64(found)-2)
	}
}

// A gradual drift has no commit to blame, and is not reported as several levels.
func TestDriftIsNoLevel(t *testing.T) {
	xs := noisy(random(), 60, 0.01, 0, 0)
	for i := range xs {
		xs[i] *= 1 + 0.5*float64(i)/60
	}
	list := Analyse(history(xs, "ns/op"), nil, Choice{}).Changes
	require.Len(t, list, 1)
	require.Equal(t, StateDrift, list[0].State)
	require.True(t, list[0].New())
	require.Greater(t, list[0].Effect, 0.2)
}

// A drift is a regression on the same terms as a step.
func TestStatesOfADrift(t *testing.T) {
	ramp := func(share float64) []float64 {
		xs := noisy(random(), 50, 0.01, 0, 0)
		for i := range xs {
			xs[i] *= 1 + share*float64(i)/50
		}
		return xs
	}
	curve := func(factor float64) []float64 {
		xs := noisy(random(), 16, 0.002, 0, 0)
		for i := range xs {
			xs[i] *= math.Pow(factor, float64(i)/16)
		}
		return xs
	}
	steady := noisy(random(), 50, 0.005, 0, 0)
	for name, c := range map[string]struct {
		runs  []Stored
		state State
		isNew bool
	}{
		"a falling rate":       {history(ramp(-0.3), "ops/s"), StateDrift, true},
		"a smooth rise":        {history(curve(2), "ns/op"), StateDrift, true},
		"a smooth fall":        {history(curve(0.5), "ops/s"), StateDrift, true},
		"a growing counter":    {history(ramp(0.3), "msgs/op"), StateDrift, true},
		"a falling time":       {history(ramp(-0.3), "ns/op"), StateDrift, false},
		"an unknown direction": {history(ramp(0.3), "hit-ratio"), StateChanged, false},
		"undone":               {history(append(ramp(0.3), steady[:12]...), "ns/op"), StateRecovered, false},
	} {
		changes := Analyse(c.runs, nil, Choice{}).Changes
		i := slices.IndexFunc(changes, func(c Change) bool { return c.From != c.To })
		require.GreaterOrEqual(t, i, 0, name)
		require.Equal(t, c.state, changes[i].State, name)
		require.Equal(t, c.isNew, slices.ContainsFunc(changes, func(c Change) bool { return c.isOpen() }), name)
	}
	runs := history(ramp(0.3), "ns/op")
	accepted := Annotation{Time: day(50), Verdict: StateAccepted, Reason: "r", Changes: Analyse(runs, nil, Choice{}).Changes}
	require.Len(t, describeChanges(runs, accepted), 1)
	require.False(t, Analyse(runs, []Annotation{accepted}, Choice{}).Changes[0].New())
}

// A worse level is reported even if a drift follows it.
func TestLevelBeforeADrift(t *testing.T) {
	xs := raise(noisy(random(), 60, 0.005, 0, 0), 15, 0.5)
	for i := 25; i < 60; i++ {
		xs[i] *= 1 - 0.2*float64(i-25)/35
	}
	require.Contains(t, describeChanges(history(xs, "ns/op")), "regressed +50 14..15")
}

// Runs of one commit cannot differ by their source.
func TestChangesLieBetweenCommits(t *testing.T) {
	runs := history(raise(noisy(random(), 30, 0.01, 0, 0), 15, 0.3), "ns/op")
	for i := range 30 {
		runs[i].Environment.Commit = fmt.Sprintf("%07d", i/10)
	}
	for _, one := range describeChanges(runs) {
		require.NotContains(t, one, "1..1")
	}
	for i := range 30 {
		runs[i].Environment.Commit = "1234567"
	}
	require.Empty(t, describeChanges(runs))
}

// measured gives runs a reference that took so long.
func measured(runs []Stored, compute, sync []float64) []Stored {
	for i := range runs {
		runs[i].Environment.Compute = &artifact.Probe{P50: int64(1e4 * compute[i]), Count: 1}
		runs[i].Environment.Disk = &artifact.DiskProbe{Fdatasync: &artifact.Probe{P50: int64(1e4 * sync[i]), Count: 1}}
	}
	return runs
}

func TestReferenceExplainsMachineChanges(t *testing.T) {
	r := random()
	steady := func(n int) []float64 { return noisy(r, n, 0.005, 0, 0) }
	both := func(a, b []float64) []float64 {
		out := make([]float64, len(a))
		for i := range a {
			out[i] = a[i] * b[i] / 100
		}
		return out
	}
	t.Run("noise that both have goes away", func(t *testing.T) {
		speed := noisy(r, 40, 0.15, 0.5, 0)
		runs := measured(history(both(raise(steady(40), 25, 0.1), speed), "ns/op"), speed, steady(40))
		require.Equal(t, []string{"regressed +10 24..25"}, describeChanges(runs))
		s := Analyse(runs, nil, Choice{}).Series[0]
		require.Equal(t, byCompute, s.By)
		require.Less(t, s.Noise, 0.02)
		rate := make([]float64, 40)
		for i, x := range both(raise(steady(40), 25, 0.1), speed) {
			rate[i] = 1e6 / x
		}
		require.Equal(t, []string{"regressed -9 24..25"}, describeChanges(measured(history(rate, "ops/s"), speed, steady(40))))
	})
	t.Run("a slower machine is no slower source", func(t *testing.T) {
		require.Equal(t, []string{"machine +30 24..25"},
			describeChanges(measured(history(raise(steady(40), 25, 0.3), "ns/op"), raise(noisy(r, 40, 0.02, 0, 0), 25, 0.3), steady(40))))
		require.Equal(t, []string{"regressed +30 24..25"},
			describeChanges(measured(history(raise(steady(40), 25, 0.3), "msgs/op"), raise(steady(40), 25, 0.3), steady(40))), "what is counted does not depend on it")
	})
	t.Run("a faster machine is no faster source", func(t *testing.T) {
		require.Equal(t, []string{"machine -25 24..25"},
			describeChanges(measured(history(raise(steady(40), 25, -0.25), "ns/op"), raise(steady(40), 25, -0.375), steady(40))),
			"the machine has gained more than the case")
	})
	t.Run("the disk matters to those that sync", func(t *testing.T) {
		slow := raise(noisy(r, 40, 0.02, 0, 0), 25, 0.3)
		require.Equal(t, []string{"regressed +30 24..25"}, describeChanges(measured(history(raise(steady(40), 25, 0.3), "ns/op"), steady(40), slow)))
		runs := history(raise(steady(40), 25, 0.3), "ns/op 1 fsyncs/op")
		require.Equal(t, []string{"machine +30 24..25"}, describeChanges(measured(runs, steady(40), slow)))
	})
	t.Run("without a reference in every run there is none", func(t *testing.T) {
		runs := measured(history(raise(steady(40), 25, 0.3), "ns/op"), raise(steady(40), 25, 0.3), steady(40))
		runs[3].Environment.Compute = nil
		require.Equal(t, []string{"regressed +30 24..25"}, describeChanges(runs))
	})
}

func TestMachinesHaveSeparateSeries(t *testing.T) {
	runs := history(noisy(random(), 40, 0.01, 0, 0), "ns/op")
	other := history(raise(noisy(random(), 40, 0.01, 0, 0), 0, 1), "ns/op")
	for i := range runs {
		if i >= 20 {
			other[i].Results.Samples[0].Machine.CPU = "y"
			runs[i] = other[i]
		}
	}
	require.Empty(t, describeChanges(runs))
	require.Len(t, Analyse(runs, nil, Choice{}).Series, 2)
}

// A change in a case that is no longer measured is not reported forever.
func TestCasesThatAreGone(t *testing.T) {
	runs := history(raise(noisy(random(), 30+LeastPoints, 0.01, 0, 0), 15, 0.3), "ns/op")
	for i := 30; i < len(runs); i++ {
		runs[i].Results.Samples[0].Name = "Get"
	}
	require.Equal(t, []string{"regressed +30 14..15"}, describeChanges(runs[:len(runs)-1]))
	require.Equal(t, []string{"gone +30 14..15"}, describeChanges(runs))
}

func TestRelatedChanges(t *testing.T) {
	runs := history(raise(noisy(random(), 40, 0.01, 0, 0), 25, 0.3), "ns/op")
	for i := range runs {
		runs[i].Environment.Go = "go1.26"
		if i >= 25 {
			runs[i].Environment.Go = "go1.27"
		}
	}
	require.Equal(t, []string{"Go go1.26 to go1.27"}, Analyse(runs, nil, Choice{}).Changes[0].Also)
}

func TestAnnotationsSegmentTheSeries(t *testing.T) {
	xs := raise(noisy(random(), 80, 0.01, 0, 0), 25, 0.2)
	annotate := func(at int, verdict State) Annotation {
		runs := history(xs, "ns/op")[:at]
		return Annotation{Time: day(at), Verdict: verdict, Reason: "r", Changes: Analyse(runs, nil, Choice{}).Changes}
	}
	accepted := annotate(40, StateAccepted)
	require.Equal(t, []string{"accepted +20 24..25"}, describeChanges(history(xs, "ns/op"), accepted))
	worse := raise(append([]float64(nil), xs...), 60, 0.2)
	require.Equal(t, []string{"regressed +20 59..60", "accepted +20 24..25"}, describeChanges(history(worse, "ns/op"), accepted), "the next one is reported")
	better := raise(append([]float64(nil), xs...), 60, 1/1.2-1)
	require.Equal(t, []string{"improved -16 59..60", "accepted +20 24..25"}, describeChanges(history(better, "ns/op"), accepted))

	later := Annotation{Time: day(80), Verdict: StateAccepted, Reason: "r", Changes: Analyse(history(worse, "ns/op"), nil, Choice{}).Changes[:1]}
	require.Equal(t, []string{"recovered +20 24..25", "accepted +20 59..60"}, describeChanges(history(worse, "ns/op"), later), "what led to the accepted level is settled")

	rates := raise(raise(noisy(random(), 80, 0.01, 0, 0), 25, -0.2), 60, -0.2)
	later = Annotation{Time: day(80), Verdict: StateAccepted, Reason: "r", Changes: Analyse(history(rates, "ops/s"), nil, Choice{}).Changes[:1]}
	require.Equal(t, []string{"recovered -20 24..25", "accepted -20 59..60"}, describeChanges(history(rates, "ops/s"), later), "also where more is better")

	fixed := annotate(40, StateFixed)
	require.Equal(t, []string{"regressed +20 24..40", "fixed +20 24..25"}, describeChanges(history(xs, "ns/op"), fixed), "it was not")
	require.Equal(t, []string{"fixed +20 24..25"}, describeChanges(history(raise(append([]float64(nil), xs...), 40, 1/1.2-1), "ns/op"), fixed))

	other := accepted
	other.Changes = append([]Change(nil), accepted.Changes...)
	other.Changes[0].Unit = "ops/s"
	require.Equal(t, []string{"regressed +20 24..25"}, describeChanges(history(xs, "ns/op"), other), "it is about another series")
}

func TestChoice(t *testing.T) {
	runs := history([]float64{1}, "ns/op 5 ops/s 7 p50-ns 8 p99-ns 3 msgs/op")
	units := func(c Choice) (list []string) {
		for _, s := range Analyse(runs, nil, c).Series {
			list = append(list, s.Unit)
		}
		return list
	}
	require.Equal(t, []string{"msgs/op", "ops/s", "p99-ns"}, units(Choice{}))
	require.Equal(t, []string{"p50-ns"}, units(Choice{Units: regexp.MustCompile("p50")}))
	require.Empty(t, units(Choice{Cases: regexp.MustCompile("Get")}))
	require.Len(t, units(Choice{Cases: regexp.MustCompile("^a.b/c Put$")}), 3)
	runs = history([]float64{1}, "ns/op 5 avg-ns 6 ops/s 7 offered-ops/s")
	require.Equal(t, []string{"avg-ns"}, units(Choice{}), "of an open loop")
}

func TestSameRunsSameAnswer(t *testing.T) {
	runs := history(raise(noisy(random(), 40, 0.05, 0, 0), 25, 0.1), "ns/op")
	require.Equal(t, Analyse(runs, nil, Choice{}), Analyse(runs, nil, Choice{}))
}

// levels returns a series with 0.2 % noise, from pairs of a number of runs and their level.
func levels(r *rand.Rand, pairs ...int) (xs []float64) {
	for ; len(pairs) > 0; pairs = pairs[2:] {
		xs = append(xs, raise(noisy(r, pairs[0], 0.002, 0, 0), 0, float64(pairs[1])/100-1)...)
	}
	return xs
}

func TestStepsNearTheEnds(t *testing.T) {
	r := random()
	for _, c := range []struct {
		unit   string
		levels []int
		want   string // the first commit of each change
	}{
		{"allocs/op", []int{4, 100, 2, 220, 12, 250}, "regressed 4"},
		{"ns/op", []int{4, 100, 2, 220, 12, 250}, "regressed 4"},
		{"ns/op", []int{2, 100, 3, 220, 12, 250}, "regressed 2"},
		{"ns/op", []int{4, 100, 4, 150, 10, 250}, "regressed 8, regressed 4"},
		{"ns/op", []int{2, 100, 8, 150, 1, 400, 8, 150}, "regressed 2"},
		{"ns/op", []int{3, 100, 12, 150, 12, 100}, "improved 15, recovered 3"},
		{"tps", []int{2, 200, 14, 100}, "regressed 2"},
		{"allocs/op", []int{1, 100, 14, 110}, "regressed 1"},
		{"ns/op", []int{12, 100, 2, 220, 3, 250}, "regressed 12"},
		{"allocs/op", []int{14, 100, 2, 110}, "regressed 14"},
		{"allocs/op", []int{14, 100, 1, 200}, "suspect 14"},
		{"allocs/op", []int{1, 200, 14, 100}, ""},
		{"ns/op", []int{1, 100, 14, 200}, ""},
		{"ns/op", []int{3, 200, 14, 100}, ""},
	} {
		var found []string
		for _, one := range Analyse(history(levels(r, c.levels...), c.unit), nil, Choice{}).Changes {
			found = append(found, fmt.Sprintf("%s %s", one.State, strings.TrimLeft(one.Bad, "0")))
		}
		require.Equal(t, c.want, strings.Join(found, ", "), "%s %v", c.unit, c.levels)
	}
}

func TestRatesOfAnySpellingAreScaledAsRates(t *testing.T) {
	speed := noisy(random(), 30, 0.1, 0, 0)
	var rates []float64
	for _, x := range speed {
		rates = append(rates, 1e6/x)
	}
	for _, unit := range []string{"tps", "ops/ms"} {
		require.Less(t, Analyse(measured(history(rates, unit), speed, speed), nil, Choice{}).Series[0].Noise, 0.001, unit)
	}
}

func TestReimportCorrectsADirection(t *testing.T) {
	var runs []Stored
	for i, r := range history(levels(random(), 10, 100, 10, 50), "ops/s") {
		pair := []Stored{r, r}
		for j, better := range []string{"lower", "higher"} {
			text := fmt.Sprintf("Unit ops/s better=%s\nBenchmarkadd 1 %g ops/s\n", better, r.Results.Samples[0].Values[0].Value)
			pair[(i+j)%2].Results = results.Read("data.js", strings.NewReader(text))
		}
		runs = append(runs, pair...)
	}
	require.Equal(t, []string{"regressed -50 9..10"}, describeChanges(runs))
	require.Equal(t, 20, Analyse(runs, nil, Choice{}).Runs)
}
