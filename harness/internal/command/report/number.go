package report

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Number is a formatted value. The unit is separate, so that a page can style it.
type Number struct{ Digits, Unit string }

// NumberOf formats a value as formatNumber does, but a whole count below 1000 without decimals. Times and shares keep
// their decimals.
func NumberOf(v float64, unit string) Number {
	n := formatNumber(v, unit)
	if v == math.Trunc(v) && math.Abs(v) < 1000 && !isNanoseconds(unit) && !unitname.Parse(unit).IsTime() && !slices.Contains(shares, unit) {
		n.Digits = strconv.FormatFloat(v, 'f', -1, 64)
	}
	return n
}

// String returns the digits and the unit, separated by a narrow no-break space.
func (n Number) String() string {
	if n.Unit == "" {
		return n.Digits
	}
	return n.Digits + "\u202f" + n.Unit
}

// prefixes are decimal, for rates and bytes.
var prefixes = []struct {
	size float64
	name string
}{{1e12, "T"}, {1e9, "G"}, {1e6, "M"}, {1e3, "k"}}

// formatNumber formats a value with three significant digits, in a suitable multiple of its unit. Shares are in
// percent with one decimal. Exact counters below a million keep all digits. NaN and infinities are "?".
func formatNumber(v float64, unit string) Number {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return Number{"?", ""}
	}
	switch {
	case strings.HasPrefix(unit, "exact-") && math.Abs(v) < 1e6:
		// Exact counters keep all digits.
		n := Number{strconv.FormatFloat(v, 'f', -1, 64), ""}
		if isBytes(unit) {
			n.Unit = "B"
		}
		return n
	case isNanoseconds(unit):
		return formatNanoseconds(v)
	case slices.Contains(shares, unit):
		if v > 0 && v < 5e-4 {
			return Number{"< 0.1", "%"}
		}
		return Number{fmt.Sprintf("%.1f", 100*v), "%"}
	case unit == "MB/s":
		return Number{threeDigits(v), "MB/s"}
	case isBytes(unit):
		return withSIPrefix(v, "B")
	case strings.HasSuffix(unit, "/s"):
		return withSIPrefix(v, "/s")
	}
	if size := unitname.Parse(unit).Time(); size != 0 {
		return formatNanoseconds(v * float64(size))
	}
	if math.Abs(v) >= 1e4 {
		return withSIPrefix(v, "")
	}
	return Number{threeDigits(v), ""}
}

// shares are units that are read in percent, like the limits on them.
var shares = []string{
	"share", "peak-share", "load-cv", "dip", "uneven", "uneven-before", "partial-share", "transfer-share", "merge-share",
	"memory-share", "heap-growth", "goroutine-growth", "file-growth", "cost-growth", "wait-growth", "growth", "read-share", "core-share",
	"efficiency", "mean-efficiency", "self-efficiency", "self-mean-efficiency", "rate-efficiency", "saturation", "node-loss", "cpu-busy", "disk-busy", "clients-busy", "other-cpu", "cpu-throttled",
}

// isNanoseconds reports whether a unit is in nanoseconds.
func isNanoseconds(unit string) bool {
	return unit == "ns" || measure.Nanoseconds(unit)
}

// isBytes reports whether a unit is in bytes.
func isBytes(unit string) bool {
	return unit == "B" || strings.HasSuffix(unit, "-B") || strings.HasPrefix(unit, "B/") || strings.Contains(unit, "-B/")
}

// formatNanoseconds formats a time with three significant digits, in s, ms, µs or ns.
func formatNanoseconds(ns float64) Number {
	for _, u := range []struct {
		size float64
		name string
	}{{1e9, "s"}, {1e6, "ms"}, {1e3, "µs"}} {
		if math.Abs(ns) >= u.size*0.9995 {
			return Number{threeDigits(ns / u.size), u.name}
		}
	}
	return Number{threeDigits(ns), "ns"}
}

// withSIPrefix formats a value with three significant digits and a decimal prefix before its unit.
func withSIPrefix(v float64, unit string) Number {
	for _, p := range prefixes {
		if math.Abs(v) >= p.size*0.9995 {
			return Number{threeDigits(v / p.size), p.name + unit}
		}
	}
	return Number{threeDigits(v), unit}
}

