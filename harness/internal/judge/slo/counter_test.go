package slo

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// filled returns a level of 20 slices of a second, each with a thousand operations
// of which late(i) were late and failed(i) failed.
func filled(errorShare float64, begun int, late, failed func(slice int) int) *Counter {
	const begin = 7 * time.Second
	level := Percentile(0.99, time.Millisecond)
	level.IgnoresFailures = true
	l := NewCounter(level, errorShare, begin, 20*time.Second, 1000)
	for i := range begun {
		for n := range 1000 {
			latency, err := level.Latency, error(nil)
			if n < late(i) {
				latency++
			} else if n < late(i)+failed(i) {
				err = errors.New("no")
			}
			l.Count(begin+time.Duration(i)*time.Second+time.Duration(n)*time.Millisecond, latency, err)
		}
	}
	return l
}

func never(int) int { return 0 }

func only(slice, n int) func(int) int {
	return func(i int) int {
		if i == slice {
			return n
		}
		return 0
	}
}

func each(n int) func(int) int { return func(int) int { return n } }

func TestLevelIsJudgedBySlices(t *testing.T) {
	const strict, lax = 0, 0.01 // shares of errors
	whole := time.Duration(math.MaxInt64)
	for name, c := range map[string]struct {
		l    *Counter
		sure Confidence
		now  time.Duration
		want verdict.Limit
		why  string
	}{
		"none late":     {filled(strict, 20, never, never), Certain, whole, verdict.Pass, ""},
		"evenly below":  {filled(strict, 20, each(7), never), Certain, whole, verdict.Pass, ""},
		"evenly above":  {filled(strict, 20, each(14), never), Certain, whole, verdict.Miss, "1.4 % of 20000 operations took longer than 1ms"},
		"on the limit":  {filled(strict, 20, each(10), never), Certain, whole, verdict.Undecided, "1 % of 20000 operations took longer than 1ms, with an upper confidence bound of"},
		"one burst":     {filled(strict, 20, only(4, 140), never), Certain, whole, verdict.Undecided, "0.7 % of 20000 operations took longer than 1ms, with an upper confidence bound of 2.4"},
		"small burst":   {filled(strict, 20, only(4, 50), never), Certain, whole, verdict.Pass, ""},
		"likely":        {filled(strict, 20, only(4, 90), never), Likely, whole, verdict.Pass, ""},
		"not certain":   {filled(strict, 20, only(4, 90), never), Certain, whole, verdict.Undecided, ""},
		"early, none":   {filled(strict, 2, never, never), Certain, 9 * time.Second, verdict.Pass, ""},
		"early, all":    {filled(strict, 2, each(1000), never), Certain, 9 * time.Second, verdict.Undecided, ""},
		"all, too long": {filled(strict, 8, each(1000), never), Certain, 15 * time.Second, verdict.Miss, "40 % of 20000 operations"},
		"few":           {filled(strict, 0, never, never), Certain, whole, verdict.Undecided, ""},
		"one failed":    {filled(strict, 20, never, only(3, 1)), Certain, whole, verdict.Miss, "1 of 20000 operations failed"},
		"some fail":     {filled(lax, 20, never, each(5)), Certain, whole, verdict.Pass, ""},
		"many fail":     {filled(lax, 20, never, each(15)), Certain, whole, verdict.Miss, "300 of 20000 operations failed"},
		"fail at once":  {filled(lax, 20, never, only(3, 140)), Certain, whole, verdict.Undecided, "140 of 20000 operations failed, with an upper confidence bound"},
	} {
		o, why := c.l.Judge(c.now, c.sure)
		require.Equal(t, c.want, o, "%s: %s", name, why)
		require.Contains(t, why, c.why, name)
	}
}

// An operation belongs to the slice in which it was meant to start, and what lies
// outside of all to the nearest.
func TestOperationsBelongToTheSliceOfTheirStart(t *testing.T) {
	l := NewCounter(Level{Latency: time.Second}, 0, time.Minute, 20*time.Second, 1)
	for _, start := range []time.Duration{0, time.Minute, time.Minute + 999*time.Millisecond, time.Minute + time.Second, time.Hour} {
		l.Count(start, 2*time.Second, nil)
	}
	require.EqualValues(t, 3, l.counts[0].late.Load())
	require.EqualValues(t, 1, l.counts[1].late.Load())
	require.EqualValues(t, 1, l.counts[Slices-1].late.Load())
	require.EqualValues(t, 5, l.Total())
	require.Positive(t, NewCounter(Level{}, 0, 0, 0, 1).slice, "a window of nothing divides by nothing")
}

func TestWilson(t *testing.T) {
	// Newcombe, 1998, table I: 81 of 263, 95 %.
	low, high := wilsonInterval(81, 263, 1.959964)
	require.InDelta(t, 0.2553, low, 5e-5)
	require.InDelta(t, 0.3662, high, 5e-5)
	low, high = wilsonInterval(0, 20, 1.959964)
	require.Zero(t, low)
	require.InDelta(t, 0.1611, high, 5e-5)
	low, high = wilsonInterval(0, 0, 2)
	require.Equal(t, []float64{0, 1}, []float64{low, high})
	// The fewest operations that show a level met are so indeed.
	n := Level{Quantile: 0.99}.MinOperations()
	_, high = wilsonInterval(0, n, Certain.z)
	require.LessOrEqual(t, high, 0.01)
	_, high = wilsonInterval(0, n-2, Certain.z)
	require.Greater(t, high, 0.01)
}
