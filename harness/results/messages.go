package results

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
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
	first int    // index of its first name
	given []Key  // parameters of its process
	panic string
}

// parseMessages reads the lines that benchfmt ignores: headers, remarks and failures. It records skipped cases and
// problems, assigns each result to its run, and sets its explicit parameters and a missing package.
func (p *parser) parseMessages() {
	var s packageOutput
	run, name := 0, 0
	end := func() {
		for _, n := range p.names[s.first:name] {
			n.run = run
		}
		run, s.first = run+1, name
	}
	for n := 1; n <= len(p.lines); n++ {
		line := p.text(n)
		switch {
		case p.samples[n] != nil:
			p.samples[n].Given, s.open = s.given, n
			name++
		case p.parsed[n] && p.lines[n-1].Cut:
			s.open = 0 // reported already
		case p.parsed[n]:
		case strings.HasPrefix(line, "pkg: "):
			p.checkEnd(&s)
			end()
			s = packageOutput{pkg: textAfter(line, "pkg: "), given: s.given, first: s.first}
		case strings.HasPrefix(line, "```"):
			p.fences = append(p.fences, n)
		case strings.HasPrefix(line, settingsMark):
			s.given = parseSettings(line)
		case line == "PASS", line == "FAIL":
			s.given, s.open = nil, 0
		case strings.HasPrefix(line, "ok  "), strings.HasPrefix(line, "ok\t"):
			p.setPackage(&s, line, name)
			end()
			s = packageOutput{first: s.first} // with mixed streams, PASS can follow the results of another section
		case strings.HasPrefix(line, "FAIL\t"), strings.HasPrefix(line, "FAIL  "):
			p.setPackage(&s, line, name)
			p.reportFailure(&s, n, name-s.first)
			end()
			s = packageOutput{first: s.first}
		case strings.HasPrefix(line, "panic: "), strings.HasPrefix(line, "fatal error: "):
			if s.panic == "" {
				s.panic = truncate(line)
			}
		case strings.HasPrefix(line, IncompleteMark):
			s.open = 0 // reported for the whole section
			p.addProblem(Interrupted, n, "the run is incomplete: %s", strings.TrimPrefix(line, IncompleteMark))
		case strings.Contains(line, skipMark):
			p.addSkip(s.pkg, n)
		case strings.HasPrefix(line, "--- FAIL: "):
			p.addProblem(Failed, n, "%s failed: expected it to pass", textAfter(line, "--- FAIL: "))
		case strings.HasPrefix(line, "Benchmark") && p.lines[n-1].Cut:
			p.reportTruncated(n)
			s.open = 0
		case strings.HasPrefix(line, "Benchmark") && (p.isBenchmarkName(n) || p.failedInSample(n)):
		case strings.HasPrefix(line, "Benchmark"), valuesWithoutName.MatchString(line):
			p.addProblem(Syntax, n, "a result that is cut into pieces, %q: expected a whole line", truncate(line))
		}
	}
	p.checkEnd(&s)
	end()
}

// addSkip records the skipped case that line n names.
func (p *parser) addSkip(pkg string, n int) {
	_, rest, _ := strings.Cut(p.text(n), skipMark)
	name, why, _ := strings.Cut(rest, ": ")
	p.set.Skips = append(p.set.Skips, Skip{Package: pkg, Name: name, Why: why, File: p.file, Line: p.lines[n-1].Number})
}

// setPackage sets the package of results without a header, from last, the ok or FAIL line of their run. name is the
// index in p.names after the run's last result.
func (p *parser) setPackage(s *packageOutput, last string, name int) {
	if f := strings.Fields(last); s.pkg == "" && len(f) > 1 {
		for _, n := range p.names[s.first:name] {
			n.sample.Package = f[1]
		}
	}
}

