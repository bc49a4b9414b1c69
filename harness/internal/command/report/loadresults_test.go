package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

func modelOfText(t *testing.T, text string) *Model {
	t.Helper()
	m, err := Build(Input{Set: results.Read("results.txt", strings.NewReader(text+"PASS\n"))})
	require.NoError(t, err)
	return m
}

func TestLoadIsOneTest(t *testing.T) {
	const name = "BenchmarkLoad/script=bank/clients=4/rate=50"
	m := modelOfText(t, "pkg: "+loadPackage+"\n"+name+" 9 50 ops/s 1e6 p50-ns 0 errors/op\n"+
		name+"/fault=crash 1 0.1 errors/op 2e9 pause-ns\n"+name+"/fault=crash/window=during 1 20 ops/s\n")
	require.Equal(t, "Load test of bank, with 1 kind of fault.", m.Verdict.Sentence)
	var rows []int
	for _, g := range tablesOf(&m.subsystemTables()[0].Benchmarks[0]) {
		rows = append(rows, len(g.Rows))
	}
	require.Equal(t, []int{2, 2, 1}, rows, "throughput, cost and the rest have only the cases that report them")
	require.NotContains(t, written(t, m.WriteHTML), "-bench=", "go test cannot repeat a load")
}

func TestManyUnitsGetSeveralTables(t *testing.T) {
	line := "BenchmarkWide 1"
	for i := range 2*maxTableUnits + 1 {
		line += fmt.Sprintf(" %d unit%d", 700+i, i)
	}
	m := modelOfText(t, line+"\n")
	list := tablesOf(&m.subsystemTables()[0].Benchmarks[0])
	require.Len(t, list, 3)
	for i := range 2*maxTableUnits + 1 {
		require.Contains(t, written(t, m.WriteMarkdown), fmt.Sprint(700+i))
	}
}
