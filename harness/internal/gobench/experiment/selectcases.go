package experiment

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/baseline"
	"github.com/phantomdb/phantomdb/harness/gate"
	"github.com/phantomdb/phantomdb/harness/internal/base/sorting"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/runner"
)

// CasesFile lists the benchmarks by which the changes of a module are measured.
const CasesFile = "testdata/gate"

// CasesAreFixed reports whether the benchmarks come from the module's CasesFile, and not from flags or from the
// changed code.
func (m *Experiment) CasesAreFixed() bool {
	return m.Bench == "" && m.Packages == "" && m.Sides[0].Dir+m.Sides[1].Dir != "" && !m.SelectsChanged
}

// patterns returns the packages to build.
func (m *Experiment) patterns() []string {
	switch {
	case m.Packages != "":
		return strings.Split(m.Packages, ",")
	case !m.CasesAreFixed():
		return []string{"./..."}
	}
	var folders []string
	for _, name := range m.Selected.Names {
		if folder := "./" + name[0]; !slices.Contains(folders, folder) {
			folders = append(folders, folder)
		}
	}
	return folders
}

// benchmarkFunc finds the functions of a test file that are benchmarks.
var benchmarkFunc = regexp.MustCompile(`(?m)^func\s+(Benchmark[\pL\pN_]*)\s*\(`)

// folderFilter returns a function that reports whether a folder may have a matching benchmark. It searches the
// source text, because building all test binaries takes minutes. It can return true without a match, but not
// the reverse.
func (m *Experiment) folderFilter() func(dir string) (bool, error) {
	var parts []*regexp.Regexp
	// Functions are matched by the part of each alternative before its first slash. Try all parts, because
	// alternatives can have slashes too.
	for _, part := range strings.Split(m.Bench, "/") {
		p, err := regexp.Compile(part)
		if err != nil { // the slash is within brackets
			p = regexp.MustCompile("")
		}
		parts = append(parts, p)
	}
	return func(dir string) (bool, error) {
		if m.CasesAreFixed() {
			return true, nil
		}
		files, err := fs.Glob(os.DirFS(dir), "*_test.go") // dir may contain brackets
		for _, file := range files {
			text, err := os.ReadFile(filepath.Join(dir, file))
			if err != nil {
				return false, err
			}
			for _, f := range benchmarkFunc.FindAllSubmatch(text, -1) {
				if slices.ContainsFunc(parts, func(p *regexp.Regexp) bool { return p.Match(f[1]) }) {
					return true, nil
				}
			}
		}
		return false, err
	}
}

// readCases reads the module's selection of benchmarks from testdata/gate into m.Selected.
func (m *Experiment) readCases() error {
	f, err := os.Open(m.casesPath())
	if err != nil {
		return err
	}
	defer f.Close()
	if m.Selected, err = gate.ReadCases(f); err != nil {
		return fmt.Errorf("%s: %w", f.Name(), err)
	}
	return nil
}

// selectCases chooses the benchmarks to measure from those of both sides. It fills m.cases, and m.series
// with an empty series and the bands of each.
func (m *Experiment) selectCases(ctx context.Context) error {
	bench, fixed := m.Bench, m.CasesAreFixed()
	switch {
	case fixed:
		var names []string
		for _, name := range m.Selected.Names {
			names = append(names, name[1])
		}
		bench = runner.Pattern(names...)
	case bench == "":
		bench = "."
	}
	var has [2]map[Case]bool
	var failed [2]map[string]error
	for i, s := range m.Sides {
		var list []Case
		list, failed[i] = m.listBenchmarks(ctx, s, bench)
		for _, pkg := range sorting.Keys(failed[i]) {
			if ctx.Err() != nil || !m.SelectsChanged {
				return fmt.Errorf("%s: %s: %w", s.Title, pkg, failed[i][pkg])
			}
		}
		has[i] = map[Case]bool{}
		for _, b := range list {
			if has[i][b] = true; !fixed && !slices.Contains(m.Cases, b) {
				m.Cases = append(m.Cases, b)
			}
		}
	}
	// Report selected benchmarks that neither side has.
	for _, name := range m.Selected.Names {
		m.Cases = append(m.Cases, Case{path.Join(m.ModuleName(), name[0]), name[1]})
	}
	failing, err := m.leaveOutFailing(failed)
	if err != nil {
		return err
	}
	if len(m.Cases) == 0 && m.Unchanged == 0 {
		return m.noBenchmarkError()
	}
	for _, b := range m.Cases {
		s := gate.Series{Package: b.Pkg, Benchmark: b.Name, LeftOut: failing[b.Pkg]}
		if s.LeftOut == "" {
			s = m.seriesOf(b, has[0][b], has[1][b])
		}
		m.Series = append(m.Series, s)
	}
	return m.readBands()
}

