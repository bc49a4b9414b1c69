package trend

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/histories"
)

// maxPrintedProblems bounds the skipped runs that are reported individually.
const maxPrintedProblems = 5

// importHistory imports the runs of another tool's history and reports those that were left out. h and err are the
// results of histories.Read. It returns an error if a run was left out, or if o sets a commit or a date: a history has its own.
func importHistory(c *cli.Console, dir, file string, h *histories.History, err error, o origin) error {
	if bad := (*benchtext.Error)(nil); errors.As(err, &bad) {
		return withPosition(file, bad)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	if o != (origin{}) {
		return fmt.Errorf("%s: a history of %s, which has its own commits and times: expected no --commit and no --date", file, h.Tool)
	}
	if len(h.Runs) > 0 {
		if err := addHistory(c, dir, file, h); err != nil {
			return err
		}
	}
	for _, p := range h.Problems[:min(len(h.Problems), maxPrintedProblems)] {
		cli.Complain(c, "trend import", withPosition(file, p))
	}
	switch n := len(h.Problems); {
	case n > 0:
		return fmt.Errorf("%s: left out %s", file, textfmt.Plural(n, "run"))
	case len(h.Runs) == 0:
		return fmt.Errorf("%s: a history of %s without runs: expected at least one", file, h.Tool)
	}
	return nil
}

// addHistory adds the runs of a history to a store and prints how many are new.
func addHistory(c *cli.Console, dir, file string, h *histories.History) error {
	store, err := createStore(dir)
	if err != nil {
		return err
	}
	runs, kept := store.Adder(), 0
	for _, r := range h.Runs {
		_, added, err := runs.Add(history.Run{Environment: artifact.Environment{Commit: r.Commit, Start: r.Time}, Source: filepath.Base(file)}, r.Text)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if added {
			kept++
		}
	}
	had := ""
	if n := len(h.Runs) - kept; n > 0 {
		had = fmt.Sprintf("; the store had the other %d", n)
	}
	fmt.Fprintf(c.Err, "kept %s of %s, a history of %s from %s to %s%s\n", textfmt.Plural(kept, "run"), filepath.Base(file), h.Tool,
		h.Runs[0].Time.Format("2006-01-02"), h.Runs[len(h.Runs)-1].Time.Format("2006-01-02"), had)
	return nil
}

// withPosition puts the file before an error that knows its line.
func withPosition(file string, e *benchtext.Error) error {
	if e.Line == 0 {
		return fmt.Errorf("%s: %s", file, e.Text)
	}
	return fmt.Errorf("%s:%d: %s", file, e.Line, e.Text)
}
