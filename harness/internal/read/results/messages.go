package results

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
)

// skipMark begins the harness's comment line on a case that was not measured.
const skipMark = "# skipped Benchmark"

// settingsMark begins the harness's comment line on the parameters of a process.
const settingsMark = "# phantom: mode"

// valuesWithoutName matches a result whose name is on an earlier line.
var valuesWithoutName = regexp.MustCompile(`^\s*\d+\s+[0-9.]+ ns/op`)

// A packageOutput is the output of one package in one run.
type packageOutput struct {
	pkg   string // from its header; "" without one, as before Go 1.9
	open  int    // line of its last result, 0 after the end of the run
	given []Key  // parameters of its process
	panic string
}

// parseMessage reads a line that is no result: a header, a remark or a failure. It records skipped cases and problems,
// and ends runs.
func (p *parser) parseMessage() {
	line, n, s := p.line.Text, p.line.Number, &p.output
	p.clues.observe(line)
	switch {
	case strings.HasPrefix(line, "pkg: "):
		p.checkEnd()
		p.rows.endRun()
		*s = packageOutput{pkg: textAfter(line, "pkg: "), given: s.given}
	case strings.HasPrefix(line, "```"):
		p.fences++
	case strings.HasPrefix(line, settingsMark):
		s.given = parseSettings(line)
	case line == "PASS", line == "FAIL":
		s.given, s.open = nil, 0
	case strings.HasPrefix(line, "ok  "), strings.HasPrefix(line, "ok\t"):
		p.endPackage() // with mixed streams, PASS can follow the results of another section
	case strings.HasPrefix(line, "FAIL\t"), strings.HasPrefix(line, "FAIL  "):
		p.reportFailure()
		p.endPackage()
	case strings.HasPrefix(line, "panic: "), strings.HasPrefix(line, "fatal error: "):
		s.panic = cmp.Or(s.panic, truncate(publish.Message(line)))
	case strings.HasPrefix(line, IncompleteMark):
		s.open = 0 // reported for the whole section
		p.addProblem(Interrupted, n, "the run is incomplete: %s", strings.TrimPrefix(line, IncompleteMark))
	case strings.Contains(line, skipMark):
		_, rest, _ := strings.Cut(line, skipMark)
		name, why, _ := strings.Cut(rest, ": ")
		p.table.set.Skips = append(p.table.set.Skips, Skip{Package: s.pkg, Name: name, Why: publish.Message(why), File: p.table.File, Line: n})
	case strings.HasPrefix(line, "--- FAIL: "):
		p.addProblem(Failed, n, "%s failed: expected it to pass", textAfter(line, "--- FAIL: "))
	case strings.HasPrefix(line, "Benchmark") && p.line.Cut:
		p.reportTruncated()
	case strings.HasPrefix(line, "Benchmark"):
		p.addBareName(p.cutIntoPieces())
	case valuesWithoutName.MatchString(line):
		p.insertProblem(len(p.table.Problems), p.cutIntoPieces())
	}
}

// cutIntoPieces returns the problem of a line that is only a part of a result.
func (p *parser) cutIntoPieces() Problem {
	return newProblem(Syntax, p.table.File, p.line.Number, "a result that is cut into pieces, %q: expected a whole line", truncate(p.line.Text))
}

// endPackage ends a run at its ok or FAIL line, which names the package of results without a header.
func (p *parser) endPackage() {
	if f := strings.Fields(p.line.Text); p.output.pkg == "" && len(f) > 1 {
		p.rows.setPackage(f[1])
	}
	p.rows.endRun()
	p.output = packageOutput{}
}

// reportFailure reports a package that failed, and how many results it has.
func (p *parser) reportFailure() {
	pkg := textAfter(strings.TrimLeft(strings.TrimPrefix(p.line.Text, "FAIL"), " \t"), "")
	switch line, cause := p.line.Number, p.output.panic; {
	case cause != "" && p.rows.results > 0:
		p.addProblem(Failed, line, "package %s failed after %s, which count: %s", pkg, countText(p.rows.results, "result"), cause)
	case cause != "":
		p.addProblem(Failed, line, "package %s failed without a result: %s", pkg, cause)
	default:
		p.addProblem(Failed, line, "package %s failed: expected it to pass", pkg)
	}
}

// countText formats a number of things.
func countText(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// checkEnd records a problem if a package's results lack the final line of package testing. The process was then
// killed: all lines are whole, but some are missing.
func (p *parser) checkEnd() {
	if s := p.output; s.open > 0 && s.pkg != "" {
		p.addProblem(Interrupted, s.open, "the results of %s end here: expected PASS or FAIL after them", s.pkg)
	}
}

// parseSettings returns the parameters that were set explicitly, as name!=value, in a line with settingsMark.
func parseSettings(line string) (given []Key) {
	for word := range strings.FieldsSeq(line) {
		if name, value, ok := strings.Cut(word, "!="); ok {
			given = append(given, Key{Name: name, Value: value})
		}
	}
	return given
}

// emptyClues collects the reasons that a file may have no results.
type emptyClues struct {
	started, tested bool // the file has a line; it has the last line of a package's tests
	reason          string
}

const wantOutput = "expected the output of go test -run='^$' -bench=."

// observe looks at the next line that is no result.
func (c *emptyClues) observe(text string) {
	switch {
	case c.reason != "":
	case strings.Contains(text, "vs base") || strings.Contains(text, "│") && strings.Contains(text, "/op"),
		strings.HasPrefix(text, "name") && (strings.Contains(text, "old time/op") || strings.Contains(text, " delta")):
		c.reason = "this is the output of benchstat: expected the files that it has read"
	case strings.HasPrefix(text, "benchmark") && strings.Contains(text, "old ns/op"):
		c.reason = "this is the output of benchcmp: expected the files that it has read"
	case !c.started && (text[0] == '{' || text[0] == '['):
		c.reason = "this is JSON, and not that of go test -json: " + wantOutput
	case strings.Contains(text, "[build failed]"), strings.Contains(text, "[setup failed]"):
		c.reason = "a package does not build: " + wantOutput
	case strings.HasPrefix(text, "ok  "), strings.HasPrefix(text, "ok\t"):
		c.tested = true
	}
	c.started = true
}

// why explains why the file has no results. blank says that it has only white space.
func (c *emptyClues) why(blank bool) string {
	switch {
	case blank:
		return "the file is empty: " + wantOutput
	case c.reason != "":
		return c.reason
	case c.tested:
		return "tests ran, and no benchmark: " + wantOutput
	}
	return wantOutput
}

// textAfter returns the text between a prefix and the next space or tab, shortened by truncate.
func textAfter(line, prefix string) string {
	rest := strings.TrimPrefix(line, prefix)
	if i := strings.IndexAny(rest, " \t"); i >= 0 {
		rest = rest[:i]
	}
	return truncate(rest)
}

// truncate shortens a line for a message.
func truncate(s string) string {
	const most = 80
	s = publish.WithoutCredentials(s)
	if len(s) > most {
		return s[:most] + "..."
	}
	return s
}
