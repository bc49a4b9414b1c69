package results

import "slices"

// redundantUnits are units of the harness that repeat another one of the line, are very noisy, or
// describe the measurement.
var redundantUnits = []string{"min-ns", "max-ns", "p50-ns", "p90-ns", "p99.9-ns", "offered-ops/s", "lag-avg-ns", "lag-p99-ns", "invalid", "steps", "confirms",
	"verified-ops", "elections", "other-cpu", "capacity-limit-ops/s", "clients-busy", "self-efficiency", "self-mean-efficiency",
	"reference-calls/op", "rate-efficiency", "saturation", "memory-limit-B"}

// ComparableUnits returns the units of a row that are worth comparing, in the order of its lines.
func (r *Row) ComparableUnits() []string {
	var units []string
	for _, s := range r.Samples {
		for _, v := range s.Values {
			if !slices.Contains(units, v.Unit) {
				units = append(units, v.Unit)
			}
		}
	}
	return comparableUnits(units, r.Mode)
}

// comparableUnits returns those units of a benchmark that are worth comparing. mode is that of its samples.
func comparableUnits(units []string, mode string) []string {
	has := func(u string) bool { return slices.Contains(units, u) }
	return slices.DeleteFunc(slices.Clone(units), func(u string) bool {
		switch u {
		case "ns/op":
			return has("avg-ns") || has("ops/s")
		case "avg-ns":
			return has("ops/s") && !has("offered-ops/s") // in a closed loop, one is the inverse of the other
		case "ops/s":
			return has("offered-ops/s") // in an open loop, it is the offered rate
		case "allocs/op":
			return has("mallocs/op")
		}
		return slices.Contains(redundantUnits, u) && mode != "" // other benchmarks may use these names differently
	})
}
