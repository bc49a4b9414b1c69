package gate

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// strange are benchmarks that know nothing of the harness. Their times come from a constant, so that no machine is too
// busy for them.
const strange = `package tiny

import (
	"fmt"
	"os"
	"testing"
)

var sink []byte

func fill() {
	for range allocations {
		sink = make([]byte, 4096)
	}
}

func BenchmarkFill(b *testing.B) {
	b.ReportAllocs()
	for range b.N {
		fill()
	}
	b.ReportMetric(1000, "ns/op")
}

func BenchmarkCache(b *testing.B) {
	for _, size := range []string{"size", "size-1", "size-64"} {
		b.Run(size, func(b *testing.B) {
			for range b.N {
			}
			b.ReportMetric(1000, "ns/op")
			b.ReportMetric(hits, "hit-ratio")
			b.ReportMetric(hits*1e6, "req/s")
			b.ReportMetric(1-hits, "depth")
		})
	}
}

func TestMain(m *testing.M) {
	fmt.Println("Unit hit-ratio better=higher")
	os.Exit(m.Run())
}
`

// Allocations and the metrics that a benchmark has made up are judged, and package testing profiles what regressed.
func TestGateOfPlainBenchmarks(t *testing.T) {
	slowtest.Mark(t)
	benchtest.TinyModule(t)
	benchtest.Write(t, "tiny_test.go", strange)
	benchtest.Commit(t, "work.go", "package tiny\n\nconst allocations, hits = 2, 0.9\n")
	benchtest.Commit(t, "work.go", "package tiny\n\nconst allocations, hits = 3, 0.6\n")
	x := &bench{cli.ExecGo, cli.ExecProgram}
	flags := []string{"--benchtime", "2000x", "--pairs", "6", "--confirm", "12"}

	out, errs, status := x.quickGate(t.Context(), append([]string{"HEAD~1", "HEAD", "--bench", "Fill"}, flags...)...)
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Regexp(t, `(?m)^regress +allocs/op +2 +3 +\+50\.0 % +1\.0 % +6 +example\.com/tiny Fill$`, out)
	require.Regexp(t, `(?m)^regress +B/op `, out)
	require.Regexp(t, `(?m)^equivalent +ns/op `, out)
	cost := regexp.MustCompile(`(?m)^  allocations of tiny\.fill: (\d+) to (\d+) bytes per operation$`).FindStringSubmatch(out)
	require.Len(t, cost, 3, out)
	for i, want := range []float64{2 * 4096, 3 * 4096} {
		got, err := strconv.ParseFloat(cost[i+1], 64)
		require.NoError(t, err)
		require.InEpsilon(t, want, got, 0.3, "a profile holds some hundred samples")
	}

	out, errs, status = x.quickGate(t.Context(), append([]string{"HEAD~1", "HEAD", "--bench", "Cache", "--out", "kept"}, flags...)...)
	require.Equal(t, cli.StatusMiss, status, errs)
	for _, name := range []string{"size", "size-1", "size-64"} {
		require.Regexp(t, `(?m)^regress +hit-ratio +0\.9 +0\.6 .*example\.com/tiny Cache/`+name+`$`, out, "declared by the text")
		require.Regexp(t, `(?m)^regress +req/s .*example\.com/tiny Cache/`+name+`$`, out, "a rate gets better upwards")
	}
	require.NotRegexp(t, `(?m)^regress +depth `, out, "its direction is unknown")
	set := results.ReadFiles(filepath.Join("kept", "head.txt"))
	require.True(t, set.Declares("hit-ratio"), "benchstat reads it there")
}

// A base that is newer than the head is no reason to compare the head with itself.
func TestGateOfANewerBase(t *testing.T) {
	slowtest.MarkLong(t)
	benchtest.TinyModule(t)
	benchtest.Write(t, "tiny_test.go", strange)
	benchtest.Commit(t, "work.go", "package tiny\n\nconst allocations, hits = 3, 0.9\n")
	benchtest.Commit(t, "work.go", "package tiny\n\nconst allocations, hits = 2, 0.9\n")
	x := &bench{cli.ExecGo, cli.ExecProgram}
	flags := []string{"--bench", "Fill", "--benchtime", "100x", "--pairs", "6", "--confirm", "9"}
	out, errs, status := x.quickGate(t.Context(), append([]string{"HEAD", "HEAD~1"}, flags...)...)
	require.Equal(t, cli.StatusMiss, status, out+errs)
	require.Regexp(t, `(?m)^regress +allocs/op +2 +3 `, out)
	require.Contains(t, errs, "phantom gate: HEAD is newer than HEAD~1: both are compared as they are\n")

	// The working tree too, as long as nothing in it is different from the older revision.
	git := func(args ...string) {
		text, err := exec.Command("git", args...).CombinedOutput()
		require.NoError(t, err, "%s", text)
	}
	git("branch", "newer")
	git("reset", "-q", "--hard", "HEAD~1")
	out, errs, status = x.quickGate(t.Context(), append([]string{"newer"}, flags...)...)
	require.Equal(t, cli.StatusMiss, status, out+errs)
	benchtest.Write(t, "work.go", "package tiny\n\nconst allocations, hits = 4, 0.9\n")
	out, errs, status = x.quickGate(t.Context(), append([]string{"newer"}, flags...)...)
	require.Equal(t, cli.StatusMiss, status, out+errs)
	require.Regexp(t, `(?m)^regress +allocs/op +3 +4 `, out, "what is not committed is compared with where it began")
	require.False(t, strings.Contains(errs, "newer than"), errs)
}

// related are benchmarks whose names or functions contain each other. Each operation calls work once.
const related = `package tiny

import "testing"

var sink []byte

//go:noinline
func work() { sink = make([]byte, size) }

func loop(b *testing.B) {
	for b.Loop() {
		work()
	}
}

func BenchmarkRoute(b *testing.B) {
	for _, name := range []string{"a", "a/b", "op=*", "op=+"} {
		b.Run(name, loop)
	}
}

func BenchmarkParent(b *testing.B) {
	loop(b)
	b.Run("child", loop)
}
`

func TestProfileCoversOneBenchmark(t *testing.T) {
	slowtest.MarkLong(t)
	benchtest.TinyModule(t)
	benchtest.Write(t, "tiny_test.go", related)
	benchtest.Commit(t, "work.go", "package tiny\n\nconst size = 256\n")
	benchtest.Write(t, "work.go", "package tiny\n\nconst size = 512\n")
	x := &bench{cli.ExecGo, cli.ExecProgram}
	_, errs, status := x.quickGate(t.Context(), "HEAD", "--bench=.", "--benchtime=5000x", "--pairs=6", "--confirm=9", "--threshold=ns/op=10000%", "--no-turns", "--out=kept")
	require.Equal(t, cli.StatusMiss, status, errs)
	causes := readGateRecord(t, "kept/gate.json").Causes
	require.Len(t, causes, 5)
	for _, c := range causes {
		require.NotEmpty(t, c.Allocations, "%+v", c)
		require.Equal(t, "tiny.work", c.Allocations[0].Function, c.Benchmark)
		require.InEpsilon(t, 512, c.Allocations[0].Head, 0.1, c.Benchmark)
	}
	rows := results.ReadFiles("kept/head.txt").Rows()
	require.Len(t, rows, 5)
	for _, row := range rows { // noise can add the pairs of a confirmation
		timed := slices.DeleteFunc(row.Samples, func(s *results.Sample) bool { _, ok := s.Get("ns/op"); return !ok })
		require.Contains(t, []int{6, 6 + 9}, len(timed), "a run has one benchmark: %s", row.Name)
	}
}
