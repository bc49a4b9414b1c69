package benchtext

import (
	"regexp"
	"strings"
)

// A Line is a line that go test has printed.
type Line struct {
	Text   string
	Number int // in the file, from 1
	// Cut is set if the line has no newline, and so may be truncated.
	Cut bool
	// Source is the container or the CI step that has printed the line, if the file has it.
	Source string
}

// Parse returns the non-empty lines that go test has written to a file. An error is an *Error: the file is not
// text.
func Parse(file []byte) ([]Line, error) {
	text, err := Decode(file)
	if err != nil {
		return nil, err
	}
	lines, err := splitLines(text)
	if err != nil {
		return nil, err
	}
	var all []Line
	for _, s := range unpackEvents(splitSources(lines)) {
		all = append(all, joinResults(s.lines)...)
	}
	return all, nil
}

// escapes matches the control sequences of terminals (ECMA-48), also if copying has replaced the escape character by
// its symbol or by ^[.
var escapes = regexp.MustCompile(`(?:\x1b|\x{241b}|\^\[)\[[0-9;?]*[ -/]*[@-~]|\x1b[\]_P^][^\x07\x1b]*(?:\x07|\x1b\\)|\x1b[ -/]*[0-~]`)

// stripEscapes removes escape sequences, trailing spaces, and the marks of package testing for test2json.
func stripEscapes(line string) string {
	if strings.ContainsAny(line, "\x1b\u241b^") {
		line = escapes.ReplaceAllString(line, "")
	}
	return strings.TrimPrefix(strings.TrimRight(line, " \t\r"), "\x16")
}

// A stream has the lines of one source: a package, a container or a CI job.
type stream struct {
	source string
	lines  []Line
}

// A streamList has several streams in the order in which they first appear.
type streamList struct {
	list     []*stream
	bySource map[string]*stream
}

// add appends a line to the stream of a source, and creates the stream for its first line.
func (s *streamList) add(source string, line Line) {
	one := s.bySource[source]
	if one == nil {
		if s.bySource == nil {
			s.bySource = map[string]*stream{}
		}
		one = &stream{source: source}
		s.bySource[source] = one
		s.list = append(s.list, one)
	}
	one.lines = append(one.lines, line)
}

// last returns the last line of a source, "" if there is none.
func (s *streamList) last(source string) string {
	if one := s.bySource[source]; one != nil {
		return one.lines[len(one.lines)-1].Text
	}
	return ""
}
