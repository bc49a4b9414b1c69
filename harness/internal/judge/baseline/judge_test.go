package baseline_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// text builds benchmark text of a mode from rows of "name value unit ...".
func text(mode string, rows ...string) *results.Set {
	var s strings.Builder
	fmt.Fprintf(&s, "phantom-mode: %s\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\ncpu: c\npkg: p.q\n", mode)
	for _, row := range rows {
		name, rest, _ := strings.Cut(row, " ")
		name, iterations, _ := strings.Cut(name, "@")
		if iterations == "" {
			iterations = "5000"
		}
		fmt.Fprintf(&s, "Benchmark%s-8 %s %s\n", name, iterations, rest)
	}
	return results.Read("text", strings.NewReader(s.String()))
}

// judge judges rows by one entry in the words of a file.
func judge(t *testing.T, entry string, set *results.Set) []baseline.Outcome {
	t.Helper()
	list, err := parse(entry + "reason: r\n")
	require.NoError(t, err)
	return baseline.Judge(list, set)
}

const latency = "level x\nbench: p.q Put/disk=sync\nunit: avg-ns\nlimit: < 5ms\nmodes: standard\n"

func TestLevels(t *testing.T) {
	six := func(values ...float64) (rows []string) {
		for _, v := range values {
			rows = append(rows, fmt.Sprintf("Put/disk=sync %g avg-ns", v*1e6))
		}
		return rows
	}
	for _, c := range []struct {
		name   string
		mode   string
		rows   []string
		judged verdict.Limit
		margin float64
		note   string
	}{
		{"kept", "standard", six(4), verdict.Pass, 0.2, ""},
		{"missed", "standard", six(6), verdict.Miss, -0.2, ""},
		{"exactly the limit", "standard", six(5), verdict.Miss, 0, ""},
		{"kept by all", "standard", six(3, 4, 4, 4, 4, 4.5), verdict.Pass, 0.2, ""},
		{"within noise, on the good side", "standard", six(3, 4, 4, 4, 4, 6), verdict.WithinNoise, 0.2, ""},
		{"within noise, on the bad side", "standard", six(4, 6, 6, 6, 6, 7), verdict.WithinNoise, -0.2, ""},
		{"missed by all", "standard", six(5.5, 6, 6, 6, 6, 7), verdict.Miss, -0.2, ""},
		{"exactly the limit, six times", "standard", six(5, 5, 5, 5, 5, 5), verdict.Miss, 0, ""},
		{"too few for an interval", "standard", six(3, 4, 6), verdict.Pass, 0.2, ""},
		{"quick", "quick", six(4), verdict.NotApplicable, 0, "no results of mode standard"},
		{"another benchmark", "standard", []string{"Put/disk=none 1 avg-ns"}, verdict.Missing, 0, "no such benchmark in the results"},
		{"unsafe disk", "standard", []string{"Put/disk=unsafe 1 avg-ns"}, verdict.Missing, 0, "no such benchmark in the results"},
		{"no such unit", "standard", []string{"Put/disk=sync 1 ops/s"}, verdict.Missing, 0, "the benchmark does not print avg-ns"},
		{"one operation", "standard", []string{"Put/disk=sync@1 1 avg-ns"}, verdict.Missing, 0, "at most 1 operations, expected at least 100"},
		{"some too short", "standard", append(six(4), "Put/disk=sync@99 9e9 avg-ns"), verdict.Pass, 0.2, "1 of 2 samples have fewer than 100 operations"},
		{"fails fast", "standard", []string{"Put/disk=sync 1 avg-ns 0.02 errors/op"}, verdict.Miss, 1, "0.02 of the operations failed, expected at most 0.01"},
		{"fails rarely", "standard", []string{"Put/disk=sync 4e6 avg-ns 0.01 errors/op"}, verdict.Pass, 0.2, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			list := judge(t, latency, text(c.mode, c.rows...))
			require.Len(t, list, 1)
			require.Equal(t, c.judged, list[0].Verdict)
			require.InDelta(t, c.margin, list[0].Margin, 1e-6)
			require.Equal(t, c.note, list[0].Note)
		})
	}
}

