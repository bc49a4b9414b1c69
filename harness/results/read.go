package results

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/perf/benchfmt"

	"github.com/phantomdb/phantomdb/harness/internal/benchtext"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// MaxFileBytes bounds one file. At half a kilobyte a line, that is more than a hundred thousand lines.
const MaxFileBytes = 64 << 20

// IncompleteMark begins the line that phantom adds to its text when a run ends before its last
// case.
const IncompleteMark = "# phantom: incomplete: "

// A Set has the results of some files.
type Set struct {
	Samples  []*Sample
	Skips    []Skip
	Problems []Problem

	units benchfmt.UnitMetadataMap // the files' declarations of units
}

// ReadFiles reads benchmark text from files. It always returns a Set. Errors are among its problems.
func ReadFiles(paths ...string) *Set {
	s := &Set{}
	for _, path := range paths {
		s.readFile(path)
	}
	s.checkMachines()
	return s
}

// Read reads benchmark text from r. Problems refer to it by name.
func Read(name string, r io.Reader) *Set {
	s := &Set{}
	s.read(name, r)
	s.checkMachines()
	return s
}

// ToPlainText converts a file for benchstat: it keeps the lines that go test printed, and removes what logs,
// mails and go test -json have added. It returns other files unchanged.
func ToPlainText(file []byte) []byte {
	lines, err := benchtext.Parse(file)
	if err != nil {
		return file
	}
	var text bytes.Buffer
	same, at := true, 0
	for _, line := range lines {
		text.WriteString(line.Text)
		text.WriteByte('\n')
	}
	for row := range bytes.Lines(file) {
		if row = bytes.TrimRight(row, " \t\r\n"); len(row) > 0 {
			same = same && at < len(lines) && string(row) == lines[at].Text
			at++
		}
	}
	if same && at == len(lines) {
		return file
	}
	return text.Bytes()
}

// Better returns the better direction of a unit: 1 if higher is better, -1 if lower is, and 0 if that is unknown. A
// declaration in the files decides, otherwise measure.Better, which guesses for units that it does not know.
func (s *Set) Better(unit string) int {
	if s.units.Get(unit, "better") != nil {
		return s.units.GetBetter(unit)
	}
	return measure.Better(unit)
}

// Declares reports whether the files declare the better direction of a unit.
func (s *Set) Declares(unit string) bool { return s.units.Get(unit, "better") != nil }

// Exact reports whether a unit is declared to have no noise, by the files or by the harness.
func (s *Set) Exact(unit string) bool {
	if m := s.units.Get(unit, "assume"); m != nil {
		return m.Value == "exact"
	}
	return measure.Exact(unit)
}

// OfFile returns the results of one file, with the declarations of all.
func (s *Set) OfFile(name string) *Set {
	part := &Set{units: s.units}
	for _, x := range s.Samples {
		if x.File == name {
			part.Samples = append(part.Samples, x)
		}
	}
	for _, x := range s.Skips {
		if x.File == name {
			part.Skips = append(part.Skips, x)
		}
	}
	for _, p := range s.Problems {
		if p.File == name && p.Kind != Mixed {
			part.Problems = append(part.Problems, p)
		}
	}
	part.checkMachines()
	return part
}

func (s *Set) addProblem(kind Kind, file string, line int, format string, args ...any) {
	s.Problems = append(s.Problems, Problem{kind, file, line, fmt.Sprintf(format, args...)})
}

// readFile adds the results of a file to the set, or a problem if the file cannot be opened.
func (s *Set) readFile(path string) {
	f, err := os.Open(path)
	if err != nil {
		s.addProblem(Unreadable, path, 0, "%v: expected a file of benchmark text", errors.Unwrap(err))
		return
	}
	defer f.Close()
	s.read(path, f)
}

// read parses one file, and adds its samples, skips and problems to the set.
func (s *Set) read(name string, r io.Reader) {
	file, err := io.ReadAll(io.LimitReader(r, MaxFileBytes+1))
	switch {
	case err != nil:
		s.addProblem(Unreadable, name, 0, "%v: expected a file of benchmark text", err)
		return
	case len(file) > MaxFileBytes:
		s.addProblem(Unreadable, name, 0, "larger than %d MiB: expected benchmark text, of which a line is half a kilobyte", MaxFileBytes>>20)
		return
	}
	lines, err := benchtext.Parse(file)
	if err != nil {
		p := Problem{Kind: Unreadable, File: name, Text: err.Error()}
		if e := (*benchtext.Error)(nil); errors.As(err, &e) {
			p.Line, p.Text = e.Line, e.Text
		}
		s.Problems = append(s.Problems, p)
		return
	}
	p := &parser{set: s, file: name, lines: lines, samples: map[int]*Sample{}, parsed: map[int]bool{}}
	p.parseResults()
	p.parseMessages()
	p.resolveNames()
	p.checkRepeatedBenchmarks()
	p.checkUnits()
	if len(p.samples) == 0 {
		s.addProblem(Empty, name, 0, "no benchmark results: %s", p.whyEmpty(len(bytes.TrimSpace(file)) == 0))
	}
}

// checkMachines records a problem for each machine that differs from the first one.
func (s *Set) checkMachines() {
	seen := map[Machine]bool{}
	for _, sample := range s.Samples {
		if seen[sample.Machine] {
			continue
		}
		if seen[sample.Machine] = true; len(seen) > 1 {
			first := s.Samples[0]
			s.addProblem(Mixed, sample.File, sample.Line, "measured on %v, and %s:%d on %v: expected one machine",
				sample.Machine, first.File, first.Line, first.Machine)
		}
	}
}
