package results_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

func liveBytes() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// A table keeps the values and not the text, also of runs that were appended one by one.
func TestTableKeepsLittleMoreThanItsValues(t *testing.T) {
	const runs, benchmarks = 500, 40
	var text strings.Builder
	for i := range runs {
		text.WriteString("pkg: a.b/c\n")
		for b := range benchmarks {
			fmt.Fprintf(&text, "request-%d-%d: served\nBenchmarkPut/size=%d-8 \t%d\t%d ns/op\t3 allocs/op\n", i, b, b, 1000+i, i)
		}
		text.WriteString("PASS\n")
	}
	file := filepath.Join(t.TempDir(), "results.txt")
	require.NoError(t, os.WriteFile(file, []byte(text.String()), 0o600))
	text.Reset()

	before := liveBytes()
	table := results.ReadTable(file)
	require.Less(t, liveBytes()-before, 50*runs*benchmarks)
	require.Empty(t, table.Problems)
	require.Len(t, table.Rows, benchmarks)

	set := results.SetOf(table)
	require.Equal(t, 3, set.Samples[0].Line)
	for _, rows := range [][]*results.TableRow{table.Rows, set.Table().Rows} {
		for i, want := range set.Rows() {
			require.Equal(t, want.Name, rows[i].Name)
			require.Len(t, rows[i].Values("ns/op"), runs)
			require.Equal(t, want.Values("ns/op"), rows[i].Values("ns/op"))
			require.Equal(t, 1000, rows[i].MinIterations())
		}
	}
}

func TestMalformedLinesAreCountedBeyondALimit(t *testing.T) {
	s := read(strings.Repeat("BenchmarkA x y\n", 1200))
	require.Less(t, len(s.Problems), 1010)
	require.Contains(t, fmt.Sprint(s.Problems), "200 more malformed lines")
}
