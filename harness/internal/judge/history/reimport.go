package history

import (
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// withoutReimports removes the second copy of runs that differ only in their declarations of units. Importing a history
// again makes such copies if an earlier version declared a wrong direction, as 0.2.0 did for JMH's rates. The copy whose
// directions agree with the names of the units stays.
func withoutReimports(runs []Stored) []Stored {
	var kept []Stored
	for _, r := range runs {
		if n := len(kept); n == 0 || !isSameMeasurement(&kept[n-1], &r) {
			kept = append(kept, r)
		} else if contradictions(r.Results) < contradictions(kept[n-1].Results) {
			kept[n-1] = r
		}
	}
	return kept
}

// isSameMeasurement reports whether two runs have the same time, commit and samples.
func isSameMeasurement(a, b *Stored) bool {
	return a.Environment.Start.Equal(b.Environment.Start) && a.Environment.Commit == b.Environment.Commit &&
		slices.EqualFunc(a.Results.Samples, b.Results.Samples, func(x, y *results.Sample) bool {
			return x.Package == y.Package && x.Printed() == y.Printed() && x.Machine == y.Machine && slices.Equal(x.Values, y.Values)
		})
}

// contradictions counts the values whose declared direction is the opposite of what their unit suggests.
func contradictions(set *results.Set) (n int) {
	for _, s := range set.Samples {
		for _, v := range s.Values {
			if set.Better(v.Unit)*measure.Better(v.Unit) < 0 {
				n++
			}
		}
	}
	return n
}
