package regression

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func TestWorstFirst(t *testing.T) {
	rows := []*Row{
		{Benchmark: "same", Verdict: verdict.Equivalent, Pairs: 12},
		{Benchmark: "faster", Verdict: verdict.Improve, Effect: -0.2, Pairs: 12},
		{Benchmark: "open", Verdict: verdict.Unstable, Pairs: 12},
		{Benchmark: "fastest", Verdict: verdict.Improve, Class: Rate, Effect: 0.5, Pairs: 12},
		{Benchmark: "late", Verdict: verdict.Inconclusive},
		{Benchmark: "slower", Verdict: verdict.Regress, Effect: 0.1, Pairs: 12},
		{Benchmark: "wanted", Verdict: verdict.Regress, Accepted: "why", Effect: 3, Pairs: 12},
		{Benchmark: "doubtful", Verdict: verdict.Inconclusive, Unconfirmed: true, Effect: 0.9, Pairs: 12},
		{Benchmark: "slowest", Verdict: verdict.Regress, Class: Rate, Effect: -0.5, Pairs: 12},
		{Benchmark: "leaning", Verdict: verdict.Inconclusive, Effect: 0.04, Pairs: 12},
	}
	rows = append(rows, &Row{Benchmark: "slower", Verdict: verdict.Regress, Effect: 2, Pairs: 12, Unit: "allocs/op"}) // of the same
	var names []string
	for _, r := range WorstFirst(rows) {
		names = append(names, r.Benchmark)
	}
	require.Equal(t, []string{"slower", "slower", "slowest", "doubtful", "wanted", "fastest", "faster", "leaning", "open", "late", "same"}, names)
	require.Equal(t, "same", rows[0].Benchmark, "files keep their order")
}
