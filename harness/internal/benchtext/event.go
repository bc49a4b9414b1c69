package benchtext

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// An event is a line of go test -json, as cmd/test2json documents it.
type event struct {
	Action, Package, Test, Output string
}

// endLine returns the line that a package's last event stands for, "" for other events. Filters of events often
// remove the output line with the same content.
func (e *event) endLine() string {
	switch {
	case e.Test != "" || e.Package == "":
	case e.Action == "pass":
		return "ok  \t" + e.Package
	case e.Action == "fail":
		return "FAIL\t" + e.Package
	}
	return ""
}

// A partialLine is the beginning of a line whose end has not been read yet.
type partialLine struct {
	text   strings.Builder
	number int
	source string
}

// line returns the text so far as a Line. cut says that its newline is missing.
func (p *partialLine) line(cut bool) Line {
	return Line{Text: cutBeforeResult(stripEscapes(p.text.String())), Number: p.number, Cut: cut, Source: p.source}
}

// unpackEvents replaces the events of go test -json by the output lines in them. Packages that run concurrently
// are separate sources.
func unpackEvents(list []*stream) []*stream {
	var s streamList
	open := map[string]*partialLine{} // by source
	for _, from := range list {
		for _, line := range from.lines {
			var e event
			if !isEvent(line.Text) || json.Unmarshal([]byte(line.Text), &e) != nil || e.Action == "" {
				s.add(from.source, line)
				continue
			}
			source := from.source + "\x00" + e.Package
			if end := e.endLine(); end != "" && open[source] == nil && !strings.HasPrefix(s.last(source), end[:4]) {
				s.add(source, Line{Text: end, Number: line.Number, Source: line.Source})
			}
			for rest := e.Output; rest != ""; {
				text, next, ended := strings.Cut(rest, "\n")
				rest = next
				if open[source] == nil {
					open[source] = &partialLine{number: line.Number, source: line.Source}
				}
				if open[source].text.WriteString(text); ended {
					s.add(source, open[source].line(false))
					delete(open, source)
				}
			}
		}
	}
	for _, source := range slices.Sorted(maps.Keys(open)) {
		s.add(source, open[source].line(true))
	}
	return s.list
}
