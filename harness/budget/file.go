package budget

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const updateFlag = "budget.update"

var update = flag.Bool(updateFlag, false, "rewrite the budget files with the measured counts; a rise needs a reason on its line")

// strictVariable, if it is 1, makes a test fail in a build whose allocations the file does not have.
const strictVariable = "BUDGET_STRICT"

// A File is an open budget file. It is safe for concurrent use.
type File struct {
	path   string
	text   string // as it was read
	update bool
	// checksMemory says that this is the build whose allocations the file has.
	checksMemory bool

	mu    sync.Mutex
	lines []*line
}

// Open reads a budget file for a test and its subtests, which must check all of its operations. When they have ended, it
// reports lines that they have not checked, and with -budget.update it writes the file.
func Open(t testing.TB, path string) *File {
	t.Helper()
	return open(t, path, session{update: *update, strict: os.Getenv(strictVariable) == "1", build: currentBuild(), partial: mayOmitSubtests()})
}

// A session describes how the tests run.
type session struct {
	update  bool
	strict  bool // see strictVariable
	build   string
	partial bool // some checks may not run
}

func mayOmitSubtests() bool {
	value := func(name string) string {
		if f := flag.Lookup(name); f != nil {
			return f.Value.String()
		}
		return ""
	}
	return strings.Contains(value("test.run"), "/") || value("test.skip") != "" || value("test.short") == "true"
}

func open(t testing.TB, path string, s session) *File {
	t.Helper()
	b, err := os.ReadFile(path)
	f, text := &File{path: path, text: string(b), update: s.update}, string(b)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && s.update:
		text = newFileHeader
	case missing:
		t.Fatalf("%v: create it with -%s", err, updateFlag)
	case err != nil:
		t.Fatal(err)
	}
	if f.lines, err = parse(path, text); err != nil {
		t.Fatal(err)
	}
	build := f.build(s.build)
	if f.checksMemory = build == s.build; !f.checksMemory {
		report := t.Logf
		if s.strict {
			report = t.Errorf
		}
		report("%s and %s are not checked: %s has those of %q, and this build is %q", Allocs, Bytes, path, build, s.build)
	}
	t.Cleanup(func() {
		t.Helper()
		f.close(t, !s.partial && !t.Failed() && !t.Skipped())
	})
	return f
}

// build returns the build that the file names. A file that names none gets the current one.
func (f *File) build(current string) string {
	for _, l := range f.lines {
		if build, ok := strings.CutPrefix(l.comment, buildPrefix); ok {
			return strings.TrimSpace(build)
		}
	}
	header := slices.IndexFunc(f.lines, func(l *line) bool { return l.comment == "" })
	if header < 0 {
		header = len(f.lines)
	}
	f.lines = slices.Insert(f.lines, header, &line{comment: buildPrefix + " " + current})
	return current
}

// close deals with unchecked lines if all checks have run, and writes an updated file.
func (f *File) close(t testing.TB, complete bool) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, l := range slices.Clone(f.lines) {
		switch {
		case !complete || l.operation == "" || l.checked:
		case f.update:
			f.remove(l)
		default:
			t.Error(f.describe(l, "no test measures it: remove the line with -%s", updateFlag))
		}
	}
	if text := format(f.lines); f.update && text != f.text {
		if err := errors.Join(os.MkdirAll(filepath.Dir(f.path), 0o777), os.WriteFile(f.path, []byte(text), 0o666)); err != nil {
			t.Error(err)
		}
	}
}

func (f *File) find(operation, counter string) *line {
	if i := slices.IndexFunc(f.lines, func(l *line) bool { return l.operation == operation && l.counter == counter }); i >= 0 {
		return f.lines[i]
	}
	return nil
}

// add inserts a line after the others of its operation, or as a new paragraph at the end.
func (f *File) add(l *line) {
	for i, other := range slices.Backward(f.lines) {
		if other.operation == l.operation && !strings.HasSuffix(other.counter, largeSuffix) {
			f.lines = slices.Insert(f.lines, i+1, l)
			return
		}
	}
	if !f.lines[len(f.lines)-1].isEmpty() {
		f.lines = append(f.lines, &line{})
	}
	f.lines = append(f.lines, l)
}

// remove deletes a line, and the empty line before it if it was a paragraph of its own.
func (f *File) remove(l *line) {
	i := slices.Index(f.lines, l)
	from := i
	if i > 0 && f.lines[i-1].isEmpty() && (i == len(f.lines)-1 || f.lines[i+1].isEmpty()) {
		from--
	}
	f.lines = slices.Delete(f.lines, from, i+1)
}

// describe returns a message about a line.
func (f *File) describe(l *line, format string, args ...any) string {
	place := f.path
	if l.number != 0 {
		place = fmt.Sprint(place, ":", l.number)
	}
	return fmt.Sprintf("%s: %s %s: %s", place, l.operation, l.counter, fmt.Sprintf(format, args...))
}
