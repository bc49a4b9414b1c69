package histories

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

// A Run has the results of a commit at a time.
type Run struct {
	Commit string
	Time   time.Time // in whole seconds; unique within a history
	Text   []byte

	line int
}

// A History has the runs of a file.
type History struct {
	Tool string // the tool that wrote the file
	Runs []Run  // from the oldest
	// Problems are runs that are left out.
	Problems []*benchtext.Error
}

// Read reads the history of a supported tool, and returns nil for other files. name is the file's name. An
// error means that the whole file is unusable, and is a *benchtext.Error.
func Read(name string, file []byte) (*History, error) {
	text, err := benchtext.Decode(file)
	if err != nil {
		return nil, nil //nolint:nilerr // the reader of benchmark text reports the same error
	}
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n") // of old Macs
	}
	for _, f := range []func(name, text string) (*History, error){readActionBenchmark, readGobenchdata, readCSV} {
		h, err := f(name, text)
		if err != nil {
			return nil, err
		}
		if h != nil {
			h.sortRuns()
			return h, nil
		}
	}
	return nil, nil
}

// addProblem records why a run was omitted.
func (h *History) addProblem(line int, format string, args ...any) {
	h.Problems = append(h.Problems, &benchtext.Error{Line: line, Text: fmt.Sprintf(format, args...)})
}

// commitForm allows the shortest abbreviation of git.
var commitForm = regexp.MustCompile(`^[0-9a-f]{4,64}$`)

// add adds a run. If its commit, time or results are missing or invalid, it records a problem instead.
func (h *History) add(line int, commit string, at time.Time, results []*result, b *textBuilder) {
	commit = strings.ToLower(strings.TrimSpace(commit))
	switch {
	case commit == "":
		h.addProblem(line, "a run without a commit: expected one")
	case !commitForm.MatchString(commit):
		h.addProblem(line, "a run of %.80q: expected a commit, 7 to 64 hexadecimal digits", commit)
	case at.Year() < 1990 || at.Year() > 9999:
		h.addProblem(line, "a run of commit %.12s without a time: expected one", commit)
	case len(results) == 0:
		h.addProblem(line, "a run of commit %.12s without results: expected at least one", commit)
	default:
		h.Runs = append(h.Runs, Run{Commit: commit, Time: at.UTC().Truncate(time.Second), Text: b.text(results), line: line})
	}
}

// sortRuns sorts the runs by time and the problems by line. Runs with the same time, which is often only a date, keep
// their order and are moved a second apart.
func (h *History) sortRuns() {
	if n := len(h.Runs); n > 1 && h.Runs[0].Time.After(h.Runs[n-1].Time) {
		slices.Reverse(h.Runs) // the newest came first
	}
	slices.SortStableFunc(h.Runs, func(a, b Run) int { return a.Time.Compare(b.Time) })
	for i := 1; i < len(h.Runs); i++ {
		if earliest := h.Runs[i-1].Time.Add(time.Second); h.Runs[i].Time.Before(earliest) {
			h.Runs[i].Time = earliest
		}
	}
	slices.SortStableFunc(h.Problems, func(a, b *benchtext.Error) int { return cmp.Compare(a.Line, b.Line) })
}
