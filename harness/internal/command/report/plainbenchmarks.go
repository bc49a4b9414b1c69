package report

import (
	"cmp"
	"fmt"
	"strings"
)

// isPlain reports whether the results are from benchmarks that do not use this harness. They have no mode and no
// baselines, and usually one or two units.
func (m *Model) isPlain() bool { return len(m.Modes) == 0 }

// project returns the name of the measured project.
func (m *Model) project() string {
	var packages []string
	for _, f := range m.Floors {
		for _, x := range f.Benchmarks {
			packages = append(packages, x.Package)
		}
	}
	return projectOf(packages)
}

// projectOf returns the name of the project that has these packages: "PhantomDB" for this module, otherwise their common
// path, or "Benchmarks" if they have none.
func projectOf(packages []string) string {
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

// subsystemTables returns the subsystems as the page and the Markdown show them. Benchmarks without the harness share a
// table for each package, as a table of their own would have a single line.
func (m *Model) subsystemTables() []Subsystem {
	if !m.isPlain() || m.load {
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
