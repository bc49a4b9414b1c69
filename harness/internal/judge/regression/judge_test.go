package regression

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A machine simulates runs with autocorrelated noise: it drifts, and a neighbour sometimes slows it down.
type machine struct {
	random        *rand.Rand
	drift, spikes float64
	noise         float64
	mood          float64
}

// run measures something that takes cost.
func (m *machine) run(cost float64) float64 {
	m.mood = 0.95*m.mood + m.drift*math.Sqrt(1-0.95*0.95)*m.random.NormFloat64()
	v := cost * math.Exp(m.mood+m.noise*m.random.NormFloat64())
	if m.random.Float64() < m.spikes {
		v *= 1 + 2*m.random.Float64()
	}
	return v
}

// pairs of a benchmark with some rows, whose head costs more by effect in all.
func (m *machine) pairs(p Plan, stage Stage, count int, effect float64, units ...string) []Pair {
	list := make([]Pair, count)
	for i := range list {
		list[i] = Pair{Values{}, Values{}}
		for k, unit := range units {
			if p.HeadFirst(stage, i, k) {
				list[i].Head[unit] = m.run(1000 * (1 + effect))
				list[i].Base[unit] = m.run(1000)
			} else {
				list[i].Base[unit] = m.run(1000)
				list[i].Head[unit] = m.run(1000 * (1 + effect))
			}
		}
	}
	return list
}

// machines are the simulated machines, by their kind of noise.
var machines = map[string]machine{
	"quiet":    {noise: 0.02},
	"drifting": {noise: 0.02, drift: 0.1},
	"spiked":   {noise: 0.02, drift: 0.05, spikes: 0.05},
}

// gates runs whole gates of ten benchmarks with three quantities each, and returns
// how many fail, and which share of the first benchmark's rows regressed.
func gates(m machine, trials int, effect float64) (failed int, caught float64) {
	p := DefaultPlan()
	m.random = rand.New(rand.NewPCG(7, 8))
	units := []string{"ns/op", "cpu-ns/op", "p99-ns"}
	for trial := range trials {
		p.Seed = uint64(trial)
		list := make([]Series, 10)
		for i := range list {
			e := 0.0
			if i == 0 {
				e = effect
			}
			list[i].Screen = m.pairs(p, Screening, p.Screen, e, units...)
			for _, r := range list[i].screen() {
				if r.NeedsConfirmation() {
					list[i].Confirm = m.pairs(p, Confirming, p.Confirm, e, units...)
					break
				}
			}
		}
		bad := false
		for i, r := range Judge(list) {
			if r.Verdict != verdict.Regress {
				continue
			}
			if bad = true; i < 2 { // without the tail, whose floor is higher
				caught++
			}
		}
		if bad {
			failed++
		}
	}
	return failed, caught / float64(2*trials)
}

func TestEqualSidesPass(t *testing.T) {
	for name, m := range machines {
		failed, _ := gates(m, 120, 0)
		require.LessOrEqual(t, failed, 1, "%s: of 120 gates", name)
	}
}

func TestRegressionsAreCaught(t *testing.T) {
	least := map[string]float64{"quiet": 0.98, "drifting": 0.95, "spiked": 0.75}
	for name, m := range machines {
		_, caught := gates(m, 50, 0.15)
		require.GreaterOrEqual(t, caught, least[name], "%s: 15 %%", name)
		_, caught = gates(m, 30, 0.02)
		require.LessOrEqual(t, caught, 0.02, "%s: 2 %% is below the floor", name)
	}
}

// series is one of a benchmark with one unit.
func series(unit string, base, head []float64) Series {
	s := Series{Package: "p", Benchmark: "A"}
	for i := range base {
		s.Screen = append(s.Screen, Pair{Values{unit: base[i]}, Values{unit: head[i]}})
	}
	return s
}

// steps returns n values from v on, each a little larger.
func steps(n int, v, step float64) []float64 {
	list := make([]float64, n)
	for i := range list {
		list[i] = v * (1 + step*float64(i))
	}
	return list
}

func one(t *testing.T, s Series) *Row {
	t.Helper()
	rows := Judge([]Series{s})
	require.Len(t, rows, 1)
	return rows[0]
}

