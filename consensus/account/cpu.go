package account

import (
	"slices"
	"sync"
	"time"
)

// Go does not tell how long a goroutine has run. But the requests of a process cannot have run for longer than its CPU time. So if the
// unexplained time of all requests in a period exceeds that, each has run for that share of its own, and waited for a CPU in the rest.
// The process also does other work, so this errs towards running.

// shortRun is the time below which a request is taken to have run without a pause. One that loses its CPU waits for a time slice of the
// kernel or of Go, which is longer.
const shortRun = time.Millisecond

// runningPart returns the CPU time within the unexplained rest of an interval that has just ended.
func runningPart(rest, length time.Duration) time.Duration {
	if rest < shortRun {
		return rest
	}
	now := Now()
	cpu, ok := ProcessCPU()
	if !ok || isVirtual(now) {
		return rest
	}
	return cpuHistory.claim(now, cpu, rest, length)
}

// isVirtual reports whether an instant is one of testing/synctest, whose time begins in 2000 and has no relation to CPU time.
func isVirtual(now Instant) bool { return now < 40*365*24*time.Hour }

// A cpuReading has the CPU time of the process at an instant, and the unexplained time of the intervals that had ended by then.
type cpuReading struct {
	at          Instant
	cpu, demand time.Duration
}

// A history has readings, the oldest first. Old ones are far apart.
type history struct {
	mu       sync.Mutex
	demand   time.Duration // guarded by mu
	readings []cpuReading  // guarded by mu
}

var cpuHistory history

const (
	// readingInterval is the least time between readings. The kernel updates the CPU time of running threads only every few milliseconds.
	readingInterval = 20 * time.Millisecond
	maxReadings     = 128
)

// claim returns the share of rest that the CPU time since the start of its interval covers.
func (h *history) claim(now Instant, cpu, rest, length time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.demand += rest
	var base cpuReading // the start of the process
	for _, r := range slices.Backward(h.readings) {
		if r.at <= now-length {
			base = r
			break
		}
	}
	if n := len(h.readings); n == 0 || (now-h.readings[n-1].at).Abs() >= readingInterval {
		h.add(now, cpu)
	}
	return time.Duration(float64(rest) * min(1, float64(max(cpu-base.cpu, 0))/float64(h.demand-base.demand)))
}

// mark takes a reading, so that earlier CPU time does not count for the work that follows.
func (h *history) mark() {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := Now()
	if cpu, ok := ProcessCPU(); ok && !isVirtual(now) {
		h.add(now, cpu)
	}
}

// add adds a reading. If there are too many, it drops the one whose neighbours are closest for their age. The caller holds mu.
func (h *history) add(now Instant, cpu time.Duration) {
	h.readings = append(h.readings, cpuReading{now, cpu, h.demand})
	if len(h.readings) <= maxReadings {
		return
	}
	gap := func(i int) float64 {
		return float64(h.readings[i+1].at-h.readings[i-1].at) / float64((now-h.readings[i].at).Abs()+1)
	}
	closest := 1
	for i := 2; i < len(h.readings)-1; i++ {
		if gap(i) < gap(closest) {
			closest = i
		}
	}
	h.readings = slices.Delete(h.readings, closest, closest+1)
}
