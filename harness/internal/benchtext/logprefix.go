package benchtext

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isEvent reports whether a line is an event of go test -json.
func isEvent(line string) bool {
	return strings.HasPrefix(line, `{"Time":`) || strings.HasPrefix(line, `{"Action":`) || strings.HasPrefix(line, `{"ImportPath":`)
}

// isHeader reports whether a line has the form of a header, such as "goos: linux": a key and a value of one word.
func isHeader(line string) bool {
	_, value, ok := strings.Cut(line, ": ")
	return ok && value != "" && !strings.ContainsAny(value, " \t")
}

// isResult reports whether a line is a complete result: a name, a count, a number and a unit. It is called for
// every line, so it avoids slow regular expressions.
func isResult(line string) bool {
	if !strings.HasPrefix(line, "Benchmark") {
		return false
	}
	for _, allowed := range []string{"", "0123456789", "0123456789.eE+-"} {
		end := strings.IndexAny(line, " \t")
		if end <= 0 || allowed != "" && strings.Trim(line[:end], allowed) != "" {
			return false
		}
		line = strings.TrimLeft(line[end:], " \t")
	}
	return line != ""
}

// lineMarks are the beginnings of recognizable lines of go test. They show where the output of go test begins in a line
// with a prefix of a log collector. Events come first, because they contain the others.
var lineMarks = []struct {
	text string
	is   func(line string) bool
}{{`{"`, isEvent}, {"Benchmark", isResult}, {"goos: ", isHeader}, {"goarch: ", isHeader}, {"pkg: ", isHeader}}

// minLineBytes is the minimum length of these lines.
const minLineBytes = len("pkg: a")

// maxTries bounds the occurrences of each token that are checked in a line, so that the time is linear.
const maxTries = 4

// findTestLine returns the index at which a line of go test begins within a line, or -1, and whether that is a header
// such as "goos: linux".
func findTestLine(line string) (at int, header bool) {
	if len(line) < minLineBytes {
		return -1, false
	}
	for kind, t := range lineMarks {
		for from, tries := 0, 0; tries < maxTries; tries++ {
			i := strings.Index(line[from:], t.text)
			if i < 0 {
				break
			}
			i += from
			last, _ := utf8.DecodeLastRuneInString(line[:i])
			if (i == 0 || !unicode.IsLetter(last) && !unicode.IsDigit(last)) && t.is(line[i:]) {
				return i, kind > 1
			}
			from = i + len(t.text)
		}
	}
	return -1, false
}

// timestamp matches the variable part of a prefix: a time, or the seconds since the start.
const timestamp = `(?:(?:\d{4}[-/]\d\d[-/]\d\d[T ]|[A-Z][a-z]{2} [ \d]\d )?\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?|\d+\.\d+)`

var (
	timestampForm = regexp.MustCompile(timestamp)
	numberForm    = regexp.MustCompile(`^\s*\d+:?\s*$`) // a line number of cat -n or grep -n
)

// Placeholders in the name of a source.
const (
	anyTime   = "\x00"
	anyNumber = "\x01"
)

// sourceOf returns a name for the source of a line, derived from its prefix. All lines of a source have the
// same one. It is "" for a prefix of spaces.
func sourceOf(prefix string) string {
	if numberForm.MatchString(prefix) {
		return anyNumber
	}
	return strings.Join(strings.Fields(timestampForm.ReplaceAllString(prefix, anyTime)), " ")
}

// A logPrefix is what a log collector writes before each line of a source, such as a timestamp or a
// container's name.
type logPrefix struct {
	source                 string
	hasHeaders, hasResults bool // it occurs before headers, and before results
	form                   *regexp.Regexp
}

// maxSources bounds the sources of a file.
const maxSources = 100

// findPrefixes returns the prefixes that log collectors have written before the output of go test, the longest first.
func findPrefixes(lines []Line) []*logPrefix {
	by := map[string]*logPrefix{}
	var list []*logPrefix
	headed := false
	for _, line := range lines {
		at, header := findTestLine(line.Text)
		if at < 0 {
			continue
		}
		source := sourceOf(line.Text[:at])
		f := by[source]
		if f == nil {
			if len(list) == maxSources {
				continue
			}
			f = &logPrefix{source: source}
			by[source] = f
			list = append(list, f)
		}
		f.hasHeaders, f.hasResults = f.hasHeaders || header, f.hasResults || !header
		headed = headed || header
	}
	// If the sources have headers, a prefix that only occurs before results is no source: the program printed text on
	// the same line.
	list = slices.DeleteFunc(list, func(f *logPrefix) bool { return f.source == "" || !f.hasResults || headed && !f.hasHeaders })
	for _, f := range list {
		form := strings.NewReplacer(anyTime, timestamp, anyNumber, `\d+:?`, " ", `\s+`).Replace(regexp.QuoteMeta(f.source))
		f.form = regexp.MustCompile(`^\s*` + form + `\s*`)
	}
	// "> >" before ">".
	slices.SortStableFunc(list, func(a, b *logPrefix) int { return len(b.source) - len(a.source) })
	return list
}

// splitSources removes the prefixes, and separates the lines by source.
func splitSources(lines []Line) []*stream {
	var s streamList
	known := findPrefixes(lines)
	unindent(lines)
	for _, line := range lines {
		source := ""
		for _, f := range known {
			if m := f.form.FindStringIndex(line.Text); m != nil {
				source, line.Text = f.source, line.Text[m[1]:]
				break
			}
		}
		line.Text, line.Source = cutBeforeResult(line.Text), strings.Trim(source, anyTime+anyNumber+" ")
		s.add(source, line)
	}
	return s.list
}

// cutBeforeResult removes what a program printed before a result on the same line.
func cutBeforeResult(line string) string {
	if at, header := findTestLine(line); at > 0 && !header {
		return line[at:]
	}
	return line
}

// unindent removes the indentation that all lines of go test have.
func unindent(lines []Line) {
	least := math.MaxInt
	for _, line := range lines {
		if at, _ := findTestLine(line.Text); at >= 0 && strings.TrimSpace(line.Text[:at]) == "" {
			if least = min(least, at); least == 0 {
				return
			}
		}
	}
	if least == math.MaxInt {
		return
	}
	for i := range lines {
		text := lines[i].Text
		spaces := len(text) - len(strings.TrimLeft(text, " \t"))
		lines[i].Text = text[min(least, spaces):]
	}
}