func TestVerdicts(t *testing.T) {
	same := steps(12, 100, 0)
	r := one(t, series("ns/op", same, steps(12, 101, 0.001)))
	require.Equal(t, verdict.Equivalent, r.Verdict)
	require.InDelta(t, 0.015, float64(r.Effect), 0.002)

	slower := series("ns/op", same, steps(12, 110, 0.001))
	r = one(t, slower)
	require.Equal(t, verdict.Inconclusive, r.Verdict, "a flag alone is no regression")
	require.True(t, r.NeedsConfirmation())
	slower.Confirm = series("ns/op", steps(24, 100, 0), steps(24, 109, 0.001)).Screen
	r = one(t, slower)
	require.Equal(t, verdict.Regress, r.Verdict)
	require.True(t, r.Confirmed)
	require.Equal(t, 24, r.Pairs, "the pairs that flagged it do not count")
	slower.Confirm = series("ns/op", steps(24, 100, 0), steps(24, 100.2, 0)).Screen
	require.Equal(t, verdict.Equivalent, one(t, slower).Verdict, "it was chance")
	slower.Confirm = series("ns/op", steps(24, 109, 0.001), steps(24, 100, 0)).Screen
	require.Equal(t, verdict.Unstable, one(t, slower).Verdict)

	faster := series("ops/s", same, steps(12, 110, 0.001))
	faster.Confirm = faster.Screen
	require.Equal(t, verdict.Improve, one(t, faster).Verdict, "more of a rate is better")
	faster = series("ops/s", steps(12, 110, 0.001), same)
	faster.Confirm = faster.Screen
	require.Equal(t, verdict.Regress, one(t, faster).Verdict)

	noisy := []float64{50, 200, 60, 170, 90, 110, 40, 250, 100, 95, 120, 80}
	require.Equal(t, verdict.Unstable, one(t, series("ns/op", same, noisy)).Verdict)
	near := []float64{100, 101, 102, 103, 104, 105, 106, 107, 108, 109, 99, 98}
	require.Equal(t, verdict.Inconclusive, one(t, series("ns/op", same, near)).Verdict)
	require.Equal(t, verdict.Invalid, one(t, series("ns/op", same[:5], near[:5])).Verdict)

	require.Equal(t, verdict.Equivalent, one(t, Series{Same: true}).Verdict)
	require.Equal(t, verdict.Gone, one(t, Series{Verdict: verdict.Gone}).Verdict)
	require.Equal(t, verdict.Invalid, one(t, Series{}).Verdict, "nothing measured is not passed")
	require.Equal(t, verdict.New, one(t, Series{Screen: []Pair{{Values{}, Values{"ns/op": 1}}}}).Verdict)
	require.Equal(t, verdict.Gone, one(t, Series{Screen: []Pair{{Values{"ns/op": 1}, Values{}}}}).Verdict)
}

func TestExactCountersNeedOnePair(t *testing.T) {
	r := one(t, series("exact-msgs/op", []float64{8}, []float64{9}))
	require.Equal(t, verdict.Regress, r.Verdict)
	require.False(t, r.NeedsConfirmation())
	require.Equal(t, verdict.Equivalent, one(t, series("exact-msgs/op", []float64{8}, []float64{8})).Verdict)
	require.Zero(t, one(t, series("exact-msgs/op", []float64{0}, []float64{0})).Effect)
	require.Equal(t, verdict.Improve, one(t, series("exact-msgs/op", []float64{8}, []float64{7})).Verdict)
	r = one(t, series("exact-msgs/op", []float64{8, 8, 8}, []float64{8, 9, 8}))
	require.Equal(t, verdict.Unstable, r.Verdict)
	require.True(t, r.Unconfirmed, "it must not pass")
	r = one(t, series("exact-msgs/op", []float64{8, 8}, []float64{9, 10}))
	require.Equal(t, verdict.Regress, r.Verdict, "each head is worse than each base")
	require.InDelta(t, 0.19, float64(r.Effect), 0.01)

	for _, c := range []struct {
		head []float64
		want bool
	}{{[]float64{9}, false}, {[]float64{9, 9}, true}, {[]float64{9, 10}, false}} {
		s := series("exact-msgs/op", steps(len(c.head), 8, 0), c.head)
		require.Equal(t, c.want, s.Settled(), "%v", c.head)
	}
}

func TestCountersFromNothing(t *testing.T) {
	s := series("fsyncs/op", steps(12, 0, 0), steps(12, 0.5, 0.001))
	s.Confirm = series("fsyncs/op", steps(24, 0, 0), steps(24, 0.5, 0.001)).Screen
	require.Equal(t, verdict.Regress, one(t, s).Verdict)
	noise := steps(12, 0.001, 0.1)
	require.Equal(t, verdict.Equivalent, one(t, series("mallocs/op", steps(12, 0, 0), noise)).Verdict, "a timer of the runtime")
}

