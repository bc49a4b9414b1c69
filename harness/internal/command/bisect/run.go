package bisect

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// A bisection is a running bisect command.
type bisection struct {
	*gorunner.Workspace
	spec   *bisectSpec
	ends   *experiment.Experiment // compares GOOD with BAD
	path   []string               // from GOOD to BAD
	out    string                 // the directory of the results
	store  string                 // the directory of the measurements, below out
	builds *commitBuilds
	cuts   map[string]bool // the ends of the steps so far
	record *bisectRecord

	chosen  map[[3]string]bool // the packages, benchmarks and units that have been in the record
	waiting []int              // the cases whose ends need more pairs, suspects first
}

func newBisection(s *bisectSpec, c *cli.Console, p *cli.Progress) *bisection {
	command := results.Command{Args: program.Args(append([]string{"bisect"}, s.args...)...)}
	w := gorunner.NewWorkspace(c, p, "bisect", s.prepare)
	return &bisection{
		Workspace: w, spec: s, ends: &experiment.Experiment{Workspace: w, Options: experiment.Options{Bench: s.Bench, Packages: s.Packages, Benchtime: s.Benchtime, Plan: s.Plan, NoTurns: s.NoTurns}}, cuts: map[string]bool{}, chosen: map[[3]string]bool{},
		record: &bisectRecord{Schema: bisectSchema, Good: s.good, Bad: s.bad, Command: command.String(), Quantities: []*bisectedQuantity{}},
	}
}

// run alternates between measuring the ends and searching what may have regressed, until everything is judged or ctx ends.
func (b *bisection) run(ctx context.Context) error {
	if err := b.prepare(ctx); err != nil {
		return err
	}
	for {
		// Counters come first: they need few runs, and their steps are the first suspects for times.
		if err := b.searchAfter(ctx, b.countEnds, b.isEarly); err != nil {
			return err
		}
		if err := b.searchAfter(ctx, b.timeEnds, func(*bisectedQuantity) bool { return true }); err != nil {
			return err
		}
		if len(b.waiting) == 0 && !slices.ContainsFunc(b.record.Quantities, func(q *bisectedQuantity) bool { return !q.searched }) {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}

// searchAfter measures the ends, and then searches the quantities that are due and not searched yet.
func (b *bisection) searchAfter(ctx context.Context, measure func(context.Context) error, due func(*bisectedQuantity) bool) error {
	// Also after an error the record says what the pairs so far have shown.
	if err := errors.Join(measure(ctx), b.chooseQuantities()); err != nil {
		return err
	}
	for _, q := range b.record.Quantities {
		if q.searched || !due(q) {
			continue
		}
		if b.hasQuantity(q.gateCase(), q.restates) {
			b.record.Quantities = slices.DeleteFunc(slices.Clone(b.record.Quantities), func(o *bisectedQuantity) bool { return o == q })
		} else if err := b.search(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

// isEarly reports whether a quantity is searched before the times of the ends are measured.
func (b *bisection) isEarly(q *bisectedQuantity) bool {
	return q.options.Counter && (q.Unit != "B/op" || !b.hasQuantity(q.gateCase(), func(o *bisectedQuantity) bool { return o.Unit == "allocs/op" }))
}

// hasQuantity reports whether the record has a matching quantity of a benchmark.
func (b *bisection) hasQuantity(of experiment.Case, is func(*bisectedQuantity) bool) bool {
	return slices.ContainsFunc(b.record.Quantities, func(q *bisectedQuantity) bool { return q.gateCase() == of && is(q) })
}

// prepare finds the path between the ends, builds them, and selects the benchmarks as the gate does.
func (b *bisection) prepare(ctx context.Context) (err error) {
	m := b.ends
	if err := b.Open(ctx); err != nil {
		return err
	}
	if b.path, err = b.pathBetweenEnds(ctx); err != nil {
		return err
	}
	good, bad := b.path[0], b.path[len(b.path)-1]
	b.record.Good, b.record.Bad = good, bad
	if b.record.Commits, err = b.countCommits(ctx, good, bad); err != nil {
		return err
	}
	// The key leaves out the flags that only steer the search, so that another search reuses the measurements.
	key := shortHash(m.MeasurementKey(0), good, bad, m.Bench, m.Packages, b.spec.prepare, fmt.Sprint(b.spec.fixedLength))
	out := b.spec.out
	if out == "" {
		out = filepath.Join(b.Root, gorunner.Folder, "bisect-"+key)
	}
	if err := wholefile.CheckDirectory("--out", out, map[string]wholefile.Kind{"bisect.json": wholefile.ReportJSON, "summary.md": wholefile.Markdown}); err != nil {
		return err
	}
	b.store = filepath.Join(out, "measurements-"+key)
	if err := os.MkdirAll(b.store, 0o777); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	b.out = out
	// The search judges the ends itself. The gate's pairs choose what it looks at, or only the order if the user has chosen.
	if m.Bench != "" {
		m.Plan.Screen = regression.MinPairs
	}
	if m.Bench != "" && b.spec.unit != "" || b.spec.layouts == 1 {
		m.Plan.Layouts = 1
	}
	b.builds = newCommitBuilds(b.Workspace, b.store)
	if err := b.builds.buildEnds(ctx, m, good, bad); err != nil {
		return err
	}
	if err := b.chooseRunLength(ctx); err != nil {
		return err
	}
	m.PrintSelection(b.spec.budget)
	b.spec.Thresholds.Module = m.ModuleName()
	return m.Resume(filepath.Join(b.store, fmt.Sprintf("ends-%d", m.Plan.Layouts)), m.MeasurementKey(0))
}

// search bisects one quantity, and fills it with what was found, also after an error.
func (b *bisection) search(ctx context.Context, q *bisectedQuantity) error {
	lab := &bisectLab{bisection: b, ctx: ctx, quantity: q, slice: nextSlice(ctx), causes: map[[2]string]stepCause{}}
	if why := b.ends.WhyFixedLayout(lab.plan(), q.Package); why != "" && !q.options.Counter {
		b.Remark("the code layout of %s is not varied, because %s: a commit may be named only for moving code", q.Benchmark, why)
	}
	options := q.options
	options.MaxCulprits, options.Cuts, options.Found = b.spec.culprits, b.cuts, lab.explain
	r, err := bisectsearch.Search(lab, b.path, options)
	if q.searched = !errors.Is(err, errPostponed); !q.searched {
		err = nil
	}
	var unusable *bisectsearch.UnusableError
	if errors.As(err, &unusable) {
		q.Note, err = benchio.ShortCommit(unusable.Commit)+" "+unusable.Why, nil
	}
	for _, step := range r.Steps {
		base, head := step.Ends()
		b.cuts[base], b.cuts[head] = true, true
	}
	return errors.Join(err, lab.closeComparison(), lab.describe(r))
}

// shortHash returns a file name that stands for some strings.
func shortHash(parts ...string) string {
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(strings.Join(parts, "\x00"))))
}
