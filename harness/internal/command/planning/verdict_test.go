package planning

import (
	"encoding/json"
	"fmt"
	"html"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
)

var firstDay = time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)

// historyFile writes n values, a step apart.
func historyFile(t *testing.T, name string, step time.Duration, n int, value func(i int) float64) string {

	var rows strings.Builder
	for i := range n {
		fmt.Fprintf(&rows, "%s,%.4f\n", firstDay.Add(time.Duration(i)*step).Format(time.DateTime), value(i))
	}
	return benchtest.Files(t, "time,"+name+"\n"+rows.String())[0]
}

func when(ok bool, v float64) float64 {
	if ok {
		return v
	}
	return 0
}

// randomHistory returns daily values with a trend and noise, and some of: quiet weekends, periodic peaks, spikes, a level shift.
func randomHistory(random *rand.Rand) []float64 {
	maybe := func(v float64) float64 { return when(random.IntN(3) == 0, v) }
	n, slope, noise, period := 10+random.IntN(60), 4*random.NormFloat64(), 30*random.Float64(), 5+random.IntN(26)
	weekend, peak, spike, shift, shiftDay := maybe(200), maybe(500), maybe(400), maybe(200*random.NormFloat64()), random.IntN(n)
	values := make([]float64, n)
	for day := range values {
		values[day] = math.Round(1500 + slope*float64(day) + noise*random.NormFloat64() - when(day%7 >= 5, weekend) + when(day%period == 2, peak) +
			when(random.IntN(20) == 0, spike) + when(day >= shiftDay, shift))
	}
	return values
}

// The verdict follows from the history and from the rows that plan prints. The text, the page, the JSON and the status all say it.
func TestHeadlineNeverContradictsItsRows(t *testing.T) {
	statuses := map[string]int{"not reached": 0, "not judged": 3, "possibly reached": 3, "reached": 1, "exceeded": 1}
	words := map[string]string{
		"not reached": " is not reached", "not judged": " is not judged", "possibly reached": " may be reached",
		"reached": " is (most likely )?reached", "exceeded": " is (exceeded|crossed from above) already",
	}
	seen, page := map[string]int{}, filepath.Join(t.TempDir(), "plan.html")
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 66))
		values, sign := randomHistory(random), 1.0
		margin := math.Round((0.5+random.NormFloat64())*[]float64{20, 400}[random.IntN(2)]) + 0.5
		limit := slices.Max(values) + margin
		if seed%3 == 0 {
			sign, limit = -1, max(slices.Min(values)-margin, 0.5)
		}
		file := historyFile(t, "x", forecast.Day, len(values), func(day int) float64 { return values[day] })
		args := []string{"plan", "--forecast", file, "--limit", fmt.Sprint(limit), fmt.Sprint("--floor=", sign < 0)}
		if seed%3 == 1 {
			args = []string{"plan", "--history", file, benchtest.Files(t, fmt.Sprintf("%sBenchmarkCapacity-2 9 %v capacity-ops/s\nPASS\n", benchtest.Head, limit))[0]}
		}
		out, errs, status := phantom(t, clitest.NoGo, append(args, "--json")...)
		var doc struct {
			Verdict, Sentence string
			Forecast          loadForecast
		}
		require.NoError(t, json.Unmarshal([]byte(out), &doc), errs)
		about := fmt.Sprintf("seed %d: %s", seed, doc.Sentence)
		seen[doc.Verdict]++

		isBeyond := func(v float64) bool { return sign*v >= sign*limit }
		episodes := 0
		for day, v := range values {
			if isBeyond(v) && (day == 0 || !isBeyond(values[day-1])) {
				episodes++
			}
		}
		want := []string{"not reached", "not judged"}
		switch rows := doc.Forecast.Points; {
		case slices.ContainsFunc(values[len(values)-7:], isBeyond):
			want = []string{"exceeded"}
		case slices.ContainsFunc(rows, func(p point) bool { return isBeyond(p.Value) }):
			want = []string{"reached"}
		case episodes > 1 || slices.ContainsFunc(rows, func(p point) bool { return isBeyond(p.Lower) || isBeyond(p.Upper) }):
			want = []string{"possibly reached"}
		case episodes == 1:
			require.Contains(t, doc.Sentence, "went beyond it in one period", about)
		}
		require.Contains(t, want, doc.Verdict, about)
		require.Equal(t, statuses[doc.Verdict], status, about)
		require.Regexp(t, `^The (capacity|limit of [\d.]+( k)?)`+words[doc.Verdict], doc.Sentence, about)
		for _, p := range doc.Forecast.Points {
			require.True(t, p.Lower <= p.Value && p.Value <= p.Upper, "%s: %v", about, p)
		}
		if seed%4 != 0 {
			continue
		}
		out, _, status = phantom(t, clitest.NoGo, append(args, "--page", page)...)
		require.Equal(t, statuses[doc.Verdict], status, about)
		require.True(t, strings.HasPrefix(out, doc.Sentence+"\n"), about)
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		require.Contains(t, html.UnescapeString(string(text)), `class="verdict `+map[int]string{0: "kept", 1: "missed", 3: "open"}[status]+`"`, about)
		require.Contains(t, html.UnescapeString(string(text)), `<h1 id="sentence">`+doc.Sentence+"</h1>", about)
	}
	for _, v := range []string{"not reached", "possibly reached", "reached", "exceeded"} {
		require.GreaterOrEqual(t, seen[v], 5, "the series must cover each verdict: %v", seen)
	}
}

