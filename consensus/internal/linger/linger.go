// Package linger lets a batch grow before the system call that ends it, at no cost to an idle machine.
//
// A sync or a send costs about the same for one command as for ten. A delay by a timer would pay on a busy machine, but add latency on
// an idle one. Yielding the CPU takes only as long as other threads have work, and these are often the ones that add to the batch.
package linger

import (
	"runtime"
	"time"
)

const (
	// A Policy yields while it has credit. With these amounts, one yield in four must add to its batch.
	reward, penalty, maxCredit = 3, 1, 32
	// After maxYield the CPU has gone to a thread that does not wait, probably one of another program.
	maxYield    = 5 * time.Millisecond
	slowPenalty = 8
	// probeEvery is for how many batches a Policy without credit yields once.
	probeEvery = 32
)

// A Policy learns whether yielding pays for one sequence of batches. The zero value is ready. It is not safe for concurrent use.
type Policy struct{ credit, skipped int }

// Wait may yield the CPU. size returns the size of the open batch, in any unit.
func (p *Policy) Wait(size func() int) {
	if p.credit == 0 {
		if p.skipped++; p.skipped < probeEvery {
			return
		}
		p.skipped = 0
	}
	before, began := size(), time.Now()
	yieldThread()
	runtime.Gosched() // for the goroutines that have become ready meanwhile
	hasGrown := size() > before
	switch {
	case time.Since(began) > maxYield:
		p.credit = max(p.credit-slowPenalty, 0)
	case hasGrown:
		p.credit = min(p.credit+reward, maxCredit)
	default:
		p.credit = max(p.credit-penalty, 0)
	}
}
