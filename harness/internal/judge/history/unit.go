package history

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A class is a set of units with the same threshold (floor): levels that differ by less count as equal.
type class int

const (
	timeClass    class = iota // times and rates
	tailClass                 // high percentiles
	counterClass              // counts per operation
)

// floor returns the smallest relative change that counts.
func (c class) floor() float64 {
	return [...]float64{results.SpeedFloor, results.TailFloor, results.CounterFloor}[c]
}

// spansCPUModels reports whether values of a unit are comparable between CPU models. Hosted runners change theirs from run to run,
// and a series for each would take that many times as long to show a change.
func spansCPUModels(unit string) bool {
	return classOf(unit) == counterClass || unitname.IsRelative(unit)
}

// isRate reports whether values of a unit fall on a slower machine.
func isRate(unit string) bool {
	name := unitname.Parse(unit)
	return name.IsRate() && !name.IsTime()
}

// isRepeatable reports whether a unit hardly depends on the machine and its load.
func isRepeatable(unit string) bool {
	return slices.Contains([]string{"allocs/op", "mallocs/op", "B/op"}, unit) || measure.Exact(unit)
}

// classOf returns the class of a unit, which determines how large a change must be to count.
func classOf(unit string) class {
	switch {
	case strings.Contains(unit, "p99") || unit == "max-ns":
		return tailClass
	case strings.HasSuffix(unit, "/op") && !measure.Timed(unit):
		return counterClass
	}
	return timeClass
}
