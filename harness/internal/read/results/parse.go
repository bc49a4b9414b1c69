package results

import (
	"cmp"
	"io"
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"
	"unique"

	"golang.org/x/perf/benchfmt"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// invalidUnit marks a result that the harness has found invalid.
const invalidUnit = "invalid"

// longestLine is the longest line that benchfmt reads.
const longestLine = 60 << 10

// maxSyntaxProblems bounds the malformed lines of a file that are reported one by one.
const maxSyntaxProblems = 1000

// A parser reads one file line by line, in the order of benchtext, which differs from the file if several sources are
// mixed in it.
type parser struct {
	table *Table
	rows  *rowBuilder

	line     benchtext.Line // the current one
	parsed   bool           // it became a sample or a problem
	previous string

	output packageOutput
	bare   *bareName // the last one, until it is explained
	fences int       // the number of first and last lines of Markdown code blocks so far
	clues  emptyClues

	// Buffers of addSample.
	record record
	shape  shape

	malformed int       // the number of Syntax problems
	compared  bool      // the file has output of benchcmp
	machines  []*Sample // the machine and position of the first sample of each shape
}

// parse reads a file into an empty table. It returns an error if the file is not text or cannot be read.
func (t *Table) parse(file *boundedReader) error {
	p := &parser{table: t, rows: newRowBuilder(t)}
	var err error
	next, stop := iter.Pull(func(yield func(benchtext.Line) bool) { err = benchtext.Scan(file, yield) })
	defer stop()
	r := benchfmt.NewReader(&lineFeed{parser: p, next: next}, t.File)
	for r.Scan() {
		switch rec := r.Result().(type) {
		case *benchfmt.SyntaxError:
			p.reportMalformed(rec)
		case *benchfmt.Result:
			p.addSample(rec)
		}
	}
	if err = cmp.Or(err, r.Err()); err != nil {
		return err
	}
	t.set.units = r.Units()
	p.finish(!file.hasText)
	return nil
}

// A lineFeed gives benchfmt one line at a time. Benchfmt only reads when it has returned the records of all earlier
// lines, so the parser sees records and other lines in the order of the text.
type lineFeed struct {
	*parser
	next   func() (benchtext.Line, bool)
	unread strings.Reader
}

// formatLines are the beginnings of the lines that benchfmt gets. It would keep every log line of the form "key: value".
var formatLines = []string{"Benchmark", "Unit", "pkg:", "goos:", "goarch:", "cpu:", "phantom-mode:", "phantom-fs:"}

func (f *lineFeed) Read(b []byte) (int, error) {
	for f.unread.Len() == 0 {
		if !f.parsed && f.line.Text != "" {
			f.parseMessage()
		}
		f.previous, f.parsed = f.line.Text, false
		var more bool
		if f.line, more = f.next(); !more {
			return 0, io.EOF
		}
		text := f.line.Text
		f.followBareName(text)
		switch {
		case len(text) > longestLine && strings.HasPrefix(text, "Benchmark"):
			f.parsed = true
			f.addProblem(Syntax, f.line.Number, "a line of more than %d KiB, %q: expected a result", longestLine>>10, truncate(text))
		case len(text) <= longestLine && slices.ContainsFunc(formatLines, func(begin string) bool { return strings.HasPrefix(text, begin) }):
			f.unread.Reset(text + "\n")
		}
	}
	return f.unread.Read(b)
}

// finish ends the last run, and records the problems of the whole file. blank says that it has only white space.
func (p *parser) finish(blank bool) {
	t := p.table
	p.reportBareName()
	p.checkEnd()
	p.rows.endRun()
	if more := p.malformed - maxSyntaxProblems; more > 0 {
		t.Problems = append(t.Problems, newProblem(Syntax, t.File, 0, "%s: expected results", countText(more, "more malformed line")))
	}
	if p.rows.repeated != nil {
		t.Problems = append(t.Problems, *p.rows.repeated)
	}
	if t.samples == 0 {
		p.addProblem(Empty, 0, "no benchmark results: %s", p.clues.why(blank))
		return
	}
	machines := Set{Samples: p.machines}
	machines.checkMachines()
	t.Machine, t.Problems = p.machines[0].Machine, append(t.Problems, machines.Problems...)
}

// addProblem adds a problem. Line 0 means the whole file.
func (p *parser) addProblem(kind Kind, line int, format string, args ...any) {
	p.insertProblem(len(p.table.Problems), newProblem(kind, p.table.File, line, format, args...))
}

// insertProblem adds a problem at a position in the list, or only counts it if it is one malformed line too many.
func (p *parser) insertProblem(position int, problem Problem) {
	if problem.Kind == Syntax {
		if p.malformed++; p.malformed > maxSyntaxProblems {
			return
		}
	}
	p.table.Problems = slices.Insert(p.table.Problems, position, problem)
}

// reportMalformed reports a line that looks like a result but is not valid.
func (p *parser) reportMalformed(e *benchfmt.SyntaxError) {
	p.parsed = true
	switch {
	case strings.HasPrefix(p.line.Text, "Unit"):
		p.addProblem(Syntax, p.line.Number, "%s: expected a line such as \"Unit req/s better=higher\", once for each unit", e.Msg)
	case p.line.Cut:
		p.reportTruncated()
	default:
		p.addBareName(newProblem(Syntax, p.table.File, p.line.Number, "%s: expected a name, a number of iterations, and pairs of value and unit", e.Msg))
	}
}

// reportTruncated reports a result that is cut off by the end of the file.
func (p *parser) reportTruncated() {
	p.output.open = 0 // the run needs no second problem for its missing end
	p.addProblem(Truncated, p.line.Number, "the input ends in the middle of a line: the result of %s is left out", strings.TrimPrefix(textAfter(p.line.Text, ""), "Benchmark"))
}

// benchcmpDelta matches the last column of benchcmp. It prints an old and a new value after a name, which
// could be taken for a count and a value.
var benchcmpDelta = regexp.MustCompile(`^[+-][0-9.]+%$`)

// addSample adds a result line as a sample. It records a problem instead for the output of benchcmp or a truncated
// line, and drops values that are not finite.
func (p *parser) addSample(r *benchfmt.Result) {
	p.parsed = true
	line := p.line.Number
	if benchcmpDelta.MatchString(r.Values[0].Unit) {
		if !p.compared {
			p.compared = true
			p.addProblem(Syntax, line, "an old and a new value, as benchcmp prints them: expected results")
		}
		return
	}
	if p.line.Cut && p.isUnitPrefix(asPrinted(r.Values[len(r.Values)-1]).Unit) {
		p.reportTruncated()
		return
	}
	config := func(key string) string { return unique.Make(r.GetConfig(key)).Value() }
	name := printedName{pkg: config("pkg"), name: r.Name.String(), mode: config("phantom-mode")}
	rec, s := &p.record, &p.shape
	*rec = record{line: line, iterations: r.Iters, values: rec.values[:0]}
	*s = shape{units: s.units[:0], given: p.output.given, machine: Machine{r.GetConfig("goos"), r.GetConfig("goarch"), r.GetConfig("cpu"), r.GetConfig("phantom-fs")}}
	for _, raw := range r.Values {
		v := asPrinted(raw)
		s.invalid = s.invalid || v.Unit == invalidUnit && v.Value != 0
		if math.IsNaN(v.Value) || math.IsInf(v.Value, 0) {
			p.addProblem(Syntax, line, "%v %s of %s: expected a finite number", v.Value, v.Unit, name.name)
			continue
		}
		s.units, rec.values = append(s.units, v.Unit), append(rec.values, v.Value)
	}
	known := len(p.table.shapes)
	if rec.shape = p.table.shapeOf(s); rec.shape == known {
		p.machines = append(p.machines, &Sample{Machine: s.machine, File: p.table.File, Line: line})
	}
	p.output.open = line
	p.rows.add(name, place{p.fences, p.line.Source}, rec)
}

// asPrinted returns a value in the unit that the benchmark printed.
func asPrinted(v benchfmt.Value) Value {
	if v.OrigUnit != "" {
		return Value{v.OrigUnit, v.OrigValue}
	}
	return Value{v.Unit, v.Value}
}

// isUnitPrefix reports whether an unknown unit at the end of the file is the beginning of a longer one, and so was
// probably cut off.
func (p *parser) isUnitPrefix(unit string) bool {
	longer := func(u string) bool { return len(u) > len(unit) && strings.HasPrefix(u, unit) }
	if measure.Known(unit) {
		return false
	}
	for _, s := range p.table.shapes {
		if slices.Contains(s.units, unit) {
			return false
		}
		if slices.ContainsFunc(s.units, longer) {
			return true
		}
	}
	return slices.ContainsFunc(measure.Units(), func(u measure.Unit) bool { return longer(u.Name) }) ||
		slices.ContainsFunc([]string{"ns/op", "MB/s", "B/op", "allocs/op"}, longer)
}
