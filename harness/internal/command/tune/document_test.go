package tune

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/study/liveindex"
)

func TestReportOpensWithWhatWasAppliedAndThePageHasAllDetails(t *testing.T) {
	const title = "index on <t> (a)"
	effects := []effect{{Text: "select large", Before: 9 * time.Millisecond, After: time.Millisecond}, {Text: "select small", Before: time.Millisecond, After: time.Millisecond}}
	r := &report{
		Findings: []finding{
			{change: change{Title: "work_mem = 1GB"}, Verdict: rejected, Reason: "no gain"},
			{change: change{Title: title, Apply: "CREATE INDEX a;"}, Verdict: confirmed, Measurement: &measurement{Pairs: 6, Effects: effects}},
		},
		Applied: &liveindex.Report{Indexes: []liveindex.Index{{
			Title: title, State: liveindex.Kept, Reason: "it helps", Steps: []liveindex.Step{{Text: "the first step"}},
			Evidence: &liveindex.Evidence{Statements: []liveindex.Effect{{Text: "select live", CallsBefore: 4321}}},
		}}},
	}
	var text, page strings.Builder
	d := r.document("out", cli.StatusOK)
	d.Print(&cli.Console{Out: &text})
	require.Regexp(t, `(?s)^On your server: 1 index kept\.\n.*kept: index on <t> \(a\)\n  it helps\n.*select live\n.*On the copy:\n1 change raises.*select large\n.*work_mem = 1GB +rejected\n +no gain\n`, text.String())
	require.NotContains(t, text.String(), "CREATE INDEX", "the user has nothing to run")
	require.NoError(t, d.WriteHTML(&page))
	require.NotContains(t, page.String(), "<t>")
	for _, detail := range []string{"select small", "the first step", "4,321", "This undoes apply.sql."} {
		require.Contains(t, page.String(), detail)
		require.NotContains(t, text.String(), detail)
	}
}
