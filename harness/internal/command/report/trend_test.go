package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// trendOf makes the page of runs, of which the last ones were slower by a half, with as many cases.
func trendOf(runs, slower, cases int) *TrendPage {
	var list []history.Stored
	for i := range runs {
		var text strings.Builder
		text.WriteString(head)
		for k := range cases {
			ns := 1e6 * (1 + 0.001*float64(i%5))
			if i >= runs-slower {
				ns *= 1.5
			}
			fmt.Fprintf(&text, "BenchmarkB%d/<i>=|-2 100 %g avg-ns\n", k, ns)
		}
		r := history.Run{ID: fmt.Sprintf("202611%02dT000000Z-000000000000", i+1)}
		r.Environment = artifact.Environment{Start: time.Date(2026, 11, i+1, 0, 0, 0, 0, time.UTC), Commit: fmt.Sprintf("%07d", i)}
		list = append(list, history.Stored{Run: r, Results: results.Read("results.txt", strings.NewReader(text.String()+"PASS\n"))})
	}
	return &TrendPage{Trend: history.Analyse(list, nil, history.Choice{}), Made: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}
}

func TestTrendForms(t *testing.T) {
	p := trendOf(24, 10, 1)
	p.Problems = []results.Problem{{File: "a_b.txt", Text: "torn"}}
	golden(t, "trend.html", assets.ReplaceAllString(written(t, p.WriteHTML), "$1$2"))
	golden(t, "trend.md", written(t, p.WriteMarkdown))
}

func TestTrendPageSummarizesItsRuns(t *testing.T) {
	torn := trendOf(24, 0, 1)
	torn.Problems = []results.Problem{{File: "a.txt", Text: "torn"}}
	for _, c := range []struct {
		page *TrendPage
		want string
	}{
		{trendOf(24, 10, 2), "1 regression in 2 benchmarks."},
		{trendOf(24, 0, 1), "Nothing has regressed."},
		{torn, "Not judged: 1 file cannot be read."},
		{trendOf(24, 2, 1), "Suspect: 1 possible regression in 1 benchmark."},
		{trendOf(3, 0, 1), "Too few runs for a verdict."},
	} {
		require.Contains(t, written(t, c.page.WriteHTML), `<h1 id="sentence">`+c.want)
		require.Contains(t, written(t, c.page.WriteMarkdown), c.want)
	}
}

func TestTrendIsBounded(t *testing.T) {
	p := trendOf(14, 0, 1)
	p.Trend.Changes = make([]history.Change, 5000)
	for i := range p.Trend.Changes {
		p.Trend.Changes[i].Benchmark = strings.Repeat("x", 400)
		p.Trend.Changes[i].Bad = fmt.Sprint(i)
	}
	summary := written(t, p.WriteMarkdown)
	require.Less(t, len(summary), 1<<20)
	require.Regexp(t, `\n\d+ more\.\n$`, summary)

	p = trendOf(14, 0, 1)
	for range MaxCases {
		p.Trend.Series = append(p.Trend.Series, p.Trend.Series[0])
	}
	page := written(t, p.WriteHTML)
	require.Equal(t, MaxCases, strings.Count(page, "<polyline"))
	require.Contains(t, page, fmt.Sprintf("The first %d of %d", MaxCases, MaxCases+1))
	require.NotContains(t, page, "<figure class=\"chart\" data-kind", "its charts need no script")
}

func TestTrendChartsHaveAxes(t *testing.T) {
	page := written(t, trendOf(24, 10, 1).WriteHTML)
	for _, label := range []string{"2026-11-01", "2026-11-12", "2026-11-24", "1.00\u202fms", "1.60\u202fms"} {
		require.Equal(t, 2, strings.Count(page, ">"+label+"</text>"), label)
	}
	for _, c := range [][2]float64{{0, 0}, {0, 1}, {7, 7}, {-5, 3}, {999, 1001}, {1e-9, 3e-9}, {1, 1e18}} {
		ticks := roundTicks(c[0], c[1])
		require.True(t, ticks[0] <= c[0] && c[1] <= ticks[len(ticks)-1] && len(ticks) >= 3 && len(ticks) <= 5, "%v: %v", c, ticks)
	}
}
