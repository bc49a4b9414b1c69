package bisect

import (
	"context"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/internal/drive/turns"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// turnsPlan returns the plan of the turns of the ends.
func (b *bisection) turnsPlan() regression.Plan {
	return regression.Plan{Seed: b.ends.Plan.Seed, Layouts: b.spec.layouts}
}

// turnsRow returns the row of the turns of the ends of case i, nil if none is wanted. It is left out while it lacks samples.
func (b *bisection) turnsRow(i int) *regression.Row {
	if !b.ends.TakesTurns(i) || (b.spec.unit != "" && b.spec.unit != unitname.TurnCPU) {
		return nil
	}
	r := b.ends.TurnsRow(b.turnsPlan(), i)
	r.LeftOut = r.Verdict == verdict.Inconclusive && r.Pairs < turns.UsualSamples
	return r
}

// sampleEnds takes the samples that the turns of some cases lack.
func (b *bisection) sampleEnds(ctx context.Context, cases []int) error {
	for n := range turns.UsualSamples {
		for _, i := range cases {
			if r := b.turnsRow(i); r == nil || !r.LeftOut || r.Pairs != n {
				continue
			}
			b.Progress.SetText(fmt.Sprintf("%s, turns of the ends, sample %d, after", b.ends.Cases[i].Name, n+1))
			if err := b.ends.MeasureTurns(ctx, b.turnsPlan(), i, n, 1+n, 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// firstConfirming is the number of the first confirming sample, beyond all others.
const firstConfirming = 10_000

// sample returns a sample of the turns of a comparison. Each has a layout of its own.
func (l *bisectLab) sample(m *experiment.Experiment, base, head string, stage regression.Stage, n int) (ofBase, ofHead float64, err error) {
	b, number := m.Cases[0], n
	if stage == regression.Confirming {
		number += firstConfirming
	}
	// Turns take their length from a pair.
	if _, err := l.pair(m, base, head, regression.Screening, 0); err != nil {
		return 0, 0, err
	}
	if t := m.Journal.Turns(b); !slices.Contains(t.Numbers, number) && t.Unfit == "" {
		if err := l.prepareRun(m, base, head, stage, n); err != nil {
			return 0, 0, err
		}
		if err := m.MeasureTurns(l.ctx, l.plan(), 0, number, 1+number, 0); err != nil {
			return 0, 0, err
		}
	}
	t := m.Journal.Turns(b)
	if i := slices.Index(t.Numbers, number); i >= 0 {
		return t.Samples[i].CPU[0], t.Samples[i].CPU[1], nil
	}
	return 0, 0, &bisectsearch.UnusableError{Commit: head, Why: "takes no turns with " + benchio.ShortCommit(base) + ": " + t.Unfit}
}
