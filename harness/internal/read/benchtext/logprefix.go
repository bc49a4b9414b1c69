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

// A prefixFinder finds what precedes the output of go test in the lines of a file.
type prefixFinder struct {
	list     []*logPrefix
	bySource map[string]*logPrefix
	headed   bool // a line is a header
	indent   int  // the least indentation of a line of go test
}

func newPrefixFinder() *prefixFinder {
	return &prefixFinder{bySource: map[string]*logPrefix{}, indent: math.MaxInt}
}

// observe takes note of the prefix of a line.
func (p *prefixFinder) observe(line string) {
	at, header := findTestLine(line)
	if at < 0 {
		return
	}
	source := ""
	if strings.TrimSpace(line[:at]) == "" {
		p.indent = min(p.indent, at)
	} else {
		source = sourceOf(line[:at])
	}
	f := p.bySource[source]
	if f == nil {
		if len(p.list) == maxSources {
			return
		}
		f = &logPrefix{source: source}
		p.bySource[source] = f
		p.list = append(p.list, f)
	}
	f.hasHeaders, f.hasResults = f.hasHeaders || header, f.hasResults || !header
	p.headed = p.headed || header
}

// A framing is what a file has before the lines of go test.
type framing struct {
	prefixes []*logPrefix // the longest first
	indent   int          // of all lines
}

// found returns the framing of the observed lines.
func (p *prefixFinder) found() framing {
	// If the sources have headers, a prefix that only occurs before results is no source: the program printed text on
	// the same line.
	list := slices.DeleteFunc(p.list, func(f *logPrefix) bool { return f.source == "" || !f.hasResults || p.headed && !f.hasHeaders })
	for _, f := range list {
		form := strings.NewReplacer(anyTime, timestamp, anyNumber, `\d+:?`, " ", `\s+`).Replace(regexp.QuoteMeta(f.source))
		f.form = regexp.MustCompile(`^\s*` + form + `\s*`)
	}
	// "> >" before ">".
	slices.SortStableFunc(list, func(a, b *logPrefix) int { return len(b.source) - len(a.source) })
	if p.indent == math.MaxInt {
		return framing{prefixes: list}
	}
	return framing{list, p.indent}
}

// strip removes the framing of a line, and returns the source that its prefix names.
func (f framing) strip(line Line) (source string, _ Line) {
	spaces := len(line.Text) - len(strings.TrimLeft(line.Text, " \t"))
	line.Text = line.Text[min(f.indent, spaces):]
	for _, p := range f.prefixes {
		if m := p.form.FindStringIndex(line.Text); m != nil {
			source, line.Text = p.source, line.Text[m[1]:]
			break
		}
	}
	line.Text = cutBeforeResult(line.Text)
	return source, line
}

// cutBeforeResult removes what a program printed before a result on the same line.
func cutBeforeResult(line string) string {
	if at, header := findTestLine(line); at > 0 && !header {
		return line[at:]
	}
	return line
}
