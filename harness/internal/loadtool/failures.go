package loadtool

import (
	"github.com/phantomdb/phantomdb/harness/internal/errorkinds"
)

// exampleLines returns a line with a message of the server for each SQLSTATE in counts.
func exampleLines(counts errorkinds.Counts) (lines []string) {
	for _, kind := range counts.List() {
		if kind.Example != "" {
			lines = append(lines, "for example "+kind.Example)
		}
	}
	return lines
}

// allErrors returns the errors of all measurements together.
func (r *summary) allErrors() (all errorkinds.Counts) {
	for _, run := range r.runs {
		all.Merge(run.result.Errors)
	}
	return all
}
