package validate

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/results"
)

// A resultsText collects the benchmark text of a validation.
type resultsText struct {
	file   io.Writer
	suites strings.Builder // the text that the file has
	// processes goes to the end of the file, whenever it was measured: its samples inherit the lines of the suites that name the machine.
	processes string
}

func (t *resultsText) addToSuites(text string) error {
	t.suites.WriteString(text)
	_, err := io.WriteString(t.file, text)
	return err
}

func (t *resultsText) String() string { return t.suites.String() + t.processes }

// printDecided prints the rows of the benchmarks that nothing can change any more, above the progress line. text has their results.
func (v *validation) printDecided(text string, isDecided func(benchmark) bool) {
	set := results.Read(resultsFile, strings.NewReader(text))
	r := &record{Indicative: v.options.isIndicative(), Rows: v.judge(set)}
	if v.earlier != nil {
		v.addChanges(r, set)
	}
	// The rows come at different times, so only the names can determine the widths of the columns.
	var subjectWidth, quantityWidth int
	for _, x := range r.Rows {
		subjectWidth, quantityWidth = max(subjectWidth, len(x.Subject)), max(quantityWidth, len(x.Quantity))
	}
	for i, cells := range r.table().Rows {
		if x := r.Rows[i]; isDecided(x.benchmark) && !slices.Contains(v.printed, x.Baseline) {
			v.printed = append(v.printed, x.Baseline)
			change := ""
			if x.Change != nil {
				change = x.Change.String()
			}
			line := fmt.Sprintf("%-*s  %-*s  %8s  %10s  %6s  %-25s  %s",
				subjectWidth, x.Subject, quantityWidth, x.Quantity, cells[2].Text, cells[3].Text, cells[4].Text, cells[5].Text, change)
			v.display.Remark(strings.TrimSpace(line))
		}
	}
}
