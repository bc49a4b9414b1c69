package processes

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/base/drift"
	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
)

// soakRounds is the number of points of each trend.
const soakRounds = 60

// soakMemoryBytes returns a --memory whose caches fill early in a soak. With half of a machine's memory they could grow for days.
func soakMemoryBytes(dataBytes int) int { return max(2*minMemoryBytes, 16*dataBytes) }

// A census has what a node holds between two rounds, after a garbage collection. Its keys are the units of the growth.
type census struct {
	held        figures
	profiles    map[string]*profile.Profile
	memoryShare float64 // resident memory over --memory; 0 if unknown
}

// leaks are the things that a node may hold ever more of. The growth of a level below the floor is a share of the floor, so that a few
// more objects are no leak.
var leaks = []struct {
	unit, noun, sampleType string
	floor                  float64
}{
	{validate.HeapGrowthUnit, "B", "inuse_space", 64 << 20},
	{validate.GoroutineGrowthUnit, " goroutines", "goroutine", 200},
	{validate.FileGrowthUnit, " open files", "", 200},
}

func (b *bed) takeCensus(ctx context.Context) (all []census, err error) {
	replies, err := b.askNodes(ctx, nodeload.Request{}, 0)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for i, n := range b.Nodes {
		heap, err1 := nodemetrics.Profile(ctx, n.HTTPAddress(), "heap?gc=1", b.Login())
		goroutines, err2 := nodemetrics.Profile(ctx, n.HTTPAddress(), "goroutine", b.Login())
		if err := errors.Join(err1, err2); err != nil {
			return nil, fmt.Errorf("the profiles of node %d: %w", i+1, err)
		}
		m := nodemetrics.Read(ctx, n.HTTPAddress())
		if m == nil {
			return nil, fmt.Errorf("node %d does not serve its metrics", i+1)
		}
		all = append(all, census{
			held: figures{
				validate.HeapGrowthUnit: m["phantomdb_heap_live_bytes"], validate.GoroutineGrowthUnit: m["phantomdb_goroutines"], validate.FileGrowthUnit: float64(replies[i].OpenFiles),
			},
			profiles:    map[string]*profile.Profile{validate.HeapGrowthUnit: heap, validate.GoroutineGrowthUnit: goroutines},
			memoryShare: m[serverusage.MemoryMetric] / float64(replies[i].MemoryBytes),
		})
		fmt.Fprintf(&b.text, "# node %d holds %.0f B, %.0f goroutines and %d open files\n", i+1, m["phantomdb_heap_live_bytes"], m["phantomdb_goroutines"], replies[i].OpenFiles)
	}
	return all, nil
}

// A soakRound has a sample of each case, by name, and the census after them.
type soakRound struct {
	samples map[string]figures
	nodes   []census
}

// soak measures the cases in many rounds, and writes a line with what has grown meanwhile.
func (s *session) soak(ctx context.Context, t target, cases map[string]loop) error {
	err := s.warm(ctx, cases)
	rounds := make([]soakRound, soakRounds)
	for i := 0; err == nil && i < soakRounds; i++ {
		r := &rounds[i]
		if r.samples, err = s.measureRound(ctx, t, cases, i, soakRounds); err == nil {
			r.nodes, err = t.takeCensus(ctx)
		}
		if i != drift.WarmUp(soakRounds) && i != soakRounds-1 {
			for j := range r.nodes {
				r.nodes[j].profiles = nil // they would take gigabytes on many nodes
			}
		}
	}
	if err != nil {
		return err
	}
	g := findGrowth(rounds)
	s.results.Growth = g.where
	s.writeLine(s.CaseName(validate.ProcessSoak), soakRounds, g.worst)
	return nil
}

// A growth has the worst value of each unit of a soak, and a sentence on where it is.
type growth struct {
	worst figures
	where map[string]string
}

func (g growth) raise(unit string, value float64, where string) {
	if value >= g.worst[unit] {
		g.worst[unit], g.where[unit] = value, where
	}
}

// minRelativeDrift is the growth of a time, relative to the CPU time of the clients, from which the database is its cause.
const minRelativeDrift = 0.05

func findGrowth(rounds []soakRound) growth {
	g := growth{figures{}, map[string]string{}}
	series := func(value func(soakRound) float64) (values []float64) {
		for _, r := range rounds {
			values = append(values, value(r))
		}
		return values
	}
	first, last := rounds[drift.WarmUp(len(rounds))], rounds[len(rounds)-1]
	for i, end := range last.nodes {
		for _, l := range leaks {
			where := fmt.Sprintf("node %d went from %s%s to %s%[3]s", i+1, textfmt.SI(first.nodes[i].held[l.unit]), l.noun, textfmt.SI(end.held[l.unit]))
			if p := end.profiles[l.unit]; p != nil {
				if grown := serverusage.GrownFunctions(first.nodes[i].profiles[l.unit], p, l.sampleType); len(grown) > 0 {
					where += ", mostly in " + strings.Join(grown, ", ")
				}
			}
			g.raise(l.unit, drift.Sustained(series(func(r soakRound) float64 { return r.nodes[i].held[l.unit] }), l.floor), where)
		}
		// Memory outside the Go heap has the caches, so it has a bound instead of a trend.
		if most := slices.Max(series(func(r soakRound) float64 { return r.nodes[i].memoryShare })); most > 0 {
			g.raise(validate.MemoryShareUnit, most, fmt.Sprintf("node %d is the largest", i+1))
		}
	}
	for name, end := range last.samples {
		for unit, timeUnit := range map[string]string{validate.CostGrowthUnit: "cpu-ns/op", validate.WaitGrowthUnit: "avg-ns"} {
			if _, ok := end[timeUnit]; !ok {
				continue
			}
			grown := drift.Sustained(series(func(r soakRound) float64 { return r.samples[name][timeUnit] }), 0)
			// The work of the clients is constant. If its CPU time has grown as much, the machine has become slower. It is no
			// measure of a drift, because slower replies make it grow too.
			relative := series(func(r soakRound) float64 {
				x := r.samples[name]
				return x[timeUnit] * x["ops/s"] / x[validate.ClientsUnit]
			})
			if !math.IsInf(slices.Max(relative), 0) && drift.Sustained(relative, 0) < minRelativeDrift {
				grown = 0
			}
			g.raise(unit, grown, fmt.Sprintf("%s went from %v to %v", name, time.Duration(first.samples[name][timeUnit]).Round(time.Microsecond), time.Duration(end[timeUnit]).Round(time.Microsecond)))
		}
	}
	return g
}