func TestHeadlines(t *testing.T) {
	line := func(start, slope float64) func(int) float64 {
		return func(i int) float64 { return start + slope*float64(i) }
	}
	for _, c := range []struct {
		name, flags string
		step        time.Duration
		n           int
		value       func(i int) float64
		want        string
		status      int
	}{
		{"gb", "--limit 500", forecast.Day, 30, line(450, 2), "The limit of 500 is exceeded already, with 508 on 30 May 2026.", 1},
		{"gb", "--limit 400", forecast.Day, 30, line(450, 2), "The limit of 400 is exceeded already", 1},
		{"gb", "--limit 400", forecast.Day, 30, line(450, 0), "The limit of 400 is exceeded already", 1},
		{"gb_used", "--limit 400", forecast.Day, 30, line(500, -1), "The limit of 400 is exceeded already", 1},
		{"gb", "--limit 400", forecast.Day, 30, line(500, -1), "The limit of 400 is not judged: add --floor", 3},
		{"used_without_free", "--limit 400", forecast.Day, 30, line(500, 1), "The limit of 400 is not judged: add --floor", 3},
		{"gb", "--limit 400 --floor", forecast.Day, 30, line(500, -1), "The limit of 400 is not reached from above", 0},
		{"row_count", "--limit 900", forecast.Day, 30, line(500, 10), "The limit of 900 is reached on 10 June 2026.", 1},
		{"x_total", "--limit 200", time.Hour, 30, line(0, 360_000), "The limit of 200 per second is not reached", 0},
		{
			"gb", "--limit 900", forecast.Day, 90, func(day int) float64 { return 200 + float64(day+day%2) + when(day > 86, 20*float64(day-86)) },
			"The limit of 900 may be reached", 3,
		},
		{"gb", "--limit 400 --floor=false", forecast.Day, 30, line(500, -1), "The limit of 400 is exceeded already", 1},
		{"gb", "--limit 480", forecast.Day, 30, line(500, -1), "The limit of 480 is crossed from above already, with 471", 1},
		{"disk_free", "--limit 400", forecast.Day, 30, line(450, 0), "The limit of 400 is not reached from above", 0},
		{"100 - idle", "--limit 80", forecast.Day, 30, line(90, 0), "The limit of 80 is exceeded already", 1},
		{"rate(x_total[5m])", "--limit 900", forecast.Day, 30, line(500, 10), "The limit of 900 is reached on 10 June 2026.", 1},
		{"x_count", "--limit 900 --counter=false", forecast.Day, 30, line(500, 10), "The limit of 900 is reached on 10 June 2026.", 1},
		{"x_count", "", time.Hour, 30, line(0, 360_000), "The highest value of the forecast is 100 ", 0},
		{
			"tps", "--limit 1000", forecast.Day, 120, func(day int) float64 { return 400 + when(firstDay.AddDate(0, 0, day).Day() == 15, 700) },
			"The limit of 1 k is reached on 15 September 2026; the history went beyond it 4 times, last with 1.1 k on 15 August 2026.", 1,
		},
		{
			"free", "--limit 100", forecast.Day, 120, func(day int) float64 { return 400 - when(firstDay.AddDate(0, 0, day).Day() == 15, 350) },
			"The limit of 100 is reached from above on 15 September 2026;", 1,
		},
		{
			"gb", "--limit 400", forecast.Day, 90, func(day int) float64 { return 200 + 3*float64(day) - when(day >= 80, 150) },
			"The limit of 400 is reached on 26 August 2026; the history went beyond it in one period", 1,
		},
		{"tps", "--limit 1000", forecast.Day, 60, func(day int) float64 { return 400 + when(day == 20, 700) }, "The limit of 1 k may be reached", 3},
		{ // in a day that is too incomplete for the forecast
			"tps", "--limit 1000 --step 1d", time.Hour, 24*20 + 3, func(hour int) float64 { return 400 + when(hour == 24*20+1, 700) },
			"The limit of 1 k is exceeded already, with 1.1 k on 21 May 2026.", 1,
		},
	} {
		args := append([]string{"plan", "--forecast", historyFile(t, c.name, c.step, c.n, c.value)}, strings.Fields(c.flags)...)
		out, errs, status := phantom(t, clitest.NoGo, args...)
		require.True(t, strings.HasPrefix(out, c.want), "%s %s: %s%s", c.name, c.flags, out, errs)
		require.Equal(t, c.status, status, out)
	}
}

