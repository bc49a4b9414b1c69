package regression

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// Names of benchmarks and commit subjects can neither hide a verdict nor mention users.
func TestSummaryEscapesMarkdown(t *testing.T) {
	const evil = "a|b<!--`@all"
	r := &Record{
		Sentence: "1 regressed", Base: evil, Head: evil, Machine: evil, Remarks: []string{evil}, Changed: []string{evil},
		Rows:   []*Row{{Benchmark: evil, Unit: evil, Verdict: verdict.Regress, Accepted: evil, Note: evil}},
		Causes: []Cause{{Benchmark: evil, Note: evil, CPU: []Cost{{Function: "m.(*T).F"}}}},
	}
	var s strings.Builder
	require.NoError(t, r.WriteMarkdown(&s))
	require.Contains(t, s.String(), "| `a\\|b<!--'@all` |")
	rest := strings.ReplaceAll(s.String(), "`a\\|b<!--'@all`", "") // code is shown as it is
	require.NotContains(t, rest, "<!--")
	require.NotContains(t, strings.ReplaceAll(rest, "`@all`", ""), "@")
	require.NotContains(t, rest, "a|b")
	require.Contains(t, rest, "m.(\\*T).F")
}