// A counter that is known to deviate by 8 % has that floor.
func TestBandsRaiseThresholds(t *testing.T) {
	s := series("msgs/op", steps(12, 100, 0), steps(12, 105, 0.0001))
	s.Confirm = series("msgs/op", steps(24, 100, 0), steps(24, 105, 0.0001)).Screen
	require.Equal(t, verdict.Regress, one(t, s).Verdict)
	s.Bands = map[string]float64{"msgs/op": 0.08}
	require.Equal(t, verdict.Equivalent, one(t, s).Verdict)

	// So has one that deviates by as much from run to run.
	s = series("msgs/op", steps(12, 100, 0.02), steps(12, 105, 0.02))
	s.Confirm = series("msgs/op", steps(24, 100, 0), steps(24, 105, 0.0001)).Screen
	require.Equal(t, verdict.Equivalent, one(t, s).Verdict)
	require.InDelta(t, 0.1, float64(one(t, s).Floor), 0.02)
}

// One run that went wrong does not hide a regression behind the noise of a counter.
func TestOneOutlierIsNotNoise(t *testing.T) {
	base := steps(12, 100, 0)
	base[5] = 150
	s := series("msgs/op", base, steps(12, 105, 0.0001))
	s.Confirm = series("msgs/op", steps(24, 100, 0), steps(24, 105, 0.0001)).Screen
	require.Equal(t, verdict.Regress, one(t, s).Verdict)
	require.InDelta(t, 0.01, float64(one(t, s).Floor), 0.001)

	base[6] = 150
	require.InDelta(t, 0.5, float64(one(t, series("msgs/op", base, steps(12, 105, 0))).Floor), 0.01, "two are noise")
}

// A row that is inconclusive after confirmation fails the gate if and only if its entire interval is worse.
func TestOpenRowsThatMayBeEqualPass(t *testing.T) {
	for unit, worse := range map[string]float64{"ns/op": 1.3, "ops/s": 1 / 1.3} {
		s := series(unit, steps(12, 100, 0), steps(12, 100*worse, 0.001))
		half := steps(12, 100*worse, 0.001)
		for i := range 6 {
			half[i] = 100 / math.Pow(worse, 0.05) // a little better
		}
		s.Confirm = series(unit, steps(12, 100, 0), half).Screen
		r := one(t, s)
		require.Contains(t, []verdict.Change{verdict.Inconclusive, verdict.Unstable}, r.Verdict, unit)
		require.False(t, r.Unconfirmed, "%s: %v has no effect in it", unit, r.Range())
	}
}

// Twenty rows of equal sides that happen to be flagged are confirmed together, or
// one of them would fail a gate now and then.
func TestHolm(t *testing.T) {
	row := func(p int) Series {
		s := series("ns/op", steps(12, 100, 0), steps(12, 110, 0.001))
		head := steps(12, 110, 0.001)
		for i := range p {
			head[i] = 1 / head[i] * 100 * 100 // as much faster
		}
		s.Confirm = series("ns/op", steps(12, 100, 0), head).Screen
		return s
	}
	require.Equal(t, verdict.Regress, one(t, row(2)).Verdict, "p is 0.0024")
	rows := Judge([]Series{row(2), row(2), row(2)})
	for _, r := range rows {
		require.NotEqual(t, verdict.Regress, r.Verdict)
	}
	rows = Judge([]Series{row(2), row(0), row(0)})
	require.Equal(t, verdict.Regress, rows[0].Verdict, "the last one is held against the whole chance")
}

