package benchtool

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/harness/internal/cli/clitest"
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
	require.Regexp(t, `(?m)^regressed +\+7.95 % .* ns/op +abc0024\.\.abc0025 +2023-12-09 .* Put$`, out)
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
	require.NoError(t, os.WriteFile(file, []byte("date,commit\n"), 0o600))
	_, errs, status = phantom(t, clitest.NoGo, "trend", "import", file, "--store", store)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "phantom trend import: "+file+":1: no column benchmark, unit, value: expected")
}
