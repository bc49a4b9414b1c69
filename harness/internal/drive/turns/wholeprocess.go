package turns

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
)

// Binaries without hooks run at once on one core, where the kernel alternates them every few milliseconds. Only the CPU time of a whole
// process is known, so that of a process with fewIterations is subtracted. The rest includes the collector, and work with a stopped timer.

const fewIterations = 2

// calibrateWhole returns an error if the subtraction would leave mostly noise.
func (m *Method) calibrateWhole(ctx context.Context, run Run) error {
	if m.Iterations < 2*fewIterations {
		return errors.New("a run has too few operations")
	}
	cpu, setUp, err := m.measureWhole(ctx, run)
	if err == nil && cpu[0]*float64(m.Iterations) < float64(max(setUp, minSampleTime)) {
		return errTooShort
	}
	return err
}

// measureWhole returns the CPU nanoseconds per operation of both sides, and what it has subtracted for the base.
func (m *Method) measureWhole(ctx context.Context, run Run) (cpu [2]float64, setUp time.Duration, err error) {
	var took [2][2]time.Duration
	core := rand.Int()
	for i, iterations := range []int{fewIterations, m.Iterations} {
		err := gorunner.OnBothSides(ctx, func(ctx context.Context, side int) error {
			pinChildren(core)
			in := invocation(iterations)
			in.CPU = &took[side][i]
			text, err := run(ctx, side, in)
			return cmp.Or(err, failureIn(text))
		})
		if err != nil {
			return cpu, 0, err
		}
	}
	for side, t := range took {
		cpu[side] = float64(t[1]-t[0]) / float64(m.Iterations-fewIterations)
	}
	return cpu, took[0][0], nil
}
