package baseline

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfile"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// Extension ends the names of baseline files in a folder.
const Extension = ".baseline"

// maxFileBytes bounds one file: an entry is a quarter of a kilobyte.
const maxFileBytes = 4 << 20

// A SyntaxError is an error in a baseline file, with its position.
type SyntaxError struct {
	File string
	Line int
	Err  error
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("%s:%d: %v", e.File, e.Line, e.Err) }

func (e *SyntaxError) Unwrap() error { return e.Err }

// Load reads a baseline file, or all files of a folder. A folder without any is an error, because then every
// result would pass. The error includes all errors of all files.
func Load(path string) ([]*Entry, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("baseline: %w: expected a file or a directory of *%s", err, Extension)
	}
	files := []string{path}
	if info.IsDir() {
		if files, err = filepath.Glob(filepath.Join(path, "*"+Extension)); err != nil {
			return nil, fmt.Errorf("baseline: %s: %w", path, err)
		}
		if len(files) == 0 {
			return nil, fmt.Errorf("baseline: %s: no file *%s: expected at least one", path, Extension)
		}
	}
	slices.Sort(files)
	var entries []*Entry
	var errs []error
	for _, file := range files {
		list, err := loadFile(file)
		entries = append(entries, list...)
		errs = append(errs, err)
	}
	errs = append(errs, checkUniqueNames(entries)...)
	return entries, errors.Join(errs...)
}

// loadFile reads and parses one file of baselines.
func loadFile(path string) ([]*Entry, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("baseline: %w", err)
	}
	defer f.Close()
	return Parse(path, f)
}

// checkUniqueNames returns an error for each name that several entries have.
func checkUniqueNames(entries []*Entry) (errs []error) {
	first := map[string]*Entry{}
	for _, e := range entries {
		if f := first[e.Name]; f != nil {
			errs = append(errs, &SyntaxError{e.File, e.Line, fmt.Errorf("%s %s: the name is taken at %s:%d: expected another", e.Kind, e.Name, f.File, f.Line)})
			continue
		}
		first[e.Name] = e
	}
	return errs
}

// Parse reads a baseline file. Its errors are of type *SyntaxError, joined, and refer to the file as name.
func Parse(name string, r io.Reader) ([]*Entry, error) {
	p := &parser{file: name}
	lines := bufio.NewScanner(io.LimitReader(textfile.NewReader(r), maxFileBytes+1))
	read := 0
	for lines.Scan() {
		p.line++
		text := lines.Text()
		if read += len(text) + 1; read > maxFileBytes {
			p.addError(p.line, "more than %d MiB: expected a file that people read", maxFileBytes>>20)
			break
		}
		p.parseLine(text)
	}
	if err := lines.Err(); err != nil {
		p.addError(p.line+1, "%v: expected lines of text", err)
	}
	p.finishEntry()
	if len(p.entries) == 0 && len(p.errs) == 0 {
		p.addError(1, "no entry: expected level, band or scaling and a name")
	}
	return p.entries, errors.Join(p.errs...)
}

// A parser collects the lines of an entry until it is complete.
type parser struct {
	file    string
	line    int
	entries []*Entry
	errs    []error

	entry    *Entry // nil between entries
	hasError bool   // an error was reported for the entry
	fields   []field
}

type field struct {
	name, value string
	line        int
}

// addError records an error at a line.
func (p *parser) addError(line int, format string, args ...any) {
	p.hasError = true
	p.errs = append(p.errs, &SyntaxError{p.file, line, fmt.Errorf(format, args...)})
}

// parseLine handles one line: the head of an entry, a "name: value" field, an indented continuation of that field,
// a comment, or an empty line, which ends the entry.
func (p *parser) parseLine(text string) {
	trimmed := strings.TrimSpace(text)
	switch {
	case trimmed == "":
		p.finishEntry()
	case strings.HasPrefix(trimmed, "#"):
	case text[0] == ' ' || text[0] == '\t':
		if len(p.fields) == 0 {
			p.addError(p.line, "an indented line %q: expected it below a field", truncate(trimmed))
			return
		}
		p.fields[len(p.fields)-1].value += " " + trimmed
	case p.entry == nil:
		p.beginEntry(trimmed)
	default:
		name, value, ok := strings.Cut(trimmed, ":")
		if !ok {
			p.addError(p.line, "%q: expected a field and a colon, or an empty line before the next entry", truncate(trimmed))
			return
		}
		if slices.ContainsFunc(p.fields, func(f field) bool { return f.name == name }) {
			p.addError(p.line, "field %s is repeated: expected it once", name)
			return
		}
		p.fields = append(p.fields, field{name, strings.TrimSpace(value), p.line})
	}
}

// beginEntry starts an entry at its first line.
func (p *parser) beginEntry(text string) {
	p.entry, p.hasError = &Entry{File: p.file, Line: p.line, Least: defaultMinOps}, false
	words := strings.Fields(text)
	if len(words) != 2 || !slices.Contains([]Kind{Level, Band, Scaling}, Kind(words[0])) {
		p.addError(p.line, "%q: expected level, band or scaling and a name of one word", truncate(text))
		return
	}
	p.entry.Kind, p.entry.Name = Kind(words[0]), words[1]
}

