package results

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

// A Skip is a case that was not measured.
type Skip struct {
	Package string // import path; "" if it is unknown
	Name    string // without "Benchmark"
	Why     string
	File    string
	Line    int // 0: it comes from a record, not from a text
}

// Of reports whether the case is that of a package and a name. A Skip without a package matches all
// packages.
func (s Skip) Of(pkg, name string) bool {
	return s.Name == name && (s.Package == pkg || s.Package == "")
}

// String returns the position and the reason.
func (s Skip) String() string {
	if s.Line == 0 {
		return fmt.Sprintf("skipped (%s): %s", s.File, s.Why)
	}
	return fmt.Sprintf("skipped (%s:%d): %s", s.File, s.Line, s.Why)
}

// AddMissing adds a Skip for each record of a sample that was not measured, with from as its file. The harness writes
// both a comment line and a record for a skipped case, and the text may have the line or not. So it leaves out as many
// records of a case as there are lines.
func (s *Set) AddMissing(list []artifact.Missing, from string) {
	matched := make([]bool, len(s.Skips))
	for _, m := range list {
		name := strings.TrimPrefix(m.Name, "Benchmark")
		known := false
		for i := range matched {
			if !matched[i] && s.Skips[i].Of(m.Package, name) {
				matched[i], known = true, true
				break
			}
		}
		if !known {
			s.Skips = append(s.Skips, Skip{Package: m.Package, Name: name, Why: m.Why, File: from})
		}
	}
}