// threeDigits formats three significant digits. It keeps all digits before the point. A magnitude below 1e-4 gets two
// digits and an exponent.
func threeDigits(v float64) string {
	a := math.Abs(v)
	switch {
	case v == 0:
		return "0"
	case a >= 99.95:
		return fmt.Sprintf("%.0f", v)
	case a >= 9.995:
		return fmt.Sprintf("%.1f", v)
	case a >= 0.9995:
		return fmt.Sprintf("%.2f", v)
	case a >= 1e-4:
		return fmt.Sprintf("%.3g", v)
	}
	return fmt.Sprintf("%.2g", v)
}

// titles are the column titles of units whose names are not self-explanatory.
var titles = map[string]string{
	"ops/s": "operations", "entries/s": "entries", "MB/s": "data", "ns/op": "time per op",
	"avg-ns": "mean", "min-ns": "min", "p50-ns": "p50", "p90-ns": "p90", "p99-ns": "p99", "p99.9-ns": "p99.9", "max-ns": "max",
	"cpu-ns/op": "CPU", "fsyncs/op": "fsyncs", "disk-B/op": "disk", "wire-B/op": "wire", "msgs/op": "messages",
	"allocs/op": "allocations", "mallocs/op": "allocations", "B/op": "allocated", "errors/op": "errors", "cpu-ns/group-s": "CPU per group and second",
	"heap-B/replica": "heap per replica", "peak-heap-B": "peak heap", "peak-log-B": "peak log", "load-cv": "variation of load",
	"load-max": "busiest node over the mean", "rss-B": "resident memory", "memory-limit-B": "memory limit", "memory-share": "memory over its limit",
	"busiest-cpu-ns/op": "CPU of the busiest node", "cpu-busy": "CPU utilization", "disk-busy": "disk utilization", "clients-busy": "CPU utilization of the clients",
	"other-cpu": "CPU of other programs", "cpu-throttled": "throttled periods", "cpu-quota": "CPU quota",
	"mean-efficiency": "efficiency of all nodes", "self-efficiency": "reference against itself", "self-mean-efficiency": "reference against itself, all nodes",
	"reference-calls/op": "calls of the reference", "leader-changes": "leader changes", "node-loss": "loss per added node", "p99-all-ns": "p99 with failures",
	"verified-ops": "verified operations", "offered-ops/s": "offered rate", "capacity-ops/s": "capacity", "capacity-limit-ops/s": "bound of the capacity",
	"virtual-ns/op": "virtual time", "cpu-ns/node-s": "CPU per node and second", "beats/node-s": "heartbeats per node and second",
	"frames/pair-beat": "frames per pair and heartbeat", "core-share": "CPUs in use",
}

// unitTitle returns the title of a unit's column.
func unitTitle(unit string) string {
	if t, ok := titles[unit]; ok {
		return t
	}
	if rest, ok := strings.CutPrefix(unit, "exact-"); ok {
		return unitTitle(rest) + ", exact"
	}
	if rest, ok := strings.CutSuffix(unit, "-ns"); ok {
		return strings.ReplaceAll(rest, "-", " ")
	}
	if measure.Known(unit) { // the value shows bytes and rates, and the table's title says "per operation"
		return strings.ReplaceAll(strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(unit, "/op"), "/s"), "-B"), "-", " ")
	}
	return unit
}

// quantityTitle names a unit outside its table.
func quantityTitle(unit string) string {
	title := unitTitle(unit)
	if title == unit {
		return unit
	}
	return title + [...]string{rateGroup: " per second", latencyGroup: " latency", costGroup: " per op", otherGroup: ""}[unitGroup(unit)]
}

// Kinds of units, by the table that shows them.
const (
	rateGroup = iota
	latencyGroup
	costGroup
	otherGroup
)

var latencyUnits = []string{"avg-ns", "min-ns", "p50-ns", "p90-ns", "p99-ns", "p99.9-ns", "max-ns"}

// unitGroup returns the table to which a unit belongs.
func unitGroup(unit string) int {
	switch {
	case slices.Contains(latencyUnits, unit):
		return latencyGroup
	case strings.HasSuffix(unit, "/s"):
		return rateGroup
	case unit != "ns/op" && strings.HasSuffix(unit, "/op"):
		return costGroup
	}
	return otherGroup
}