func TestThroughputIsBoundedFromBelow(t *testing.T) {
	const level = "level x\nbench: p.q Put\nunit: ops/s\nlimit: > 1000\n"
	f := judge(t, level, text("quick", "Put 1500 ops/s"))[0]
	require.Equal(t, verdict.Pass, f.Verdict)
	require.InDelta(t, 0.5, f.Margin, 1e-9)
	f = judge(t, level, text("quick", "Put 500 ops/s"))[0]
	require.Equal(t, verdict.Miss, f.Verdict)
	require.InDelta(t, -0.5, f.Margin, 1e-9)
	require.Equal(t, verdict.Miss, judge(t, level, text("quick", "Put 1000 ops/s"))[0].Verdict)
	f = judge(t, strings.Replace(level, ">", ">=", 1), text("quick", "Put 1000 ops/s"))[0]
	require.Equal(t, verdict.Pass, f.Verdict)
}

func TestKnownMisses(t *testing.T) {
	const level = "level x\nbench: p.q Put\nunit: ops/s\nlimit: > 1000\nknown: > 800\n"
	for value, judged := range map[int]verdict.Limit{1500: verdict.Pass, 900: verdict.KnownMiss, 800: verdict.Miss} {
		list := judge(t, level, text("quick", fmt.Sprintf("Put %d ops/s", value)))
		require.Equal(t, judged, list[0].Verdict)
		require.Equal(t, map[verdict.Limit]int{verdict.Pass: 0, verdict.KnownMiss: 3, verdict.Miss: 1}[judged], baseline.Status(list))
	}
	failing := judge(t, level, text("quick", "Put 900 ops/s 0.5 errors/op"))
	require.Equal(t, verdict.Miss, failing[0].Verdict, "errors are another matter")
}

func TestProcessorsAreIgnoredWhenBinding(t *testing.T) {
	set := results.Read("text", strings.NewReader("phantom-mode: standard\npkg: p.q\n"+
		"BenchmarkPut/disk=sync 5000 4e6 avg-ns\nBenchmarkPut/disk=sync-2 5000 6e6 avg-ns\n"))
	list := judge(t, latency, set)
	require.Len(t, list, 2, "each number of CPUs is judged for itself")
	require.Equal(t, verdict.Pass, list[0].Verdict)
	require.Equal(t, verdict.Miss, list[1].Verdict)
	require.Equal(t, 2, list[1].Procs)
}

func TestPackagesAreDistinguished(t *testing.T) {
	set := results.Read("text", strings.NewReader("phantom-mode: standard\npkg: p.other\nBenchmarkPut/disk=sync 5000 4e6 avg-ns\n"))
	require.Equal(t, verdict.Missing, judge(t, latency, set)[0].Verdict, "a benchmark of the same name elsewhere")
}

func TestSkippedCaseHasAReason(t *testing.T) {
	set := results.Read("text", strings.NewReader("phantom-mode: standard\npkg: p.q\n# skipped BenchmarkPut/disk=sync: not a disk\nBenchmarkGet 1 1 ns/op\n"))
	f := judge(t, latency, set)[0]
	require.Equal(t, verdict.Missing, f.Verdict)
	require.Equal(t, "skipped (text:3): not a disk", f.Note)

	set = results.Read("text", strings.NewReader("phantom-mode: standard\npkg: p.q\n# skipped BenchmarkPut/disk=sync: invalid twice\n"+
		"# skipped BenchmarkPut/disk=none: x\nBenchmarkPut/disk=sync 5000 4e6 avg-ns\n"))
	f = judge(t, latency, set)[0]
	require.Equal(t, verdict.Missing, f.Verdict, "the sample that is left was chosen by what it measured")
	require.Equal(t, "1 of 2 samples are missing, the first: skipped (text:3): invalid twice", f.Note)
}

