package experiment

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/blame"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/turns"
	"github.com/phantomdb/phantomdb/harness/results"
)

// FindCauses returns a Cause for up to maxExplained benchmarks that have, or may have, regressed: the other figures that have
// moved, and the functions that cost more. It counts and profiles in separate runs, because they affect the times. It appends each
// Cause to the journal, and reuses those that the journal has.
func (m *Experiment) FindCauses(ctx context.Context, rows []*gate.Row, list []gate.Series) ([]gate.Cause, error) {
	var causes []gate.Cause
	suspects := m.suspects(rows)
	if len(suspects) > maxExplained {
		m.Remark("causes are searched for the worst %d of %d benchmarks: --bench chooses others", maxExplained, len(suspects))
		suspects = suspects[:maxExplained]
	}
	m.suspectCount = len(suspects)
	for _, i := range suspects {
		b := m.Cases[i]
		c := m.Journal.cause(b)
		if c == nil {
			m.Progress.SetText("looking for the cause of " + b.Name + ", after")
			c = &gate.Cause{Package: b.Pkg, Benchmark: b.Name, Moved: gate.Moves(&list[i])}
			m.explain(ctx, i, &list[i], c)
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err := m.Journal.Append(&JournalLine{Cause: c}); err != nil {
				return nil, err
			}
		}
		causes = append(causes, *c)
	}
	return causes, nil
}

// explain adds the functions that cost more to the cause of case i: by instruction counts, and by profiles for what these do not show.
func (m *Experiment) explain(ctx context.Context, i int, series *gate.Series, c *gate.Cause) {
	b := m.Cases[i]
	versions, hasSources := m.versionsOf(b)
	hasTurns := len(m.Journal.Turns(b).Samples) > 0
	if hasSources && (b.isTwin() || hasTurns) {
		if both, err := m.explainingCounts(ctx, i); err == nil {
			c.Culprits = blame.ByInstructions(versions, both)
			c.Instructions = [2]float64{both[0].Total, both[1].Total}
		} else if ctx.Err() == nil {
			m.Remark("causes have no instruction counts: %v", err)
		}
	}
	isExplained := len(c.Culprits) > 0 && !m.allocatesOtherwise(b) && !m.mayWait(b, c)
	if isExplained || (series.Settled() && !hasTurns) {
		return
	}
	if err := m.compareProfiles(ctx, i, series, c); err != nil {
		c.Note = "no profiles: " + err.Error()
	}
}

// allocatesOtherwise reports whether the sides of a benchmark may differ in their allocations, in all pairs in the same direction or nearly so.
// Otherwise heap profiles show only noise and the set-up.
func (m *Experiment) allocatesOtherwise(b Case) bool {
	_, isReported := m.Journal.firstRun(b, 1).Get("B/op")
	return !isReported || slices.ContainsFunc([]string{"B/op", "allocs/op", "mallocs/op"}, func(unit string) bool {
		pairs, lead := 0, 0
		for line := range m.Journal.Valid(b) {
			pairs++
			lead += cmp.Compare(line.Values.Head[unit], line.Values.Base[unit])
		}
		return 4*max(lead, -lead) >= 3*pairs
	})
}

// mayWait reports whether the time of a benchmark has risen far more than its CPU time.
func (m *Experiment) mayWait(b Case, c *gate.Cause) bool {
	cpu := turns.Judge(m.Journal.Turns(b).Samples, turns.Threshold, 1).Effect
	return slices.ContainsFunc(c.Moved, func(move gate.Move) bool { return move.Unit == "ns/op" && move.Effect > 2*cpu+results.SpeedFloor })
}

// versionsOf returns the sources of both sides of a benchmark, and false if a side is a test binary.
func (m *Experiment) versionsOf(b Case) (versions [2]*blame.Version, ok bool) {
	for k, s := range m.Sides {
		versions[k] = &blame.Version{Dir: s.Dir, Root: m.Root, Module: s.Binaries[b.Pkg].Module, Checksums: s.Binaries[b.Pkg].Sources}
	}
	return versions, versions[0].Dir != "" && versions[1].Dir != ""
}

// suspects returns the indexes of the cases to explain: regressions first, then possible ones, worst first.
func (m *Experiment) suspects(rows []*gate.Row) (list []int) {
	for _, r := range gate.WorstFirst(rows) {
		i := slices.Index(m.Cases, Case{r.Package, r.Benchmark})
		if (r.Verdict == gate.Regress || r.Unconfirmed) && i >= 0 && !slices.Contains(list, i) {
			list = append(list, i)
		}
	}
	return list
}

// ChangedSources lists the sources that differ between the sides, for benchmarks that have, or may have, regressed.
func (m *Experiment) ChangedSources(rows []*gate.Row) []string {
	names := map[string]bool{}
	for _, r := range rows {
		b, h := m.Sides[0].Binaries[r.Package], m.Sides[1].Binaries[r.Package]
		if r.Verdict != gate.Regress && !r.Unconfirmed || b.Sources == nil || h.Sources == nil {
			continue
		}
		for _, of := range []map[string]string{b.Sources, h.Sources} {
			for name := range of {
				if b.Sources[name] != h.Sources[name] {
					names[name] = true
				}
			}
		}
	}
	return sorting.Keys(names)
}
