package harness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// An Op is one operation of the workload. It is called by every client, at the
// same time. An error counts as a failed operation; it does not end the run
// unless every operation fails. An Op must not end the benchmark (b.Fatal).
type Op func(c *Client) error

// A Client runs one operation at a time. In a closed loop it starts the next one when the last has returned; in
// an open loop, when the next one is due. It belongs to one goroutine.
type Client struct {
	// ID counts from 0 to Spec.Clients-1.
	ID int
	// Iter counts this client's operations from 0, including the warm-up, so {ID, Iter} is unique within a sample.
	Iter uint64
	// Kind is the index in Spec.Mix of the present operation; 0 without a mix.
	Kind int
	// Rand is seeded from Spec.Seed and ID.
	Rand *rand.Rand
	// Context ends with the benchmark.
	Context context.Context
}

// Spec describes a run. A zero field selects its default.
type Spec struct {
	// Clients is the number of clients, at most 100,000. A single client in a closed loop runs on the goroutine of
	// the benchmark. In an open loop it bounds the concurrent operations; further ones wait, and the time is part of
	// their latency. Default: 1.
	Clients int
	// Schedule determines the start times of the operations of an open loop, from which their latencies count.
	// Default: none, a closed loop.
	Schedule load.Schedule
	// Overload permits a schedule that exceeds the capacity of the system. Otherwise a run whose latencies keep
	// rising is invalid, because they only depend on its length.
	Overload bool
	// Mix draws the kind of each operation. The result has a line for all operations, and one for each kind with
	// /kind=name after the name of the benchmark. The latter have no ns/op, which applies to the whole run. Default:
	// one kind.
	Mix load.Mix
	// Seed feeds the clients' random sources. Default: Seed().
	Seed uint64
	// Ready is called once before the warm-up, for example to wait for leaders. An error fails the benchmark.
	// Default: nothing.
	Ready func(ctx context.Context) error
	// Warmup is the number of operations before the measured ones, always in a closed loop. A negative number means
	// none. Default: 5 % of the operations, and at least one for each client; one event for Events.
	Warmup int
	// Start is called directly before the measured operations, while none is running, for example to reset counters
	// of the benchmark. If Run repeats the measurement, it calls Start again. Default: nothing.
	Start func()
	// Counters returns the totals of the system. It is called concurrently, also while operations run. Default: the
	// line lacks these units.
	Counters func() Counters
	// Loads returns the number of operations that each node has served so far, for the units load-cv and load-max.
	// Work that all replicas repeat does not count, because it is always even. Default: the line lacks these units.
	Loads func() []int64
	// Elsewhere is set if the system runs in other processes. The line then lacks the allocations of this process,
	// and the processor time unless Counters has that of the other processes.
	Elsewhere bool
	_         struct{}
}

// maxClients only catches typing errors; it is no limit of a machine.
const maxClients = 100_000

// validate sets the defaults of zero fields, and returns an error if the Spec is invalid.
func (s *Spec) validate() error {
	if s.Clients == 0 {
		s.Clients = 1
	}
	if s.Clients < 0 || s.Clients > maxClients {
		return fmt.Errorf("harness: spec: %d clients: want 1 to %d", s.Clients, maxClients)
	}
	if s.Seed == 0 {
		s.Seed = Seed()
	}
	if s.Schedule != nil {
		if err := s.Schedule.Check(); err != nil {
			return fmt.Errorf("harness: spec: schedule: %w", err)
		}
	}
	return nil
}

// A Result has the measurements of a run, for a benchmark that derives further units.
type Result struct {
	Ops     int           // measured operations, failed ones included
	Errors  int64         // failed ones among them
	Elapsed time.Duration // wall time until the last operation returned
	Latency *measure.Histogram
	Kinds   []KindResult // in the order of Spec.Mix
	// Lag is how late the harness itself was with the operations of an open
	// loop; nil in a closed one.
	Lag *measure.Histogram
	// Invalid is the reason why the results must not be used, empty if they are valid.
	Invalid string
}

