package falsealarms

import (
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/measure"
)

var seed = flag.Uint64("seed", 1, "`seed` of the order of versions in the pairs of the gate")

const (
	page = "../../../../docs/benchmarking/accuracy.md"
	// comparisons is how many there are of each size of a change.
	comparisons = 200
)

// changes are by how much the new version is slower.
var changes = []float64{1, 1.05, 1.1, 1.2}

// TestFalseAlarms prints how often each rule says that a version is slower, and compares it with the page.
func TestFalseAlarms(t *testing.T) {
	s := readSamples(t, samplesFile)
	each := comparisons / len(s.names)
	alarms, suites := count(s, each)
	table := fmt.Sprintf("| says that the new version is slower | any of %d, no change | no change | +5 %% | +10 %% | +20 %% |\n|---|--:|--:|--:|--:|--:|\n", len(s.names))
	for i, r := range rules {
		table += fmt.Sprintf("| %s | %s |", r.name, percent(suites[i], each))
		for size := range changes {
			n := 0
			for k := range s.names {
				n += alarms[i][k][size]
			}
			table += fmt.Sprintf(" %s |", percent(n, each*len(s.names)))
		}
		table += "\n"
	}
	table += "\n| benchmark | deviation of a run | gate | 110 % | benchstat, 5 % | with old results |\n|---|--:|--:|--:|--:|--:|\n"
	for k, name := range s.names {
		table += fmt.Sprintf("| %s | %.2g %% |", name, 100*deviation(s.times[k]))
		for _, i := range shown {
			table += fmt.Sprintf(" %s, %s |", percent(alarms[i][k][0], each), percent(alarms[i][k][2], each))
		}
		table += "\n"
	}
	t.Logf("%s\n\n%s", s.machine, table)
	if *seed == 1 {
		requireOnPage(t, table)
	}
}

// requireOnPage requires that the page has every line of a table.
func requireOnPage(t *testing.T, table string) {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	for line := range strings.Lines(table) {
		require.Contains(t, string(text), line)
	}
}

// shown are the rules of the table of benchmarks.
var shown = []int{0, 2, 4, 6}

// deviation is the median distance of a run from the median of its comparison, as a share.
func deviation(times []float64) float64 {
	var off []float64
	for window := range slices.Chunk(times, span) {
		middle := measure.Median(slices.Sorted(slices.Values(window)))
		for _, v := range window {
			off = append(off, math.Abs(v/middle-1))
		}
	}
	slices.Sort(off)
	return measure.Median(off)
}

func percent(n, of int) string { return fmt.Sprintf("%.3g %%", 100*float64(n)/float64(of)) }

// count returns how many alarms each rule gives, by benchmark and size of the change, and in how many suites of all benchmarks
// there is one without a change.
func count(s *samples, each int) (alarms [][][]int, suites []int) {
	for _, r := range rules {
		byName, suite := make([][]int, len(s.names)), map[int]bool{}
		for k, times := range s.times {
			byName[k] = make([]int, len(changes))
			for i := range each {
				plan := regression.DefaultPlan()
				plan.Seed = *seed<<32 | uint64(k*each+i)
				c := &comparison{runs: part(times, i, each), earlier: part(times, (i+each/2)%each, each), plan: plan}
				for size, slower := range changes {
					if c.slower = slower; r.alarms(c) {
						byName[k][size]++
						suite[i] = suite[i] || slower == 1
					}
				}
			}
		}
		alarms, suites = append(alarms, byName), append(suites, 0)
		for _, alarm := range suite {
			if alarm {
				suites[len(suites)-1]++
			}
		}
	}
	return alarms, suites
}

// part returns the runs of a comparison: no two have one in common, as long as there are enough.
func part(times []float64, i, of int) []float64 {
	begin := i * (len(times) - span) / max(of-1, 1)
	return times[begin : begin+span]
}
