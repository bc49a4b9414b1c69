package gate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

const (
	// defaultBudget is the budget of a gate that selects the benchmarks itself.
	defaultBudget = 10 * time.Minute
	// maxRunLength is the default of --benchtime. A budget shortens it, to besideTurnsLength or less if turns see the small effects.
	maxRunLength, besideTurnsLength = 1500 * time.Millisecond, 500 * time.Millisecond
	// screenedLength is the length of the runs that look for a large effect.
	screenedLength = 20 * time.Millisecond
	// layoutRoomBytes is the disk space for the layouts that pairs and turns share.
	layoutRoomBytes = 2 << 30
)

// A gateRun is a running gate.
type gateRun struct {
	experiment.Experiment
	spec           *gateSpec
	acceptances    []acceptance
	regressed      map[int]bool // the cases with a regression that is not accepted
	measuringSince time.Time
	wasFinished    bool // the journal had all measurements
}

// run runs the whole gate and returns its record. It builds both sides, measures and judges the benchmarks,
// searches for the causes of regressions, and applies the commit messages that accept them.
func (m *gateRun) run(ctx context.Context) (*regression.Record, error) {
	if err := m.prepare(ctx); err != nil {
		return nil, err
	}
	if err := m.measure(ctx); err != nil {
		return nil, err
	}
	m.Progress.SetText("judging, after")
	account := m.Account(ctx)
	r := &regression.Record{
		Schema: regression.Schema, Base: m.Sides[0].Title, Head: m.Sides[1].Title, Machine: m.Machine, Plan: m.Plan, Files: account.Files, Shard: m.Shard,
		Command: results.Command{Args: program.Args(append([]string{"gate"}, m.spec.args...)...)}.String(),
	}
	r.Rows, r.Coverage.Screened = m.judge(account.Excused)
	m.RemarkFallbacks()
	list := m.SeriesWithPairs()
	causes, err := m.FindCauses(ctx, r.Rows, list)
	if err != nil {
		return nil, err
	}
	r.Causes, r.Changed = causes, m.ChangedSources(r.Rows)
	m.acceptRegressions(r.Rows)
	m.remarkFixedLayouts(r.Rows)
	m.decide(r)
	r.Remarks, r.Narrow, r.Elapsed = m.Remarks, m.failedRowsCommand(r.Rows), time.Since(m.Start).Seconds()
	// The simulation is that of a fixed plan.
	switch {
	case m.Equal:
		r.Calibration = regression.Calibrate(list, m.Plan, true, 2000)
	case m.Budget == 0:
		r.Calibration = regression.Calibrate(list, m.Plan, false, 500)
	}
	if m.Budget > 0 {
		r.Plan.Screen, r.Plan.Confirm = 0, 0
		for _, s := range list {
			r.Plan.Screen = max(r.Plan.Screen, len(s.Screen))
		}
	}
	return r, ctx.Err()
}

// prepare locks the module against other gates, checks out and lists both sides, opens the journal, and selects and builds the benchmarks.
func (m *gateRun) prepare(ctx context.Context) error {
	err := m.Unbudgeted(func() error { // the go command may download modules
		if err := m.Open(ctx); err != nil {
			return err
		}
		if err := m.chooseSides(ctx); err != nil {
			return err
		}
		return m.ListSides(ctx)
	})
	if err != nil {
		return err
	}
	s := m.spec
	if m.SelectsChanged && !s.given["pairs"] && !s.given["confirm"] && !s.given["budget"] {
		m.Budget = defaultBudget
	}
	key := m.ComparisonKey()
	if m.Shard.Count > 0 {
		m.Shard.Comparison, m.Shard.FailOn, m.Shard.Strict = key, string(s.failOn), s.strict
		key = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, key, m.Shard.Index, m.Shard.Count)))
	}
	if err := m.Resume(cmp.Or(s.out, filepath.Join(m.Root, gorunner.Folder, key[:12])), key); err != nil {
		return err
	}
	m.wasFinished = m.Journal.IsFinished()
	if !m.wasFinished && len(m.Journal.Lines) > 1 {
		m.Report("resuming from %s", benchio.RelativePath(m.Out))
	}
	if err := m.SelectCases(ctx); err != nil {
		return err
	}
	m.LayoutRoomBytes.Store(layoutRoomBytes)
	if m.Budget > 0 && !m.CasesAreFixed() && !s.given["benchtime"] {
		m.ScreenedLength = screenedLength.String()
		if m.NoTurns {
			m.FitRunLength(m.Budget/3, maxRunLength, 0)
		} else {
			m.FitRunLength(m.Budget/14, besideTurnsLength, 0)
		}
	}
	m.PrintSelection(m.Budget)
	return m.readAcceptances(ctx)
}

// measure takes all measurements that the journal lacks.
func (m *gateRun) measure(ctx context.Context) error {
	m.RestoreFailures()
	if m.wasFinished {
		return m.CheckFailuresInBase(ctx)
	}
	// The counts of twins are a fixed amount of work, like a build.
	err := m.Unbudgeted(func() error {
		for i := range m.Cases {
			for pair := 0; m.Series[i].IsTwin() && m.NeedsPairs(i); pair++ {
				if err := m.MeasureRound(ctx, regression.Screening, m.Plan, pair, pair+1, []int{i}); err != nil {
					return err
				}
			}
		}
		return nil
	})
	switch {
	case err != nil:
	case m.Budget > 0:
		err = m.spendBudget(ctx)
	default:
		err = m.followPlan(ctx)
	}
	if err != nil {
		return err
	}
	if err := m.CheckFailuresInBase(ctx); err != nil {
		return err
	}
	return m.Journal.Append(&experiment.JournalLine{Finished: true})
}

func caseOf(r *regression.Row) experiment.Case {
	return experiment.Case{Pkg: r.Package, Name: r.Benchmark}
}
