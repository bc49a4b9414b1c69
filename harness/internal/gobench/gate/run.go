package gate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/experiment"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/runner"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/threshold"
	"github.com/phantomdb/phantomdb/harness/results"
)

// A gateRun is a running gate.
type gateRun struct {
	experiment.Experiment
	spec           *gateSpec
	measuringSince time.Time // start of the measurements, from which the budget counts
}

// run runs the whole gate and returns its record. It builds both sides, measures and judges the benchmarks,
// searches for the causes of regressions, and applies the commit messages that accept them.
func (m *gateRun) run(ctx context.Context) (*gate.Record, error) {
	if err := m.prepareWithTimeout(ctx); err != nil {
		return nil, err
	}
	plan, err := m.measure(ctx)
	if err == nil && m.asksForTurns() {
		err = m.CompareCode(ctx, plan)
	}
	if err != nil {
		return nil, err
	}
	list, rows := m.SeriesWithPairs(), m.judge(plan)
	m.RemarkFallbacks()
	markUndecided(rows, m.spec)
	causes, err := m.FindCauses(ctx, rows, list)
	if err != nil {
		return nil, err
	}
	m.Progress.SetText("judging, after")
	if err := m.acceptRegressions(ctx, rows); err != nil {
		return nil, err
	}
	r := &gate.Record{
		Schema: gate.Schema, Base: m.Sides[0].Title, Head: m.Sides[1].Title, Machine: m.Machine, Elapsed: time.Since(m.Start).Seconds(),
		Plan: plan, Rows: rows, Causes: causes, Changed: m.ChangedSources(rows), Command: results.Command{Args: program.Args(append([]string{"gate"}, m.spec.args...)...)}.String(),
	}
	if m.SelectsChanged {
		m.printNeededTime(rows)
	}
	m.remarkFixedLayouts(plan, rows)
	m.decide(r)
	r.Remarks, r.Narrow = m.Remarks, m.failedRowsCommand(rows)
	relabellings := 500
	if m.Equal {
		relabellings = 2000
	}
	r.Calibration = gate.Calibrate(list, plan, m.Equal, relabellings)
	return r, ctx.Err()
}

// measure takes all measurements that the journal lacks, and returns the plan that the pairs followed.
func (m *gateRun) measure(ctx context.Context) (gate.Plan, error) {
	// 1. Twins. Their counts are a fixed amount of work, like a build, so the budget begins after them.
	for i := range m.Cases {
		for pair := 0; m.Series[i].IsTwin() && m.NeedsPairs(i); pair++ {
			if err := m.MeasureRound(ctx, gate.Screening, m.Plan, pair, pair+1, []int{i}); err != nil {
				return m.Plan, err
			}
		}
	}
	m.measuringSince = time.Now()
	// 2. The first pairs of all benchmarks.
	plan, err := m.screenCases(ctx)
	if err != nil {
		return plan, err
	}
	if m.Journal.IsFinished() {
		m.RestoreInvalid()
		return plan, nil
	}
	// 3. Turns, which leave time to confirm the failures that the pairs have flagged.
	flagged, _ := m.flaggedCases(true)
	if err := m.takeTurns(ctx, plan, m.confirmationTime(flagged)); err != nil {
		return plan, err
	}
	if plan, err = m.confirmFlagged(ctx, plan); err != nil {
		return plan, err
	}
	// 4. The rest of the budget goes to undecided rows.
	if err := m.takeTurns(ctx, plan, 0); err != nil {
		return plan, err
	}
	if err := m.spendReserve(ctx, plan); err != nil {
		return plan, err
	}
	return plan, m.Journal.Append(&experiment.JournalLine{Finished: true})
}

// judge returns the rows of all measurements so far. That of a benchmark's turns is its first.
func (m *gateRun) judge(plan gate.Plan) (rows []*gate.Row) {
	ofPairs := gate.Judge(m.SeriesWithPairs())
	for i, b := range m.Cases {
		if r := m.TurnsRow(plan, i); r != nil {
			rows = append(rows, r)
		}
		for ; len(ofPairs) > 0 && caseOf(ofPairs[0]) == b; ofPairs = ofPairs[1:] {
			rows = append(rows, m.withReserve(i, ofPairs[0]))
		}
	}
	return rows
}

func caseOf(r *gate.Row) experiment.Case { return experiment.Case{Pkg: r.Package, Name: r.Benchmark} }

// layoutRoomBytes is the disk space for the layouts that pairs and turns share.
const layoutRoomBytes = 512 << 20

// buildTimeout is the least time that a gate with a budget has to build both sides. A longer budget extends it.
const buildTimeout = 10 * time.Minute

// prepareWithTimeout runs prepare, with its own time limit if there is a budget.
func (m *gateRun) prepareWithTimeout(ctx context.Context) error {
	if m.spec.budget == 0 {
		return m.prepare(ctx)
	}
	limit := max(m.spec.budget, buildTimeout)
	within, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := m.prepare(within)
	if within.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("--budget: both sides are not built after %v: expected more time, or fewer --packages", limit)
	}
	return err
}

