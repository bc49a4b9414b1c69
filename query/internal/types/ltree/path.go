package ltree

import (
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Path is a sequence of labels, joined by the byte 0x01 so that byte order is PostgreSQL's order. The zero Path has no labels.
type Path string

const separator = "\x01"

// ParsePath parses labels separated by dots.
func ParsePath(text string) (Path, error) {
	if err := checkCount("number of ltree labels", strings.Count(text, ".")+1); err != nil {
		return "", err
	}
	s := scanner{typeName: "ltree", text: text}
	for more := text != ""; more; more = s.accept('.') {
		if err := s.checkLabel(s.scanWhile(isLabelRune), "."); err != nil {
			return "", err
		}
	}
	return Path(strings.ReplaceAll(text, ".", separator)), nil
}

// String returns the labels separated by dots.
func (p Path) String() string { return strings.ReplaceAll(string(p), separator, ".") }

// Len returns the number of labels.
func (p Path) Len() int {
	if p == "" {
		return 0
	}
	return strings.Count(string(p), separator) + 1
}

func (p Path) labels() []string {
	if p == "" {
		return nil
	}
	return strings.Split(string(p), separator)
}

func (p Path) parent() Path { return p[:max(0, strings.LastIndex(string(p), separator))] }

// Contains reports whether p is an ancestor of o or equal to o.
func (p Path) Contains(o Path) bool {
	return p == "" || p == o || (len(o) > len(p) && o[len(p)] == separator[0] && o[:len(p)] == p)
}

// Concat returns p followed by o.
func (p Path) Concat(o Path) (Path, error) {
	if p == "" || o == "" {
		return p + o, nil
	}
	if err := checkCount("number of ltree levels", p.Len()+o.Len()); err != nil {
		return "", err
	}
	return p + separator + o, nil
}

// Slice is subltree: the labels from start up to but excluding end. The label at start must exist, and end must fit an int32.
func (p Path) Slice(start, end int) (Path, error) {
	labels := p.labels()
	startExists := start >= 0 && start < len(labels)
	if !startExists || end < start || end > math.MaxInt32 {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "invalid positions")
	}
	return Path(strings.Join(labels[start:min(end, len(labels))], separator)), nil
}

// Subpath returns length labels from offset. A negative offset counts from the end. A negative length omits labels at the end.
func (p Path) Subpath(offset, length int) (Path, error) {
	// PostgreSQL 15 lets an offset wrap around twice.
	for range 2 {
		if offset < 0 {
			offset += p.Len()
		}
	}
	if length < 0 {
		return p.Slice(offset, p.Len()+length)
	}
	return p.Slice(offset, offset+length)
}

// Suffix is Subpath up to the last label.
func (p Path) Suffix(offset int) (Path, error) { return p.Subpath(offset, maxLabels) }

// Index returns the first position of sub at or after offset, or -1. A negative offset counts from the end.
// The empty path occurs nowhere.
func (p Path) Index(sub Path, offset int) int {
	if offset < 0 {
		offset = max(0, offset+p.Len())
	}
	rest, err := p.Suffix(offset)
	if err != nil {
		return -1
	}
	before, _, found := strings.Cut(string(separator+rest+separator), string(separator+sub+separator))
	if !found {
		return -1
	}
	return offset + strings.Count(before, separator)
}

// CommonAncestor is lca: the longest proper ancestor of all paths. It reports false if there is no path, or if a path is empty.
func CommonAncestor(paths []Path) (Path, bool) {
	if len(paths) == 0 {
		return "", false
	}
	shared := paths[0]
	for _, p := range paths {
		if p == "" {
			return "", false
		}
		n := 0
		for n < min(len(shared), len(p)) && shared[n] == p[n] {
			n++
		}
		shared = shared[:n]
	}
	// Every path continues after the last separator of the shared bytes.
	return shared.parent(), true
}

// Head returns up to n first labels.
func (p Path) Head(n int) Path {
	labels := strings.SplitN(string(p), separator, n+1)
	return Path(strings.Join(labels[:min(n, len(labels))], separator))
}
