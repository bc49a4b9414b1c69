package bisect

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// A bisectLab measures one quantity for a search. It stores every answer, and builds a commit only for a new one.
type bisectLab struct {
	*bisection
	ctx      context.Context
	quantity *bisectedQuantity
	slice    timeSlice // for the comparison of the ends

	comparison *experiment.Experiment // of the latest two commits, with their journal
	causes     map[[2]string]stepCause
}

// A stepCause says what else differs between the ends of a step.
type stepCause struct {
	Cause   *regression.Cause `json:"cause,omitempty"`
	Changed []string          `json:"changed,omitempty"`
}

// Build returns the fingerprint of a commit whose benchmark works.
func (l *bisectLab) Build(commit string) (string, error) {
	q := l.quantity
	value, err := l.Run(commit, 0)
	var unusable *bisectsearch.UnusableError
	if errors.As(err, &unusable) && !slices.ContainsFunc(q.Skipped, func(s skippedCommit) bool { return s.Hash == commit }) {
		q.Skipped = append(q.Skipped, skippedCommit{commit, unusable.Why})
		l.Report("skipping %s, which %s", benchio.ShortCommit(commit), unusable.Why)
	}
	if err != nil {
		return "", err
	}
	if q.options.Counter {
		l.Report("%s: %s %s", benchio.ShortCommit(commit), q.format(value), q.Unit)
	}
	return l.builds.fingerprint(l.ctx, commit, q.Package)
}

// Run returns the value of a single run. Commits with equal sources, and all units of a benchmark, share their runs.
func (l *bisectLab) Run(commit string, n int) (float64, error) {
	q := l.quantity
	fingerprint, err := l.builds.fingerprint(l.ctx, commit, q.Package)
	if err != nil {
		return 0, err
	}
	name := fmt.Sprintf("run-%s-%d", shortHash(fingerprint, q.Package, q.Benchmark), n)
	values, err := rememberOf(l.builds, commit, name, func() (regression.Values, error) { return l.runOnce(commit, n) })
	if err != nil {
		return 0, err
	}
	return l.valueOf(commit, values)
}

func (l *bisectLab) valueOf(commit string, values regression.Values) (float64, error) {
	value, ok := values[l.quantity.Unit]
	if !ok && l.quantity.Unit != unitname.TurnCPU { // a single run only shows that the benchmark works
		return 0, &bisectsearch.UnusableError{Commit: commit, Why: "does not report " + l.quantity.Unit}
	}
	return value, nil
}

// runOnce builds a commit and runs its benchmark.
func (l *bisectLab) runOnce(commit string, n int) (regression.Values, error) {
	b := l.quantity.gateCase()
	s, err := l.builds.build(l.ctx, commit, b.Pkg)
	if err != nil {
		return nil, err
	}
	if err := l.builds.placeSides(l.ctx, s); err != nil {
		return nil, err
	}
	l.Progress.SetText(fmt.Sprintf("%s, run %d of %s, after", b.Name, n+1, benchio.ShortCommit(commit)))
	switch values, why, err := l.ends.MeasureSide(l.ctx, s, b, n); {
	case err != nil || why == "":
		return values, err
	case why == "no result":
		return nil, &bisectsearch.UnusableError{Commit: commit, Why: "lacks the benchmark"}
	default:
		return nil, &bisectsearch.UnusableError{Commit: commit, Why: "fails the benchmark: " + why}
	}
}

// plan returns the plan of all comparisons. Each pair of a time has a code layout of its own, so pairs are independent.
func (l *bisectLab) plan() regression.Plan {
	p := regression.Plan{Seed: l.ends.Plan.Seed, Screen: regression.MaxPairs, Confirm: regression.MaxPairs, Layouts: regression.MaxPairs}
	if l.quantity.options.Counter || l.spec.layouts == 1 {
		p.Layouts = 1
	}
	return p
}

// openComparison returns an experiment for the benchmark in two commits, with its journal and without its sides.
func (l *bisectLab) openComparison(base, head string) (*experiment.Experiment, error) {
	b := l.quantity.gateCase()
	parts := []string{b.Pkg, b.Name, fmt.Sprint(l.plan())}
	for _, commit := range []string{base, head} {
		fingerprint, err := l.builds.fingerprint(l.ctx, commit, b.Pkg)
		if err != nil {
			return nil, err
		}
		parts = append(parts, fingerprint)
	}
	key := shortHash(parts...)
	out := filepath.Join(l.store, "pairs-"+key)
	if l.comparison != nil && l.comparison.Out == out {
		return l.comparison, nil
	}
	if err := l.closeComparison(); err != nil {
		return nil, err
	}
	m := l.ends.Only(b)
	if err := m.Resume(out, key); err != nil {
		return nil, err
	}
	l.comparison = m
	return m, nil
}

func (l *bisectLab) closeComparison() error {
	m := l.comparison
	if l.comparison = nil; m == nil {
		return nil
	}
	return m.Journal.Close()
}