// Nine pairs can confirm at most one row. A change that slows down everything must not pass because of that.
func TestTooFewPairsDoNotPass(t *testing.T) {
	slower := func(pairs int, head []float64) Series {
		s := series("ns/op", steps(12, 100, 0), steps(12, 150, 0.001))
		s.Confirm = series("ns/op", steps(pairs, 100, 0), head).Screen
		return s
	}
	sure := slower(9, steps(9, 150, 0.001))
	require.Equal(t, verdict.Regress, one(t, sure).Verdict)
	for _, r := range Judge([]Series{sure, sure}) {
		require.Equal(t, verdict.Inconclusive, r.Verdict)
		require.True(t, r.Unconfirmed)
		require.Equal(t, "it takes more than 9 pairs to confirm one of 2 rows", r.Note)
	}
	for rows, pairs := range map[int]int{1: 9, 2: 10, 5: 11, 10: 12, 20: 13} {
		require.True(t, canConfirm(pairs, rows), "%d rows", rows)
		require.False(t, canConfirm(pairs-1, rows), "%d rows", rows)
	}
	// The first pairs were worse, and the few further ones say both.
	mixed := steps(9, 150, 0.001)
	mixed[0], mixed[1], mixed[2] = 99, 98, 97
	for _, r := range Judge([]Series{slower(9, mixed), slower(9, mixed)}) {
		require.Equal(t, verdict.Inconclusive, r.Verdict)
		require.Less(t, float64(r.Low), 0.0)
		require.True(t, r.Unconfirmed, "too few to tell that the first pairs were wrong")
	}
	equal := slower(9, steps(9, 100.1, 0))
	for _, r := range Judge([]Series{equal, equal}) {
		require.Equal(t, verdict.Equivalent, r.Verdict)
		require.False(t, r.Unconfirmed)
	}

	// Two of twelve are faster, which is too many to be sure of three rows.
	head := steps(12, 150, 0.001)
	head[0], head[1] = 99, 98
	unsure := slower(12, head)
	for _, r := range Judge([]Series{unsure, unsure, unsure}) {
		require.Equal(t, verdict.Inconclusive, r.Verdict)
		require.True(t, r.Unconfirmed, "all of %v is beyond the floor", r.Range())
	}
}

// An improvement that was not confirmed does not fail the gate.
func TestFasterPassesUnconfirmed(t *testing.T) {
	for unit, head := range map[string]float64{"ns/op": 50, "ops/s": 150} {
		s := series(unit, steps(12, 100, 0), steps(12, head, 0.001))
		r := one(t, s)
		require.Equal(t, verdict.Inconclusive, r.Verdict)
		require.True(t, r.NeedsConfirmation())
		require.False(t, r.Unconfirmed, "%s, not measured again", unit)

		s.Confirm = series(unit, steps(9, 100, 0), steps(9, head, 0.001)).Screen
		for _, r := range Judge([]Series{s, s}) {
			require.Equal(t, verdict.Inconclusive, r.Verdict)
			require.False(t, r.Unconfirmed, "%s, too few pairs", unit)
		}
		s.Confirm = series(unit, steps(9, head, 0), steps(9, 100, 0.001)).Screen
		for _, r := range Judge([]Series{s, s}) {
			require.True(t, r.Unconfirmed, "%s, worse in all further pairs", unit)
		}
	}
}

// A plan catches nothing that its pairs cannot confirm.
func TestPowerOfFewPairs(t *testing.T) {
	m := machines["quiet"]
	m.random = rand.New(rand.NewPCG(3, 3))
	p := Plan{Seed: 1, Screen: 12, Confirm: 9}
	list := []Series{{Screen: m.pairs(p, Screening, 24, 0, "ns/op", "cpu-ns/op")}}
	for _, x := range Calibrate(list, p, true, 20).Power {
		require.Zero(t, x.Caught)
	}
}

func TestDetectable(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	const trials = 800
	u := speeds[3]
	for _, noise := range []float64{0.03, 0.1} {
		d := make([]float64, 12)
		sum := 0.0
		for range 200 {
			for i := range d {
				d[i] = noise * random.NormFloat64()
			}
			sum += float64(detectableEffect(signedRankEstimate(d), math.Log1p(0.05)))
		}
		effect, flagged := math.Log1p(sum/200), 0
		for range trials {
			for i := range d {
				d[i] = effect + noise*random.NormFloat64()
			}
			r := &Row{unit: u, Floor: 0.05}
			if r.rescreen(d, Plan{Screen: len(d)}) != nil {
				flagged++
			}
		}
		require.InDelta(t, 0.85, float64(flagged)/trials, 0.07, "noise %v, effect %v", noise, effect)
	}
}

