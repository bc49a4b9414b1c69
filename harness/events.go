package harness

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// An Event is one long operation that measured its own time, such as an election, a recovery or a catch-up. The
// time to prepare it is not included.
type Event struct {
	// Took is the time the event took.
	Took time.Duration
	// Bytes and Entries are the amount of work. If they are not zero, the line has MB/s and entries/s: the totals of
	// all events, divided by their total time.
	Bytes, Entries int64
	// Values has further results by unit, such as detect-ns. The line has the mean over the events with that unit.
	// Units must be declared in package measure.
	Values map[string]float64
	_      struct{}
}

// Events measures events that op performs one after the other, one for each iteration of the benchmark. The length of
// -benchtime includes the preparation of the events: an event of a millisecond can take a second to prepare.
//
// ns/op is the mean of Event.Took. The line also has the distribution, and the units of Event.Values. Costs such as
// fsyncs/op, msgs/op and B/op include the preparation. Clients, Schedule, Mix and Start of s are ignored.
//
// There are s.Warmup events before the measured ones, by default one, because the first election or recovery of a
// process is slower than later ones. i counts all events from 0. An error counts as a failed event. b fails if all
// measured events fail on an undisturbed machine, or s.Ready.
func Events(b *testing.B, s Spec, op func(i int) (Event, error)) {
	b.Helper()
	Begin(b)
	if s.Ready != nil {
		if err := s.Ready(b.Context()); err != nil {
			b.Fatalf("harness: ready: %v", err)
		}
	}
	warm := warmUpEvents(s.Warmup, op)
	var t eventTotals
	if activeArtifactWriter.Load() != nil {
		t.pool.Watch()
	}
	t.recorder = t.pool.Recorder()
	l, n := newClockedLoop(b), 0
	m := startLoopMeter(b, &s, latencyTrack{pool: &t.pool})
	for elapsed := time.Duration(0); l.next(elapsed); elapsed = m.clock.Now() {
		t.add(op(warm + n))
		n++
		reportProgress()
		m.watcher.readIfDue()
	}
	t.recorder.Flush()
	m.stop()
	l.finish(n)
	t.latency = t.pool.Histogram()
	if why := disturbances.spoiling(m.began, t.errors > 0); why != "" {
		if t.latency.Count() == 0 { // only a failure that outlasts the disturbance is the system's own
			disturbances.awaitCalm()
			began := time.Now()
			if _, err := op(warm + n); err != nil && disturbances.spoiling(began, true) == "" {
				b.Fatalf("harness: all %d events failed: %v", t.errors+1, err)
			}
		}
		markInvalid(b, m, why)
		return
	}
	if t.latency.Count() == 0 {
		b.Fatalf("harness: all %d events failed: %v", t.errors, t.firstErr)
	}
	t.report(b)
	reportCosts(b, b.N, m.from, m.to)
	m.reportAllocations(b, b.N)
	m.reportBusyMachine(b)
}

// warmUpEvents runs asked events before the measurement, one if asked is 0 and none if it is negative. It ignores
// their errors, and returns their number.
func warmUpEvents(asked int, op func(i int) (Event, error)) int {
	if asked == 0 {
		asked = 1
	}
	for i := range asked {
		_, _ = op(i) // a lasting error will also occur in the measured events
		reportProgress()
	}
	return max(asked, 0)
}

// An eventTotals sums up events.
type eventTotals struct {
	pool           measure.Pool
	recorder       *measure.Recorder
	latency        *measure.Histogram // of pool, after the last event
	bytes, entries int64
	took           time.Duration // of all events that succeeded
	values         map[string]*mean
	errors         int64
	firstErr       error
	failures       errorkinds.Counts
}

type mean struct {
	sum float64
	n   int
}

// add records the duration and the values of an event, or its failure.
func (t *eventTotals) add(e Event, err error) {
	if err != nil {
		t.errors++
		t.failures.Add(err)
		t.recorder.Fail()
		if t.firstErr == nil {
			t.firstErr = err
		}
		return
	}
	t.recorder.Record(e.Took)
	t.took += e.Took
	t.bytes += e.Bytes
	t.entries += e.Entries
	for unit, v := range e.Values {
		if t.values == nil {
			t.values = map[string]*mean{}
		}
		if t.values[unit] == nil {
			t.values[unit] = &mean{}
		}
		t.values[unit].sum += v
		t.values[unit].n++
	}
}

// report prints the units of all events on the line of b. It fails b if a unit is not declared.
func (t *eventTotals) report(b *testing.B) {
	reportErrorKinds(b, t.failures, b.N)
	b.ReportMetric(t.latency.Mean(), "ns/op")
	reportLatency(b, t.latency)
	seconds := max(t.took.Seconds(), 1e-9)
	if t.bytes > 0 {
		b.ReportMetric(float64(t.bytes)/1e6/seconds, "MB/s")
	}
	if t.entries > 0 {
		b.ReportMetric(float64(t.entries)/seconds, "entries/s")
	}
	b.ReportMetric(float64(t.errors)/float64(b.N), "errors/op")
	for _, unit := range slices.Sorted(maps.Keys(t.values)) {
		if !measure.Known(unit) {
			b.Fatalf("harness: event: unit %q is not declared in package measure", unit)
		}
		b.ReportMetric(t.values[unit].sum/float64(t.values[unit].n), unit)
	}
}
