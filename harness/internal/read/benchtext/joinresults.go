package benchtext

import (
	"regexp"
	"slices"
	"strings"
)

// Package testing prints the name of a benchmark, runs it, and prints the values after the name. So output of the
// benchmark itself is between them.
var (
	valuesForm = regexp.MustCompile(`^\s*\d+\s+[0-9.eE+-]+ [^\s\d]\S*(?:\s+[0-9.eE+-]+ [^\s\d]\S*)*\s*$`)
	// After a log message without a newline, only the tab of package testing shows where the values begin.
	valuesAfterLogForm = regexp.MustCompile(`\s(\d+\t *[0-9.]+ ns/op(?:\t.*)?)$`)
	// The same for a name after such a message.
	nameAfterLogForm = regexp.MustCompile(`Benchmark[^a-z\s]\S* *\t *\d+\t *[0-9.]+ ns/op(?:\t.*)?$`)
	continuationForm = regexp.MustCompile(`^\s*[0-9.]+ [^\s\d]\S*/\S+(?:\s+[0-9.]+ [^\s\d]\S*)*\s*$`)
)

// lastLines are the beginnings of lines after which there are no values for an earlier name.
var lastLines = []string{"PASS", "FAIL", "ok ", "ok\t", "pkg: ", "goos: ", "--- FAIL", "--- SKIP", "exit status", "panic: "}

// maxResultBytes bounds the length of a result that is joined from several lines.
const maxResultBytes = 4 << 10

// maxHeldLines and maxHeldBytes bound the log output that waits behind a name. More is passed on before the name.
const maxHeldLines, maxHeldBytes = 10_000, 1 << 20

// A joiner puts each benchmark result on one line, if log output has separated its name from its values or a mail has
// wrapped it.
type joiner struct {
	each    func(Line) bool
	stopped bool // each has returned false
	// held begins with a name that waits for its values, or is a result that the next line may continue.
	held      []Line
	heldBytes int
	isResult  bool
}

// add takes the next line of a stream. It reports whether more are wanted.
func (j *joiner) add(line Line) bool {
	if !strings.HasPrefix(line.Text, "Benchmark") && strings.Contains(line.Text, "Benchmark") {
		if at := nameAfterLogForm.FindStringIndex(line.Text); at != nil {
			line.Text = line.Text[at[0]:]
		}
	}
	switch {
	case strings.HasPrefix(line.Text, "Benchmark"):
		j.flush()
		j.addNamed(line)
	case len(j.held) == 0:
		j.emit(line)
	case !j.isResult:
		j.addAfterName(line)
	case len(j.held[0].Text) < maxResultBytes && continuationForm.MatchString(line.Text):
		j.held[0].Text += "\t" + strings.TrimSpace(line.Text)
		j.held[0].Cut = line.Cut
	default:
		j.flush()
		j.emit(line)
	}
	return !j.stopped
}

// addNamed adds a line that begins with the name of a benchmark.
func (j *joiner) addNamed(line Line) {
	if j.isResult = isResult(line.Text); !j.isResult {
		if m := valuesAfterLogForm.FindStringSubmatch(line.Text); m != nil {
			line.Text, j.isResult = firstWord(line.Text)+"\t"+m[1], true
		}
	}
	if j.held = append(j.held, line); !j.isResult && strings.Contains(line.Text, "--- FAIL") {
		j.flush()
	}
}

// addAfterName adds a line that follows a name without values.
func (j *joiner) addAfterName(line Line) {
	if values := valuesIn(line.Text); values != "" {
		j.held[0].Text, j.held[0].Cut = firstWord(j.held[0].Text)+"\t"+values, line.Cut
		j.flush()
		return
	}
	j.held, j.heldBytes = append(j.held, line), j.heldBytes+len(line.Text)
	if slices.ContainsFunc(lastLines, func(end string) bool { return strings.HasPrefix(line.Text, end) }) {
		j.flush()
	} else if len(j.held) > maxHeldLines || j.heldBytes > maxHeldBytes {
		j.emit(j.held[1:]...)
		j.held, j.heldBytes = j.held[:1], 0
	}
}

// flush passes on the held lines. It reports whether more are wanted.
func (j *joiner) flush() bool {
	j.emit(j.held...)
	j.held, j.heldBytes = j.held[:0], 0
	return !j.stopped
}

func (j *joiner) emit(lines ...Line) {
	for _, line := range lines {
		j.stopped = j.stopped || !j.each(line)
	}
}

// valuesIn returns the values of a line that has only values, possibly after a log message. It returns "" for
// other lines.
func valuesIn(line string) string {
	if !strings.Contains(line, "/") { // ns/op, if nothing else
		return ""
	}
	if valuesForm.MatchString(line) {
		return strings.TrimSpace(line)
	}
	if m := valuesAfterLogForm.FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}

// firstWord returns the first word of a line.
func firstWord(line string) string { return strings.Fields(line)[0] }
