package baseline

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// counters are the units that a band can be derived for.
var counters = []string{
	"exact-fsyncs/op", "exact-msgs/op", "exact-wire-B/op", "exact-disk-B/op",
	"fsyncs/op", "msgs/op", "proposals/op", "wire-B/op", "disk-B/op", "B/op", "mallocs/op", "allocs/op",
}

// A band's tolerance is 1.5 times the largest deviation of the samples, and at least
// 2 %: a run of the same code on another day must stay inside.
const (
	allowFactor = 1.5
	allowLeast  = 0.02
	// maxTolerance is the widest useful band. A counter that varies more depends on timing, and says little about the
	// code.
	maxTolerance = 0.10
)

// Timers of the system and the runtime allocate in bursts of some tens, even if the operation does not. A hundredth
// of an allocation covers that from ten thousand operations on, and is far below the change that a band of 0 must
// detect.
const (
	strayMallocs = 0.01
	strayLeast   = 10_000
)

// Derive writes a band for every counter of every row with at least 20 samples, in the format
// of a baseline file. Comments list the rows and counters that it has left out, with the
// reason. The value is the median. The user adds a reason to each band that goes into a
// baseline file. Derive returns the number of bands.
func Derive(w io.Writer, set *results.Set) (bands int, err error) {
	for _, row := range set.Rows() {
		if len(row.Samples) < minRuns {
			if _, err := fmt.Fprintf(w, "# %s: %d samples: expected at least %d\n\n", row.Name, len(row.Samples), minRuns); err != nil {
				return bands, fmt.Errorf("baseline: derive: %w", err)
			}
			continue
		}
		for _, unit := range counters {
			if unit == "allocs/op" && len(row.Values("mallocs/op")) > 0 {
				continue // the same count, without its fraction
			}
			text := deriveBand(row, unit)
			if strings.HasPrefix(text, "band ") {
				bands++
			}
			if _, err := io.WriteString(w, text); err != nil {
				return bands, fmt.Errorf("baseline: derive: %w", err)
			}
		}
	}
	return bands, nil
}

// deriveBand returns the baseline entry of one counter, or a comment that says why there is none. It returns "" if too
// few samples have the counter.
func deriveBand(row *results.Row, unit string) string {
	values := row.Values(unit)
	if len(values) < minRuns {
		return "" // the benchmark has no such counter
	}
	value := results.Summarize(values).Median
	off := max(slices.Max(values)-value, value-slices.Min(values))
	shortest := minIterations(row)
	if unit == "mallocs/op" && value+off <= strayMallocs {
		if shortest < strayLeast {
			return fmt.Sprintf("# %s: %s is about 0, in samples of %d operations: expected at least %d: no band\n\n", row.Name, unit, shortest, strayLeast)
		}
		return bandText(row, unit, 0, fmt.Sprint(strayMallocs), len(values), strayLeast)
	}
	switch {
	case strings.HasPrefix(unit, "exact-"):
		shortest = 1
	case shortest >= defaultMinOps:
		shortest = 0
	}
	if value == 0 {
		if off > 0 {
			return fmt.Sprintf("# %s: %s is mostly 0 and at most %.4g: no band\n\n", row.Name, unit, off)
		}
		return bandText(row, unit, 0, "0", len(values), shortest)
	}
	if strings.HasPrefix(unit, "exact-") {
		if off > 0 {
			return fmt.Sprintf("# %s: %s deviates by %.4g and is not exact: no band\n\n", row.Name, unit, off)
		}
		return bandText(row, unit, value, "0", len(values), shortest)
	}
	share := max(off/value*allowFactor, allowLeast)
	if share > maxTolerance {
		return fmt.Sprintf("# %s: %s deviates by %.1f %% from its median %.4g: no band\n\n", row.Name, unit, 100*off/value, value)
	}
	return bandText(row, unit, value, fmt.Sprintf("%.0f%%", math.Ceil(100*share)), len(values), shortest)
}

// minIterations returns the number of operations in the shortest sample.
func minIterations(row *results.Row) int {
	shortest := row.Samples[0].Iterations
	for _, s := range row.Samples {
		shortest = min(shortest, s.Iterations)
	}
	return shortest
}

// bandText formats the baseline entry of a counter. least is the entry's minimum number of operations; 0 selects the
// default. The value has all digits: a rounded one could exclude the samples that it was derived from.
func bandText(row *results.Row, unit string, value float64, allow string, runs, least int) string {
	short := strings.TrimPrefix(row.Package, module+"/")
	field := ""
	if least > 0 {
		field = fmt.Sprintf("least: %d\n", least)
	}
	return fmt.Sprintf("band %s-%s\nbench: %s %s\nunit: %s\nvalue: %s\nallow: %s\nruns: %d\n%sreason:\n\n",
		slug(row.Name), slug(unit), short, row.Name, unit, strconv.FormatFloat(value, 'f', -1, 64), allow, runs, field)
}

// slug converts a name to lower case, with hyphens for slashes and equals signs.
func slug(name string) string {
	return strings.ToLower(strings.NewReplacer("/", "-", "=", "-").Replace(name))
}
