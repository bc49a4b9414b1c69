package results

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"

	"golang.org/x/perf/benchfmt"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// MaxFileBytes bounds one file of Read and ReadFiles. At half a kilobyte a line, that is more than a hundred thousand
// lines.
const MaxFileBytes = 64 << 20

const (
	// maxTableBytes bounds the file of a table, so that an endless pipe does not fill the disk.
	maxTableBytes = 4 << 30
	// maxSetSamples bounds the samples that a set takes from one table, to less than a gigabyte of memory.
	maxSetSamples = 2 << 20
)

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
	tables := make([]*Table, len(paths))
	for i, path := range paths {
		tables[i] = readFile(path, MaxFileBytes)
	}
	return SetOf(tables...)
}

// Read reads benchmark text from r. Problems refer to it by name.
func Read(name string, r io.Reader) *Set { return SetOf(read(name, r, MaxFileBytes)) }

// ReadTable reads a file of up to 4 GiB. It always returns a Table. Errors are among its problems.
func ReadTable(path string) *Table { return readFile(path, maxTableBytes) }

// SetOf returns the samples of tables, as ReadFiles returns those of their files.
func SetOf(tables ...*Table) *Set {
	s := &Set{units: benchfmt.UnitMetadataMap{}}
	for _, t := range tables {
		if t.samples > maxSetSamples {
			s.addProblem(Unreadable, t.File, 0, "%d results: expected at most %d, except in a comparison of two files", t.samples, maxSetSamples)
			continue
		}
		for key, u := range t.set.units {
			s.units[key] = cmp.Or(s.units[key], u)
		}
		for _, p := range t.Problems {
			if p.Kind != Mixed { // checked for all files below
				s.Problems = append(s.Problems, p)
			}
		}
		samples := t.unpack()
		s.Samples, s.Skips = append(s.Samples, samples...), append(s.Skips, t.set.Skips...)
		s.checkUnits(samples)
	}
	s.checkMachines()
	return s
}

// ToPlainText converts a file for benchstat: it keeps the lines that go test printed, and removes what logs,
// mails and go test -json have added. It returns other files unchanged.
func ToPlainText(file []byte) []byte {
	var text bytes.Buffer
	err := benchtext.Scan(bytes.NewReader(file), func(line benchtext.Line) bool {
		text.WriteString(line.Text)
		text.WriteByte('\n')
		return true
	})
	if err != nil {
		return file
	}
	rest := text.Bytes()
	for row := range bytes.Lines(file) {
		if row = bytes.TrimRight(row, " \t\r\n"); len(row) > 0 {
			var line []byte
			if line, rest, _ = bytes.Cut(rest, []byte("\n")); !bytes.Equal(line, row) {
				return text.Bytes()
			}
		}
	}
	if len(rest) > 0 {
		return text.Bytes()
	}
	return file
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
	s.Problems = append(s.Problems, newProblem(kind, file, line, format, args...))
}

// readFile reads a file of at most limit bytes.
func readFile(path string, limit int64) *Table {
	f, err := os.Open(path)
	if err != nil {
		return unreadable(path, 0, "%v: expected a file of benchmark text", errors.Unwrap(err))
	}
	defer f.Close()
	return read(path, f, limit)
}

// read parses a text of at most limit bytes.
func read(name string, r io.Reader, limit int64) *Table {
	t := &Table{File: name}
	var notText *benchtext.Error
	switch err := t.parse(&boundedReader{from: r, left: limit}); {
	case errors.Is(err, errTooLarge):
		return unreadable(name, 0, "larger than %d MiB: expected benchmark text, of which a line is half a kilobyte", limit>>20)
	case errors.As(err, &notText):
		return unreadable(name, notText.Line, "%s", notText.Text)
	case err != nil:
		return unreadable(name, 0, "%v: expected a file of benchmark text", err)
	}
	return t
}

// unreadable returns the table of a file that cannot be read.
func unreadable(file string, line int, format string, args ...any) *Table {
	return &Table{File: file, Problems: []Problem{newProblem(Unreadable, file, line, format, args...)}}
}

var errTooLarge = errors.New("the file is too large")

// A boundedReader fails with errTooLarge after a number of bytes.
type boundedReader struct {
	from    io.Reader
	left    int64
	hasText bool // it has read more than white space
}

func (r *boundedReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.hasText = r.hasText || len(bytes.TrimSpace(p[:n])) > 0
	if r.left -= int64(n); r.left < 0 {
		return 0, errTooLarge
	}
	return n, err
}

// checkUnits records problems for results of other benchmarks than this harness's, and for units of the harness's
// results whose better direction is not declared.
func (s *Set) checkUnits(samples []*Sample) {
	foreign, reported := false, map[string]bool{}
	for _, x := range samples {
		if x.Mode == "" {
			if !foreign {
				s.addProblem(Foreign, x.File, x.Line, "a result without a phantom-mode line above it: expected the output of benchmarks whose package calls harness.Main")
			}
			foreign = true
			continue
		}
		for _, v := range x.Values {
			if !reported[v.Unit] && !measure.Known(v.Unit) && !s.Declares(v.Unit) {
				reported[v.Unit] = true
				s.addProblem(UnknownUnit, x.File, x.Line, "unit %q of %s: expected one that the harness knows, or a line such as \"Unit %s better=lower\"", v.Unit, x.Name, v.Unit)
			}
		}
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
