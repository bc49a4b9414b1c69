package document_test

import (
	"crypto/sha256"
	"encoding/base64"
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
)

// render returns the three forms of a document.
func render(t *testing.T, d *document.Document) (terminal, markdown, page string) {
	t.Helper()
	var a, b, c strings.Builder
	d.Print(&cli.Console{Out: &a})
	require.NoError(t, d.WriteMarkdown(&b))
	require.NoError(t, d.WriteHTML(&c))
	return a.String(), b.String(), c.String()
}

func sample() *document.Document {
	rows := &document.Table{Columns: append(document.Left("verdict", "benchmark"), document.Right("effect")...)}
	rows.Add(document.Cell{Text: document.Judged(document.Bad, "regress")}, document.Cell{Text: document.Named("Put"), Note: "it waits"},
		document.Cell{Text: document.Say("+12 %"), Bar: &document.Bar{From: 0.5, To: 7, Rules: []float64{0.5}}})
	rows.Add(document.Cells("new", "GetMany")...)
	return &document.Document{
		Title: "Performance gate", Headline: "1 benchmark regressed", Status: cli.StatusMiss, Facts: []string{"base a", "head b"},
		Blocks: []document.Block{
			rows,
			document.Fold{Summary: document.Say("2 equivalent"), Hint: "--all lists them", Blocks: []document.Block{document.Items("A", "B")}},
			document.Section{Title: "causes", ID: "causes", Blocks: []document.Block{
				document.Findings([]finding.Finding{{Summary: "locks", Evidence: []string{"80 %"}, Next: "shorten them", Test: finding.Test{Command: "phantom load -c 1"}}}, 1),
			}},
			document.Section{Title: "nothing", ID: "nothing", Blocks: []document.Block{document.Say(""), &document.Table{}}},
			document.Section{Title: "charts", Blocks: []document.Block{document.Chart{Title: "Latency", Kind: document.LoadCurves, Data: []byte(`{"rates":[1]}`)}}},
			document.Listing{Label: "to repeat", Language: "sh", Text: "benchgate gate"},
		},
	}
}

func TestEachFormOpensWithTheVerdict(t *testing.T) {
	terminal, markdown, page := render(t, sample())
	require.Equal(t, `1 benchmark regressed
base a; head b

verdict  benchmark  effect
regress  Put         +12 %
    it waits
new      GetMany

2 equivalent; --all lists them

causes:
bottleneck: locks
            80 %
next step:  shorten them
test:       phantom load -c 1

to repeat: benchgate gate
`, terminal)
	require.Equal(t, strings.ReplaceAll(`## Performance gate: 1 benchmark regressed

base a; head b

| verdict | benchmark | effect |
|---|---|--:|
| ❌ regress | 'Put'<br>it waits | +12 % |
| new | GetMany | |

<details><summary>2 equivalent</summary>

- A
- B

</details>

### causes

- **bottleneck:** locks
  - 80 %
- **next step:** shorten them
- **test:** 'phantom load -c 1'

To repeat:

'''sh
benchgate gate
'''
`, "'", "`"), markdown)
	_, body, _ := strings.Cut(page, "<body>")
	for _, part := range []string{
		`<section class="verdict missed"`, `<h1 id="sentence">1 benchmark regressed</h1>`, `<nav aria-label="Sections"><a href="#causes">Causes</a></nav>`,
		`<span style="left:50%;width:50%">`, `<details class="fold"><summary>2 equivalent</summary>`, `<dt>test</dt><dd><code>phantom load -c 1</code></dd>`,
		`<script type="application/json">{"rates":[1]}</script>`,
	} {
		require.Contains(t, body, part)
	}
}

