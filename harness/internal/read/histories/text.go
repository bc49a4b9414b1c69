package histories

import (
	"fmt"
	"strconv"
	"strings"
)

// A result is a benchmark line.
type result struct {
	pkg, name  string
	iterations int // 0 if unknown
	values     []value
}

type value struct {
	unit  string
	value float64
}

func (r *result) hasUnit(unit string) bool {
	for _, v := range r.values {
		if v.unit == unit {
			return true
		}
	}
	return false
}

// A textBuilder writes the results of one machine as benchmark text.
type textBuilder struct {
	goos, goarch, cpu string
	tool              string // of github-action-benchmark, which implies the directions of units
}

// text returns the results as benchmark text, with header lines and unit declarations.
func (b *textBuilder) text(results []*result) []byte {
	var s strings.Builder
	seen := map[string]bool{}
	for _, r := range results {
		for _, v := range r.values {
			if seen[v.unit] {
				continue
			}
			seen[v.unit] = true
			if better := betterOf(b.tool, v.unit); better != "" {
				fmt.Fprintf(&s, "Unit %s better=%s\n", v.unit, better)
			}
		}
	}
	header := func(key, value string) {
		if value = strings.Join(strings.Fields(value), " "); value != "" {
			fmt.Fprintf(&s, "%s: %s\n", key, value)
		}
	}
	header("goos", b.goos)
	header("goarch", b.goarch)
	header("cpu", b.cpu)
	pkg := ""
	for i, r := range results {
		if r.pkg != pkg {
			if i > 0 {
				s.WriteString("PASS\n")
			}
			pkg = r.pkg
			fmt.Fprintf(&s, "pkg: %s\n", strings.Join(strings.Fields(pkg), " "))
		}
		fmt.Fprintf(&s, "Benchmark%s\t%d", toWord(strings.TrimPrefix(r.name, "Benchmark")), max(r.iterations, 1))
		for _, v := range r.values {
			fmt.Fprintf(&s, "\t%s %s", strconv.FormatFloat(v.value, 'g', -1, 64), v.unit)
		}
		s.WriteByte('\n')
	}
	s.WriteString("PASS\n")
	return []byte(s.String())
}

// toWord converts a name or unit to a single word.
func toWord(name string) string { return strings.Join(strings.Fields(name), "_") }
