package slo

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

func TestServiceLevels(t *testing.T) {
	for text, want := range map[string]Level{
		"p99 < 20ms":             {Statistic: "p99", Quantile: 0.99, Latency: 20 * time.Millisecond},
		"checkout p99.9 < 1.5 s": {Script: "checkout", Statistic: "p99.9", Quantile: 0.999, Latency: 1500 * time.Millisecond},
		"errors<0.1%":            {Statistic: "errors", Share: 0.001},
		"avg < 1s":               {Statistic: "avg", Latency: time.Second},
	} {
		l, err := Parse(text)
		require.NoError(t, err)
		want.Text = text
		require.InDelta(t, want.Quantile, l.Quantile, 1e-9)
		require.InDelta(t, want.Share, l.Share, 1e-9)
		l.Quantile, l.Share = want.Quantile, want.Share
		require.Equal(t, want, l)
	}
	for _, text := range []string{"", "p99", "p99 > 5ms", "p100 < 5ms", "p99 < 5", "errors < 5ms", "errors < 0"} {
		_, err := Parse(text)
		require.Error(t, err, text)
	}
}

func TestFailuresCountAsSlow(t *testing.T) {
	var latency measure.Histogram
	for i := range 990 {
		latency.Record(time.Duration(1+i/985*99) * time.Millisecond) // five take 100 ms
	}
	for _, x := range []struct {
		level  string
		failed int64
		want   string
	}{
		{"p99 < 20ms", 0, ""}, {"p99 < 20ms", 4, ""}, {"p99 < 20ms", 10, "measured 100 ms, since the 1 % that failed count as slowest (1 ms without them)"}, {"p99 < 1s", 10, ""}, {"p99 < 1s", 11, "1.1 % failed"},
		{"avg < 1s", 10, ""}, {"avg < 1s", 11, "1.1 % failed"}, {"max < 1s", 0, ""}, {"max < 1s", 1, "0.101 % failed"},
	} {
		l, err := Parse(x.level)
		require.NoError(t, err)
		require.Equal(t, x.want, strings.TrimPrefix(l.Violation(&latency, x.failed), x.level+": "), x)
	}
}

// The three kinds of evidence never contradict each other. A summary with P99Unit always decides.
func TestJudgesAgree(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	decided := map[verdict.Limit]int{}
	for range 100 {
		level := Percentile(0.99, 500*time.Millisecond)
		level.IgnoresFailures = random.IntN(4) == 0
		counter, h, failed := NewCounter(level, 1, 0, 4000, 0), new(measure.Histogram), int64(0)
		failing, slow := 0.015*random.Float64(), 0.015*random.Float64()
		for i := range time.Duration(4000) {
			latency, err := time.Millisecond, error(nil)
			switch x := random.Float64(); {
			case x < failing:
				err, failed = io.EOF, failed+1
			case x < failing+slow:
				latency = time.Second
			}
			if counter.Count(i, latency, err); err == nil {
				h.Record(latency)
			}
		}
		want := level.Judge(h, failed).State
		s := Summary{FailedShare: FailedShare(h.Count(), failed), P90: float64(h.Quantile(0.9)), P99: float64(h.Quantile(0.99)), Max: float64(h.Max())}
		require.Contains(t, []verdict.Limit{want, verdict.Undecided}, level.JudgeSummary(s))
		all, _ := Quantile(h, failed, 0.99)
		s.P99OfAll = float64(all)
		require.Equal(t, want, level.JudgeSummary(s))
		counted, _ := counter.Judge(time.Hour, Certain)
		require.Contains(t, []verdict.Limit{want, verdict.Undecided}, counted)
		decided[counted]++
	}
	require.Positive(t, min(decided[verdict.Pass], decided[verdict.Miss]))
}
