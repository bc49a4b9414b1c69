package advice

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A Path is a question about performance with the case and the charts that answer it.
type Path struct {
	Question string
	Case     *Case
	Facts    []Fact // why it is this case
	Steps    []Step // for the last question: the same case at several sizes
	// Charts are titles of charts over time, and Files are profiles. The most useful ones come first.
	Charts, Files []string
}

// A Step is the result of a case at one size, such as clients=8.
type Step struct {
	Size string `json:"size"` // key=value
	// Rate is the throughput in operations per second, Factor that over the first
	// step's, and Latency the mean in nanoseconds, 0 if it was not measured.
	Rate    float64 `json:"ops_per_second"`
	Factor  float64 `json:"factor"`
	Latency float64 `json:"latency_ns"`
}

// Guide returns the questions that the cases can answer, with the most informative case for each. Cases that miss an
// expectation are preferred.
func Guide(cases []*Case) (paths []Path) {
	for _, find := range []func([]*Case) *Path{longestTail, idleProcessors, worstScaling} {
		if p := find(cases); p != nil {
			paths = append(paths, *p)
		}
	}
	return paths
}

// pickCase returns the case with the largest positive value. It prefers cases that miss an expectation in one of
// the units, then cases with meters.
func pickCase(cases []*Case, units []string, value func(*Case) float64) (best *Case) {
	most, highest := 0.0, 0
	for _, c := range cases {
		rank := 0
		if c.Meters != nil {
			rank = 1
		}
		if slices.ContainsFunc(c.Missed, func(u string) bool { return slices.Contains(units, u) }) {
			rank += 2
		}
		if v := value(c); v > 0 && (best == nil || rank > highest || rank == highest && v > most) {
			best, most, highest = c, v, rank
		}
	}
	return best
}

// longestTail returns the path for high latency. pickCase chooses its case by the ratio of p99 to p50 latency. It returns
// nil if no case has both.
func longestTail(cases []*Case) *Path {
	tail := func(c *Case) float64 {
		if p50 := c.median("p50-ns"); p50 > 0 {
			return c.median("p99-ns") / p50
		}
		return 0
	}
	c := pickCase(cases, []string{"avg-ns", "p50-ns", "p90-ns", "p99-ns", "p99.9-ns", "max-ns"}, tail)
	if c == nil {
		return nil
	}
	return &Path{
		Question: "High latency: when is it slow, and what does it wait for?", Case: c,
		Facts:  []Fact{{"p50 latency", c.median("p50-ns"), "p50-ns"}, {"p99 latency", c.median("p99-ns"), "p99-ns"}, {"ratio to the median", tail(c), "1"}},
		Charts: []string{"Latency", "CPU"}, Files: []string{"block.pprof", "mutex.pprof", "cpu.pprof"},
	}
}

// idleProcessors returns the path for low throughput. pickCase chooses its case among those with several clients, by the
// share of idle processors. It returns nil if there is none.
func idleProcessors(cases []*Case) *Path {
	unused := func(c *Case) float64 {
		if c.usedProcessors() == 0 || c.number("clients") < 2 {
			return 0
		}
		return max(1-c.usedProcessors()/float64(c.Row.Procs), 1e-3)
	}
	c := pickCase(cases, []string{"ops/s"}, unused)
	if c == nil {
		return nil
	}
	return &Path{
		Question: "Low throughput: what is it busy with, and what is idle?", Case: c,
		Facts:  []Fact{{"throughput", c.median("ops/s"), "ops/s"}, {"CPUs in use", c.usedProcessors(), "1"}, {"CPUs allowed", float64(c.Row.Procs), "1"}},
		Charts: []string{"Throughput", "CPU"}, Files: []string{"cpu.pprof", "block.pprof"},
	}
}

// worstScaling returns the path for poor scaling. pickCase chooses its case by how little the throughput rose with more
// processors. If no case varies them it compares by shards, then by clients. It returns nil if none of these varies.
func worstScaling(cases []*Case) *Path {
	for _, key := range []string{"cpu", "groups", "clients"} {
		lost := func(c *Case) float64 {
			steps := c.steps(key)
			if len(steps) < 2 || sizeOf(c.Row, key) != sizeOf(steps[len(steps)-1], key) {
				return 0
			}
			more := float64(sizeOf(c.Row, key)) / float64(sizeOf(steps[0], key))
			return more * steps[0].Median("ops/s") / c.median("ops/s")
		}
		c := pickCase(cases, []string{"ops/s"}, lost)
		if c == nil {
			continue
		}
		p := &Path{
			Question: "Poor scaling: at which size does throughput level off, and where is the contention?", Case: c,
			Charts: []string{"CPU"}, Files: []string{"mutex.pprof", "cpu.pprof"},
		}
		rows := c.steps(key)
		for _, r := range rows {
			p.Steps = append(p.Steps, Step{
				Size: fmt.Sprintf("%s=%d", key, sizeOf(r, key)),
				Rate: r.Median("ops/s"), Factor: r.Median("ops/s") / rows[0].Median("ops/s"), Latency: r.Median("avg-ns"),
			})
		}
		return p
	}
	return nil
}

// steps returns the measured rows of a case for all numeric values of a key, in ascending order of the value.
func (c *Case) steps(key string) []*results.Row {
	list := append(c.variants(key), c.Row)
	list = slices.DeleteFunc(list, func(r *results.Row) bool { return sizeOf(r, key) == 0 || r.Median("ops/s") == 0 })
	slices.SortFunc(list, func(a, b *results.Row) int { return sizeOf(a, key) - sizeOf(b, key) })
	return list
}
