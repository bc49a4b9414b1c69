package trend

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
)

// trendOf adds runs of as many commits to a new store, of which those from one on are slower.
func trendOf(t *testing.T, runs, slower int) (store string) {
	t.Helper()
	store = filepath.Join(t.TempDir(), "trend")
	for i := range runs {
		ns := 1e6 + float64(i%7)*1e3
		if i >= slower {
			ns *= 1.3
		}
		name := fmt.Sprintf("2026-11-%02d-abc%04d.txt", i+1, i)
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "%sBenchmarkPut/disk=sync-2 5000 %g avg-ns %d msgs/op\nPASS\n", benchtest.Head, ns, 8), 0o600))
		_, errs, status := phantom(t, clitest.NoGo, "trend", "import", path, "--store", store)
		require.Zero(t, status, errs)
		require.Contains(t, errs, "kept "+name+" as run 202611")
	}
	return store
}

func TestTrendOfTooFewRuns(t *testing.T) {
	out, errs, status := phantom(t, clitest.NoGo, "trend", "show", "--store", trendOf(t, 3, 9))
	require.Equal(t, cli.StatusMissing, status)
	require.Empty(t, errs)
	require.Equal(t, fmt.Sprintf("Too few runs for a verdict. A change takes %[1]d runs of a series.\n3 runs from 2026-11-01 to 2026-11-03, 2 series, too short for a change, which takes %[1]d runs to show\n", history.LeastPoints), out)
}

// The life cycle of a regression: the exit status signals a new one to the job.
func TestTrendReportsARegressionOnce(t *testing.T) {
	store := trendOf(t, 28, 16)
	out, errs, status := phantom(t, clitest.NoGo, "trend", "show", "--store", store)
	require.Equal(t, statusRegressed, status, out+errs)
	require.Regexp(t, `(?m)^regressed +\+30.1 %    1 ms  1.3 ms  mean latency  abc0015\.\.abc0016  2026-11-17  t[0-9a-f]{7}  a.b/c Put/disk=sync$`, out)
	require.Contains(t, out, "\nfind the cause: PHANTOM_MODE=standard go tool phantom gate abc0015 abc0016 --packages=a.b/c --bench='^BenchmarkPut$/^disk=sync$'\n")

	page, summary := filepath.Join(t.TempDir(), "t.html"), filepath.Join(t.TempDir(), "t.md")
	_, errs, status = phantom(t, clitest.NoGo, "trend", "report", "--store", store, "-o", page, "--markdown", summary)
	require.Zero(t, status, errs)
	for _, file := range []string{page, summary} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Contains(t, string(text), "1 regression in 1 benchmark.")
		require.Contains(t, string(text), "abc0015 to abc0016")
	}

	out, _, status = phantom(t, clitest.NoGo, "trend", "show", "--store", store, "--json")
	require.Equal(t, statusRegressed, status)
	var doc struct {
		Status  int
		Changes []history.Change
		Series  []any
	}
	require.NoError(t, json.Unmarshal([]byte(out), &doc))
	require.Equal(t, statusRegressed, doc.Status)
	require.Len(t, doc.Changes, 1)
	require.Empty(t, doc.Series)

	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--accept", "r"}, "no changes: expected IDs or commits"},
		{[]string{"t0000000", "--accept", "r"}, "t0000000: no such change that is open"},
		{[]string{"abc0015", "--accept", "r"}, "abc0015: no such change"},
		{[]string{"all"}, "expected either --accept or --fixed, with a reason"},
		{[]string{"all", "--accept", "a", "--fixed", "b"}, "expected either --accept or --fixed, with a reason"},
	} {
		_, errs, status = phantom(t, clitest.NoGo, append([]string{"trend", "annotate", "--store", store}, c.args...)...)
		require.Equal(t, cli.StatusBadInput, status)
		require.Contains(t, errs, "phantom trend annotate: "+c.want)
	}
	_, errs, status = phantom(t, clitest.NoGo, "trend", "annotate", "abc0016", "--accept", "checksums are worth it", "--store", store)
	require.Zero(t, status, errs)
	require.Equal(t, "accepted "+doc.Changes[0].ID+": avg-ns of a.b/c Put/disk=sync\n", errs)

	_, errs, status = phantom(t, clitest.NoGo, "trend", "prune", "--store", store, "--older", "0")
	require.Zero(t, status)
	require.Regexp(t, `^packed \d+ runs?\n$`, errs)
	out, errs, status = phantom(t, clitest.NoGo, "trend", "show", "--store", store, "--all")
	require.Zero(t, status, errs)
	require.Contains(t, out, doc.Changes[0].ID+" accepted: checksums are worth it\n")
	require.NotContains(t, out, "find the cause")
	require.Contains(t, out, "▁")
}

func TestTrendWithTornFile(t *testing.T) {
	store := trendOf(t, 16, 99)
	_, _, status := phantom(t, clitest.NoGo, "trend", "show", "--store", store)
	require.Equal(t, cli.StatusOK, status)
	files, err := filepath.Glob(filepath.Join(store, "runs", "20261103T*"))
	require.NoError(t, err)
	require.NoError(t, os.Truncate(files[0], 300))
	out, errs, status := phantom(t, clitest.NoGo, "trend", "show", "--store", store)
	require.Equal(t, cli.StatusMissing, status)
	require.Contains(t, errs, "phantom trend show: "+files[0]+": torn or edited: ")
	require.Contains(t, out, "15 runs from")
	_, _, status = phantom(t, clitest.NoGo, "trend", "report", "--store", store, "--markdown", "-")
	require.Equal(t, cli.StatusMissing, status)
}