func TestBands(t *testing.T) {
	const band = "band x\nbench: p.q Put\nunit: msgs/op\nvalue: 8\nallow: 0.5\nruns: 20\n"
	rows := func(values ...float64) (rows []string) {
		for _, v := range values {
			rows = append(rows, fmt.Sprintf("Put %g msgs/op", v))
		}
		return rows
	}
	for _, c := range []struct {
		values []float64
		judged verdict.Limit
		margin float64
		note   string
	}{
		{[]float64{8}, verdict.Pass, 1, ""},
		{[]float64{8.25}, verdict.Pass, 0.5, ""},
		{[]float64{8.5}, verdict.Pass, 0, ""},
		{[]float64{9}, verdict.Miss, -1, ""},
		{[]float64{7}, verdict.Pass, 1, "better than the band: if that is intended, update the value"},
		{[]float64{8, 8, 8, 8, 8, 8}, verdict.Pass, 1, ""},
		{[]float64{8, 8, 8, 8, 8, 9}, verdict.WithinNoise, 1, ""},
		{[]float64{7, 8, 8, 8, 8, 8}, verdict.Pass, 1, ""},
		{[]float64{9, 9, 9, 9, 9, 9}, verdict.Miss, -1, ""},
		{[]float64{8.5, 8.5, 8.5, 8.5, 8.5, 8.5}, verdict.Pass, 0, ""},
	} {
		f := judge(t, band, text("quick", rows(c.values...)...))[0]
		require.Equal(t, c.judged, f.Verdict, "%v", c.values)
		require.InDelta(t, c.margin, f.Margin, 1e-9, "%v", c.values)
		require.Equal(t, c.note, f.Note, "%v", c.values)
		require.Equal(t, c.note != "", f.Stale, "%v", c.values)
	}
	exact := strings.Replace(band, "allow: 0.5", "allow: 0", 1)
	require.Equal(t, verdict.Pass, judge(t, exact, text("quick", rows(8)...))[0].Verdict)
	f := judge(t, exact, text("quick", rows(8.001)...))[0]
	require.Equal(t, "= 8", f.Entry.Expected())
	require.Equal(t, verdict.Miss, f.Verdict)
	require.Equal(t, -1.0, f.Margin)
	// One sample of any number breaks what is exact, whatever the median is.
	for _, n := range []int{2, 5, 7} {
		f = judge(t, exact, text("quick", append(rows(slices.Repeat([]float64{8}, n)...), "Put 9 msgs/op")...))[0]
		require.Equal(t, verdict.Miss, f.Verdict)
		require.Equal(t, fmt.Sprintf("text:%d: 9: every sample must be 8", 7+n), f.Note)
	}
	f = judge(t, exact, text("quick", rows(8, 7, 8)...))[0]
	require.True(t, f.Verdict == verdict.Pass && f.Stale, "an improvement is no miss")
	require.Equal(t, verdict.Miss, judge(t, exact, text("quick", rows(7, 9)...))[0].Verdict)
}

func TestAnyValueOfAKey(t *testing.T) {
	const level = "level x\nbench: p.q Scale/nodes=*/clients=1\nunit: load-cv\nlimit: < 20%\n"
	list := judge(t, level, text("quick", "Scale/nodes=3/clients=1 0.1 load-cv", "Scale/nodes=5/clients=1 0.3 load-cv",
		"Scale/nodes=5/clients=10 9 load-cv", "Scale/nodes=/clients=1 9 load-cv", "Scale/nodes=3/x=1/clients=1 9 load-cv", "Scale/nodes=3 9 load-cv"))
	require.Len(t, list, 2)
	require.Equal(t, "Scale/nodes=3/clients=1", list[0].Row)
	require.Equal(t, verdict.Pass, list[0].Verdict)
	require.Equal(t, verdict.Miss, list[1].Verdict)
}

