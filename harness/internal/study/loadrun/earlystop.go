package loadrun

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// ProbedTransactions is the number of first transactions that must all fail to end a run. A load in which nine of ten fail by chance
// passes in 199 of 200 runs.
const ProbedTransactions = 50

// A startProbe ends a run whose first transactions all fail, as they do without their table. It waits for the first ones to begin, not
// for the first to end: failures are often faster than successes.
type startProbe struct {
	abort     context.CancelCauseFunc // nil: the run goes on
	begun     atomic.Int64
	succeeded atomic.Bool

	mu     sync.Mutex
	errors errorkinds.Counts // of the probed transactions; guarded by mu
}

// arm returns a context that ends, with an earlyStop as its cause, if the first transactions all fail. It does not reset the
// counts: only the first transactions of the pool are probed. No transaction may be running.
func (p *startProbe) arm(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, p.abort = context.WithCancelCause(ctx)
	return ctx, p.abort
}

// begin counts a transaction, and reports whether it is one of the first.
func (p *startProbe) begin() (isProbed bool) {
	return !p.succeeded.Load() && p.begun.Add(1) <= ProbedTransactions
}

// end records the outcome of a transaction, and aborts the run at the last failure of the probed ones if none has succeeded.
func (p *startProbe) end(isProbed bool, err error) {
	if err == nil && !p.succeeded.Load() {
		p.succeeded.Store(true)
	}
	if err == nil || !isProbed {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.errors.Add(err)
	if p.errors.Total() == ProbedTransactions && !p.succeeded.Load() && p.abort != nil {
		p.abort(loadresult.NoSuccessError(p.errors))
	}
}

// A levelGuard ends a run when a whole levelWindow misses a service level.
type levelGuard struct {
	load   *loadresult.Load
	stop   context.CancelCauseFunc
	phase  string
	recent loadresult.Window
}

// observe evaluates the levels after a slice of a phase. One slow transaction among too few for a percentile does not stop the run.
func (g *levelGuard) observe(e loadresult.Event) {
	ended, ok := e.(loadresult.SliceEnded)
	if !ok {
		return
	}
	phase, s := ended.Phase, ended.Slice
	if phase != g.phase {
		g.phase, g.recent = phase, nil
	}
	if g.recent.Add(s); phase == schedule.Warm || g.recent.Length() < loadresult.WindowLength-loadresult.WindowLength/20 {
		return
	}
	for _, l := range g.load.Levels.Of(phase) {
		miss, count := g.recent.Violation(g.load, l)
		if l.Quantile > 0 && count < measure.MinCount(l.Quantile) { // as many must be slow as the percentile would allow of enough
			if l.Quantile = 1 - (1-l.Quantile)*float64(measure.MinCount(l.Quantile))/float64(max(count, 1)); l.Quantile <= 0 {
				continue
			}
			miss, _ = g.recent.Violation(g.load, l)
		}
		if miss != "" {
			g.stop(&loadresult.EarlyStop{Cause: loadresult.MissedLevel, Text: fmt.Sprintf("stopped at a missed level: %s, in the last %v", l.Text, loadresult.WindowLength)})
			return
		}
	}
}
