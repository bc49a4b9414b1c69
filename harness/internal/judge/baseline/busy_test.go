package baseline_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

func TestBusyMachineIsNoMiss(t *testing.T) {
	const fast, slow, busy = "Put/disk=sync 4e6 avg-ns", "Put/disk=sync 9e6 avg-ns", " 0.8 other-cpu"
	times := func(n int, row string) []string { return slices.Repeat([]string{row}, n) }
	for _, c := range []struct {
		name    string
		rows    []string
		verdict verdict.Limit
		note    string
	}{
		{"all disturbed", times(6, slow+busy), verdict.BusyMachine, "other programs took 80 % of the CPU time in 6 of 6 samples: measure on an idle machine"},
		{"most disturbed", append(times(4, slow+busy), fast, slow), verdict.BusyMachine, "in 4 of 6 samples"},
		{"a pass stands", times(6, fast+busy), verdict.Pass, ""},
		{"the undisturbed half passes", append(times(3, slow+busy), times(3, fast)...), verdict.Pass, "in 3 of 6 samples, which are left out"},
		{"the undisturbed half misses", append(times(3, slow+busy), times(3, slow)...), verdict.Miss, "which are left out"},
		{"doubt does not become a pass", append(times(3, fast), slow, slow, slow+busy), verdict.WithinNoise, "in 1 of 6 samples"},
		{"failures are not excused", times(6, fast+" 0.5 errors/op"+busy), verdict.Miss, "0.5 of the operations failed"},
		{"doubt does not become a miss", append(times(4, slow), fast, slow+busy), verdict.WithinNoise, "in 1 of 6 samples"},
	} {
		t.Run(c.name, func(t *testing.T) {
			list := judge(t, latency, text("standard", c.rows...))
			require.Equal(t, c.verdict, list[0].Verdict)
			require.Contains(t, list[0].Note, c.note)
			require.Equal(t, c.note == "", list[0].Note == "")
		})
	}
	require.Equal(t, 3, baseline.Status([]baseline.Outcome{{Verdict: verdict.Pass}, {Verdict: verdict.BusyMachine}}))
}

func TestBusyMachineExcusesNoCounter(t *testing.T) {
	const band = "band x\nbench: p.q Put\nunit: B/op\nvalue: 100\nallow: 2%\nruns: 20\n"
	require.Equal(t, verdict.Miss, judge(t, band, text("quick", "Put 200 B/op 0.8 other-cpu"))[0].Verdict)
}

func TestBusyMachineDuringOneSizeOfACurve(t *testing.T) {
	const law = "scaling x\nbench: p.q Put/nodes=*\nunit: ops/s\nlaw: efficiency\nfrom: 1\nto: 2\nlimit: >= 0.9\n"
	require.Equal(t, verdict.Miss, judge(t, law, text("quick", "Put/nodes=1 100 ops/s", "Put/nodes=2 110 ops/s"))[0].Verdict)
	require.Equal(t, verdict.BusyMachine, judge(t, law, text("quick", "Put/nodes=1 100 ops/s", "Put/nodes=2 110 ops/s 0.5 other-cpu"))[0].Verdict)
}

func TestBusyMachineLengthensRoundTrips(t *testing.T) {
	const level = "level x\nbench: p.q Put\nunit: rounds/op\nlimit: < 2.3\nmodes: standard\n"
	require.Equal(t, verdict.Miss, judge(t, level, text("standard", "Put 2.9 rounds/op"))[0].Verdict)
	require.Equal(t, verdict.BusyMachine, judge(t, level, text("standard", "Put 2.9 rounds/op 0.7 other-cpu"))[0].Verdict)
}
