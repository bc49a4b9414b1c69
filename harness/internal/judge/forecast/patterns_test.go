package forecast

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// requireContinued forecasts a noisy history, and compares each step with the true value.
func requireContinued(t *testing.T, step time.Duration, n, horizon int, noise, tolerance float64, truth func(i int, at time.Time) float64) *Forecast {
	t.Helper()
	random, g := rand.New(rand.NewPCG(3, uint64(n))), gridOf(step, 0, nil)
	for i := range n {
		g.Values = append(g.Values, truth(i, g.At(i))+noise*random.NormFloat64())
	}
	f, err := New(g, horizon)
	require.NoError(t, err)
	for i, v := range f.Values {
		require.InEpsilon(t, truth(n+i, f.At(i)), v, tolerance, "at %v, with %v and %v", f.At(i), f.Recurring, f.Shifts)
	}
	return f
}

func when(ok bool, v float64) float64 {
	if ok {
		return v
	}
	return 0
}

func TestRecurringPeaksAreForecast(t *testing.T) {
	toLast := func(at time.Time) int { return daysInMonth(at) - at.Day() }
	for name, c := range map[string]struct {
		step   time.Duration
		n      int
		isPeak func(i int, at time.Time) bool
		want   string
	}{
		"the 15th":         {Day, 240, func(_ int, at time.Time) bool { return at.Day() == 15 }, "each month"},
		"only twice":       {Day, 70, func(_ int, at time.Time) bool { return at.Day() == 20 }, "each month"},
		"1st and 15th":     {Day, 150, func(_ int, at time.Time) bool { return at.Day() == 1 || at.Day() == 15 }, "each month"},
		"since August":     {Day, 200, func(i int, at time.Time) bool { return i > 90 && at.Day() == 9 }, "each month"},
		"last day":         {Day, 240, func(_ int, at time.Time) bool { return toLast(at) == 0 }, "at the end of each month"},
		"last three days":  {Day, 200, func(_ int, at time.Time) bool { return toLast(at) < 3 }, "at the end of each month"},
		"last Friday":      {Day, 240, func(_ int, at time.Time) bool { return toLast(at) < 7 && at.Weekday() == time.Friday }, "each month"},
		"end of quarter":   {Day, 400, func(_ int, at time.Time) bool { return toLast(at) == 0 && at.Month()%3 == 0 }, "at the end of each quarter"},
		"fortnightly":      {Day, 120, func(i int, _ time.Time) bool { return i%14 == 3 }, "every 14 days"},
		"Mondays":          {Day, 24, func(_ int, at time.Time) bool { return at.Weekday() == time.Monday }, "each week"},
		"Sundays at three": {time.Hour, 24 * 23, func(_ int, at time.Time) bool { return at.Weekday() == time.Sunday && at.Hour() == 3 }, "each week"},
		"the 10th at noon": {6 * time.Hour, 4 * 110, func(_ int, at time.Time) bool { return at.Day() == 10 && at.Hour() == 12 }, "each month"},
	} {
		t.Run(name, func(t *testing.T) {
			f := requireContinued(t, c.step, c.n, min(c.n/2, 170), 5, 0.08, func(i int, at time.Time) float64 {
				return (400 + 100*float64(i)/float64(c.n)) * (1 + when(c.isPeak(i, at), 1.5))
			})
			require.Equal(t, []string{c.want}, f.Recurring)
			require.Empty(t, f.Outliers)
		})
	}
	t.Run("growing, above quiet weekends", func(t *testing.T) {
		requireContinued(t, Day, 210, 100, 5, 0.08, func(i int, at time.Time) float64 {
			return 500 - when(i%7 >= 5, 200) + when(at.Day() == 25, 300+3*float64(i))
		})
	})
	t.Run("from the 28th on", func(t *testing.T) {
		requireContinued(t, Day, 150, 75, 5, 0.08, func(_ int, at time.Time) float64 { return 400 + when(at.Day() >= 28, 400) })
	})
	t.Run("stopped", func(t *testing.T) {
		requireContinued(t, Day, 240, 60, 5, 0.05, func(i int, at time.Time) float64 { return 500 + when(at.Day() == 25 && i < 150, 700) })
	})
}

