package gate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/experiment"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/threshold"
)

const (
	// defaultBudget is the budget of a gate that selects the benchmarks itself.
	defaultBudget = 10 * time.Minute
	// maxBudget is the longest budget that it suggests.
	maxBudget = 2 * time.Hour
	// maxRunLength is the default of --benchtime, which a budget may shorten.
	maxRunLength = 1500 * time.Millisecond
)

// printNeededTime prints the budget that would decide the times and rates that are inconclusive or unstable. An
// interval of a quarter of the width takes sixteen times as long.
func (m *gateRun) printNeededTime(rows []*gate.Row) {
	open, sum := 0, 0.0
	for _, r := range rows {
		if r.Pairs > 0 && r.Floor > 0 && !r.LeftOut && !r.Unconfirmed && (r.Class == gate.Time || r.Class == gate.Rate) && (r.Verdict == gate.Inconclusive || r.Verdict == gate.Unstable) {
			half := float64(r.High-r.Low) / 2 / float64(r.Floor)
			open, sum = open+1, sum+float64(r.Pairs)*m.Journal.PairSeconds(experiment.Case{Pkg: r.Package, Name: r.Benchmark})*half*half
		}
	}
	if open == 0 {
		return
	}
	// Turns and the confirmation take their part.
	budget := max(time.Duration(sum*1.5*float64(time.Second)).Round(time.Minute), time.Minute)
	if budget > maxBudget {
		m.Remark("too few pairs to judge the times of %s, and %s on this machine would not suffice: measure on an idle machine", textfmt.Plural(open, "benchmark"), benchio.FormatDuration(maxBudget))
		return
	}
	m.Remark("too few pairs to judge the times of %s: about %s would suffice; --bench chooses benchmarks, and --budget the time", textfmt.Plural(open, "benchmark"), benchio.FormatDuration(budget))
}

// suspectSlowdown is the slowdown in the first pair that moves a benchmark ahead of others. One pair is too noisy for less.
const suspectSlowdown = 0.25

// A firstPair is what the first pair of a case has shown.
type firstPair struct {
	index          int // of the case
	took           time.Duration
	counts, slower bool // a counter is worse; a time or rate is much worse
}

// recountTime returns the time that the remaining CountingPairs take, 0 if no counter is worse.
func (p firstPair) recountTime() time.Duration {
	if !p.counts {
		return 0
	}
	return (experiment.CountingPairs - 1) * p.took
}

// planBudget divides the budget, and returns the plan for the rest of it:
//
//  1. Every benchmark runs once on both sides, which is enough for counters that are equal.
//  2. The benchmarks for which there is time get all pairs. The others are marked as left out.
//  3. Those of the others whose counters are worse get CountingPairs.
//
// The plan goes to the journal last, so an interrupted gate repeats the division with the pairs that it has.
func (m *gateRun) planBudget(ctx context.Context, plan gate.Plan) (gate.Plan, error) {
	first, unreached, err := m.measureFirstPairs(ctx, plan)
	if err != nil || totalTime(first) == 0 {
		return plan, err
	}
	timed, others := selectTimed(plan, first, m.timeLeft())
	if m.hasTurns() && (len(others) > 0 || m.spec.failOn == threshold.FailOnCPU) {
		timed, others = selectTimed(plan, first, m.timeLeft()/3) // turns decide more in the same time
	}
	if needed := (gate.MinPairs - 1) * totalTime(timed); m.hasTurns() && needed > m.timeLeft()/3 {
		if err := m.chaseSuspects(ctx, plan, needed); err != nil {
			return plan, err
		}
		if !m.hasTime(needed * 3 / 4) {
			timed, others = nil, first
		}
	}
	// Two thirds of a budget are for the screen, and later rounds can be slower.
	round := totalTime(first) / time.Duration(len(first)) * time.Duration(len(first)+len(unreached))
	enough := (2 * gate.MinPairs * round).Truncate(time.Minute) + time.Minute
	why := fmt.Sprintf("no time for enough pairs: --budget %s has time for every benchmark", benchio.FormatDuration(enough))
	for _, p := range others {
		unreached = append(unreached, p.index)
	}
	for _, i := range unreached {
		if err := m.leaveOut(i, why); err != nil {
			return plan, err
		}
	}
	if err := m.recount(ctx, plan); err != nil {
		return plan, err
	}
	if round = totalTime(timed); round == 0 {
		plan.Screen, plan.Confirm = 1, 0
	} else if plan, err = plan.Within(m.timeLeft()+round, round); err != nil {
		plan.Screen = gate.MinPairs // counting or turns have taken a part of the time
	} else if m.hasTurns() {
		plan.Screen = max(plan.Screen/2, gate.MinPairs)
	}
	return plan, m.Journal.Append(&experiment.JournalLine{Plan: &plan})
}

