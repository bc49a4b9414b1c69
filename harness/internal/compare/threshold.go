package compare

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/harness/results"
)

// A Thresholds has the smallest relevant change by unit, as a share; "" is the default for all others. Without
// one, a unit has that of package results.
type Thresholds map[string]float64

// Set parses thresholds: 10% for all units, allocs/op=0% for one, or several separated by commas.
func (t Thresholds) Set(text string) error {
	for part := range strings.SplitSeq(text, ",") {
		unit, share := "", part
		if i := strings.LastIndexByte(part, '='); i >= 0 {
			unit, share = part[:i], part[i+1:]
		}
		number, percent := strings.CutSuffix(strings.TrimSpace(share), "%")
		v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if !percent || err != nil || !(v >= 0) || math.IsInf(v, 0) {
			return fmt.Errorf("%q: expected a percentage such as 10%%, or one of a unit such as allocs/op=0%%", part)
		}
		t[strings.TrimSpace(unit)] = v / 100
	}
	return nil
}

// String implements flag.Value. It returns "", so that the help shows no default.
func (t Thresholds) String() string { return "" }

// forUnit returns the threshold of a unit.
func (t Thresholds) forUnit(unit string) float64 {
	if v, ok := t[unit]; ok {
		return v
	}
	if v, ok := t[""]; ok {
		return v
	}
	switch {
	case strings.HasSuffix(unit, "/op") && !measure.Timed(unit):
		return results.CounterFloor
	case strings.Contains(unit, "p99") || strings.HasPrefix(unit, "max-"):
		return results.TailFloor
	}
	return results.SpeedFloor
}

// isAllocationUnit reports whether a unit is an allocation count of package testing.
func isAllocationUnit(unit string) bool {
	return unit == "allocs/op" || unit == "B/op" || unit == "mallocs/op"
}