// x(n) = X(n)/n: 300 ops/s on 3 nodes are 100 for each.
func TestScaling(t *testing.T) {
	const efficiency = "scaling x\nbench: p.q Scale/nodes=*\nunit: ops/s\nlaw: efficiency\nfrom: 3\nto: 50\nlimit: >= 0.9\n"
	const loss = "scaling x\nbench: p.q Scale/nodes=*\nunit: ops/s\nlaw: loss\nfrom: 3\nto: 5\nlimit: < 10%\n"
	f := judge(t, efficiency, text("quick", "Scale/nodes=50 4500 ops/s", "Scale/nodes=3 300 ops/s", "Scale/nodes=10 1 ops/s"))[0]
	require.Equal(t, verdict.Pass, f.Verdict)
	require.InDelta(t, 0.9, f.Summary.Median, 1e-9)
	f = judge(t, efficiency, text("quick", "Scale/nodes=50 4450 ops/s", "Scale/nodes=3 300 ops/s"))[0]
	require.Equal(t, verdict.Miss, f.Verdict)
	require.InDelta(t, 0.89, f.Summary.Median, 1e-9)
	f = judge(t, efficiency, text("quick", "Scale/nodes=40 4500 ops/s", "Scale/nodes=3 300 ops/s"))[0]
	require.Equal(t, verdict.Missing, f.Verdict)
	require.Equal(t, "measured at 3, 40: expected 3, 50", f.Note)

	// 100, 95, 80 for each of 3, 4 and 5 nodes: the second step loses 15/95.
	f = judge(t, loss, text("quick", "Scale/nodes=4 380 ops/s", "Scale/nodes=3 300 ops/s", "Scale/nodes=5 400 ops/s"))[0]
	require.Equal(t, verdict.Miss, f.Verdict)
	require.InDelta(t, 15.0/95, f.Summary.Median, 1e-9)
	require.Equal(t, "the largest, from 4 to 5", f.Note)
	// From 100 to 81 over two added nodes is a tenth at each of them.
	f = judge(t, loss, text("quick", "Scale/nodes=3 300 ops/s", "Scale/nodes=5 405 ops/s"))[0]
	require.InDelta(t, 0.1, f.Summary.Median, 1e-9)
	f = judge(t, loss, text("quick", "Scale/nodes=3 300 ops/s", "Scale/nodes=5 900 ops/s", "Scale/nodes=6 1 ops/s"))[0]
	require.Equal(t, verdict.Pass, f.Verdict, "more than linear, and what is beyond the law is not judged")
	f = judge(t, loss, text("quick", "Scale/nodes=2 900 ops/s", "Scale/nodes=3 300 ops/s", "Scale/nodes=5 500 ops/s"))[0]
	require.Equal(t, verdict.Pass, f.Verdict, "nor what is below it")
	require.Equal(t, verdict.Missing, judge(t, loss, text("quick", "Scale/nodes=three 300 ops/s", "Scale/nodes=4 1 ops/s"))[0].Verdict)
	require.Equal(t, verdict.Missing, judge(t, loss, text("quick", "Scale/nodes=3 0 ops/s", "Scale/nodes=4 1 ops/s"))[0].Verdict)
	require.Equal(t, verdict.Missing, judge(t, loss, text("quick", "Scale/nodes=3@1 3 ops/s", "Scale/nodes=4 1 ops/s"))[0].Verdict)
}

func TestScalingWithinNoise(t *testing.T) {
	const efficiency = "scaling x\nbench: p.q Scale/nodes=*\nunit: ops/s\nlaw: efficiency\nfrom: 1\nto: 2\nlimit: >= 0.9\n"
	var rows []string
	for i := range 6 {
		rows = append(rows, fmt.Sprintf("Scale/nodes=1 %d ops/s", 100+i), fmt.Sprintf("Scale/nodes=2 %d ops/s", 180+4*i))
	}
	f := judge(t, efficiency, text("quick", rows...))[0]
	require.Equal(t, verdict.WithinNoise, f.Verdict)
	require.InDelta(t, 90.0/105, f.Summary.Low, 1e-9)
	require.InDelta(t, 100.0/100, f.Summary.High, 1e-9)
}

// A cluster that is flat from 10 to 50 nodes loses only 4 % per added node.
func TestMarginalGain(t *testing.T) {
	const gain = "scaling x\nbench: p.q Scale/nodes=*\nunit: ops/s\nlaw: gain\nfrom: 3\nto: 50\nlimit: >= 0.5\n"
	for at50, want := range map[string]float64{"1000": 0, "600": -0.1, "4200": 0.8} {
		f := judge(t, gain, text("quick", "Scale/nodes=3 300 ops/s", "Scale/nodes=10 1000 ops/s", "Scale/nodes=50 "+at50+" ops/s"))[0]
		require.InDelta(t, want, f.Summary.Median, 1e-9)
		require.Equal(t, want >= 0.5, f.Verdict == verdict.Pass)
		require.Equal(t, "the smallest, from 10 to 50", f.Note)
	}
}