// Spikes on random days follow no calendar, but the upper bound allows for them.
func TestRandomSpikesWidenTheBound(t *testing.T) {
	const series = 40
	exceeded, recurring := 0, 0
	for seed := range uint64(series) {
		random := rand.New(rand.NewPCG(seed, 2))
		g := gridOf(Day, 135, func(int) float64 {
			return 100 + 3*random.NormFloat64() + when(random.IntN(15) == 0, 100+100*random.ExpFloat64())
		})
		peak := slices.Max(g.Values[90:])
		g.Values = g.Values[:90]
		f, err := New(g, 45)
		require.NoError(t, err)
		require.Less(t, slices.Max(f.High), 5*slices.Max(g.Values))
		if recurring += min(len(f.Recurring), 1); peak > slices.Max(f.High) {
			exceeded++
		}
	}
	require.LessOrEqual(t, exceeded, series/10)
	require.LessOrEqual(t, recurring, series/10)
}

func TestShiftsAreNoTrend(t *testing.T) {
	for name, shift := range map[string]func(day int) float64{
		"a week ago":           func(day int) float64 { return when(day >= 83, 150) },
		"yesterday":            func(day int) float64 { return when(day >= 89, 150) },
		"small":                func(day int) float64 { return when(day >= 80, 10) },
		"in the middle":        func(day int) float64 { return when(day >= 45, 150) },
		"at the start":         func(day int) float64 { return when(day >= 4, 150) },
		"over three days":      func(day int) float64 { return 50 * float64(min(max(day-70, 0), 3)) },
		"twice":                func(day int) float64 { return when(day >= 30, 80) + when(day >= 75, 120) },
		"twice in a week":      func(day int) float64 { return when(day >= 75, 100) + when(day >= 80, 80) },
		"and back":             func(day int) float64 { return when(day >= 78 && day < 83, 150) },
		"clean-up of two days": func(day int) float64 { return when(day >= 84, -100) + when(day >= 85, -80) },
		"clean-up":             func(day int) float64 { return when(day >= 80, -150) },
		"clean-up yesterday":   func(day int) float64 { return when(day >= 88, -150) },
		"unplanned clean-ups": func(day int) float64 {
			return when(day >= 15, -30) + when(day >= 30, -40) + when(day >= 80, -60)
		},
		"regular clean-ups": func(day int) float64 { return -50 * float64(day/25) },
		"regular imports":   func(day int) float64 { return 50 * float64(day/25) },
	} {
		t.Run(name, func(t *testing.T) {
			f := requireContinued(t, Day, 90, 45, 0.5, 0.025, func(day int, _ time.Time) float64 { return 200 + 2*float64(day) + shift(day) })
			require.NotEmpty(t, f.Shifts)
		})
	}
	t.Run("with quiet weekends", func(t *testing.T) {
		requireContinued(t, Day, 90, 45, 5, 0.05, func(day int, _ time.Time) float64 { return 600 - when(day%7 >= 5, 300) + when(day >= 78, 250) })
	})
	t.Run("of hours", func(t *testing.T) {
		requireContinued(t, time.Hour, 24*12, 96, 5, 0.05, func(hour int, _ time.Time) float64 {
			return 600 + 200*math.Sin(float64(hour)*math.Pi/12) + when(hour >= 24*9+5, 250)
		})
	})
	t.Run("but faster growth is one", func(t *testing.T) {
		f := requireContinued(t, Day, 90, 20, 0.5, 0.1, func(day int, _ time.Time) float64 { return 200 + float64(day+5*max(day-70, 0)) })
		require.Empty(t, f.Shifts)
		for days := 2; days < 6; days++ {
			g := gridOf(Day, 60, func(day int) float64 { return 500 + float64(day+20*max(day-59+days, 0)) })
			require.Empty(t, decompose(g, periodsOf(g), 1).shifts, "for %d days", days)
		}
	})
}

