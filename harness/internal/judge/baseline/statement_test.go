package baseline_test

import (
	"encoding/json"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A statement has only numbers that JSON can represent, and only the units of its values.
func TestStatement(t *testing.T) {
	level := baseline.Outcome{
		Entry:   &baseline.Entry{Kind: baseline.Level, Name: "fast", Package: "p", Unit: "avg-ns", Limit: baseline.Limit{Text: "< 5ms"}, Reason: "r", File: "f", Line: 3},
		Verdict: verdict.Pass, Row: "Put", Procs: 2, Mode: "standard", Margin: 0.2, Summary: results.Summarize([]float64{4e6}),
	}
	require.JSONEq(t, `{"baseline": "fast", "kind": "level", "verdict": "pass", "package": "p", "benchmark": "Put", "processors": 2, "mode": "standard",
		"unit": "avg-ns", "expected": "< 5ms", "samples": 1, "value": 4e6, "margin": 0.2, "reason": "r", "defined": "f:3"}`, written(t, level))
	missing := baseline.Outcome{Entry: level.Entry, Verdict: verdict.Missing, Row: "Put", Note: "why"}
	require.JSONEq(t, `{"baseline": "fast", "kind": "level", "verdict": "missing", "package": "p", "benchmark": "Put",
		"unit": "avg-ns", "expected": "< 5ms", "samples": 0, "note": "why", "reason": "r", "defined": "f:3"}`, written(t, missing))

	entry := *level.Entry
	entry.Kind = baseline.Scaling
	law := baseline.Outcome{Entry: &entry, Verdict: verdict.Miss, Row: "Put", Margin: math.Inf(-1), Summary: results.Summarize([]float64{1, 2, 3, 4, 5, 6})}
	require.JSONEq(t, `{"baseline": "fast", "kind": "scaling", "verdict": "miss", "package": "p", "benchmark": "Put",
		"expected": "< 5ms", "samples": 6, "value": 3.5, "low": 1, "high": 6, "reason": "r", "defined": "f:3"}`, written(t, law), "a ratio has no unit")
}

func written(t *testing.T, f baseline.Outcome) string {
	t.Helper()
	text, err := json.Marshal(f.Statement())
	require.NoError(t, err)
	return string(text)
}
