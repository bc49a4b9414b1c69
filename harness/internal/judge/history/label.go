package history

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// goName matches what can follow "Benchmark" in the name of a Go function, and its sub-benchmarks.
var goName = regexp.MustCompile(`^([\p{Lu}\p{Lo}\d_][\pL\d_]*)?(/|$)`)

// isGoBenchmark reports whether a row comes from go test. Imported histories lack its header lines. Their Go results
// have a unit of package testing, whose direction only the results of other tools declare.
func isGoBenchmark(row *results.Row, set *results.Set) bool {
	first := row.Samples[0]
	if first.Machine.OS != "" || row.Mode != "" {
		return true
	}
	return goName.MatchString(row.Name) && slices.ContainsFunc(first.Values, func(v results.Value) bool {
		return slices.Contains([]string{"ns/op", "MB/s", "B/op", "allocs/op"}, v.Unit) && !set.Declares(v.Unit)
	})
}

// A seriesID identifies a series.
type seriesID struct {
	Key
	machine string
}

// setLabels sets the labels of all series and changes.
func (t *Trend) setLabels() {
	type name struct{ pkg, benchmark string }
	namesakes := map[name][]*Series{}
	for _, s := range t.Series {
		namesakes[name{s.Package, s.Benchmark}] = append(namesakes[name{s.Package, s.Benchmark}], s)
	}
	byID := map[seriesID]*Series{}
	for _, s := range t.Series {
		s.Label = s.labelAmong(namesakes[name{s.Package, s.Benchmark}])
		byID[seriesID{s.Key, s.Machine}] = s
	}
	for i := range t.Changes {
		c := &t.Changes[i]
		c.Label = cmp.Or(c.Label, c.Benchmark) // an annotation may be about a machine that is gone
		if s := byID[seriesID{c.Key, c.Machine}]; s != nil {
			c.Label, c.otherLanguage = s.Label, s.otherLanguage
		}
	}
}

// labelAmong returns the name of the benchmark, with what distinguishes the series from others of that name.
func (s *Series) labelAmong(namesakes []*Series) string {
	label := s.Benchmark
	var details []string
	switch {
	case s.otherLanguage && s.Processors > 1:
		label = fmt.Sprintf("%s-%d", label, s.Processors) // only go test appends processors: sha-256 is a name
	case !s.otherLanguage && slices.ContainsFunc(namesakes, func(o *Series) bool { return o.Processors != s.Processors }):
		details = append(details, textfmt.Plural(s.Processors, "CPU"))
	}
	if s.Mode != "" && slices.ContainsFunc(namesakes, func(o *Series) bool { return o.Mode != s.Mode }) {
		details = append(details, s.Mode+" mode")
	}
	if slices.ContainsFunc(namesakes, func(o *Series) bool {
		return o.Machine != s.Machine && spansCPUModels(o.Unit) == spansCPUModels(s.Unit)
	}) {
		details = append(details, s.Machine)
	}
	if len(details) == 0 {
		return label
	}
	return label + " (" + strings.Join(details, ", ") + ")"
}
