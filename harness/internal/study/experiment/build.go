package experiment

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// BuildSides builds the sides, each with its own tests, and selects the benchmarks.
func (m *Experiment) BuildSides(ctx context.Context) error {
	if err := m.ListSides(ctx); err != nil {
		return err
	}
	return m.SelectCases(ctx)
}

// build runs a build outside of the budget, and shows it. what is "the base of", for example.
func (m *Experiment) build(what, pkg string, work func() error) error {
	m.builds++
	m.Progress.SetText(fmt.Sprintf("build %d: %s %s, after", m.builds, what, benchio.ShortPackage(pkg)))
	return m.Unbudgeted(work)
}

// buildHead builds the ordinary binary of a package of the head, unless it exists.
func (m *Experiment) buildHead(ctx context.Context, b *gorunner.Binary) error {
	if b.File != "" {
		return nil
	}
	return m.withPrepareHint(m.Sides[1], m.build("the head of", b.Pkg, func() error { return m.CompileOne(ctx, b) }))
}

// buildBase builds a package of the base for some benchmark functions, and returns those that it cannot have in the head's version.
func (m *Experiment) buildBase(ctx context.Context, pkg string, functions []string) (edited []string, err error) {
	b, head := m.Sides[0].Binaries[pkg], m.Sides[1].Binaries[pkg]
	if b.Reuse(head) {
		return nil, nil
	}
	err = m.build("the base of", pkg, func() (err error) {
		edited, err = m.CompileBase(ctx, b, head, functions)
		return err
	})
	return edited, m.withPrepareHint(m.Sides[0], err)
}

func (m *Experiment) withPrepareHint(s *gorunner.Side, err error) error {
	if err != nil && s.CheckedOut && m.Prepare == "" {
		return fmt.Errorf("%w\nif a generated file is missing, create it with --prepare 'make generate'", err)
	}
	return err
}

// EditedNote is the note of a benchmark whose head's version does not compile with the base.
const EditedNote = "the benchmark has changed, and the head's version does not compile with the base"

// buildCandidates builds both sides of the packages that have candidates, and marks the candidates that the base cannot run. A base that
// does not build costs only its package, unless the user has chosen that, or no other one builds.
func (m *Experiment) buildCandidates(ctx context.Context) error {
	byPackage := map[string][]*candidate{}
	for _, c := range m.selection.Candidates {
		if !c.IsForeign && c.LeftOut == "" && c.Verdict != verdict.Gone && c.Verdict != verdict.New && !isUnbuilt(c.Note) {
			byPackage[c.Pkg] = append(byPackage[c.Pkg], c)
		}
	}
	for pkg := range m.Sides[0].Binaries {
		if m.Sides[1].Binaries[pkg] == nil && m.Sides[1].Dir != "" && m.diff == nil {
			byPackage[pkg] = nil // its benchmarks are gone
		}
	}
	var failures []error
	for _, pkg := range slices.Sorted(maps.Keys(byPackage)) {
		if head := m.Sides[1].Binaries[pkg]; head != nil {
			if err := m.buildHead(ctx, head); err != nil {
				return err
			}
		}
		if err := m.buildBaseOf(ctx, pkg, byPackage[pkg]); err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) > 0 && (len(failures) == len(byPackage) || !m.SelectsChanged) {
		return failures[0]
	}
	return ctx.Err()
}

func (m *Experiment) buildBaseOf(ctx context.Context, pkg string, candidates []*candidate) (err error) {
	var functions, edited []string
	for _, c := range candidates {
		functions = append(functions, c.function())
	}
	b := m.Sides[0].Binaries[pkg]
	if b != nil {
		edited, err = m.buildBase(ctx, pkg, slices.Compact(slices.Sorted(slices.Values(functions))))
	}
	for _, c := range candidates {
		switch {
		case !c.isComparable():
		case b == nil:
			c.Verdict = verdict.New
		case err != nil:
			c.Verdict, c.Note = verdict.Invalid, baseFails+unbuilt+gorunner.CompilerMessage(err)
		case !slices.Contains(edited, c.function()):
		case m.isNew(c.Case):
			c.Verdict, c.Note = verdict.New, "it does not compile with the base"
		default:
			c.Verdict, c.Note = verdict.Invalid, EditedNote
		}
	}
	return err
}

// isNew reports whether only the head's own tests have the function of a benchmark.
func (m *Experiment) isNew(b Case) bool {
	c := cmp.Or(m.candidates[b], &candidate{Case: b})
	base, head := m.Sides[0].Binaries[b.Pkg], m.Sides[1].Binaries[b.Pkg]
	return m.diff != nil && base != nil && head != nil && !base.HasOwn(c.function()) && head.HasOwn(c.function())
}

// printBuild prints the Go version of each side and the build time.
func (m *Experiment) printBuild() {
	base, head := m.Sides[0].GoVersion, m.Sides[1].GoVersion
	took := cli.Clock(m.unbudgeted)
	switch {
	case m.builds == 0:
	case base != "" && head != "" && base != head:
		m.Remark("the base is built with %s and the head with %s, as they ask for, in %s", base, head, took)
	case base+head != "":
		m.Remark("built with %s, in %s", cmp.Or(head, base), took)
	}
}
