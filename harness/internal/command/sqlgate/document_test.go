package sqlgate

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func TestReportOpensWithTheVerdictAndTheFindings(t *testing.T) {
	x := &row{Plan: []string{"- Index Scan", "+ Seq Scan"}, Fix: "index on t (a)"}
	x.judgement = judgement{Place: "a.sql:2", Text: "select a || b from t", Verdict: verdict.Regress, Reasons: []string{"it reads <all> of @t"}}
	r := &report{Rows: []*row{x}, sides: [2]*side{{name: "before"}, {name: "after"}}}
	r.conclude(&options{})
	var text, markdown strings.Builder
	r.document().Print(&cli.Console{Out: &text})
	require.Regexp(t, `^regression in a.sql:2\n.*\n\nregress a.sql:2: select a \|\| b from t\n  it reads <all> of @t\n  may fix it: index on t \(a\)\n\n  - Index Scan\n`, text.String())
	require.NoError(t, r.document().WriteMarkdown(&markdown))
	require.Regexp(t, "(?s)^## Performance gate: regression in a.sql:2\n.*it reads &lt;all&gt; of `@t`.*```diff\n- Index Scan\n.*### Statements", markdown.String())
	require.Contains(t, markdown.String(), "| `select a \\|\\| b from t` |")
}