func TestCalibrate(t *testing.T) {
	m := machine{random: rand.New(rand.NewPCG(9, 9)), noise: 0.03, drift: 0.1, spikes: 0.02}
	p := DefaultPlan()
	var list []Series
	for range 4 {
		list = append(list, Series{Screen: m.pairs(p, Screening, 60, 0, "ns/op", "cpu-ns/op")})
	}
	c := Calibrate(list, p, true, 300)
	require.Equal(t, 60, c.Pairs)
	require.LessOrEqual(t, float64(c.Flagged), 0.05)
	require.LessOrEqual(t, float64(c.False), 0.01)
	caught := map[Share]Share{}
	for _, x := range c.Power {
		require.Equal(t, Time, x.Class)
		caught[x.Effect] = x.Caught
	}
	require.Less(t, float64(caught[0.05]), 0.6, "an effect at the floor is caught half of the time")
	require.Greater(t, float64(caught[0.15]), 0.95)
	require.Equal(t, c, Calibrate(list, p, true, 300), "chance has a seed")

	// Sides that differ are no noise.
	slower := []Series{{Screen: m.pairs(p, Screening, 12, 0.3, "ns/op")}}
	require.Zero(t, Calibrate(slower, p, false, 200).False)
	require.Empty(t, Calibrate(nil, p, false, 200).Power)
}

func TestRowsAsJSON(t *testing.T) {
	text, err := json.Marshal(one(t, series("ns/op", steps(12, 100, 0), steps(12, 101, 0.001))))
	require.NoError(t, err)
	require.Contains(t, string(text), `"verdict":"equivalent"`)
	text, err = json.Marshal(one(t, series("ns/op", steps(3, 100, 0), steps(3, 101, 0))))
	require.NoError(t, err)
	require.Contains(t, string(text), `"low":null`)
	require.Equal(t, "+1.5 %", Share(0.015).String())
	require.Equal(t, "x31", Share(30).String())
	require.Equal(t, "?", Share(math.Inf(1)).String())
}

// The harness declares which way its units get better.
func TestDirections(t *testing.T) {
	for _, u := range append(judged, speeds...) {
		for _, m := range measure.Units() {
			if m.Name == u.name {
				require.Equal(t, m.Better == "higher", u.worseSign() < 0, u.name)
			}
		}
		require.True(t, measure.Known(u.name), u.name)
	}
}

// Allocations of any benchmark need no statistics where they are the same in every run, whatever the machine does to times.
func TestSteadyAllocations(t *testing.T) {
	series := func(base, head float64, jitter float64) *Series {
		s := &Series{Benchmark: "X"}
		random := rand.New(rand.NewPCG(1, 1))
		for i := range MinPairs {
			s.Screen = append(s.Screen, Pair{
				Values{"allocs/op": base + jitter*float64(i%2), "ns/op": 100 * (1 + random.Float64())},
				Values{"allocs/op": head, "ns/op": 100 * (1 + random.Float64())},
			})
		}
		return s
	}
	of := func(s *Series) *Row {
		rows := Judge([]Series{*s})
		require.Len(t, rows, 2)
		require.Equal(t, "allocs/op", rows[1].Unit)
		return rows[1]
	}
	require.Equal(t, verdict.Regress, of(series(2, 3, 0)).Verdict)
	require.Equal(t, verdict.Improve, of(series(3, 2, 0)).Verdict)
	require.Equal(t, verdict.Regress, of(series(0, 1, 0)).Verdict, "the first one")
	require.Equal(t, verdict.Equivalent, of(series(3, 3, 0)).Verdict)
	require.Equal(t, verdict.Equivalent, of(series(1000, 1001, 0)).Verdict, "below the floor")
	require.True(t, of(series(2, 4, 1)).NeedsConfirmation(), "what deviates is measured again")

	s := series(2, 40, 0)
	for _, p := range s.Screen {
		p.Base["mallocs/op"], p.Head["mallocs/op"] = 2.01, 40.01
	}
	rows := Judge([]Series{*s})
	require.Equal(t, "mallocs/op", rows[1].Unit, "the harness has the finer count")
	require.Len(t, rows, 2)
}

// A custom metric is judged once its direction is known.
func TestOwnMetrics(t *testing.T) {
	s := Series{Benchmark: "X", Better: map[string]int{"hit-ratio": 1, "lost/op": -1}}
	for _, list := range []*[]Pair{&s.Screen, &s.Confirm} {
		for range 12 {
			*list = append(*list, Pair{Values{"hit-ratio": 0.9, "lost/op": 2, "depth": 5}, Values{"hit-ratio": 0.5, "lost/op": 1, "depth": 9}})
		}
	}
	var got []string
	for _, r := range Judge([]Series{s}) {
		got = append(got, r.Unit+" "+string(r.Verdict))
	}
	require.Equal(t, []string{"hit-ratio regress", "lost/op improve"}, got)
}