func seriesOf(name string, n int, point func(i int) (time.Time, float64)) []Series {
	s := Series{Name: name}
	for i := range n {
		at, v := point(i)
		s.Points = append(s.Points, Point{At: at, Value: v})
	}
	return []Series{s}
}

func TestCalendarMonths(t *testing.T) {
	day := func(month, day int) time.Time { return time.Date(2000, time.Month(month), day, 0, 0, 0, 0, time.UTC) }
	for name, at := range map[string]func(i int) time.Time{
		"first days": func(i int) time.Time { return day(1+i, 1) },
		"the 15th":   func(i int) time.Time { return day(2+i, 15) },
		"last days":  func(i int) time.Time { return day(3+i, 0) },
		"quarters":   func(i int) time.Time { return day(1+3*i, 1) },
		"their ends": func(i int) time.Time { return day(7+3*i, 0) },
		"years":      func(i int) time.Time { return day(1+12*i, 1) },
		"four weeks": func(i int) time.Time { return day(1, 1+28*i) },
		"30 days":    func(i int) time.Time { return day(1, 1+30*i) },
	} {
		all := seriesOf("gb", 36, func(i int) (time.Time, float64) { return at(i), 100 + 10*float64(i) })
		all[0].Points = slices.Delete(all[0].Points, 5, 6)
		g, err := Regular(all, Options{})
		require.NoError(t, err)
		f, err := New(g, g.StepsUntil(at(36+12)))
		require.NoError(t, err)
		require.Len(t, f.Values, 12, name)
		for i, v := range f.Values {
			require.Equal(t, at(36+i), f.At(i), name)
			require.InEpsilon(t, 460+10*float64(i), v, 0.01, name)
		}
	}
	g, err := Regular(seriesOf("", 40, func(i int) (time.Time, float64) { return day(1+i, 1), 100 + when(i%12 == 11, 80) }), Options{})
	require.NoError(t, err)
	f, err := New(g, 12)
	require.NoError(t, err)
	require.InDelta(t, 180, f.Values[7], 1, "December")
}

func TestCountersAreRecognised(t *testing.T) {
	shapes := map[string]func(i int) float64{
		"rising":     func(i int) float64 { return 1e6 + 6000*float64(i) },
		"restarting": func(i int) float64 { return 6000 * float64((i+20)%45) },
		"cleaned":    func(i int) float64 { return 1e6 + 6000*float64(i%45) },
		"varying":    func(i int) float64 { return 500 + 10*float64(i%3) },
		"constant":   func(int) float64 { return 500 },
	}
	for _, c := range []struct {
		shape     string
		isCounter bool
		names     []string
	}{
		{"rising", true, []string{
			"x_total", `x_seconds_count{path="/a"}`, "x_seconds_sum", `x_bucket{le="1"}`, `sum by (job) (x_total{a="b"})`, "rate_limited_total",
		}},
		{"rising", false, []string{
			"gb", "x_total_bytes", `sum(rate(x_total{job="shop"}[5m]))`, `irate(x_count[1m])`, "increase(x_total[1d])", "job:x_total:rate5m",
			"x_sum / x_count", "x_total per second", `size{of="x_total"}`,
		}},
		{"restarting", true, []string{"x_total", "statements", ""}},
		{"restarting", false, []string{"wal_bytes", "requests/s"}},
		{"cleaned", false, []string{"orders"}},
		{"varying", false, []string{"connection_count", "x_total"}},
		{"constant", false, []string{"memory_total"}},
	} {
		for _, name := range c.names {
			all := seriesOf(name, 60, func(i int) (time.Time, float64) { return time.Unix(60*int64(i), 0), shapes[c.shape](i) })
			g, err := Regular(all, Options{})
			require.NoError(t, err)
			require.Equal(t, when(c.isCounter, 100)+when(!c.isCounter, shapes[c.shape](0)), g.Values[0], fmt.Sprint(c.shape, " ", name))
			g, err = Regular(all, Options{Kind: Gauge})
			require.NoError(t, err)
			require.False(t, g.IsRate)
		}
	}
}
