package scale_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// clientsPerNode is how many clients a node has in BenchmarkScaling: enough to keep its
// processor busy.
const clientsPerNode = 16

// How long clients work in virtual time before it counts, and while it does: the more nodes
// there are the shorter, which comes to about as many transactions. With 50 it is as long as the
// interval of heartbeats.
const (
	warmTime    = 50 * time.Millisecond
	measureTime = 2500 * time.Millisecond // over the number of nodes
)

// BenchmarkScaling asks what a cluster does as it grows, with as many shards and clients for
// each node. Every node has a processor, a disk and links of its own, in virtual time: the
// code is that of a real cluster, and what it does takes the time that package-level
// constants say. Half of the transactions write a row in one shard, half in two. A round
// is a new cluster; it is what ns/op stands for.
//
//	PHANTOM_MODE=standard go test -run='^$' -bench='^BenchmarkScaling$' ./harness/scale
func BenchmarkScaling(b *testing.B) { benchSizes(b, func(*testing.B) costTable { return costs }) }

// BenchmarkCalibrated asks the same with the costs of this build on this machine, which it measures first. Slower code
// lowers its throughput; that of BenchmarkScaling only falls with more requests, frames or commands.
//
//	PHANTOM_MODE=standard go test -run='^$' -bench='^BenchmarkCalibrated$' ./harness/scale
func BenchmarkCalibrated(b *testing.B) {
	// A short profile is too noisy, and in virtual time a longer run tells nothing more.
	if harness.CurrentMode() != harness.ModeStandard {
		b.SkipNow()
	}
	const span = 10 * time.Second
	var measured costTable
	benchSizes(b, func(b *testing.B) costTable {
		if measured == (costTable{}) {
			harness.Begin(b)
			measured = runInProcess(b, calibration(span)).Costs
			require.NotZero(b, measured, "the profile has no function of kindsOf")
		}
		return measured
	})
}

// benchSizes measures clusters of several sizes in virtual time.
func benchSizes(b *testing.B, costsOf func(*testing.B) costTable) {
	sizes := []int{3, 5, 10, 20, 35, 50}
	if harness.Quick() {
		sizes = []int{3}
	}
	for _, nodes := range harness.Axis("nodes", sizes...) {
		b.Run(harness.Name("time", "virtual", "nodes", nodes), func(b *testing.B) {
			benchVirtual(b, spec{Nodes: nodes, Clients: clientsPerNode * nodes, Costs: costsOf(b)})
		})
	}
}

// BenchmarkModel asks how far virtual time is from real time where both can be measured: all
// nodes share the processors of this machine, without disks and distance, and in real time
// their links are sockets. The figure to compare is cpu-ns/op.
//
//	go tool phantom run --mode standard --bench '^BenchmarkModel$' --count 6 --out model.txt ./harness/scale
//	go tool phantom scale model.txt
func BenchmarkModel(b *testing.B) {
	sizes := []int{3, 5, 10}
	if harness.Quick() {
		sizes = sizes[:1]
	}
	for _, nodes := range sizes {
		s := spec{Nodes: nodes, Clients: clientsPerNode * nodes, Processors: runtime.GOMAXPROCS(0)}
		for _, kind := range []string{"virtual", "real"} {
			b.Run(harness.Name("time", kind, "nodes", s.Nodes, "clients", s.Clients), func(b *testing.B) {
				harness.Begin(b)
				if kind == "virtual" {
					benchVirtual(b, s)
					return
				}
				t := bootTrial(b, s)
				harness.Run(b, harness.Spec{Clients: s.Clients, Loads: t.loads}, func(c *harness.Client) error { return t.runTransaction(c.Context, c.ID, c.Rand) })
			})
		}
	}
}

