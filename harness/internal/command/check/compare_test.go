package check

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

const (
	before = "goos: linux\npkg: example.com/acme/codec\ncpu: c\nBenchmarkEncode-8 100 230 ns/op 2 allocs/op\nPASS\nok  \texample.com/acme/codec\t1s\n"
	after  = "goos: linux\npkg: example.com/acme/codec\ncpu: c\nBenchmarkEncode-8 100 230 ns/op 3 allocs/op\nPASS\nok  \texample.com/acme/codec\t1s\n"
)

func TestCompareStatus(t *testing.T) {
	f := benchtest.Files(t, before, after, "PASS\n", after+"pkg: a.b/d\nBenchmarkX 1 1 ns/op\npanic: oops\nFAIL\ta.b/d\t1s\n")
	for _, c := range []struct {
		args   []string
		status int
		out    string
		errs   string
	}{
		{[]string{f[0], f[1]}, cli.StatusMiss, "regress     Encode-8   allocs/op       2  ± ∞       3  ± ∞  +50.00%  p=1.000 n=1\n", ""},
		{[]string{f[1], f[0]}, cli.StatusMissing, "ns/op of 1 of 1 benchmark not judged: too few samples, 1 improved\n", ""},
		{[]string{f[1], f[0], "--fail-on=counters"}, cli.StatusOK, "no counter regressed, 1 improved\n", ""},
		{[]string{f[0], f[1], "--threshold", "allocs/op=60%", "--fail-on=counters"}, cli.StatusOK, "", ""},
		{[]string{f[0], f[1], "--threshold", "sec/op=1%,BenchmarkEncode-8 allocs/op=60%", "--fail-on=counters"}, cli.StatusOK, "", ""},
		{[]string{f[0], f[1], "--threshold", "allocs=60%"}, cli.StatusBadInput, "", "expected a unit (ns/op, allocs/op), a benchmark (Encode)"},
		{[]string{f[1], f[3]}, cli.StatusMissing, "only in " + f[3] + ": a.b/d X\n", ""},
		{[]string{f[1], f[3]}, cli.StatusMissing, "package a.b/d failed after 1 result, which count: panic: oops", ""},
		{[]string{f[0], f[2]}, cli.StatusBadInput, "", f[2] + ": no benchmark results"},
		{[]string{f[0]}, cli.StatusBadInput, "", "phantom compare: 1 file: expected an old and a new one"},
		{[]string{f[0], f[1], "--json", "--markdown"}, cli.StatusBadInput, "", "expected one of them"},
		{[]string{f[0], f[1], "--alpha", "2"}, cli.StatusBadInput, "", "--alpha 2: expected a chance between 0 and 1"},
		{[]string{f[0], f[1], "--threshold", "x"}, cli.StatusBadInput, "", "expected a percentage such as 10%"},
	} {
		out, errs, status := phantom(t, clitest.NoGo, append([]string{"compare"}, c.args...)...)
		require.Equal(t, c.status, status, "%v\n%s%s", c.args, out, errs)
		require.Contains(t, out, c.out)
		require.Contains(t, errs, c.errs)
	}
	out, errs, status := phantom(t, clitest.NoGo, "compare", f[0], f[1], "--json")
	require.Equal(t, cli.StatusMiss, status)
	require.Empty(t, errs)
	var doc struct {
		Status   int
		Sentence string
	}
	require.NoError(t, json.Unmarshal([]byte(out), &doc))
	require.Equal(t, cli.StatusMiss, doc.Status)
	require.Equal(t, "1 of 1 benchmark regressed", doc.Sentence)
}

func TestReportComparesAMovedModule(t *testing.T) {
	f := benchtest.Files(t, before, strings.ReplaceAll(after, "codec", "codec/v2"))
	out, errs, status := phantom(t, clitest.NoGo, "report", f[0], f[1], "--markdown", "-")
	require.Zero(t, status, errs)
	require.Contains(t, out, "1 of 1 benchmark regressed")
	require.Contains(t, out, "The import path has changed")
}

