package gate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/turns"
)

// takeTurns samples the benchmarks whose CPU cost is undecided, until only reserve is left of the budget.
//
// A round takes one sample of each, so that they share the links of a layout. If the time does not suffice to decide all, it takes
// them in batches: some verdicts are better than a few samples of each.
func (m *gateRun) takeTurns(ctx context.Context, plan gate.Plan, reserve time.Duration) error {
	open := m.suspectsFirst()
	for waiting := open; len(waiting) > 0; {
		var batch []int
		for needed := time.Duration(0); len(waiting) > 0 && (len(batch) == 0 || m.hasTime(reserve+needed)); waiting = waiting[1:] {
			if err := m.sampleTurns(ctx, plan, waiting[:1], 1, reserve); err != nil {
				return err
			}
			needed += m.Journal.Turns(m.Cases[waiting[0]]).Quickest * turns.UsualSamples
			batch = append(batch, waiting[0])
		}
		if err := m.sampleTurns(ctx, plan, batch, 2*turns.UsualSamples, reserve); err != nil {
			return err
		}
	}
	if m.spec.budget == 0 {
		return m.sampleTurns(ctx, plan, open, freeLayouts, reserve)
	}
	return m.sampleTurns(ctx, plan, open, gate.MaxPairs, reserve)
}

// chaseSuspects precedes pairs that would leave turns little time, as after a long set-up. It takes a few samples, and goes on with the
// benchmarks that look worse, even into the time of the pairs: a regression makes these unnecessary.
func (m *gateRun) chaseSuspects(ctx context.Context, plan gate.Plan, pairTime time.Duration) error {
	const fewSamples = 3
	cases := m.suspectsFirst()
	err := m.sampleTurns(ctx, plan, cases, fewSamples, max(pairTime, m.timeLeft()*3/4))
	for n := 1; err == nil && n <= freeLayouts; n++ {
		cases = slices.DeleteFunc(cases, func(i int) bool {
			r := m.TurnsRow(plan, i)
			return r == nil || r.Effect <= r.Floor
		})
		err = m.sampleTurns(ctx, plan, cases, n, 0)
	}
	return err
}

// suspectsFirst returns the cases that take turns, by how much slower their pairs were.
func (m *gateRun) suspectsFirst() (cases []int) {
	slower := map[int]float64{}
	for i := range m.Cases {
		if !m.TakesTurns(i) {
			continue
		}
		cases = append(cases, i)
		for _, r := range gate.Judge([]gate.Series{m.SeriesAt(i)}) {
			slower[i] = max(slower[i], r.Worse())
		}
	}
	sorting.Stable(cases, func(i, j int) int { return cmp.Compare(slower[j], slower[i]) })
	return cases
}

// freeLayouts decide a benchmark whose speed has two levels, by the address of a loop. The links of further ones count toward the budget,
// once all links have taken freeLinkTime.
const freeLayouts, freeLinkTime = 80, 3 * time.Minute

// sampleTurns gives each of some cases up to a number of samples, while it is undecided and there is time.
func (m *gateRun) sampleTurns(ctx context.Context, plan gate.Plan, cases []int, samples int, reserve time.Duration) error {
	for n := 0; n < samples && m.hasTime(reserve); n++ {
		for _, i := range cases {
			b := m.Cases[i]
			if len(m.Journal.Turns(b).Samples) != n || !m.hasTime(reserve) || !m.TakesTurns(i) || !needsSample(m.TurnsRow(plan, i)) {
				continue
			}
			m.Progress.SetText(fmt.Sprintf("turns, sample %d: %s %s, after", n+1, benchio.ShortPackage(b.Pkg), b.Name))
			linkTime := m.LinkTime
			if err := m.MeasureTurns(ctx, plan, i, n, 1+n%cmp.Or(2*plan.Layouts, gate.MaxPairs), m.sampleTime(len(cases), reserve)); err != nil {
				return err
			}
			if n >= freeLayouts && linkTime > freeLinkTime {
				m.LinkTime = linkTime
			}
		}
	}
	return nil
}

// sampleTime returns the time of a sample that leaves enough of them for some noisy benchmarks, 0 without a budget.
func (m *gateRun) sampleTime(cases int, reserve time.Duration) time.Duration {
	if m.spec.budget == 0 {
		return 0
	}
	return max((m.timeLeft()-reserve)/time.Duration(cases*freeLayouts), 1)
}

// needsSample reports whether a row of turns is undecided. A gain of about the threshold would stay so for ever.
func needsSample(r *gate.Row) bool {
	isNoWorse := (r.High <= 0 && r.Pairs >= 2*turns.UsualSamples) || (r.High <= r.Floor && r.Pairs >= 4*turns.UsualSamples)
	return r.Verdict == gate.Inconclusive && !isNoWorse
}
