package regression

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWorstFirst(t *testing.T) {
	rows := []*Row{
		{Benchmark: "same", Verdict: Equivalent, Pairs: 12},
		{Benchmark: "faster", Verdict: Improve, Effect: -0.2, Pairs: 12},
		{Benchmark: "open", Verdict: Unstable, Pairs: 12},
		{Benchmark: "fastest", Verdict: Improve, Class: Rate, Effect: 0.5, Pairs: 12},
		{Benchmark: "late", Verdict: Inconclusive},
		{Benchmark: "slower", Verdict: Regress, Effect: 0.1, Pairs: 12},
		{Benchmark: "wanted", Verdict: Regress, Accepted: "why", Effect: 3, Pairs: 12},
		{Benchmark: "doubtful", Verdict: Inconclusive, Unconfirmed: true, Effect: 0.9, Pairs: 12},
		{Benchmark: "slowest", Verdict: Regress, Class: Rate, Effect: -0.5, Pairs: 12},
		{Benchmark: "leaning", Verdict: Inconclusive, Effect: 0.04, Pairs: 12},
	}
	rows = append(rows, &Row{Benchmark: "slower", Verdict: Regress, Effect: 2, Pairs: 12, Unit: "allocs/op"}) // of the same
	var names []string
	for _, r := range WorstFirst(rows) {
		names = append(names, r.Benchmark)
	}
	require.Equal(t, []string{"slower", "slower", "slowest", "doubtful", "wanted", "fastest", "faster", "leaning", "open", "late", "same"}, names)
	require.Equal(t, "same", rows[0].Benchmark, "files keep their order")
}
