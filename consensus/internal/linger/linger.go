package linger

import (
	"runtime"
	"time"
)

const (
	// A Policy yields while it has credit. With these amounts, one yield in four must add to its batch.
	reward, penalty, maxCredit = 3, 1, 32
	// A yield longer than maxYield has probably gone to a thread that never waits, and so keeps the CPU for its whole time slice. It costs
	// as much as another one earns: if they are the rule, lingering only adds latency.
	maxYield = 2 * time.Millisecond
	// A process that uses more than 1/busyShare of a CPU waits for such slices anyway, and gains most from saving CPU time.
	maxBusyYield, busyShare, usageWindow = 5 * time.Millisecond, 3, 100 * time.Millisecond
	// Without credit a Policy yields for one in probeEvery batches, and after a long yield not for pauseFactor times as long.
	probeEvery, pauseFactor = 32, 100
	maxPause                = 5 * time.Second // the process may have been suspended
)

// A Policy learns whether yielding pays for one sequence of batches. The zero value is ready. It is not safe for concurrent use.
type Policy struct {
	// CPUTime replaces the clock of the process's CPU time, for tests.
	CPUTime func() time.Duration

	credit, skipped int
	notBefore       time.Time // of the next probe

	// The last measurement of the CPU time.
	measuredAt time.Time
	used       time.Duration
	wasBusy    bool
}

// Wait may yield the CPU. size returns the size of the open batch, in any unit.
func (p *Policy) Wait(size func() int) {
	if p.credit == 0 && !p.isProbeDue() {
		return
	}
	before, began := size(), time.Now()
	yieldThread()
	runtime.Gosched() // for the goroutines that have become ready meanwhile
	hasGrown := size() > before
	switch took := time.Since(began); {
	case took > maxBusyYield || (took > maxYield && !p.isBusy()):
		p.credit, p.notBefore = max(p.credit-reward, 0), began.Add(min(pauseFactor*took, maxPause))
	case hasGrown:
		p.credit = min(p.credit+reward, maxCredit)
	default:
		p.credit = max(p.credit-penalty, 0)
	}
}

func (p *Policy) isProbeDue() bool {
	p.skipped = (p.skipped + 1) % probeEvery
	return p.skipped == 0 && !time.Now().Before(p.notBefore)
}

func (p *Policy) isBusy() bool {
	now, clock := time.Now(), processCPUTime
	if p.CPUTime != nil {
		clock = p.CPUTime
	}
	if elapsed := now.Sub(p.measuredAt); elapsed >= usageWindow {
		used := clock()
		p.measuredAt, p.used, p.wasBusy = now, used, busyShare*(used-p.used) > elapsed
	}
	return p.wasBusy
}
