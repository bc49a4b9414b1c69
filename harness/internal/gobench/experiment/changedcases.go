package experiment

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
)

// dropUnchanged drops packages that are the same on both sides, and those for which a side that is a test binary has no
// counterpart. It returns an error if no package has benchmarks. It counts the equal packages in m.Unchanged. With --equal it
// drops nothing.
func (m *Experiment) dropUnchanged() error {
	base, head := m.Sides[0], m.Sides[1]
	if len(base.Binaries)+len(head.Binaries) == 0 {
		return errors.New("no package below this directory has a benchmark: expected a function such as BenchmarkWork(b *testing.B) in a file that ends in _test.go")
	}
	if m.Equal {
		return nil
	}
	for _, pkg := range sorting.Keys(base.Binaries) {
		switch b, h := base.Binaries[pkg], head.Binaries[pkg]; {
		case h == nil && head.Dir == "":
			delete(base.Binaries, pkg)
		case h != nil && b.Fingerprint == h.Fingerprint:
			delete(base.Binaries, pkg)
			delete(head.Binaries, pkg)
			m.Unchanged++
		}
	}
	for _, pkg := range sorting.Keys(head.Binaries) {
		if base.Dir == "" && base.Binaries[pkg] == nil {
			delete(head.Binaries, pkg)
		}
	}
	return nil
}

// leaveOutFailing returns, for each package whose benchmarks fail on a side, why it is left out: they may need a server, for
// example. A package without known benchmarks gets a case that stands for all. If a package fails in the head but works in the
// base, it returns an error instead: the change has broken it.
func (m *Experiment) leaveOutFailing(failed [2]map[string]error) (map[string]string, error) {
	for _, pkg := range sorting.Keys(failed[1]) {
		if failed[0][pkg] == nil && m.Sides[0].Binaries[pkg] != nil {
			return nil, fmt.Errorf("%s: %s: %w", m.Sides[1].Title, pkg, failed[1][pkg])
		}
	}
	why := map[string]string{}
	for i, side := range failed {
		for _, pkg := range sorting.Keys(side) {
			if why[pkg] != "" {
				continue
			}
			why[pkg] = fmt.Sprintf("the benchmarks of %s fail in %s", pkg, m.Sides[i].Title)
			m.Remark("%s is left out, since its benchmarks fail in %s: %s", pkg, m.Sides[i].Title, textfmt.LastLines(side[pkg].Error(), 1))
			if !slices.ContainsFunc(m.Cases, func(b Case) bool { return b.Pkg == pkg }) {
				m.Cases = append(m.Cases, Case{pkg, gate.WholePackage})
			}
		}
	}
	return why, nil
}

// PrintSelection prints which benchmarks are measured, if the user has not chosen them.
func (m *Experiment) PrintSelection(budget time.Duration) {
	var cases []Case
	for i, b := range m.Cases {
		if m.Series[i].LeftOut == "" {
			cases = append(cases, b)
		}
	}
	if len(cases) == 0 || !m.SelectsChanged {
		return
	}
	text := fmt.Sprintf("measuring %s in %s, in runs of %s", textfmt.Plural(len(cases), "benchmark"), m.packagesOf(cases), m.Benchtime)
	if budget > 0 {
		text += fmt.Sprintf(" and for %s at most", benchio.FormatDuration(budget))
	}
	if m.Unchanged > 0 {
		text += fmt.Sprintf("; nothing differs in %s with benchmarks", textfmt.Plural(m.Unchanged, "package"))
	}
	m.Remark("%s", text)
}

// packagesOf names the packages of some benchmarks, by their folders in the module.
func (m *Experiment) packagesOf(cases []Case) string {
	var names []string
	for _, b := range cases {
		if name := "." + strings.TrimPrefix(b.Pkg, m.ModuleName()); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > 5 {
		return fmt.Sprintf("%d packages that differ", len(names))
	}
	return strings.Join(names, ", ")
}
