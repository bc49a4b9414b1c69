package report

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// Plain reports whether the results are from benchmarks that do not use this harness. They have no mode and no
// baselines, and usually one or two units.
func (m *Model) Plain() bool { return len(m.Modes) == 0 }

// Project returns the name of the measured project.
func (m *Model) Project() string {
	var packages []string
	for _, f := range m.Floors {
		for _, x := range f.Benchmarks {
			packages = append(packages, x.Package)
		}
	}
	return Project(packages)
}

// Project returns the name of the project that has these packages: "PhantomDB" for this module, otherwise their common
// path, or "Benchmarks" if they have none.
func Project(packages []string) string {
	var common []string
	for i, pkg := range packages {
		parts := strings.Split(pkg, "/")
		if i == 0 {
			common = parts
		}
		n := 0
		for n < min(len(common), len(parts)) && common[n] == parts[n] {
			n++
		}
		common = common[:n]
	}
	name := strings.Join(common, "/")
	if name == module || strings.HasPrefix(name, module+"/") {
		return "PhantomDB"
	}
	return cmp.Or(name, "Benchmarks")
}

// facts returns the facts of the report's headline: the modes, and the numbers of rows and samples. It does not count
// cases: validate counts those that it runs, and one of them can have a row for each kind of operation.
func (m *Model) facts() []string {
	var list []string
	if !m.Plain() {
		list = append(list, strings.Join(m.Modes, ", ")+" mode")
	}
	return append(list, textfmt.Plural(m.Cases, "row"), textfmt.Plural(m.Samples, "sample"))
}

// Where describes a machine in one line, without unknown facts.
func (m Machine) Where() string {
	var list []string
	for _, one := range []struct{ before, text string }{{"", strings.TrimSpace(m.CPU)}, {"", strings.Trim(m.OS+"/"+m.Arch, "/")}, {"data on ", m.FileSystem}} {
		if one.text != "" {
			list = append(list, one.before+one.text)
		}
	}
	return cmp.Or(strings.Join(list, ", "), "an unknown machine")
}

// subsystemTables returns the subsystems as the page and the Markdown show them. Benchmarks without the harness share a
// table for each package, as a table of their own would have a single line.
func (m *Model) subsystemTables() []Subsystem {
	if !m.Plain() || m.load {
		return m.Floors
	}
	var list []Subsystem
	for _, f := range m.Floors {
		all := Benchmark{Package: f.Benchmarks[0].Package}
		for _, x := range f.Benchmarks {
			for _, c := range x.Cases {
				label := c.Name
				if c.Processors > 1 {
					label = fmt.Sprintf("%s-%d", label, c.Processors)
				}
				if len(m.Machines) > 1 {
					label += fmt.Sprintf(" machine=%d", c.Machine+1)
				}
				c.Label = label
				all.Cases = append(all.Cases, c)
			}
		}
		f.Benchmarks = []Benchmark{all}
		list = append(list, f)
	}
	return list
}

// packageGrids returns the tables of a package whose benchmarks do not use the harness. They have no bars, because
// the benchmarks are not comparable.
func packageGrids(x *Benchmark) []grid {
	var units []string
	seen := map[string]bool{}
	for i := range x.Cases {
		for _, q := range x.Cases[i].Quantities {
			if !seen[q.Unit] {
				seen[q.Unit] = true
				units = append(units, q.Unit)
			}
		}
	}
	list := splitGrids(x, "", units, true)
	for _, g := range list {
		for _, r := range g.Rows {
			for i := range r.Cells {
				r.Cells[i].Bar = 0
				if q, ok := r.Case.Get(g.Columns[i].Unit); ok {
					r.Cells[i].Number = NumberOf(q.Median, q.Unit)
				}
			}
		}
	}
	return list
}
