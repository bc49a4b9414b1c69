package gorunner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// PartialSuffix ends the name of a file whose run has not ended, or was interrupted.
const PartialSuffix = ".partial"

// A Recorder writes the output of a run to a file, line by line.
type Recorder struct {
	Progress     *Progress
	OnSample     func(fields []string) // if not nil, gets each result line
	Context      context.Context       // after it has ended, further lines are ignored, because they may be truncated
	name         string
	f            *wholefile.File
	Text         bytes.Buffer // a copy of the file, if KeepText is set or the file cannot be read (a pipe)
	KeepText     bool
	LastLines    []string // the last lines, to print if there are no results
	err          error    // the first failed write
	pkg          string
	isIncomplete bool // the run is incomplete
}

// CheckNewFile returns an error if --out would overwrite a file. Devices such as /dev/null are allowed.
func CheckNewFile(name string) error {
	if info, err := os.Stat(name); err == nil && (info.Mode().IsRegular() || info.IsDir()) {
		return fmt.Errorf("--out %s: the file exists: expected the name of a new one", name)
	}
	return nil
}

// Open creates the file and its folder. Until the run has ended the file has a name that marks it as
// incomplete.
func (r *Recorder) Open(name string) error {
	r.name = name
	if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	var err error
	if r.f, err = wholefile.Create(name, PartialSuffix); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	return nil
}

// WriteLine writes a line of the run's output to the file, unless r.Context has ended. It passes a result line to the progress
// display and OnSample, and prints a line about a failure or a skip.
func (r *Recorder) WriteLine(text string) {
	if r.Context.Err() != nil {
		return
	}
	text = publish.Output(text)
	r.write(text)
	fields := strings.Fields(text)
	switch {
	case len(fields) == 2 && fields[0] == "pkg:":
		r.pkg = fields[1]
	case len(fields) >= 4 && strings.HasPrefix(text, "Benchmark"):
		r.Progress.countSample(r.pkg, fields[0])
		if r.OnSample != nil {
			r.OnSample(fields)
		}
	case strings.HasPrefix(text, "--- FAIL") || strings.HasPrefix(text, "FAIL\t"), strings.HasPrefix(text, "# skipped "):
		r.Progress.Remark(text)
	}
}

// maxLastLines is how many lines of a run without results are shown.
const maxLastLines = 10

// write appends a line to the file and remembers the last lines. It keeps the first write error in r.err.
func (r *Recorder) write(text string) {
	if r.LastLines = append(r.LastLines, text); len(r.LastLines) > maxLastLines {
		r.LastLines = r.LastLines[1:]
	}
	if r.err == nil {
		_, r.err = r.f.WriteString(text + "\n")
	}
	if r.KeepText || r.f.InPlace() {
		r.Text.WriteString(text + "\n")
	}
}

// MarkIncomplete writes a line that marks the results as incomplete. The file then keeps its .partial name.
func (r *Recorder) MarkIncomplete(format string, args ...any) {
	r.isIncomplete = true
	r.write(results.IncompleteMark + fmt.Sprintf(format, args...))
}

// Close closes the file and returns its name. The file gets its final name, unless the run is incomplete or a write has failed.
func (r *Recorder) Close() (name string, err error) {
	if r.err != nil || r.isIncomplete {
		err = errors.Join(r.err, r.f.Close())
		name = r.f.Name()
	} else {
		err = r.f.Commit()
		name = r.name
	}
	if err != nil {
		return name, fmt.Errorf("--out: %w", err)
	}
	return name, nil
}

// ReadBack reads the results in a closed file.
func (r *Recorder) ReadBack(file string) *results.Set {
	if r.f.InPlace() {
		return results.Read(file, &r.Text)
	}
	return results.ReadFiles(file)
}
