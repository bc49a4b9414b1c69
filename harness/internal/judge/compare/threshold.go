package compare

import (
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// defaultThreshold returns the smallest relevant change of a unit for which no rule sets one.
func defaultThreshold(unit string) float64 {
	switch {
	case isCounter(unit):
		return results.CounterFloor
	case strings.Contains(unit, "p99") || strings.HasPrefix(unit, "max-"):
		return results.TailFloor
	}
	return results.SpeedFloor
}

// isCounter reports whether a unit counts events per operation.
func isCounter(unit string) bool { return strings.HasSuffix(unit, "/op") && !measure.Timed(unit) }

// isAllocationUnit reports whether a unit is an allocation count of package testing.
func isAllocationUnit(unit string) bool {
	return unit == "allocs/op" || unit == "B/op" || unit == "mallocs/op"
}