func TestLongTableOfCompare(t *testing.T) {
	text := func(pkg string, cost map[int]int) string {
		s := "goos: linux\npkg: example.com/" + pkg + "\n"
		for k := range 20 {
			s += fmt.Sprintf("BenchmarkWork/k=%d-2 1000 %d allocs/op\n", k, 10+cost[k])
		}
		return s + "PASS\nok  \texample.com/" + pkg + "\t1s\n"
	}
	f := benchtest.Files(t, text("a", nil)+text("b", nil), text("a", map[int]int{3: 2, 4: -2})+text("b", map[int]int{5: 4}))
	out, errs, status := phantom(t, clitest.NoGo, "compare", f[0], f[1])
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Regexp(t, `(?m)^verdict .*
regress +Work/k=5-2 .* example.com/b
regress +Work/k=3-2 .* example.com/a
improve +Work/k=4-2 .* example.com/a
`, out)
	require.Contains(t, out, "more rows: 37 equivalent; --all shows every row\n\n")
	out, _, _ = phantom(t, clitest.NoGo, "compare", f[0], f[1], "--all")
	require.Equal(t, 40, strings.Count(out, "  Work/k="))
	out, _, _ = phantom(t, clitest.NoGo, "compare", f[0], f[1], "--markdown")
	require.Equal(t, 40, strings.Count(out, "| Work/k="))

	// All regressions are shown, however many there are.
	worse := map[int]int{}
	for k := range 18 {
		worse[k] = 5
	}
	f = benchtest.Files(t, text("a", nil), text("a", worse))
	out, _, _ = phantom(t, clitest.NoGo, "compare", f[0], f[1])
	require.Equal(t, 18, strings.Count(out, "\nregress "))
}

func TestMarkdownOfCompareEscapesNamesAndReplacesItself(t *testing.T) {
	const names = "pkg: a.b/c\nBenchmarkA|b-8 1000 100 ns/op 3 allocs/op\nBenchmark@me/<i>-8 1000 100 ns/op\nPASS\n"
	f := benchtest.Files(t, names, strings.Replace(names, "3 allocs", "4 allocs", 1))
	file := filepath.Join(t.TempDir(), "compare.md")
	for range 2 {
		_, errs, status := phantom(t, clitest.NoGo, "compare", f[0], f[1], "--markdown="+file)
		require.Equal(t, cli.StatusMiss, status, errs)
	}
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	out := string(text)
	require.Regexp(t, "^## Comparison: 1 of 2 benchmarks regressed; worst: ", out)
	require.Contains(t, out, "| ❌ regress | A\\|b-8 | allocs/op | 3 | ± ∞ | 4 | ± ∞ | +33.33% | p=1.000 n=1 |\n")
	require.NotContains(t, strings.ReplaceAll(out, "`@me/`", ""), "@me", "no user is mentioned")
	require.NotContains(t, out, "<i>")
}

func TestMarkdownOfCompareFitsIntoAComment(t *testing.T) {
	text := func(allocs int) string {
		var s strings.Builder
		for k := range 2000 {
			fmt.Fprintf(&s, "BenchmarkWork/k=%d-2 1000 %d allocs/op\n", k, allocs)
		}
		return "pkg: a.b/c\n" + s.String() + "PASS\n"
	}
	f := benchtest.Files(t, text(1), text(2))
	out, _, _ := phantom(t, clitest.NoGo, "compare", f[0], f[1], "--markdown")
	require.Less(t, len(out), 65_536)
	require.Regexp(t, `Markdown has no room for \d+ more rows`, out)
	out, _, _ = phantom(t, clitest.NoGo, "compare", f[0], f[1])
	require.Equal(t, 2000, strings.Count(out, "\nregress "))
}

func TestPageOfCompareHasEachChangeWithItsUnitAndBar(t *testing.T) {
	text := func(values string) string {
		return "pkg: a.b/c\n" + strings.Repeat("BenchmarkCopy-8 1000 "+values+"\n", 6) + "PASS\n"
	}
	f := benchtest.Files(t, text("900 ns/op 4000 MB/s 0 allocs/op"), text("1200 ns/op 3000 MB/s 2 allocs/op"))
	page, errs, status := phantom(t, clitest.NoGo, "report", f[0], f[1], "-o", "-")
	require.Zero(t, status, errs)
	require.Regexp(t, `<td>allocs/op</td>.*>0<.*>2<.*from 0.*left:50%;width:50%`, page)
	require.Regexp(t, `<td>ns/op</td>.*900 ns.*1.2 us.*left:50%;width:50%.*\n.*<td>MB/s</td>.*4000.*3000.*left:0%;width:50%`, page)
}
