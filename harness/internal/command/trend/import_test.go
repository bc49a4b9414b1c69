package trend

import (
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

// The history of another tool can be imported, and reveals changes that the tool did not report.
func TestImportOfAHistory(t *testing.T) {
	var entries []string
	for i := range 40 {
		ns := 1000 + 3*(i%5)
		if i >= 25 {
			ns += 80 // far below an alert at 200 %
		}
		entries = append(entries, fmt.Sprintf(`{"commit": {"id": "abc%04d"}, "date": %d, "tool": "go",
  "benches": [{"name": "BenchmarkPut", "value": %d, "unit": "ns/op", "extra": "5000 times\n2 procs"}]}`, i, 1700000000000+int64(i)*86400000, ns))
	}
	file, store := filepath.Join(t.TempDir(), "data.js"), filepath.Join(t.TempDir(), "trend")
	save := func(n int) {
		text := fmt.Sprintf("window.BENCHMARK_DATA = {\"entries\": {\"Go\": [\n%s\n]}}", strings.Join(entries[:n], ",\n"))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	save(30)
	_, errs, status := phantom(t, clitest.NoGo, "trend", "import", file, "--store", store)
	require.Zero(t, status, errs)
	require.Equal(t, "kept 30 runs of data.js, a history of github-action-benchmark from 2023-11-14 to 2023-12-13\n", errs)
	save(40)
	_, errs, status = phantom(t, clitest.NoGo, "trend", "import", file, "--store", store)
	require.Zero(t, status, errs)
	require.Contains(t, errs, "kept 10 runs of data.js")
	require.Contains(t, errs, "; the store had the other 30\n")

	out, errs, status := phantom(t, clitest.NoGo, "trend", "show", "--store", store)
	require.Equal(t, statusRegressed, status, out+errs)
	require.Regexp(t, `(?m)^regressed +\+7.95 % .* time per op +abc0024\.\.abc0025 +2023-12-09 .* Put$`, out)
	require.Contains(t, out, "gate abc0024 abc0025 --packages=./... --bench='^BenchmarkPut$'\n")
}

func TestImportReportsSkippedEntries(t *testing.T) {
	text := "date,commit,benchmark,unit,value\n2026-01-02,aaaaaaa,Put,ns/op,5\n"
	for i := range 7 {
		text += fmt.Sprintf("2026-01-03,v1.%d,Put,ns/op,5\n", i)
	}
	file, store := filepath.Join(t.TempDir(), "kept.csv"), t.TempDir()
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	_, errs, status := phantom(t, clitest.NoGo, "trend", "import", file, "--store", store)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "kept 1 run of kept.csv, a history of CSV from")
	require.Contains(t, errs, "phantom trend import: "+file+`:3: a run of "v1.0": expected a commit`)
	require.Equal(t, maxPrintedProblems, strings.Count(errs, "expected a commit"))
	require.Contains(t, errs, "phantom trend import: "+file+": left out 7 runs\n")

	_, errs, status = phantom(t, clitest.NoGo, "trend", "import", file, "--store", store, "--commit", "abcdef0")
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "which has its own commits and times: expected no --commit and no --date")
	require.NoError(t, os.WriteFile(file, []byte("date,commit\n2026-01-02,aaaaaaa\n"), 0o600))
	_, errs, status = phantom(t, clitest.NoGo, "trend", "import", file, "--store", store)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "phantom trend import: "+file+":1: no column of numbers: expected")
}

// showHistory imports 16 runs of each suite of github-action-benchmark, and shows the trend. In the benches of a suite,
// X stands for a value that doubles after eight runs.
func showHistory(t *testing.T, tool string, suites map[string]string) string {
	t.Helper()
	var lists []string
	for suite, benches := range suites {
		var entries []string
		for i := range 16 {
			entries = append(entries, fmt.Sprintf(`{"commit": {"id": "abc%04d"}, "date": %d, "tool": %q, "benches": [%s]}`,
				i, 1700000000000+int64(i)*86400000, tool, strings.ReplaceAll(benches, "X", fmt.Sprint(20000*(1+i/8)))))
		}
		lists = append(lists, fmt.Sprintf("%q: [%s]", suite, strings.Join(entries, ",")))
	}
	store := t.TempDir()
	_, errs, status := phantom(t, clitest.NoGo, "trend", "import", benchtest.Files(t, `{"entries": {`+strings.Join(lists, ",")+"}}")[0], "--store", store)
	require.Zero(t, status, errs)
	out, _, _ := phantom(t, clitest.NoGo, "trend", "show", "--store", store)
	return out
}

func TestHistoriesOfOtherLanguages(t *testing.T) {
	for _, c := range []struct{ tool, name, unit, want string }{
		{"jmh", "org.acme.Cart.add", "ops/ms", "improved .* 20 k +40 k"},
		{"benchmarkdotnet", "Add", "ns", "regressed .* 20 us +40 us"},
		{"jmh", "Add", "ns/op", "regressed"},
		{"cargo", "sha-256", "ns/iter", "regressed"},
		{"pytest", "test_add", "seconds", "regressed"},
		{"customSmallerIsBetter", "Add", "req/s", "improved"},
		{"customSmallerIsBetter", "Add", "MB/s", "regressed"},
		{"customBiggerIsBetter", "Add", "hits/op", "improved"},
	} {
		out := showHistory(t, c.tool, map[string]string{"Suite": fmt.Sprintf(`{"name": %q, "value": X, "unit": %q}`, c.name, c.unit)})
		require.Regexp(t, "(?m)^"+c.want+" .* "+c.name+"$", out, "%+v", c)
		require.NotContains(t, out, "gate", "%+v", c)
	}
}

func TestSeriesWithOneNameSayWhatDiffers(t *testing.T) {
	put := func(value string, procs int) string {
		return fmt.Sprintf(`{"name": "BenchmarkPut", "value": %s, "unit": "ns/op", "extra": "9 times\n%d procs"}`, value, procs)
	}
	require.Regexp(t, `(?m)^regressed .* Put \(4 CPUs\)$`, showHistory(t, "go", map[string]string{"Go": put("7", 1) + "," + put("X", 4)}))
	require.Regexp(t, `(?m)^regressed .* Put \(macOS\)$`, showHistory(t, "go", map[string]string{"Linux": put("7", 4), "macOS": put("X", 4)}))
}