// finishEntry parses and validates the collected fields. It adds the entry to p.entries, or records its errors.
func (p *parser) finishEntry() {
	e := p.entry
	if e == nil {
		return
	}
	defer func() { p.entry, p.fields = nil, nil }()
	if p.hasError {
		return
	}
	// The unit comes first, because it determines how numbers are parsed.
	slices.SortStableFunc(p.fields, func(a, b field) int {
		return strings.Compare(strconv.FormatBool(b.name == "unit"), strconv.FormatBool(a.name == "unit"))
	})
	given := map[string]bool{}
	for _, f := range p.fields {
		given[f.name] = true
		if err := e.set(f.name, f.value); err != nil {
			p.addError(f.line, "%s %s: %w", e.Kind, e.Name, err)
		}
	}
	if p.hasError {
		return
	}
	if e.Kind == Band && (!given["value"] || !given["allow"]) {
		p.addError(e.Line, "band %s: no value or no allow: expected both", e.Name)
		return
	}
	if e.relative {
		e.Allow *= e.Value // in either order of the two fields
	}
	if err := e.check(); err != nil {
		p.addError(e.Line, "%s %s: %w", e.Kind, e.Name, err)
		return
	}
	p.entries = append(p.entries, e)
}

// kindFields are the fields of each kind, in addition to the common ones.
var kindFields = map[Kind][]string{
	Level:   {"limit", "known"},
	Band:    {"value", "allow", "runs"},
	Scaling: {"limit", "known", "law", "from", "to", "points"},
}

var commonFields = []string{"bench", "unit", "modes", "least", "reason"}

// set parses the value of one field into e. It returns an error for a field that the entry's kind does not have.
func (e *Entry) set(name, value string) (err error) {
	if !slices.Contains(commonFields, name) && !slices.Contains(kindFields[e.Kind], name) {
		return fmt.Errorf("field %s: expected one of %s, %s", name, strings.Join(commonFields, ", "), strings.Join(kindFields[e.Kind], ", "))
	}
	if value == "" {
		return fmt.Errorf("field %s is empty: expected a value", name)
	}
	switch name {
	case "bench":
		return e.setBench(value)
	case "unit":
		if e.Unit = value; !measure.Known(value) {
			return fmt.Errorf("unit %q: expected one that the harness knows", value)
		}
	case "reason":
		e.Reason = value
	case "modes":
		err = e.setModes(value)
	case "law":
		e.Law = value
	case "limit":
		e.Limit, err = parseLimit(value, e.Unit)
	case "known":
		e.Known, err = parseLimit(value, e.Unit)
	case "value":
		e.Value, err = parseNumber(value, e.Unit)
	case "allow":
		e.Allow, err = parseNumber(value, e.Unit)
		e.relative = strings.HasSuffix(value, "%")
	case "least":
		e.Least, err = parseCount(value)
	case "runs":
		e.Runs, err = parseCount(value)
	case "points":
		e.Points, err = parseCounts(value)
	case "from":
		e.From, err = parseCount(value)
	case "to":
		e.To, err = parseCount(value)
	}
	if err != nil {
		return fmt.Errorf("field %s: %w", name, err)
	}
	return nil
}

// setBench parses a package and a benchmark name.
func (e *Entry) setBench(value string) error {
	words := strings.Fields(value)
	if len(words) != 2 {
		return fmt.Errorf("field bench: %q: expected a package and a benchmark", truncate(value))
	}
	e.Package, e.Bench = words[0], strings.TrimPrefix(words[1], "Benchmark")
	if first, _, _ := strings.Cut(e.Package, "/"); !strings.Contains(first, ".") {
		e.Package = module + "/" + e.Package
	} else if e.Package == "." {
		e.Package = module
	}
	return nil
}

// setModes parses a list of modes. An unknown mode is an error, because the entry would never apply.
func (e *Entry) setModes(value string) error {
	for _, name := range splitList(value) {
		if !slices.Contains(benchmode.All(), benchmode.Mode(name)) {
			return fmt.Errorf("mode %q: expected one of %v", truncate(name), benchmode.All())
		}
		e.Modes = append(e.Modes, name)
	}
	if len(e.Modes) == 0 {
		return fmt.Errorf("%q: expected some of %v", truncate(value), benchmode.All())
	}
	return nil
}

// splitList splits a text at commas and spaces.
func splitList(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })
}

// parseCounts parses a list of positive integers.
func parseCounts(s string) (counts []int, err error) {
	for _, word := range splitList(s) {
		n, err := parseCount(word)
		if err != nil {
			return nil, err
		}
		counts = append(counts, n)
	}
	if len(counts) == 0 {
		return nil, fmt.Errorf("%q: expected integers", truncate(s))
	}
	return counts, nil
}

// parseCount parses a positive integer.
func parseCount(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%q: expected an integer of at least 1", truncate(s))
	}
	return n, nil
}

// parseLimit parses a limit such as "< 5ms".
func parseLimit(s, unit string) (Limit, error) {
	op := s[:len(s)-len(strings.TrimLeft(s, "<>="))]
	if !slices.Contains([]string{"<", "<=", ">", ">="}, op) {
		return Limit{}, fmt.Errorf("%q: expected <, <=, > or >= and a number", truncate(s))
	}
	v, err := parseNumber(strings.TrimSpace(s[len(op):]), unit)
	return Limit{Op: op, Value: v, Text: s}, err
}

// parseNumber parses a number, a percentage, or for a unit of time a duration.
func parseNumber(s, unit string) (v float64, err error) {
	if share, ok := strings.CutSuffix(s, "%"); ok {
		v, err = strconv.ParseFloat(share, 64)
		v /= 100
	} else if v, err = strconv.ParseFloat(s, 64); err != nil && measure.Nanoseconds(unit) {
		var d time.Duration
		d, err = time.ParseDuration(s)
		v = float64(d)
	}
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		want := "expected a number or a percentage"
		if measure.Nanoseconds(unit) {
			want = "expected a time such as 5ms"
		}
		return 0, fmt.Errorf("%q: %s", truncate(s), want)
	}
	return v, nil
}

// truncate shortens a text for an error message.
func truncate(s string) string {
	const most = 60
	if len(s) > most {
		return s[:most] + "..."
	}
	return s
}
