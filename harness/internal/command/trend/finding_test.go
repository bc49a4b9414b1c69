package trend

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// One commit slows transactions down in two benchmarks and seven series, and an earlier one slows Put down.
func TestOneRegressionIsOneFinding(t *testing.T) {
	dir := t.TempDir()
	store := filepath.Join(dir, "trend")
	for night := range 24 {
		noise := 1 + float64(night%3)/500
		put, slow := noise*(1+0.3*float64(min(night/9, 1))), noise*(1+0.5*float64(night/17))
		text := fmt.Sprintf("%sBenchmarkPut-2 5000 %g avg-ns\nPASS\npkg: %s\n", benchtest.Head, 1e6*put, benchtext.ProcessPackage) +
			fmt.Sprintf("BenchmarkProcessTransactions/nodes=3/clients=20 3000 %g ops/s %g cpu-ns/op %g busiest-cpu-ns/op %g p99-ns %g clients-busy %g rss-B\n",
				1200/slow, 1e6*slow, 4e5*slow, 4e7*slow*slow, 0.1/slow, 3e8/slow) +
			fmt.Sprintf("BenchmarkProcessVertical/mix=transactions/resources=all 3000 %g ops/s %g cpu-ns/op\nPASS\n", 1200/slow/slow, 1e6*slow)
		file := filepath.Join(dir, fmt.Sprintf("2026-11-%02d-abc%04d.txt", night+1, night))
		benchtest.Write(t, file, text)
		_, errs, status := phantom(t, clitest.NoGo, "trend", "import", file, "--store", store)
		require.Zero(t, status, errs)
	}
	run := func(args ...string) string {
		out, _, _ := phantom(t, clitest.NoGo, append(append([]string{"trend"}, args...), "--store", store)...)
		return out
	}
	var doc struct{ Findings []findingJSON }
	require.NoError(t, json.Unmarshal([]byte(run("show", "--json")), &doc))
	require.Len(t, doc.Findings, 2)
	transactions := doc.Findings[0]
	require.Len(t, transactions.Changes, 7, "the smaller resident memory is a symptom, and the idle clients are not followed")

	text := run("show")
	require.Contains(t, text, "2 regressions in 3 benchmarks. The largest: ProcessTransactions/nodes=3/clients=20 (throughput) changed by -33")
	require.Equal(t, 2, strings.Count(text, "\nregressed "), text)
	require.Contains(t, run("show", "--all"), transactions.Changes[6])
	for _, output := range []string{text, run("report", "-o", "-"), run("report", "--markdown", "-")} {
		require.Equal(t, 2, strings.Count(output, "ind the cause"), output)
		require.Contains(t, output, transactions.Command)
	}

	run("annotate", transactions.ID, "--accept", "checksums")
	text = run("show")
	require.Contains(t, text, "1 regression in 1 benchmark. Put (mean latency) changed")
	require.Equal(t, 1, strings.Count(text, "\naccepted "), text)
}