// checkPackages returns an error for a package of --packages that neither side has. The others would hide it.
func (m *Experiment) checkPackages() error {
	for _, pattern := range strings.Split(m.Packages, ",") {
		var missing []string
		for _, s := range m.Sides {
			if why := s.Unlisted[pattern]; why != "" || s.Dir == "" {
				missing = append(missing, why)
			}
		}
		if len(missing) == len(m.Sides) && missing[0]+missing[1] != "" {
			return fmt.Errorf("--packages %s: neither side has this package: %s: expected directories of the module such as ./codec", pattern, cmp.Or(missing[1], missing[0]))
		}
	}
	return nil
}

// noBenchmarkError returns an error that explains which flags exclude all benchmarks.
func (m *Experiment) noBenchmarkError() error {
	matching := ""
	if m.Bench != "" {
		matching = fmt.Sprintf(" that matches --bench %q", m.Bench)
	}
	if m.Packages != "" {
		return fmt.Errorf("--packages %s: neither side has a benchmark there%s: expected directories of the module such as ./codec, separated by commas", m.Packages, matching)
	}
	return fmt.Errorf("neither side has a benchmark%s: expected at least one", matching)
}

// seriesOf returns an empty series for a benchmark. Its verdict is New or Gone if a side lacks the benchmark. Otherwise Same
// says whether both sides have the same binary.
func (m *Experiment) seriesOf(b Case, inBase, inHead bool) gate.Series {
	s := gate.Series{Package: b.Pkg, Benchmark: b.Name}
	switch {
	case !inBase && !inHead:
		s.Verdict, s.Note = gate.Gone, "on neither side"
	case !inBase:
		s.Verdict = gate.New
	case !inHead:
		s.Verdict = gate.Gone
	default:
		s.Same = !m.Equal && m.Sides[0].Binaries[b.Pkg].Fingerprint == m.Sides[1].Binaries[b.Pkg].Fingerprint
	}
	return s
}

// listBenchmarks lists the benchmarks of a side that match, and the packages whose binaries failed.
func (m *Experiment) listBenchmarks(ctx context.Context, s *runner.Side, bench string) (list []Case, failed map[string]error) {
	failed = map[string]error{}
	for _, pkg := range sorting.Keys(s.Binaries) {
		names, err := s.Binaries[pkg].ListBenchmarks(ctx, m.Console, bench, m.Selected.Environment)
		if err != nil {
			failed[pkg] = err
			continue
		}
		for _, name := range names {
			list = append(list, Case{pkg, name})
		}
	}
	return list, failed
}

// ModuleName returns the name of the compared module.
func (m *Experiment) ModuleName() string {
	for _, s := range m.Sides {
		for _, b := range s.Binaries {
			return b.Module
		}
	}
	return ""
}

// readBands sets the Bands of each series in m.series: the relative variation of counters that the module's baselines allow.
func (m *Experiment) readBands() error {
	dir := filepath.Join(m.Root, "testdata", "baselines")
	if _, err := os.Stat(dir); err != nil {
		return nil // another module
	}
	entries, err := baseline.Load(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		i := slices.Index(m.Cases, Case{e.Package, e.Bench})
		if e.Kind != baseline.Band || e.Value == 0 || i < 0 {
			continue
		}
		if m.Series[i].Bands == nil {
			m.Series[i].Bands = map[string]float64{}
		}
		m.Series[i].Bands[e.Unit] = e.Allow / e.Value
	}
	return nil
}

// MeasurementKey returns a key that is equal for gates with the same measurements.
func (m *Experiment) MeasurementKey(budget time.Duration) string {
	sum := sha256.New()
	fmt.Fprintln(sum, gate.Schema, "benchmem", m.Plan, m.Benchtime, m.Equal, budget, m.Thresholds.String())
	if !m.NoTurns {
		fmt.Fprintln(sum, "turns")
	}
	for _, b := range m.Cases {
		fmt.Fprintln(sum, b.Pkg, b.Name)
		for _, s := range m.Sides {
			if x := s.Binaries[b.Pkg]; x != nil {
				fmt.Fprintln(sum, x.Fingerprint)
			}
		}
	}
	for _, kv := range m.parameters() {
		fmt.Fprintln(sum, kv)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// selectsCasesItself reports whether the gate must select the benchmarks, because neither the user nor the module has.
// It then measures the packages that differ.
func (m *Experiment) selectsCasesItself() bool {
	return m.Bench == "" && m.Packages == "" && m.Sides[0].Dir+m.Sides[1].Dir != "" && !benchio.Exists(m.casesPath())
}

// casesPath returns the file in which the head selects the benchmarks of its gate.
func (m *Experiment) casesPath() string {
	tree := m.Sides[1].Dir
	if tree == "" {
		tree = m.Sides[0].Dir
	}
	return filepath.Join(tree, filepath.FromSlash(CasesFile))
}