// asksForTurns reports whether turns get a part of the budget. If they only warn, they get what the pairs leave.
func (m *gateRun) asksForTurns() bool { return !m.NoTurns && m.spec.failOn != threshold.FailOnCounters }

// hasTurns reports whether a benchmark needs that part.
func (m *gateRun) hasTurns() bool {
	return m.asksForTurns() && slices.ContainsFunc(m.Cases, m.spec.takesTurns)
}

// confirmationTime returns the part of the budget that turns leave for the confirmation of some cases.
func (m *gateRun) confirmationTime(flagged []int) time.Duration {
	if !m.asksForTurns() {
		return m.spec.budget
	}
	const pairs = 13 // enough for all rows of a benchmark
	one := pairs * m.PairTime(flagged)
	if !m.hasTime(one * 3 / 4) {
		return 0 // not even one row could be confirmed
	}
	return max(one, min(time.Duration(len(flagged))*one, m.timeLeft()/2))
}

// measureFirstPairs measures one pair of each case until the budget ends, and returns the cases that it has not reached.
// It takes the cases from all benchmark functions in turn, and leaves time to count again.
func (m *gateRun) measureFirstPairs(ctx context.Context, plan gate.Plan) (first []firstPair, unreached []int, err error) {
	var reserve time.Duration
	open := m.EvenOrder(plan)
	for at, i := range open {
		b := m.Cases[i]
		if done, _ := m.Journal.Pair(gate.Screening, b, 0); done == nil {
			if len(first) > 0 && m.timeLeft() <= min(reserve, m.spec.budget/6) {
				unreached = append(unreached, i)
				continue
			}
			if err := m.MeasureCase(ctx, gate.Screening, plan, 0, i, fmt.Sprintf("first pairs, %d of %d: ", at+1, len(open))); err != nil {
				return nil, nil, err
			}
		}
		if m.NeedsPairs(i) {
			first = append(first, m.firstPairOf(i))
			reserve += first[len(first)-1].recountTime()
		}
	}
	return first, unreached, nil
}

// firstPairOf judges case i as if it were left out now.
func (m *gateRun) firstPairOf(i int) firstPair {
	p := firstPair{index: i, took: m.PairTime([]int{i})}
	s := m.SeriesAt(i)
	s.LeftOut = "only the first pair"
	for _, r := range gate.Judge([]gate.Series{s}) {
		p.counts = p.counts || r.Class.IsCount() && (r.Unconfirmed || r.Verdict == gate.Regress)
		p.slower = p.slower || r.LeftOut && r.Worse() > math.Log1p(suspectSlowdown)
	}
	return p
}

// selectTimed divides cases into those for whose pairs there is time, and the others. Suspects come first. That does
// not bias a verdict, because the confirmation uses new pairs.
func selectTimed(plan gate.Plan, first []firstPair, left time.Duration) (timed, others []firstPair) {
	fits := func(left, round time.Duration) bool {
		_, err := plan.Within(left+round, round) // the first round is part of the screen
		return err == nil
	}
	if fits(left, totalTime(first)) {
		return first, nil
	}
	var counts, slower, rest []firstPair
	for _, p := range first {
		switch left -= p.recountTime(); {
		case p.counts:
			counts = append(counts, p)
		case p.slower:
			slower = append(slower, p)
		default:
			rest = append(rest, p)
		}
	}
	var round time.Duration
	for _, p := range slices.Concat(counts, slower, rest) {
		if !fits(left+p.recountTime(), round+p.took) {
			others = append(others, p)
			continue
		}
		timed, left, round = append(timed, p), left+p.recountTime(), round+p.took
	}
	return timed, others
}

// recount measures up to CountingPairs of the left-out cases whose counters are worse, while there is time.
func (m *gateRun) recount(ctx context.Context, plan gate.Plan) error {
	plan.Layouts = 1 // counters need none
	for pair := 1; pair < experiment.CountingPairs; pair++ {
		for i, b := range m.Cases {
			if m.Series[i].LeftOut == "" || len(m.Journal.Pairs(gate.Screening, b)) != pair || m.timeLeft() <= 0 || !m.firstPairOf(i).counts {
				continue
			}
			if err := m.MeasureCase(ctx, gate.Screening, plan, pair, i, "counting again: "); err != nil {
				return err
			}
		}
	}
	return nil
}

// totalTime returns the time of a round of some cases.
func totalTime(list []firstPair) (sum time.Duration) {
	for _, p := range list {
		sum += p.took
	}
	return sum
}

// leaveOut marks case i as left out because there is no time for it, and records that in the journal.
func (m *gateRun) leaveOut(i int, why string) error {
	m.Series[i].LeftOut = why
	return m.Journal.Append(&experiment.JournalLine{Package: m.Cases[i].Pkg, Benchmark: m.Cases[i].Name, LeftOut: why})
}
