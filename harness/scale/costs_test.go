package scale_test

import (
	"bytes"
	"flag"
	"fmt"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"
)

// A costTable has what each kind of work costs a processor in virtual time.
type costTable [kinds]time.Duration

// The costs of the baseline, in nanoseconds, as TestCosts measured them. BenchmarkCalibrated measures its own.
var costs = costTable{
	transactions: 41_300,
	requests:     24_600,
	frames:       9_600,
	inputs:       1_550,
	replicas:     7_800,
	commands:     16_000,
}

// What disks and links take is not measured but chosen, as data centres have them.
const (
	syncTime  = 110 * time.Microsecond // for all that waits
	linkDelay = 100 * time.Microsecond // one way
)

// kindsOf maps the innermost matching function prefix of a stack to its kind of work. Work of a transaction that matches none is
// charged to its client.
var kindsOf = []struct {
	function string
	kind     kind
}{
	{"phantomdb/txn/mvcc.(*Store).Apply", commands},
	{"phantomdb/txn/mvcc.(*Engine).", commands},
	{"pebble/v2.(*DB).flush", commands},
	{"pebble/v2.(*DB).compact", commands},
	{"phantomdb/consensus/transport.", frames},
	{"phantomdb/consensus/raftlog.", replicas},
	{"phantomdb/consensus.(*replica).drain", replicas},
	{"phantomdb/consensus.(*worker).", inputs},
	{"phantomdb/consensus.(*Host).Receive", inputs},
	{"phantomdb/txn/internal/server.(*Participant).Join", requests},
	{"phantomdb/txn/internal/server.(*Participant).withLeaseholder", requests},
	{"phantomdb/txn/internal/server.(*Leaseholder).", requests},
}

// kindOf returns the kind of work that a stack belongs to, and kinds if it has no single cause.
func kindOf(functions []string) kind {
	rest := kinds
	for _, name := range functions {
		if _, short, ok := strings.Cut(name, "/"); ok {
			_, name, _ = strings.Cut(short, "/")
		}
		for _, k := range kindsOf {
			if strings.HasPrefix(name, k.function) {
				return k.kind
			}
		}
		if strings.HasPrefix(name, "phantomdb/txn.") || strings.HasPrefix(name, "phantomdb/txn/internal/") || strings.HasPrefix(name, "phantomdb/harness/") {
			rest = transactions
		}
	}
	return rest
}

func TestKindOf(t *testing.T) {
	const base = "github.com/phantomdb/phantomdb/"
	require.Equal(t, commands, kindOf([]string{"runtime.memmove", "github.com/cockroachdb/pebble/v2.(*Batch).Commit", base + "txn/mvcc.(*Store).Apply", base + "consensus.(*replica).drain"}))
	require.Equal(t, requests, kindOf([]string{base + "txn/internal/server.(*Leaseholder).look", base + "txn/internal/server.(*Participant).withLeaseholder.func1", base + "consensus/transport.(*Sim).serve"}))
	require.Equal(t, transactions, kindOf([]string{base + "txn.(*Tx).Put", "sync.(*WaitGroup).Go.func1"}))
	require.Equal(t, kinds, kindOf([]string{"runtime.scanObject", "runtime.gcBgMarkWorker"}))
}

var costsSpan = flag.Duration("costs", 0, "have TestCosts measure for this `duration`")

// TestCosts measures what work costs on this machine: a cluster runs the transactions of
// BenchmarkScaling in real time over sockets, and a profile shows what the processors did. Work
// without a single cause, such as garbage collection, is shared by all kinds.
//
//	go test -run='^TestCosts$' -v ./harness/scale -costs 60s
func TestCosts(t *testing.T) {
	if *costsSpan == 0 {
		t.Skip("this measures the machine: -costs 60s")
	}
	o := calibrate(t, calibration(*costsSpan))
	fmt.Printf("%d transactions of %v\n", o.Ops, o.Busy/time.Duration(o.Ops))
	for k, name := range [kinds]string{"transactions", "requests", "frames", "inputs", "replicas", "commands"} {
		fmt.Printf("%-13s %6d, // nanoseconds, %4.1f times for each transaction\n", name+":", o.Costs[k], float64(o.Did[k])/float64(o.Ops))
	}
}

// calibration returns the trial that measures the costs for a time.
func calibration(span time.Duration) spec {
	return spec{Nodes: 5, Clients: 5 * clientsPerNode, Seed: 1, Warm: span / 10, Span: span}
}

// calibrate runs a trial in real time under the profiler, and returns its outcome with the costs of this build.
func calibrate(t *testing.T, s spec) outcome {
	trial := bootTrial(t, s)
	var out bytes.Buffer
	require.NoError(t, pprof.StartCPUProfile(&out))
	o := trial.measure()
	pprof.StopCPUProfile()
	p, err := profile.Parse(&out)
	require.NoError(t, err)
	o.Costs = costsOf(p, o)
	return o
}

// costsOf divides the CPU time of an outcome among the kinds of work as its profile does, and returns the cost of each
// piece of work.
func costsOf(p *profile.Profile, o outcome) (c costTable) {
	var spent [kinds + 1]float64
	for _, s := range p.Sample {
		var functions []string
		for _, at := range s.Location {
			for _, line := range at.Line {
				functions = append(functions, line.Function.Name)
			}
		}
		spent[kindOf(functions)] += float64(s.Value[1])
	}
	known := 0.0
	for _, ns := range spent[:kinds] {
		known += ns
	}
	for k := range c {
		if spent[k] > 0 && o.Did[k] > 0 {
			c[k] = time.Duration(spent[k] / known * float64(o.Busy) / float64(o.Did[k]))
		}
	}
	return c
}

// Slower code in one layer raises the cost of that layer's work, and lowers the throughput of the model.
func TestSlowerCodeMovesTheModel(t *testing.T) {
	const base = "github.com/phantomdb/phantomdb/"
	measured := func(applyMillis int64) costTable {
		p, o := new(profile.Profile), outcome{Did: [kinds]int64{100, 300, 1000, 1000, 300, 900}}
		for name, millis := range map[string]int64{
			"txn.(*Tx).Put": 4, "txn/internal/server.(*Participant).Join.func1": 6, "consensus/transport.(*conn).read": 10,
			"consensus.(*worker).run": 2, "consensus.(*replica).drain": 3, "txn/mvcc.(*Store).Apply": applyMillis,
		} {
			at := &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: base + name}}}}
			p.Sample = append(p.Sample, &profile.Sample{Location: []*profile.Location{at}, Value: []int64{1, millis * 1e6}})
			o.Busy += time.Duration(millis) * time.Millisecond
		}
		return costsOf(p, o)
	}
	fast, slow := measured(9), measured(90)
	require.InDelta(t, 10*time.Microsecond, fast[commands], 1)
	require.InDelta(t, 100*time.Microsecond, slow[commands], 1)
	require.InDelta(t, fast[requests], slow[requests], 1)

	throughput := func(c costTable) (ops int64) {
		s := spec{Virtual: true, Nodes: 3, Clients: 24, Processors: 1, Seed: 1, Warm: warmTime, Span: warmTime, Costs: c}
		synctest.Test(t, func(t *testing.T) { ops = bootTrial(t, s).measure().Ops })
		return ops
	}
	require.Less(t, throughput(slow), throughput(fast)*2/3)
}