// A run that ended early has too few points for a verdict on the scaling law.
func TestLossOfAPartialRun(t *testing.T) {
	const loss = "scaling x\nbench: p.q Scale/nodes=*\nunit: ops/s\nlaw: loss\nfrom: 3\nto: 50\npoints: 10, 20\nlimit: < 10%\n"
	f := judge(t, loss, text("quick", "Scale/nodes=3 300 ops/s", "Scale/nodes=4 380 ops/s"))[0]
	require.Equal(t, verdict.Missing, f.Verdict)
	require.Equal(t, "measured at 3, 4: expected 3, 10, 20, 50", f.Note)
	f = judge(t, loss, text("quick", "Scale/nodes=3 300 ops/s", "Scale/nodes=10 1000 ops/s", "Scale/nodes=50 5000 ops/s"))[0]
	require.Equal(t, verdict.Missing, f.Verdict)
	f = judge(t, loss, text("quick", "Scale/nodes=3 300 ops/s", "Scale/nodes=10 1000 ops/s", "Scale/nodes=20 2000 ops/s", "Scale/nodes=50 5000 ops/s"))[0]
	require.Equal(t, verdict.Pass, f.Verdict)
}

// From 3 to 4 nodes 8 % are lost in every sample; what is lost from 4 to 5 is
// less in the median, and may be 40 %.
func TestLossOfANoisyPair(t *testing.T) {
	const loss = "scaling x\nbench: p.q Scale/nodes=*\nunit: ops/s\nlaw: loss\nfrom: 3\nto: 5\nlimit: < 10%\n"
	curve := func(five ...float64) *results.Set {
		var rows []string
		for _, v := range five {
			rows = append(rows, "Scale/nodes=3 300 ops/s", "Scale/nodes=4 368 ops/s", fmt.Sprintf("Scale/nodes=5 %g ops/s", 5*v))
		}
		return text("quick", rows...)
	}
	f := judge(t, loss, curve(60, 70, 86, 87, 100, 110))[0]
	require.Equal(t, verdict.WithinNoise, f.Verdict)
	require.Equal(t, "the largest, from 4 to 5", f.Note)
	f = judge(t, loss, curve(92, 92, 92, 92, 92, 92))[0]
	require.Equal(t, verdict.Pass, f.Verdict)
	require.InDelta(t, 0.08, f.Summary.Median, 1e-9)
	// A certain miss of one pair outweighs another pair that is within noise.
	f = judge(t, loss, curve(70, 70, 70, 70, 70, 70))[0]
	require.Equal(t, verdict.Miss, f.Verdict)
	require.InDelta(t, 22.0/92, f.Summary.Median, 1e-9)
}

func TestStatus(t *testing.T) {
	of := func(list ...verdict.Limit) int {
		var findings []baseline.Outcome
		for _, v := range list {
			findings = append(findings, baseline.Outcome{Verdict: v})
		}
		return baseline.Status(findings)
	}
	require.Equal(t, 0, of(verdict.Pass, verdict.NotApplicable))
	require.Equal(t, 3, of(verdict.Pass, verdict.Missing))
	for _, open := range []verdict.Limit{verdict.Missing, verdict.WithinNoise, verdict.KnownMiss} {
		require.Equal(t, 3, of(verdict.Pass, open, verdict.Pass), "%v beside passes", open)
		require.Equal(t, 3, of(open))
	}
	require.Equal(t, 3, of(verdict.NotApplicable), "where nothing was judged nothing was kept")
	require.Equal(t, 3, of())
	require.Equal(t, 1, of(verdict.Missing, verdict.Miss, verdict.WithinNoise))
}

func TestPattern(t *testing.T) {
	list, err := parse(file)
	require.NoError(t, err)
	bench, packages := baseline.Pattern(append(list, list...))
	require.Equal(t, "^BenchmarkPropose$/^disk=none$|^BenchmarkPropose$/^disk=sync$/^clients=64$|^BenchmarkScale$/^nodes=/^clients=1$", bench)
	require.Equal(t, []string{"example.com/x/y", "github.com/phantomdb/phantomdb", "github.com/phantomdb/phantomdb/consensus"}, packages)
}
