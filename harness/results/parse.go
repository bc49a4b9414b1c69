package results

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"

	"github.com/phantomdb/phantomdb/harness/internal/benchtext"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// invalidUnit marks a result that the harness has found invalid.
const invalidUnit = "invalid"

// longestLine is the longest line that benchfmt reads.
const longestLine = 60 << 10

// A parser reads one file. Lines are numbered from 1 in the order of benchtext, which differs from the
// file if several sources are mixed in it.
type parser struct {
	set     *Set
	file    string
	lines   []benchtext.Line
	samples map[int]*Sample // by line
	parsed  map[int]bool    // lines that became a sample or a problem
	names   []*printedName  // of the samples, in their order
	fences  []int           // the first and last lines of Markdown code blocks

	compared bool // the file has output of benchcmp
}

// A printedName is the name on a sample's line, which can end in the number of processors.
type printedName struct {
	sample *Sample
	name   string
	run    int // counts the runs of packages in the file
}

// addProblem adds a problem. Line 0 means the whole file.
func (p *parser) addProblem(kind Kind, line int, format string, args ...any) {
	if line > 0 {
		line = p.lines[line-1].Number
	}
	p.set.addProblem(kind, p.file, line, format, args...)
}

// text returns a line.
func (p *parser) text(line int) string { return p.lines[line-1].Text }

// parseResults adds the file's result lines to the set as samples, its Unit lines as unit metadata, and malformed
// lines as problems.
func (p *parser) parseResults() {
	var text strings.Builder
	for i, line := range p.lines {
		if len(line.Text) > longestLine {
			if strings.HasPrefix(line.Text, "Benchmark") {
				p.parsed[i+1] = true
				p.addProblem(Syntax, i+1, "a line of %d bytes, %q: expected a result", len(line.Text), truncate(line.Text))
			}
			line.Text = ""
		}
		text.WriteString(line.Text)
		text.WriteByte('\n')
	}
	r := benchfmt.NewReader(strings.NewReader(text.String()), p.file)
	for r.Scan() {
		switch rec := r.Result().(type) {
		case *benchfmt.SyntaxError:
			p.reportMalformed(rec)
		case *benchfmt.Result:
			p.addSample(rec)
		}
	}
	if err := r.Err(); err != nil {
		p.addProblem(Syntax, 0, "%v: expected shorter lines", err)
	}
	if p.set.units == nil {
		p.set.units = benchfmt.UnitMetadataMap{}
	}
	for key, u := range r.Units() {
		if p.set.units[key] == nil {
			p.set.units[key] = u
		}
	}
}

// reportMalformed reports a line that looks like a result but is not valid.
func (p *parser) reportMalformed(e *benchfmt.SyntaxError) {
	p.parsed[e.Line] = true
	switch {
	case strings.HasPrefix(p.text(e.Line), "Unit"):
		p.addProblem(Syntax, e.Line, "%s: expected a line such as \"Unit req/s better=higher\", once for each unit", e.Msg)
	case p.lines[e.Line-1].Cut:
		p.reportTruncated(e.Line)
	case !p.failedInSample(e.Line):
		p.addProblem(Syntax, e.Line, "%s: expected a name, a number of iterations, and pairs of value and unit", e.Msg)
	}
}

// reportTruncated reports a result that is cut off by the end of the file.
func (p *parser) reportTruncated(line int) {
	p.parsed[line] = true
	p.addProblem(Truncated, line, "the text ends in the middle of a line: the result of %s is left out", strings.TrimPrefix(textAfter(p.text(line), ""), "Benchmark"))
}

// benchcmpDelta matches the last column of benchcmp. It prints an old and a new value after a name, which
// could be taken for a count and a value.
var benchcmpDelta = regexp.MustCompile(`^[+-][0-9.]+%$`)

// addSample adds a result line as a sample. It records a problem instead for the output of benchcmp or a truncated
// line, and drops values that are not finite.
func (p *parser) addSample(r *benchfmt.Result) {
	_, line := r.Pos()
	if benchcmpDelta.MatchString(r.Values[0].Unit) {
		if p.parsed[line] = true; !p.compared {
			p.compared = true
			p.addProblem(Syntax, line, "an old and a new figure, as benchcmp prints them: expected results")
		}
		return
	}
	s := &Sample{
		Package: r.GetConfig("pkg"), Iterations: r.Iters, Mode: r.GetConfig("phantom-mode"),
		Machine: Machine{r.GetConfig("goos"), r.GetConfig("goarch"), r.GetConfig("cpu"), r.GetConfig("phantom-fs")},
		File:    p.file, Line: p.lines[line-1].Number,
	}
	for _, v := range r.Values {
		value := Value{v.Unit, v.Value}
		if v.OrigUnit != "" {
			value = Value{v.OrigUnit, v.OrigValue}
		}
		s.Values = append(s.Values, value)
	}
	if p.lines[line-1].Cut && p.isUnitPrefix(s.Values[len(s.Values)-1].Unit) {
		p.reportTruncated(line)
		return
	}
	p.parsed[line] = true
	name := r.Name.String()
	s.Values = slices.DeleteFunc(s.Values, func(v Value) bool {
		bad := math.IsNaN(v.Value) || math.IsInf(v.Value, 0)
		if bad {
			p.addProblem(Syntax, line, "%v %s of %s: expected a finite number", v.Value, v.Unit, name)
		}
		s.Invalid = s.Invalid || v.Unit == invalidUnit && v.Value != 0
		return bad
	})
	p.samples[line] = s
	p.names = append(p.names, &printedName{sample: s, name: name})
	p.set.Samples = append(p.set.Samples, s)
}

// isUnitPrefix reports whether an unknown unit at the end of the file is the beginning of a longer one, and so was
// probably cut off.
func (p *parser) isUnitPrefix(unit string) bool {
	longer := func(u string) bool { return len(u) > len(unit) && strings.HasPrefix(u, unit) }
	if measure.Known(unit) {
		return false
	}
	for _, s := range p.set.Samples {
		if slices.ContainsFunc(s.Values, func(v Value) bool { return v.Unit == unit }) {
			return false
		}
		if slices.ContainsFunc(s.Values, func(v Value) bool { return longer(v.Unit) }) {
			return true
		}
	}
	return slices.ContainsFunc(measure.Units(), func(u measure.Unit) bool { return longer(u.Name) }) ||
		slices.ContainsFunc([]string{"ns/op", "MB/s", "B/op", "allocs/op"}, longer)
}

// checkUnits records problems for results of other benchmarks than this harness's, and for units of the harness's
// results whose better direction is not declared.
func (p *parser) checkUnits() {
	foreign, reported := false, map[string]bool{}
	for _, n := range p.names {
		s := n.sample
		if s.Mode == "" {
			if !foreign {
				p.set.addProblem(Foreign, p.file, s.Line, "a result without a phantom-mode line above it: expected the output of benchmarks whose package calls harness.Main")
			}
			foreign = true
			continue
		}
		for _, v := range s.Values {
			if !reported[v.Unit] && !measure.Known(v.Unit) && !p.set.Declares(v.Unit) {
				reported[v.Unit] = true
				p.set.addProblem(UnknownUnit, p.file, s.Line, "unit %q of %s: expected one that the harness knows, or a line such as \"Unit %s better=lower\"", v.Unit, s.Name, v.Unit)
			}
		}
	}
}