// Run measures op in a closed loop, or in an open loop if s has a Schedule, and reports the results on the line of b.
// Under -benchtime=Nx it measures exactly N operations, otherwise it starts operations for the requested length.
//
// ns/op is the elapsed time until the last operation has returned, divided by the number of operations. ops/s and the
// latencies only include successful operations. B/op, allocs/op, mallocs/op (allocs/op with its fraction) and
// cpu-ns/op are those of the whole process, including the clients; see Spec.Elsewhere for systems in other processes.
// The line of an open loop also has offered-ops/s, and the delay of the load generator as lag-avg-ns and lag-p99-ns.
// It lacks cpu-ns/op, because the generator uses most of the processor time.
//
// If there are at least 100 operations, Run checks the results. The sum of the latencies must match the concurrency:
// the number of running operations in an open loop (Little's law), and the time of the clients in a closed loop with
// operations of at least 5 us. The load generator must have started operations in time. At a constant rate, the
// latency must not rise during the run. If a check fails, Run repeats the measurement once. If one fails again, the
// line only has the unit "invalid", and Result.Invalid has the reason.
//
// Run fails b if the Spec is invalid, if Ready fails, or if all operations fail. It must be the only loop of its
// benchmark, and stops the timer of b.
func Run(b *testing.B, s Spec, op Op) Result {
	b.Helper()
	if err := s.validate(); err != nil {
		b.Fatal(err)
	}
	t := newTrial(b, &s, op)
	defer t.stopClients()
	t.warmUp()
	if s.Schedule == nil {
		t.runClosedLoop()
	} else {
		t.runOpenLoop()
	}
	t.stopClients()
	t.failIfBroken()
	r := t.result()
	reportErrorKinds(b, t.clients.errorKinds(), r.Ops)
	if r.Invalid != "" {
		markInvalid(b, t.meter, r.Invalid)
		return r
	}
	r.report(b, t)
	return r
}

// report prints the units of a valid result on the line of b, and queues the lines of its kinds.
func (r Result) report(b *testing.B, t *trial) {
	n, m := float64(r.Ops), t.meter
	b.ReportMetric(float64(r.Elapsed)/n, "ns/op")
	b.ReportMetric(float64(int64(r.Ops)-r.Errors)/max(r.Elapsed.Seconds(), 1e-9), "ops/s")
	b.ReportMetric(float64(r.Errors)/n, "errors/op")
	reportLatency(b, r.Latency)
	if r.Lag != nil {
		b.ReportMetric(float64(t.openPass.offered)/max(t.openPass.window().Seconds(), 1e-9), "offered-ops/s")
		b.ReportMetric(r.Lag.Mean(), "lag-avg-ns")
		if enoughFor99(r.Lag.Count()) {
			b.ReportMetric(float64(r.Lag.Quantile(0.99)), "lag-p99-ns")
		}
		m.to.hasCPU = false // it would include the load generator: see package pace
	}
	reportCosts(b, r.Ops, m.from, m.to)
	m.reportAllocations(b, r.Ops)
	m.reportBusyMachine(b)
	reportKinds(b, m, r)
}

// reportLatency prints the latency distribution, with those percentiles that have enough values.
func reportLatency(b *testing.B, h *measure.Histogram) {
	for unit, value := range latencyUnits(h) {
		b.ReportMetric(value, unit)
	}
}

// latencyUnits returns the mean, minimum, maximum and percentiles of h by unit, in nanoseconds.
func latencyUnits(h *measure.Histogram) map[string]float64 {
	units := map[string]float64{}
	if h.Count() == 0 {
		return units
	}
	units["avg-ns"] = h.Mean()
	units["min-ns"] = float64(h.Min())
	units["max-ns"] = float64(h.Max())
	for _, p := range measure.Percentiles(h.Count()) {
		units[p.Unit] = float64(h.Quantile(p.Q))
	}
	return units
}

// enoughFor99 reports whether n values are enough for a 99th percentile.
func enoughFor99(n int64) bool { return n >= 1000 }
