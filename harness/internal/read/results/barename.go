package results

import (
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// A bareName is a line that begins with "Benchmark" and is no result. The lines after it tell why:
//
//   - go test -v prints a name before the benchmark runs. A result of the benchmark or of one of its cases follows, or a
//     message that it was skipped or has failed.
//   - If the process died in a sample, the package fails before another result. The other results are valid.
//   - Otherwise the line is malformed.
type bareName struct {
	line      benchtext.Line
	malformed Problem // to report in the last case
	position  int     // of that in the list of problems
	// mayBeName and mayHaveDied say that the first two cases are still possible.
	mayBeName, mayHaveDied bool
	died                   bool
}

// addBareName handles a line that begins with "Benchmark" and is no result.
func (p *parser) addBareName(malformed Problem) {
	text := p.line.Text
	oneWord := !strings.ContainsAny(text, " \t")
	if _, rest, ok := strings.Cut(text, "--- FAIL: "); ok {
		// Package testing prints the name before the second and later samples, so their failure is on the same line.
		p.addProblem(Failed, p.line.Number, "%s failed: expected it to pass", textAfter(rest, ""))
	} else if !oneWord || !strings.HasPrefix(p.previous, "=== RUN") {
		p.bare = &bareName{line: p.line, malformed: malformed, position: len(p.table.Problems), mayBeName: oneWord, mayHaveDied: true}
	}
}

// followBareName looks for the explanation of the last bare name in a later line.
func (p *parser) followBareName(next string) {
	b := p.bare
	if b == nil {
		return
	}
	named := strings.HasPrefix(next, "Benchmark")
	if b.mayBeName && isAbout(b.line.Text, next) {
		p.bare = nil
		return
	}
	switch {
	case !b.mayHaveDied:
	case strings.HasPrefix(next, "FAIL\t"), strings.HasPrefix(next, "FAIL  "):
		b.mayHaveDied, b.died = false, true
	case strings.HasPrefix(next, "ok "), strings.HasPrefix(next, "PASS"), strings.HasPrefix(next, "pkg: "):
		b.mayHaveDied = false
	}
	if named {
		p.reportBareName()
	}
}

// isAbout reports whether a line has a result of a benchmark or of one of its cases, or says that it was skipped or
// has failed.
func isAbout(name, line string) bool {
	if verdict, rest, _ := strings.Cut(line, ": "); verdict == "--- SKIP" || verdict == "--- FAIL" {
		return textAfter(rest, "") == truncate(name)
	}
	rest, ok := strings.CutPrefix(line, name)
	return ok && strings.IndexAny(rest, "-/ \t") == 0
}

// reportBareName records the problem of the last bare name, if there is one.
func (p *parser) reportBareName() {
	b := p.bare
	if b == nil {
		return
	}
	p.bare = nil
	problem := b.malformed
	if b.died {
		problem = newProblem(Failed, p.table.File, b.line.Number, "%s ended without a result, and its process with it: expected it to pass", textAfter(b.line.Text, ""))
	}
	p.insertProblem(b.position, problem)
}
