package benchtext

import (
	"regexp"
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

// joinResults puts each benchmark result on one line, if log output has separated its name from its values or a mail
// has wrapped it. It overwrites lines.
func joinResults(lines []Line) []Line {
	name := -1   // the line of the last name without figures
	result := -1 // the last line, if it is a result
	kept := lines[:0]
	for _, line := range lines {
		named := strings.HasPrefix(line.Text, "Benchmark")
		if !named && strings.Contains(line.Text, "Benchmark") {
			if at := nameAfterLogForm.FindStringIndex(line.Text); at != nil {
				line.Text, named = line.Text[at[0]:], true
			}
		}
		figures := ""
		if name >= 0 && !named {
			figures = valuesIn(line.Text)
		}
		switch {
		case named:
			name, result = -1, -1
			whole := isResult(line.Text)
			if !whole {
				if m := valuesAfterLogForm.FindStringSubmatch(line.Text); m != nil {
					line.Text, whole = firstWord(line.Text)+"\t"+m[1], true
				}
			}
			if whole {
				result = len(kept)
			} else if !strings.Contains(line.Text, "--- FAIL") {
				name = len(kept)
			}
		case figures != "":
			kept[name].Text = firstWord(kept[name].Text) + "\t" + figures
			kept[name].Cut = line.Cut
			name, result = -1, -1
			continue
		case result >= 0 && len(kept[result].Text) < maxResultBytes && continuationForm.MatchString(line.Text):
			kept[result].Text += "\t" + strings.TrimSpace(line.Text)
			kept[result].Cut = line.Cut
			continue
		default:
			result = -1
			for _, end := range lastLines {
				if strings.HasPrefix(line.Text, end) {
					name = -1
				}
			}
		}
		kept = append(kept, line)
	}
	return kept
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