func TestTrendAddTakesTheEnvironment(t *testing.T) {
	f, dir, store := benchtest.Files(t, benchtest.Head+benchtest.Put+"PASS\n", benchtest.Head, benchtest.Head+benchtest.Put, "BenchmarkX-2 1 5 ns/op\nPASS\n", "BenchmarkX-2 1 6 ns/op\nPASS\n"), t.TempDir(), t.TempDir()
	_, errs, status := phantom(t, clitest.NoGo, "trend", "add", f[0], "--store", store)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "the commit of these results is unknown: expected --artifacts of the run, or --commit")

	e := artifact.Environment{ID: "p", Commit: "0123456789abcdef", Compute: &artifact.Probe{P50: 5e5, Count: 15}}
	e.Start = history.Run{}.Environment.Start.AddDate(2025, 0, 0)
	require.NoError(t, artifact.WriteEnvironment(dir, e))
	_, errs, status = phantom(t, clitest.NoGo, "trend", "add", f[0], "--artifacts", dir, "--store", store)
	require.Zero(t, status, errs)
	require.Regexp(t, `^kept a.txt as run 20260101T000000Z-[0-9a-f]{12}: commit 0123456789ab, reference 500 us\n$`, errs)
	_, errs, status = phantom(t, clitest.NoGo, "trend", "add", f[0], "--artifacts", dir, "--store", store)
	require.Zero(t, status)
	require.Contains(t, errs, "a.txt is already stored, as run 2026")

	_, _, status = phantom(t, clitest.NoGo, "trend", "add", f[1], "--commit", "1234567", "--store", store)
	require.Equal(t, cli.StatusBadInput, status, "nothing to keep")
	_, errs, status = phantom(t, clitest.NoGo, "trend", "add", f[2], "--commit", "1234567", "--date", "2026-02-03", "--store", store)
	require.Equal(t, cli.StatusMissing, status, "it is kept, and not complete")
	require.Contains(t, errs, "as run 20260203T000000Z-")
	_, errs, status = phantom(t, clitest.NoGo, "trend", "add", f[3], "--commit", "1234567", "--store", store)
	require.Zero(t, status, errs)
	require.NotContains(t, errs, "phantom-mode", "any benchmark has a trend")
	_, errs, status = phantom(t, clitest.NoGo, "trend", "import", f[4], "--commit", "1234567", "--store", store)
	require.Zero(t, status, errs)
	_, errs, status = phantom(t, clitest.NoGo, "trend", "import", f[3], f[0], "--store", store)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "its commit is unknown")
}

func TestOriginOfFiles(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       origin
	}{
		{"2026-11-03-1a2b3c4.txt", "", origin{"1a2b3c4", "2026-11-03"}},
		{"quick-20261103T040506Z.txt", "", origin{"", "20261103T040506Z"}},
		{"20261103-deadbeef.txt", "", origin{"deadbeef", "20261103"}},
		{"results.txt", "commit: 1a2b3c4d\ncommit-time: 2026-11-03T04:05:06Z\nBenchmarkX 1 1 ns/op\n", origin{"1a2b3c4d", "2026-11-03T04:05:06Z"}},
		{"defaced1.txt", "", origin{"defaced1", ""}},
		{"results.txt", "", origin{}},
	} {
		require.Equal(t, c.want, originOf(c.name, c.text), c.name)
	}
}

func TestTrendRefuses(t *testing.T) {
	store := trendOf(t, 1, 9)
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, `phantom trend: expected one of add, show, report, annotate, import, prune`},
		{[]string{"shwo"}, `phantom trend: "shwo": expected one of`},
		{[]string{"show", "x"}, `phantom trend show: "x": expected no arguments`},
		{[]string{"show"}, "phantom trend show: --store _artifacts/trend: there is no such directory: trend add and trend import create it"},
		{[]string{"show", "--store", store, "--match", "("}, `phantom trend show: --match "(": `},
		{[]string{"show", "--store", store, "--unit", "("}, `phantom trend show: --unit "(": `},
		{[]string{"show", "--store", store, "--match", "Nothing"}, "no results in 1 run match"},
		{[]string{"show", "--store", store, "--last", "0"}, "--last 0: expected 1 or more"},
		{[]string{"add"}, "phantom trend add: 0 files: expected one, of a run"},
		{[]string{"add", "gone.txt"}, "gone.txt"},
		{[]string{"import"}, "phantom trend import: no files"},
		{[]string{"import", "gone.txt"}, "gone.txt"},
		{[]string{"prune", "--older", "-1"}, "--older -1: expected no arguments and 0 days or more"},
		{[]string{"report", "x"}, `phantom trend report: "x": expected no arguments`},
	} {
		out, errs, status := phantom(t, clitest.NoGo, append([]string{"trend"}, c.args...)...)
		require.Equal(t, cli.StatusBadInput, status, c.args)
		require.Empty(t, out)
		require.Contains(t, errs, c.want)
	}
}

func TestTrendHelpIsComplete(t *testing.T) {
	for _, cmd := range Command().Subcommands {
		out, errs, status := phantom(t, clitest.NoGo, append(strings.Fields(cmd.Name), "-h")...)
		require.Zero(t, status)
		require.Empty(t, errs)
		require.Contains(t, out, "Usage: go tool phantom "+cmd.Name+" ")
		require.Contains(t, out, "Example")
		require.Contains(t, out, "Exit status:")
	}
}
