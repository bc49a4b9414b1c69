package benchtext

import (
	"io"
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

// Scan reads a file to its end, and then calls each with the non-empty lines that go test has written to it, until each
// returns false. The error is an *Error if the file is not text.
func Scan(file io.Reader, each func(Line) bool) error {
	// The prefixes are only known at the end of the file, and so are all lines of its first source.
	var raw, sorted spool
	defer raw.close()
	defer sorted.close()
	all, prefixes := raw.newStream("", 0), newPrefixFinder()
	err := readLines(file, func(line Line) {
		prefixes.observe(line.Text)
		raw.add(all, line)
	})
	if err != nil {
		return err
	}
	known, splitter := prefixes.found(), newSourceSplitter(&sorted)
	err = raw.each(all, func(line Line) bool {
		splitter.add(known.strip(line))
		return true
	})
	if err != nil {
		return err
	}
	raw.close()
	j := joiner{each: each}
	for _, s := range splitter.finish() {
		if err := sorted.each(s, j.add); err != nil || !j.flush() {
			return err
		}
	}
	return nil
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
