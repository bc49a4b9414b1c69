package forecast

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func gridOf(step time.Duration, n int, value func(i int) float64) *Grid {
	g := &Grid{Start: time.Date(2026, 5, 4, 0, 0, 0, 0, time.UTC), Step: step}
	for i := range n {
		g.Values = append(g.Values, value(i))
	}
	return g
}

// A load with a daily cycle, quiet weekends and a trend is continued exactly, also after a gap.
func TestCyclesAndTrend(t *testing.T) {
	load := func(hour int) float64 {
		v := 1000 + 0.5*float64(hour) + 300*math.Sin(float64(hour)*math.Pi/12)
		if hour/24%7 >= 5 {
			v -= 400
		}
		return v
	}
	g := gridOf(time.Hour, 24*40, load)
	for i := 24 * 30; i < 24*30+10; i++ {
		g.Values[i] = math.NaN()
	}
	f, err := New(g, 72)
	require.NoError(t, err)
	for i, v := range f.Values {
		require.InEpsilon(t, load(len(g.Values)+i), v, 0.01, "step %d", i)
	}
}

// The intervals of daily peaks hold about as often as they claim, half a history ahead.
func TestIntervalsHold(t *testing.T) {
	for name, next := range map[string]func(day int, last, noise float64) float64{
		"trend": func(day int, _, noise float64) float64 {
			return 1000 + 5*float64(day) + 40*noise - 200*float64(day%7/5)
		},
		"growth": func(day int, _, noise float64) float64 {
			return 1000 * math.Pow(1.004, float64(day)) * (1 + 0.04*noise)
		},
		"random walk": func(_ int, last, noise float64) float64 { return last + 3 + 15*noise },
	} {
		for _, days := range []int{20, 90} {
			inside, all := 0.0, 0.0
			for seed := range uint64(30) {
				random, last := rand.New(rand.NewPCG(seed, 7)), 1000.0
				g := gridOf(Day, days+days/2, func(day int) float64 {
					last = next(day, last, random.NormFloat64())
					return last
				})
				future := g.Values[days:]
				g.Values = g.Values[:days]
				f, err := New(g, len(future))
				require.NoError(t, err)
				for i, v := range future {
					if all++; v >= f.Low[i] && v <= f.High[i] {
						inside++
					}
				}
			}
			t.Logf("%s, %d days: %.3f", name, days, inside/all)
			require.Greater(t, inside/all, 0.88, "%s, %d days", name, days)
		}
	}
}

func TestRefusals(t *testing.T) {
	line := func(i int) float64 { return float64(i) }
	_, err := New(gridOf(Day, 7, line), 1)
	require.ErrorContains(t, err, "7 values and 0 gaps: expected at least 8")
	_, err = New(gridOf(Day, 20, line), 11)
	require.EqualError(t, err, "a forecast for 2026-06-03: the history supports one from 2026-05-24 up to 2026-06-02")

	f, err := New(gridOf(Day, 8, func(i int) float64 { return 70 - 10*float64(i) }), 4)
	require.NoError(t, err)
	require.Equal(t, []float64{0, 0, 0, 0}, f.Values, "a load does not fall below zero")
}

// One spike or outage does not turn the trend, but a new level counts.
func TestOutliers(t *testing.T) {
	lastOf := func(change func(values []float64)) (float64, []int) {
		random := rand.New(rand.NewPCG(1, 1))
		g := gridOf(Day, 90, func(day int) float64 { return 100 + 2*float64(day) + 5*random.NormFloat64() })
		change(g.Values)
		f, err := New(g, 45)
		require.NoError(t, err)
		return f.Values[44], f.Outliers
	}
	for _, step := range []int{0, 60, 89} {
		for _, v := range []float64{0, 5000} {
			last, outliers := lastOf(func(values []float64) { values[step] = v })
			require.Equal(t, []int{step}, outliers)
			require.InEpsilon(t, 368, last, 0.05)
		}
	}
	last, outliers := lastOf(func(values []float64) {
		for i := 85; i < 90; i++ {
			values[i] += 500
		}
	})
	require.Empty(t, outliers)
	require.Greater(t, last, 600.0)
}