// benchVirtual measures trials in virtual time.
func benchVirtual(b *testing.B, s spec) {
	b.Helper()
	harness.Begin(b)
	s.Virtual, s.Seed, s.Warm, s.Span = true, harness.Seed(), warmTime, measureTime/time.Duration(s.Nodes)
	if harness.Quick() {
		s.Span = max(s.Span/10, warmTime/2) // some transactions of each client, or the loads of nodes differ by chance
	}
	var all outcome
	for b.Loop() {
		o := runInProcess(b, s)
		all = all.plus(o, 1)
		all.Loads = o.Loads // a sum of several would look more even
		s.Seed++
	}
	ops, elapsed := float64(all.Ops), float64(all.Elapsed)
	b.ReportMetric(ops/all.Elapsed.Seconds(), "ops/s")
	b.ReportMetric(float64(all.Latency)/ops, "avg-ns")
	b.ReportMetric(float64(all.Busy)/ops, "cpu-ns/op")
	b.ReportMetric(float64(all.Did[frames])/2/ops, "frames/op") // each has two ends
	if s.Processors > 0 {
		b.ReportMetric(float64(all.Busy)/elapsed/float64(s.Processors), "cpu-busy")
	} else {
		b.ReportMetric(float64(all.Busy)/elapsed/float64(s.Nodes), "cpu-busy")
		b.ReportMetric(float64(all.Synced)/elapsed/float64(s.Nodes), "disk-busy")
	}
	cv, most, ok := measure.Variation(make([]int64, len(all.Loads)), all.Loads)
	require.True(b, ok)
	b.ReportMetric(cv, "load-cv")
	b.ReportMetric(most, "load-max")
}

// trialVar has a process of this test binary run the trial that it describes, and trialMark
// begins the line on which it says what came of it. Bubbles are for tests, so a benchmark
// cannot have one itself.
const (
	trialVar  = "PHANTOMDB_TEST_TRIAL"
	trialMark = "trial: "
)

// trialPatience is how long a trial may take in real time. One of 50 nodes takes some twenty
// seconds on two processors.
const trialPatience = 10 * time.Minute

// runInProcess runs a trial in a process of its own. One in real time is a calibration.
func runInProcess(b *testing.B, s spec) (o outcome) {
	b.Helper()
	text, err := json.Marshal(s)
	require.NoError(b, err)
	self, err := os.Executable()
	require.NoError(b, err)
	ctx, cancel := context.WithTimeout(b.Context(), trialPatience)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, "-test.run=^TestTrial$")
	cmd.Env = append(os.Environ(), trialVar+"="+string(text))
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	done := make(chan error, 1)
	go func() { done <- cmd.Run() }()
	for running := true; running; {
		select {
		case err := <-done:
			require.NoError(b, err, "%s", out.String())
			running = false
		case <-time.After(time.Second):
			harness.Begin(b) // the only progress that the watchdog sees
		}
	}
	for line := range strings.Lines(out.String()) {
		if _, said, ok := strings.Cut(line, trialMark); ok {
			require.NoError(b, json.Unmarshal([]byte(said), &o))
		}
	}
	require.Positive(b, o.Ops, "%s", out.String())
	return o
}

// TestTrial is a small trial, or the one that a benchmark asks for.
func TestTrial(t *testing.T) {
	s, asked := spec{Virtual: true, Nodes: 3, Clients: 12, Seed: 1, Warm: warmTime, Span: 100 * time.Millisecond}, os.Getenv(trialVar)
	if asked != "" {
		require.NoError(t, json.Unmarshal([]byte(asked), &s))
	}
	var o outcome
	if s.Virtual {
		synctest.Test(t, func(t *testing.T) { o = bootTrial(t, s).measure() })
	} else {
		o = calibrate(t, s)
	}
	if asked != "" {
		text, err := json.Marshal(o)
		require.NoError(t, err)
		fmt.Printf("%s%s\n", trialMark, text)
		return
	}
	// No processor is ever busy for more than all of the time, and none works for nothing.
	require.Positive(t, o.Ops)
	require.LessOrEqual(t, float64(o.Busy), 1.05*float64(s.Nodes)*float64(o.Elapsed))
	require.Greater(t, o.Busy, time.Duration(o.Ops)*(costs[transactions]+costs[requests]+3*costs[commands]))
	require.InDelta(t, 2.5, float64(o.Did[requests])/float64(o.Ops), 0.12, "a commit has one request in one shard and four in two, wherever they are")
	require.Greater(t, o.Latency, time.Duration(o.Ops)*(2*linkDelay+syncTime), "a quorum is as far away as it is")
	// Little's law: clients are always in an operation, or something was not counted.
	require.InEpsilon(t, float64(s.Clients)*float64(o.Elapsed), float64(o.Latency), 0.2)
}
