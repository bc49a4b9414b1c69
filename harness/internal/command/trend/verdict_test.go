package trend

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

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
)

// randomHistory returns a table of two benchmarks, each with a random unit and shape. It also says whether none becomes worse or is too
// short.
func randomHistory(seed uint64) (text string, isWell bool) {
	r := rand.New(rand.NewPCG(seed, 1))
	n := 16 + r.IntN(3)
	text, isWell = "date,commit,benchmark,unit,value\n", true
	for b := range 2 {
		unit, factor := []string{"ns/op", "ops/s", "allocs/op", "score"}[r.IntN(4)], []float64{0.5, 2}[r.IntN(2)]
		// Each shape gives the power of the factor in a run, or NaN without a value.
		shape := []func(run int) float64{
			func(int) float64 { return 0 },
			func(int) float64 { return 0 },
			func(run int) float64 { return float64(min(run/8, 1)) },
			func(run int) float64 { return float64(run / (n - 2)) },
			func(run int) float64 { return float64(run) / float64(n) },
			func(run int) float64 { return 0 * math.Sqrt(float64(run-10)) },
		}[[]int{int(seed % 6), r.IntN(6)}[b]] // the first benchmark has each shape in turn
		isBetter := unit != "score" && (unit == "ops/s") == (factor > 1)
		isWell = isWell && shape(0) == 0 && (shape(n-1) == 0 || isBetter)
		for run := range n {
			text += fmt.Sprintf("2026-11-%02d,abc%04d,B%d,%s,%g\n", run+1, run, b, unit, 100*math.Pow(factor, shape(run))*(1+0.002*r.NormFloat64()))
		}
	}
	return text, isWell
}

// The status and the headline of every output follow from the rows.
func TestVerdictAgreesWithTheRows(t *testing.T) {
	seen := map[trendverdict.Kind]bool{}
	for seed := range uint64(12) {
		file, store := filepath.Join(t.TempDir(), "runs.csv"), t.TempDir()
		table, isWell := randomHistory(seed)
		require.NoError(t, os.WriteFile(file, []byte(table), 0o600))
		run := func(args ...string) (string, int) {
			out, errs, status := phantom(t, clitest.NoGo, append(append([]string{"trend"}, args...), "--store", store)...)
			require.NotEqual(t, cli.StatusBadInput, status, errs)
			return out, status
		}
		run("import", file)
		out, status := run("show", "--json", "--all")
		var doc struct {
			trendverdict.Summary
			history.Trend
		}
		require.NoError(t, json.Unmarshal([]byte(out), &doc))
		seen[doc.Kind] = true

		want := cli.StatusOK
		if slices.ContainsFunc(doc.Series, func(s *history.Series) bool { return len(s.Points) < history.LeastPoints }) {
			want = cli.StatusMissing
		}
		for _, c := range doc.Changes {
			switch {
			case c.State == "suspect" || c.State == history.StateChanged:
				want = max(want, cli.StatusMissing)
			case c.Worse: // these histories have no machine, recovery or annotation to explain it
				want = statusRegressed
			}
		}
		require.Equal(t, want, status, "seed %d", seed)
		require.Equal(t, isWell, status == cli.StatusOK, "seed %d", seed)

		text, textStatus := run("show")
		require.Equal(t, status, textStatus)
		require.True(t, strings.HasPrefix(text, doc.Sentence), text)
		page, _ := run("report", "-o", "-")
		markdown, _ := run("report", "--markdown", "-")
		for _, output := range []string{text, html.UnescapeString(page), markdown} {
			require.Contains(t, output, doc.Sentence, "seed %d", seed)
			require.Equal(t, status == cli.StatusOK, strings.Contains(output, "Nothing has regressed"), "seed %d", seed)
		}
	}
	require.Equal(t, map[trendverdict.Kind]bool{trendverdict.Regressed: true, trendverdict.Suspect: true, trendverdict.NotJudged: true, trendverdict.OK: true}, seen)
}