// reportFailure reports a package that failed, and how many results it has.
func (p *parser) reportFailure(s *packageOutput, line, results int) {
	pkg := textAfter(strings.TrimLeft(strings.TrimPrefix(p.text(line), "FAIL"), " \t"), "")
	switch {
	case s.panic != "" && results > 0:
		p.addProblem(Failed, line, "package %s failed after %s, which count: %s", pkg, countText(results, "result"), s.panic)
	case s.panic != "":
		p.addProblem(Failed, line, "package %s failed without a result: %s", pkg, s.panic)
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
func (p *parser) checkEnd(s *packageOutput) {
	if s.open > 0 && s.pkg != "" {
		p.addProblem(Interrupted, s.open, "the results of %s end here: expected PASS or FAIL after them", s.pkg)
	}
}

// isBenchmarkName reports whether a line is a name that go test -v prints before the benchmark runs. After it
// follows a result of the benchmark or of one of its cases, or a message that it was skipped or has failed.
func (p *parser) isBenchmarkName(n int) bool {
	name := strings.TrimSpace(p.text(n))
	if strings.ContainsAny(name, " \t") {
		return false
	}
	if n > 1 && strings.HasPrefix(p.text(n-1), "=== RUN") {
		return true
	}
	for next := n + 1; next <= len(p.lines); next++ {
		if verdict, rest, _ := strings.Cut(p.text(next), ": "); (verdict == "--- SKIP" || verdict == "--- FAIL") && textAfter(rest, "") == name {
			return true
		}
		if p.samples[next] != nil || strings.HasPrefix(p.text(next), "Benchmark") {
			return strings.HasPrefix(p.text(next), name) && strings.ContainsAny(p.text(next)[len(name):min(len(name)+1, len(p.text(next)))], "-/ \t")
		}
	}
	return false
}

// failedInSample reports whether line n has a name without a result because the benchmark failed in that sample, and
// records that as a problem. Package testing prints the name before the second and later samples, so the failure
// message follows on the same line. If the process died, the package fails before another result. In both cases the
// other results are valid.
func (p *parser) failedInSample(n int) bool {
	row := p.text(n)
	name := strings.TrimPrefix(textAfter(row, ""), "Benchmark")
	if _, rest, ok := strings.Cut(row, "--- FAIL: "); ok {
		p.addProblem(Failed, n, "%s failed: expected it to pass", textAfter(rest, ""))
		return true
	}
	for i := n; i < len(p.lines); i++ {
		switch next := p.lines[i].Text; {
		case strings.HasPrefix(next, "FAIL\t"), strings.HasPrefix(next, "FAIL  "):
			p.addProblem(Failed, n, "Benchmark%s ended without a result, and its process with it: expected it to pass", name)
			return true
		case strings.HasPrefix(next, "Benchmark"), strings.HasPrefix(next, "ok "), strings.HasPrefix(next, "PASS"), strings.HasPrefix(next, "pkg: "):
			return false
		}
	}
	return false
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

// whyEmpty explains why a file has no results. blank says that it has only white space.
func (p *parser) whyEmpty(blank bool) string {
	const want = "expected the output of go test -run='^$' -bench=."
	if blank {
		return "the file is empty: " + want
	}
	tested := false
	for i, line := range p.lines {
		switch text := line.Text; {
		case strings.Contains(text, "vs base") || strings.Contains(text, "│") && strings.Contains(text, "/op"),
			strings.HasPrefix(text, "name") && (strings.Contains(text, "old time/op") || strings.Contains(text, " delta")):
			return "this is the output of benchstat: expected the files that it has read"
		case strings.HasPrefix(text, "benchmark") && strings.Contains(text, "old ns/op"):
			return "this is the output of benchcmp: expected the files that it has read"
		case i == 0 && (text[0] == '{' || text[0] == '['):
			return "this is JSON, and not that of go test -json: " + want
		case strings.Contains(text, "[build failed]"), strings.Contains(text, "[setup failed]"):
			return "a package does not build: " + want
		case strings.HasPrefix(text, "ok  "), strings.HasPrefix(text, "ok\t"):
			tested = true
		}
	}
	if tested {
		return "tests ran, and no benchmark: " + want
	}
	return want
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
	if len(s) > most {
		return s[:most] + "..."
	}
	return s
}

// checkRepeatedBenchmarks records a problem if a benchmark occurs in two Markdown blocks, or in two sources of a log.
// These usually are the results before and after a change, which must not be combined.
func (p *parser) checkRepeatedBenchmarks() {
	type id struct {
		pkg, name string
		procs     int
	}
	type place struct {
		block  int
		source string
	}
	first := map[id]place{}
	at, next := place{}, 0
	for n := 1; n <= len(p.lines); n++ {
		if next < len(p.fences) && n == p.fences[next] {
			at.block, next = at.block+1, next+1
		}
		s := p.samples[n]
		if s == nil {
			continue
		}
		at.source = p.lines[n-1].Source
		k := id{s.Package, s.Name, s.Procs}
		was, twice := first[k]
		switch {
		case !twice:
			first[k] = at
		case was.source != at.source:
			p.addProblem(Ambiguous, n, "%s comes from %q and from %q, as before and after a change: expected a file for each version", s.Name, cmp.Or(was.source, "the text itself"), cmp.Or(at.source, "the text itself"))
			return
		case was.block != at.block:
			p.addProblem(Ambiguous, n, "%s occurs in two blocks of the text, as before and after a change: expected a file for each version", s.Name)
			return
		}
	}
}
