package bisect

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// The budget of a bisection is the deadline of its context. Work on the ends names no commit, so each piece of it gets only a slice
// of the time that is left. What does not fit waits until the search has dealt with what is known.

const (
	// sliceDivisor divides the rest of the budget to give a slice.
	sliceDivisor = 4
	// longestRun is the default length of a run. It is shorter than the gate's, because a bisection has hundreds.
	longestRun = 500 * time.Millisecond
	// searchRuns is about the number of runs that name one commit for a counter and one for a steady time.
	searchRuns = 240
)

// errPostponed ends a search whose ends are still undecided after a slice. A later search continues from its stored pairs.
var errPostponed = errors.New("postponed")

// timeLeft returns the rest of the budget.
func timeLeft(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return time.Until(end)
	}
	return math.MaxInt64
}

// A timeSlice is a part of the budget. A pair that has begun within it is completed.
type timeSlice struct {
	start  time.Time
	length time.Duration
}

func nextSlice(ctx context.Context) timeSlice {
	return timeSlice{time.Now(), max(timeLeft(ctx)/sliceDivisor, 1)}
}

func (s timeSlice) isOver() bool { return time.Since(s.start) >= s.length }

// chooseRunLength fits the runs to the budget, unless the user has set their length. A resumed bisection keeps the length whatever
// its budget, since it reuses the measurements.
func (b *bisection) chooseRunLength(ctx context.Context) error {
	if b.spec.fixedLength {
		return nil
	}
	return b.builds.remember("benchtime", &b.ends.Benchtime, func() error {
		b.ends.FitRunLength(timeLeft(ctx), longestRun, searchRuns)
		return nil
	})
}

// countEnds measures one pair of each benchmark, for a slice. It repeats a pair that shows a worse counter, which may be noise.
func (b *bisection) countEnds(ctx context.Context) error {
	m, slice, plan := b.ends, nextSlice(ctx), b.ends.Plan
	plan.Layouts = 1 // counters need none
	for _, i := range m.EvenOrder(plan) {
		if len(m.SeriesAt(i).Screen) > 0 {
			continue
		}
		for pair := 0; pair == 0 || pair < experiment.CountingPairs && b.hasWorseCounter(i); pair++ {
			if err := m.MeasureRound(ctx, regression.Screening, plan, pair, experiment.CountingPairs, []int{i}); err != nil {
				return err
			}
		}
		if slice.isOver() {
			break
		}
	}
	return nil
}

// timeEnds measures the pairs and turns that times need, for as many waiting benchmarks as fit into a slice, and at least for one.
func (b *bisection) timeEnds(ctx context.Context) error {
	m, slice := b.ends, nextSlice(ctx)
	var batch []int
	var needed time.Duration
	for _, i := range b.waiting {
		pairs := len(m.SeriesAt(i).Screen)
		if took := time.Duration(regression.MinPairs-pairs) * m.PairTime(i); pairs > 0 && (len(batch) == 0 || needed+took <= slice.length) {
			batch, needed = append(batch, i), needed+took
		}
	}
	for pair := 0; pair < regression.MinPairs || pair < m.Plan.Screen && !slice.isOver(); pair++ {
		if err := m.MeasureRound(ctx, regression.Screening, m.Plan, pair, m.Plan.Screen, batch); err != nil {
			return err
		}
	}
	defer b.ends.RemarkFallbacks()
	return b.sampleEnds(ctx, batch)
}
