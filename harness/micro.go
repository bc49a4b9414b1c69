package harness

import "testing"

// microReportOps is the number of operations between two progress reports to the watchdog. A report takes less than 200
// ns, which is less than a nanosecond per operation.
const microReportOps = 1024

// Micro measures an operation of less than 5 us in a plain b.Loop. It does not read the clock for each operation,
// which would take longer than the operation, so there are no latencies. The line has ns/op, ops/s, B/op, allocs/op,
// mallocs/op and cpu-ns/op. The first error fails b.
func Micro(b *testing.B, op func() error) {
	b.Helper()
	Begin(b)
	m := startMeter(b, &Spec{Seed: Seed()})
	done, nextReport := 0, 1 // the first reports are frequent, in case operations are slow
	for b.Loop() {
		if err := op(); err != nil {
			b.Fatalf("harness: operation: %v", err)
		}
		if done++; done == nextReport {
			nextReport += min(nextReport, microReportOps)
			reportProgress()
		}
	}
	m.stop()
	if why := disturbances.spoiling(m.began, false); why != "" {
		markInvalid(b, m, why)
		return
	}
	b.ReportMetric(float64(b.N)/max(m.elapsed.Seconds(), 1e-9), "ops/s")
	reportCosts(b, b.N, m.from, m.to)
	m.reportAllocations(b, b.N)
	m.reportBusyMachine(b)
}
