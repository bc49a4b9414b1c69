package benchtext

import (
	"cmp"
	"encoding/json"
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

// A sourceID identifies a stream: by the prefix of its lines, and by the package of its events.
type sourceID struct {
	prefix, pkg string
	events      bool
}

// A source is a stream that is being written.
type source struct {
	*stream
	// open is the beginning of a line whose end is in a later event. number is its line in the file, 0 without one.
	open   lineBuffer
	number int
}

// A sourceSplitter separates lines by their source, and replaces the events of go test -json by the output in them.
// Packages that run concurrently are separate sources.
type sourceSplitter struct {
	spool   *spool
	sources map[sourceID]*source
	order   map[string]int // of prefixes, by first appearance
}

func newSourceSplitter(to *spool) *sourceSplitter {
	return &sourceSplitter{spool: to, sources: map[sourceID]*source{}, order: map[string]int{}}
}

// source returns a source, and creates it if necessary.
func (s *sourceSplitter) source(id sourceID) *source {
	one := s.sources[id]
	if one == nil {
		if _, ok := s.order[id.prefix]; !ok {
			s.order[id.prefix] = len(s.order)
		}
		one = &source{stream: s.spool.newStream(strings.Trim(id.prefix, anyTime+anyNumber+" "), s.order[id.prefix])}
		s.sources[id] = one
	}
	return one
}

// add adds a line that had a prefix.
func (s *sourceSplitter) add(prefix string, line Line) {
	var e event
	if !isEvent(line.Text) || json.Unmarshal([]byte(line.Text), &e) != nil || e.Action == "" {
		s.write(s.source(sourceID{prefix: prefix}), line)
		return
	}
	end := e.endLine()
	if end == "" && e.Output == "" {
		return
	}
	to := s.source(sourceID{prefix, e.Package, true})
	if end != "" && to.number == 0 && !strings.HasPrefix(to.last, end[:4]) {
		s.write(to, Line{Text: end, Number: line.Number})
	}
	for part := range strings.Lines(e.Output) {
		text, ended := strings.CutSuffix(part, "\n")
		to.number = cmp.Or(to.number, line.Number)
		if to.open.add([]byte(text)); ended {
			s.closeLine(to, false)
		}
	}
}

// closeLine writes the open line of a source. cut says that its newline is missing.
func (s *sourceSplitter) closeLine(to *source, cut bool) {
	s.write(to, Line{Text: cutBeforeResult(stripEscapes(string(to.open))), Number: to.number, Cut: cut})
	to.open, to.number = to.open[:0], 0
}

// write writes a line unless it is empty.
func (s *sourceSplitter) write(to *source, line Line) {
	if line.Text != "" {
		s.spool.add(to.stream, line)
	}
}

// finish writes the unfinished lines. It returns the streams by first appearance, those with one prefix together.
func (s *sourceSplitter) finish() []*stream {
	for _, one := range s.sources {
		s.closeLine(one, true)
	}
	return slices.SortedStableFunc(slices.Values(s.spool.streams), func(a, b *stream) int { return a.order - b.order })
}
