package scale_test

import (
	"bytes"
	"flag"
	"fmt"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"
)

// What work costs a processor in virtual time, in nanoseconds, as TestCosts measured it.
var costs = [kinds]time.Duration{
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
	{"phantomdb/txn.(*Participant).Join", requests},
	{"phantomdb/txn.(*Participant).led", requests},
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
		if strings.HasPrefix(name, "phantomdb/txn.") || strings.HasPrefix(name, "phantomdb/harness/") {
			rest = transactions
		}
	}
	return rest
}

func TestKindOf(t *testing.T) {
	const base = "github.com/phantomdb/phantomdb/"
	require.Equal(t, commands, kindOf([]string{"runtime.memmove", "github.com/cockroachdb/pebble/v2.(*Batch).Commit", base + "txn/mvcc.(*Store).Apply", base + "consensus.(*replica).drain"}))
	require.Equal(t, requests, kindOf([]string{base + "txn.(*leaseholder).look", base + "txn.(*Participant).led.func1", base + "consensus/transport.(*Sim).serve"}))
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
	trial := bootTrial(t, spec{Nodes: 5, Clients: 5 * clientsPerNode, Seed: 1, Warm: *costsSpan / 10, Span: *costsSpan})
	var out bytes.Buffer
	require.NoError(t, pprof.StartCPUProfile(&out))
	o := trial.measure()
	pprof.StopCPUProfile()
	p, err := profile.Parse(&out)
	require.NoError(t, err)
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
	fmt.Printf("%d transactions of %v, %.0f %% of it known\n", o.Ops, o.Busy/time.Duration(o.Ops), 100*known/(known+spent[kinds]))
	for k, name := range [kinds]string{"transactions", "requests", "frames", "inputs", "replicas", "commands"} {
		fmt.Printf("%-13s %6.0f, // nanoseconds, %4.1f times for each transaction\n", name+":", spent[k]/known*float64(o.Busy)/float64(o.Did[k]), float64(o.Did[k])/float64(o.Ops))
	}
}