// buildSides makes both sides of a comparison ready to run.
func (l *bisectLab) buildSides(m *experiment.Experiment, base, head string) (err error) {
	for i, commit := range []string{base, head} {
		if m.Sides[i], err = l.builds.build(l.ctx, commit, l.quantity.Package); err != nil {
			return err
		}
	}
	return l.builds.placeSides(l.ctx, m.Sides[:]...)
}

// Pair returns a pair of an experiment.
func (l *bisectLab) Pair(base, head string, stage regression.Stage, n int) (ofBase, ofHead float64, err error) {
	m, err := l.openComparison(base, head)
	if err != nil {
		return 0, 0, err
	}
	if l.quantity.Unit == unitname.TurnCPU {
		return l.sample(m, base, head, stage, n)
	}
	line, err := l.pair(m, base, head, stage, n)
	if err != nil {
		return 0, 0, err
	}
	if ofBase, err = l.valueOf(base, line.Values.Base); err != nil {
		return 0, 0, err
	}
	ofHead, err = l.valueOf(head, line.Values.Head)
	return ofBase, ofHead, err
}

// pair returns a pair of a comparison, which it measures unless the journal has it.
func (l *bisectLab) pair(m *experiment.Experiment, base, head string, stage regression.Stage, n int) (*experiment.JournalLine, error) {
	line, failed := m.Journal.Pair(stage, m.Cases[0], n)
	if line == nil && len(failed) < experiment.MaxAttempts {
		if err := l.prepareRun(m, base, head, stage, n); err != nil {
			return nil, err
		}
		if _, err := m.MeasurePair(l.ctx, stage, l.plan(), n, 0); err != nil {
			return nil, err
		}
		line, failed = m.Journal.Pair(stage, m.Cases[0], n)
	}
	if line == nil {
		return nil, &bisectsearch.UnusableError{Commit: head, Why: "cannot be measured in pairs: " + failed[len(failed)-1]}
	}
	return line, nil
}

// prepareRun precedes a new measurement of two commits. It postpones one of the ends whose slice is over.
func (l *bisectLab) prepareRun(m *experiment.Experiment, base, head string, stage regression.Stage, n int) error {
	if base == l.record.Good && head == l.record.Bad && stage == regression.Screening && l.slice.isOver() {
		return errPostponed
	}
	err := l.buildSides(m, base, head)
	m.Progress.SetText(fmt.Sprintf("%s, %s %s against %s, pair %d, after", m.Cases[0].Name, stage, benchio.ShortCommit(head), benchio.ShortCommit(base), n+1))
	return err
}

// Branches returns the paths of the branches of a merge.
func (l *bisectLab) Branches(base, head string) (string, [][]string, error) {
	return l.branchesBetween(l.ctx, base, head)
}

// explain reports a confirmed step, and finds the cause of one for the worse while its binaries exist.
func (l *bisectLab) explain(step bisectsearch.Change) error {
	q := l.quantity
	described, err := l.describeStep(step)
	if err != nil {
		return err
	}
	l.Report("found %s %s %s: %s", q.Benchmark, q.Unit, q.formatChange(&described.bisectChange), described.title())
	if !step.Worse {
		return nil
	}
	base, head := step.Ends()
	m, err := l.openComparison(base, head)
	if err != nil {
		return err
	}
	var c stepCause
	err = l.builds.remember(filepath.Join(filepath.Base(m.Out), "cause"), &c, func() (err error) {
		if err = l.buildSides(m, base, head); err == nil {
			c, err = l.findCause(m)
		}
		return err
	})
	l.causes[[2]string{base, head}] = c
	if l.ctx.Err() != nil {
		return nil // the step is confirmed, and the next measurement ends the search
	}
	return err
}

// findCause lets the gate explain the confirming pairs of a comparison.
func (l *bisectLab) findCause(m *experiment.Experiment) (stepCause, error) {
	b, series := m.Cases[0], m.Series[0]
	series.Screen, series.Better = m.Journal.Pairs(regression.Confirming, b), m.Journal.BetterDirections(b)
	rows := []*regression.Row{{Package: b.Pkg, Benchmark: b.Name, Verdict: verdict.Regress}}
	m.MeasuringTime = min(time.Since(m.Start), timeLeft(l.ctx)) // of which profiles get a share
	causes, err := m.FindCauses(l.ctx, rows, []regression.Series{series})
	if err != nil {
		return stepCause{}, err
	}
	c := causes[0]
	// The flags for longer profiles are those of a gate. They would make a whole bisection slow.
	c.Note = strings.Replace(c.Note, ": --benchtime", fmt.Sprintf(": gate %s %s --benchtime", m.Sides[0].Title, m.Sides[1].Title), 1)
	if l.quantity.options.Counter {
		// These pairs have one code layout, so a time may differ by that alone.
		c.Moved = slices.DeleteFunc(slices.Clone(c.Moved), func(move regression.Move) bool { return !judgeOneUnit(series, move.Unit).Class.IsCount() })
	}
	return stepCause{&c, m.ChangedSources(rows)}, nil
}
