package tune

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/study/liveindex"
)

// builtFor returns the index that --apply has built last for a finding, or nil.
func (r *report) builtFor(f finding) *liveindex.Index {
	if r.Applied == nil {
		return nil
	}
	for _, x := range slices.Backward(r.Applied.Indexes) {
		if x.Title == f.Title && x.State == liveindex.NotBuilt {
			return nil
		} else if x.Title == f.Title {
			return &x
		}
	}
	return nil
}

// appliedSentence says in short what has happened on the user's server.
func appliedSentence(r *liveindex.Report) string {
	var parts []string
	for _, state := range []liveindex.State{liveindex.Kept, liveindex.Removed, liveindex.Left, liveindex.NotBuilt} {
		if n := len(slices.DeleteFunc(slices.Clone(r.Indexes), func(x liveindex.Index) bool { return x.State != state })); n > 0 {
			parts = append(parts, textfmt.Count(n, "index", "indexes")+" "+string(state))
		}
	}
	if len(parts) == 0 {
		return "On your server: no index was built or removed."
	}
	return "On your server: " + strings.Join(parts, ", ") + "."
}

// factsOf returns the names and the figures of an index in a line.
func factsOf(x liveindex.Index) string {
	const shownNames = 3
	parts := []string{textfmt.ListFirst(x.Names, shownNames), liveindex.FormatBytes(x.Bytes)}
	if x.State == liveindex.NotBuilt {
		parts = []string{liveindex.FormatBytes(x.Bytes) + " on the copy"}
	}
	if e := x.Evidence; e != nil {
		if e.Scans > 0 { // on PhantomDB other nodes may have all
			parts = append(parts, textfmt.Thousands(e.Scans)+" scans in its trial")
		}
		if e.Drift != 0 {
			parts = append(parts, "statements on other tables "+paired.FormatChange(e.Drift))
		}
	}
	return strings.Join(parts, ", ")
}

// limitsOf compares the indexes of tune with their limits.
func limitsOf(r *liveindex.Report) string {
	text := fmt.Sprintf("The indexes of tune are %d of at most %d, with %s of at most %s.", r.Count, r.MaxIndexes, liveindex.FormatBytes(r.Bytes), liveindex.FormatBytes(r.MaxBytes))
	if r.Count > r.MaxIndexes || r.Bytes > r.MaxBytes {
		text += " They stay, but no further one is built."
	}
	return text
}

func printApplied(c *cli.Console, r *liveindex.Report, dir string) {
	printIndexes(c, r)
	fmt.Fprintf(c.Out, "\n%s\n", limitsOf(r))
	if slices.ContainsFunc(r.Indexes, func(x liveindex.Index) bool { return x.State != liveindex.NotBuilt }) {
		fmt.Fprintf(c.Out, "%s has each step, and --undo removes the indexes. The application's intervals have %.0f %% confidence.\n",
			filepath.Join(dir, liveindex.RecordFile), 100*paired.Confidence)
	}
}

func printIndexes(c *cli.Console, r *liveindex.Report) {
	fmt.Fprintln(c.Out, appliedSentence(r))
	for _, x := range r.Indexes {
		heading := errorkinds.Printable(fmt.Sprintf("%s: %s", x.State, x.Title))
		if x.State == liveindex.Kept {
			heading = c.Paint(cli.Green, heading)
		}
		fmt.Fprintf(c.Out, "\n%s\n  %s\n  %s\n", heading, errorkinds.Printable(x.Reason), errorkinds.Printable(factsOf(x)))
		if x.Evidence == nil {
			continue
		}
		for _, e := range x.Evidence.Statements[:min(len(x.Evidence.Statements), printedEffects)] {
			fmt.Fprintf(c.Out, "  %s -> %s, %v  %s\n", formatDuration(e.Before), formatDuration(e.After), e.Change, errorkinds.Printable(e.Text))
		}
	}
	if len(r.Others) > 0 {
		fmt.Fprintf(c.Out, "\nBuilt from another --dir, and left as they are: %s\n", errorkinds.Printable(strings.Join(r.Others, ", ")))
	}
}
