package capacity

import (
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A Capacity is the highest load at which a benchmark met a service level.
type Capacity struct {
	Package string
	Name    string
	Procs   int
	// Rate is in operations per second.
	Rate results.Summary
	// Vain is the number of further searches that found no load within the service level.
	Vain int
	// Broke is the lowest load that missed the service level, 0 if none was tried.
	Broke float64
	// Level is the service level in words.
	Level string
	// Uneven is the coefficient of variation of the load of the nodes, 0 if unknown.
	Uneven float64
	// Processors is the number of busy processors at Rate, 0 if it is not known.
	Processors float64
}

// Capacities returns the capacities in some results: those that harness.Capacity measured (capacity-ops/s), and
// if p99 is above 0, for each benchmark with several numbers of clients the highest throughput whose 99th
// percentile is at most p99. The latter is a lower bound, because a closed loop only offers as much load as it
// completes. For the results of phantom load it returns the highest rate of an open loop that the server kept up with, within p99 if that
// is above 0.
func Capacities(set *results.Set, p99 time.Duration) (list []Capacity) {
	loops := map[string]*Capacity{}
	var order []string
	var loads []*results.Row
	for _, row := range set.Rows() {
		if row.Package == benchtext.LoadPackage {
			loads = append(loads, row)
			continue
		}
		if rates := row.Values("capacity-ops/s"); len(rates) > 0 {
			c := capacityOf(row, rates)
			c.Level = "the benchmark's own service level"
			c.Broke = row.Median("capacity-limit-ops/s")
			c.Vain = max(0, len(row.Values("steps"))-len(rates))
			list = append(list, c)
			continue
		}
		family := fmt.Sprint(row.Package, row.Mode, row.Procs, withoutClients(row.Name))
		rates, tail := row.Values("ops/s"), row.Median("p99-ns")
		if p99 <= 0 || tail == 0 || len(rates) == 0 || family == fmt.Sprint(row.Package, row.Mode, row.Procs, row.Name) {
			continue
		}
		if loops[family] == nil {
			loops[family], order = &Capacity{}, append(order, family)
		}
		best, c := loops[family], capacityOf(row, rates)
		if tail <= float64(p99) {
			if c.Rate.Median > best.Rate.Median {
				c.Broke, c.Level = best.Broke, fmt.Sprintf("p99 <= %v in a closed loop", p99)
				*best = c
			}
		} else if best.Broke == 0 || c.Rate.Median < best.Broke {
			best.Broke = c.Rate.Median
		}
	}
	for _, family := range order {
		if c := loops[family]; c.Rate.N > 0 {
			list = append(list, *c)
		}
	}
	return append(list, loadCapacities(loads, set.Skips, p99)...)
}

// capacityOf returns the capacity of a row whose samples reached these rates.
func capacityOf(row *results.Row, rates []float64) Capacity {
	c := Capacity{Package: row.Package, Name: row.Name, Procs: row.Procs, Rate: results.Summarize(rates), Uneven: row.Median("load-cv")}
	c.Processors = c.Rate.Median * row.Median("cpu-ns/op") / 1e9
	return c
}

// withoutClients returns a benchmark name without the key for the number of clients.
func withoutClients(name string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		if strings.HasPrefix(part, "clients=") {
			parts[i] = ""
		}
	}
	return strings.Join(parts, "/")
}

// LowerBound returns a conservative capacity: the lower end of the confidence interval, or the median if there are
// too few samples for an interval.
func (c *Capacity) LowerBound() float64 {
	if c.Rate.Bounded() {
		return c.Rate.Low
	}
	return c.Rate.Median
}

// Headroom returns the share of the capacity that a load leaves free. It is negative if the load is too high.
func (c *Capacity) Headroom(load float64) float64 { return 1 - load/c.LowerBound() }
