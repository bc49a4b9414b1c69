package gate

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/experiment"
)

// reserveAlpha is the p-value of a change that only the reserve's pairs show, for all benchmarks together. No pairs remain to confirm it.
const reserveAlpha = 0.0005

// isOpen reports whether more pairs could decide a row.
func isOpen(r *gate.Row) bool { return lacksVerdict(r) && r.Class != gate.CPU && !r.LeftOut }

// spendReserve gives the rest of the budget to the benchmarks that have an open row and no regression.
func (m *gateRun) spendReserve(ctx context.Context, plan gate.Plan) error {
	for pair := 0; m.spec.budget > 0 && pair < gate.MaxPairs; pair++ {
		open, regressed := map[experiment.Case]bool{}, map[experiment.Case]bool{}
		for _, r := range m.judge(plan) {
			open[caseOf(r)] = open[caseOf(r)] || (isOpen(r) && m.spec.asksFor(r) && (pair > 0 || !r.Unconfirmed))
			regressed[caseOf(r)] = regressed[caseOf(r)] || r.Verdict == gate.Regress
		}
		var cases []int
		for i, b := range m.Cases {
			if open[b] && !regressed[b] && m.NeedsPairs(i) {
				cases = append(cases, i)
			}
		}
		if len(cases) == 0 {
			return nil
		}
		for _, i := range cases {
			if done, _ := m.Journal.Pair(experiment.Reserve, m.Cases[i], pair); done != nil {
				continue
			}
			if !m.hasTime(m.PairTime([]int{i})) {
				return nil
			}
			if err := m.MeasureCase(ctx, experiment.Reserve, plan, pair, i, "more pairs of undecided rows: "); err != nil {
				return err
			}
		}
	}
	return nil
}

// withReserve judges an open row of case i again, by the pairs of the screen and of the reserve together.
func (m *gateRun) withReserve(i int, r *gate.Row) *gate.Row {
	// The pairs that have made a row a suspect must not also confirm it.
	if !isOpen(r) || r.Unconfirmed || len(m.Journal.Pairs(experiment.Reserve, m.Cases[i])) == 0 {
		return r
	}
	lines := slices.DeleteFunc(slices.Collect(m.Journal.Valid(m.Cases[i])), func(l *experiment.JournalLine) bool { return l.Stage == gate.Confirming })
	sorting.Stable(lines, func(a, b *experiment.JournalLine) int { return cmp.Compare(a.Layout, b.Layout) })
	s := m.SeriesAt(i)
	s.Screen, s.Confirm, s.Layouts = nil, nil, map[gate.Stage][]int{}
	for _, line := range lines {
		s.Screen = append(s.Screen, line.Values)
		s.Layouts[gate.Screening] = append(s.Layouts[gate.Screening], line.Layout)
	}
	for _, pooled := range gate.Judge([]gate.Series{s}) {
		if pooled.Unit != r.Unit {
			continue
		}
		// Among so many looks a flag alone is chance. A suspect is worse than the threshold in all of its interval.
		if pooled.Low <= pooled.Floor && pooled.High >= -pooled.Floor {
			pooled.Unconfirmed = false
		}
		if !pooled.Unconfirmed {
			pooled.Note = r.Note
		}
		if pooled.NeedsConfirmation() && pooled.P < reserveAlpha/float64(len(m.Cases)) {
			pooled.Verdict, pooled.Confirmed, pooled.Unconfirmed, pooled.Note = gate.Improve, true, false, ""
			if pooled.Worse() > 0 {
				pooled.Verdict = gate.Regress
			}
		}
		return pooled
	}
	return r
}