// prepare locks the module against other gates, checks out and builds both sides, selects the benchmarks and opens the journal.
func (m *gateRun) prepare(ctx context.Context) error {
	if err := m.Open(ctx); err != nil {
		return err
	}
	if err := m.chooseSides(ctx); err != nil {
		return err
	}
	if err := m.BuildSides(ctx); err != nil {
		return err
	}
	s := m.spec
	m.LayoutRoomBytes.Store(layoutRoomBytes)
	if m.SelectsChanged && !s.given["pairs"] && !s.given["confirm"] && !s.given["budget"] {
		s.budget = defaultBudget
	}
	if s.budget > 0 && !m.CasesAreFixed() && !s.given["benchtime"] {
		screen := s.budget * 2 / 3 // a third is for the confirmation
		if m.asksForTurns() {
			screen = s.budget / 4
		}
		m.FitRunLength(screen, maxRunLength, 0)
	}
	m.PrintSelection(s.budget)
	key := m.MeasurementKey(s.budget)
	return m.Resume(cmp.Or(s.out, filepath.Join(m.Root, runner.Folder, key[:12])), key)
}

// screenCases measures the screening pairs of all benchmarks, and returns the plan that it followed. With a budget,
// the first pairs determine the number of pairs, and which benchmarks get them.
func (m *gateRun) screenCases(ctx context.Context) (plan gate.Plan, err error) {
	all := make([]int, len(m.Cases))
	for i, b := range m.Cases {
		all[i], m.Series[i].LeftOut = i, cmp.Or(m.Series[i].LeftOut, m.Journal.DropReason(b))
	}
	var reserve time.Duration // of the budget, to confirm in and for turns
	if plan = m.Plan; m.Journal.Plan() != nil {
		plan = *m.Journal.Plan()
	} else if m.spec.budget > 0 {
		if plan, err = m.planBudget(ctx, plan); err != nil {
			return plan, err
		}
		reserve = m.timeLeft() / 3
		if m.hasTurns() {
			reserve *= 2
		}
	}
	timed := slices.DeleteFunc(slices.Clone(all), func(i int) bool { return !m.NeedsPairs(i) })
	for pair := 0; pair < plan.Screen; pair++ {
		if err = m.MeasureRound(ctx, gate.Screening, plan, pair, plan.Screen, all); err == nil && pair == 0 {
			err = m.checkThresholds()
		}
		if err != nil {
			return plan, err
		}
		// The first round may have been faster than the rest.
		if reserve > 0 && pair+1 < plan.Screen && plan.MustStop(pair+1, m.timeLeft(), reserve, m.PairTime(timed)) {
			plan.Screen = pair + 1
			if err := m.Journal.Append(&experiment.JournalLine{Plan: &plan}); err != nil {
				return plan, err
			}
		}
	}
	return plan, nil
}

// timeLeft returns the rest of the budget. Linking is build time, and does not count.
func (m *gateRun) timeLeft() time.Duration {
	return m.spec.budget + m.LinkTime - time.Since(m.measuringSince)
}

// hasTime reports whether more than some time is left, as it always is without a budget.
func (m *gateRun) hasTime(d time.Duration) bool { return m.spec.budget == 0 || m.timeLeft() > d }

// confirmFlagged measures flagged benchmarks again with new pairs, as far as the budget allows. It returns the plan that it
// followed, and appends one that it has fitted to the budget to the journal.
func (m *gateRun) confirmFlagged(ctx context.Context, plan gate.Plan) (gate.Plan, error) {
	again, rows := m.flaggedCases(m.spec.confirmFailures)
	if m.spec.budget > 0 && len(again) > 0 && m.MeasuredPairs+m.MeasuredTurns > 0 {
		p, err := plan.ConfirmWithin(m.timeLeft(), m.PairTime(again), rows)
		if err != nil {
			m.Report("%v", err)
			p.Confirm = 0
		}
		plan = p
		if err := m.Journal.Append(&experiment.JournalLine{Plan: &plan}); err != nil {
			return plan, err
		}
	}
	if plan.Again > 0 {
		again = again[:min(plan.Again, len(again))]
	}
	for pair := range plan.Confirm {
		if err := m.MeasureRound(ctx, gate.Confirming, plan, pair, plan.Confirm, again); err != nil {
			return plan, err
		}
	}
	return plan, nil
}

// flaggedCases returns the cases that the first pairs flag, worst first, and the number of flagged rows of each. It
// ignores later pairs, so that a resumed gate flags the same ones.
func (m *gateRun) flaggedCases(onlyFailures bool) (again, rows []int) {
	list := m.SeriesWithPairs()
	count, worst := make([]int, len(list)), make([]float64, len(list))
	for i := range list {
		list[i].Confirm = nil
		for _, r := range gate.Judge(list[i : i+1]) {
			if r.NeedsConfirmation() && (!onlyFailures || m.couldFail(r)) {
				if count[i]++; count[i] == 1 {
					again = append(again, i)
					worst[i] = r.Worse()
				}
				worst[i] = max(worst[i], r.Worse())
				if m.spec.failOn != threshold.FailOnAll && r.Class.IsCount() && r.Worse() > 0 {
					worst[i] = math.Inf(1) // warnings must not take its time
				}
			}
		}
	}
	sorting.Stable(again, func(i, j int) int { return cmp.Compare(worst[j], worst[i]) })
	for _, i := range again {
		rows = append(rows, count[i])
	}
	return again, rows
}

// couldFail reports whether a flagged row fails the gate if it is confirmed.
func (m *gateRun) couldFail(r *gate.Row) bool {
	return r.Worse() > 0 && m.spec.asksFor(r)
}