// A forecast whose intervals have often failed does not vouch for a near limit.
func TestErraticHistoryIsNotJudged(t *testing.T) {
	f := &forecast.Forecast{
		History: &forecast.Grid{Start: firstDay, Step: forecast.Day, Values: []float64{100}},
		Values:  []float64{100}, Low: []float64{90}, High: []float64{110}, Checked: 20, Held: 12,
	}
	require.Equal(t, notJudged, limit{value: 120}.judge(f).conclusion)
	require.Equal(t, notReached, limit{value: 200}.judge(f).conclusion)
	f.Held = 19
	require.Equal(t, notReached, limit{value: 120}.judge(f).conclusion)
}

// The worst answer comes first and gives the status, whichever question it is to.
func TestWorstVerdictLeads(t *testing.T) {
	results := benchtest.Files(t, benchtest.Head+benchtest.Capacity)[0]
	history := historyFile(t, "tps", forecast.Day, 20, func(int) float64 { return 6000 })
	for flags, want := range map[string]string{
		"":             "0 The capacity is not reached by 30 May 2026, where the forecast ends.",
		"--machines 3": "1 3 nodes do not hold even now, with one down; the capacity is not reached",
		"--load 12000": "1 The load of 12 k/s exceeds the capacity of 10 k/s; the capacity is not reached",
		"--nodes 5":    "3 The number of nodes is not judged: no measurement shows",
	} {
		out, _, status := phantom(t, clitest.NoGo, append([]string{"plan", results, "--history", history}, strings.Fields(flags)...)...)
		require.True(t, strings.HasPrefix(fmt.Sprint(status, " ", out), want), "%d %s", status, out)
	}
}