// Each string of each block gets the same hostile text.
func TestUsersTextStaysText(t *testing.T) {
	const evil = "1. </script><img src=x>|`` @ann #12 [a](b)\u202e\x1b[2J\n# *x*"
	text := document.Text{{Text: evil}, {Text: evil, Style: document.Strong, Link: "javascript:alert(1)"}, {Text: evil, Style: document.Verdict}}
	axis := document.Axis{Title: evil, Ticks: []document.Tick{{Label: evil}}}
	inner := []document.Block{
		text, document.List{text}, document.Fields{{Label: evil, Value: text}, {Value: text}},
		&document.Table{Caption: evil, Columns: document.Left(evil), Rows: [][]document.Cell{{{Text: text, Note: evil}}}},
		document.FlameGraph{Name: evil, SVG: []byte(evil)}, document.Chart{Title: evil, Data: []byte(`"</script><img src=x>"`), Instead: document.List{text}},
		document.Grid{document.Stack{text}, document.Plot{
			Title: evil, Description: evil, Note: evil, X: axis, Y: axis, Lines: []document.Line{{Name: evil, Points: []document.Point{{Tooltip: evil}}}},
			Table: &document.Table{HasCards: true, Columns: []document.Column{{Title: evil, Tooltip: evil, IsNumeric: true}}, Rows: [][]document.Cell{{{Aside: evil, Tooltip: evil}}}},
		}},
	}
	terminal, markdown, page := render(t, &document.Document{Title: evil, Headline: evil, Detail: evil, Facts: []string{evil}, Blocks: []document.Block{
		document.Section{Title: evil, ID: evil, Blocks: inner}, document.Fold{Summary: text, ID: evil, IsOpen: true, Blocks: inner},
	}})
	require.NotContains(t, terminal, "\x1b")
	require.NotContains(t, terminal+markdown, "\u202e")
	require.NotRegexp(t, `<img|javascript:`, page)
	require.NotRegexp(t, "(?m)<img|javascript:|\x1b|^# |^(- )?1\\. |[^`>]@ann|[^`>]#12", markdown)
	for line := range strings.Lines(markdown) {
		if !strings.HasPrefix(line, "<details") {
			require.NotRegexp(t, `[^\\]\[a|[^\\]\*x`, line)
		}
		if strings.HasPrefix(line, "|") {
			require.Equal(t, 2, strings.Count(line, "|")-strings.Count(line, `\|`), line)
		}
	}
}

func TestCodeCannotEndItself(t *testing.T) {
	require.Equal(t, "`` a`b ``\n", document.Markdown(document.Named("a`b")))
	require.Equal(t, "````sql\n```\n````\n", document.Markdown(document.Listing{Language: "sql", Text: "```"}))
	require.Equal(t, "| a |\n|---|\n| `x \\|\\| y` |\n", document.Markdown(&document.Table{Columns: document.Left("a"), Rows: [][]document.Cell{{{Text: document.Named("x ||\ny")}}}}))
}

// A browser runs a script only if the policy has its hash.
func TestPolicyAllowsThePagesScripts(t *testing.T) {
	for _, d := range []*document.Document{sample(), {Headline: "no charts"}} {
		_, _, page := render(t, d)
		policy := html.UnescapeString(regexp.MustCompile(`content="default-src 'none'[^"]*`).FindString(page))
		scripts := regexp.MustCompile(`(?s)<script>(.*?)</script>`).FindAllStringSubmatch(page, -1)
		require.Len(t, scripts, 2)
		for _, script := range scripts {
			sum := sha256.Sum256([]byte(script[1]))
			require.Contains(t, policy, "'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'")
		}
		require.Equal(t, len(d.Blocks) > 0, strings.Contains(page, "uPlot 1."), "only a page with a chart has the library")
	}
}

func TestMarkdownNotifiesNoUser(t *testing.T) {
	for text, want := range map[string]string{
		"thanks @octo_cat!":                   "thanks `@octo_cat`!",
		"@org/team@other#3":                   "`@org/team@other#3`",
		"faster (#12), see a/b#7 and gh-8":    "faster (`#12`), see a/b`#7` and `gh-8`",
		"https://github.com/a/b/pull/9 *now*": "`https://github.com/a/b/pull/9` \\*now\\*",
		"`@a` \\@b":                           "\\``@a`\\` \\\\`@b`",
		"# a | @ b":                           "&#35; a \\| @ b",
		"&#64;a":                              "&amp;`#64`;a",
	} {
		require.Equal(t, want+"\n", document.Markdown(document.Say(text)))
	}
}
