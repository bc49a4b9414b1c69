package processes

import (
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/monitor"
	"github.com/phantomdb/phantomdb/harness/internal/sqlload/output"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A side is what the cluster of a scale-out has done, or its reference.
type side struct {
	usage

	result *loadtest.Result
}

// sideOf returns the side with the nodes from first up to end.
func sideOf(u usage, first, end int, results []*loadtest.Result) side {
	s := side{usage{u.before[first:end], u.after[first:end], u.elapsed}, new(loadtest.Result)}
	for _, x := range results {
		s.result.Add(x, 0)
	}
	return s
}

func (s side) nodes() float64 { return float64(len(s.after)) }

// cpuByNode returns the CPU time of each node, in nanoseconds.
func (s side) cpuByNode() []int64 {
	all := make([]int64, len(s.after))
	for i := range all {
		all[i] = int64(usage{s.before[i : i+1], s.after[i : i+1], s.elapsed}.cpuNanos())
	}
	return all
}

func (s side) busiestNanos() float64 { return float64(slices.Max(s.cpuByNode())) }

// capacityPerNode returns the operations per node that take the busiest node a nanosecond of CPU time.
func (s side) capacityPerNode() float64 {
	return float64(s.result.Done()) / s.nodes() / s.busiestNanos()
}

// figures returns the values of the side's line.
func (s side) figures(reference side) figures {
	// Another shortcoming only voids the latencies. A reference that falls behind or fails shows that the machine was too busy for the rate.
	values := figures(output.Figures(s.result))
	delete(values, "invalid")
	if x := reference.result; x.Overloaded != "" || 100*x.Errors.Total() > x.Done() {
		values["invalid"] = 1
	}
	done, cpu := float64(s.result.Done()), s.cpuByNode()
	total := func(metric string) float64 { return s.increase(metric) * s.nodes() }
	values["cpu-ns/op"] = s.cpuNanos() * s.nodes() / done
	values["busiest-cpu-ns/op"] = s.busiestNanos() / done
	values[validate.EfficiencyUnit] = s.capacityPerNode() / reference.capacityPerNode()
	values[validate.CallsUnit] = total(callsMetric) / 2 / done
	values[validate.CommandsUnit] = total(commandsMetric) / done
	values["fsyncs/op"] = total(syncsMetric) / done
	values["elections"] = total(monitor.ElectionsMetric)
	values["load-cv"], values["load-max"], _ = measure.Variation(make([]int64, len(cpu)), cpu)
	return values
}

// An efficiencyAt is the efficiency of one size. The zero value stands for the reference.
type efficiencyAt struct {
	nodes int
	share float64
}

// lossSince returns the share of its efficiency that a smaller cluster has lost with each added node.
func (e efficiencyAt) lossSince(smaller efficiencyAt) float64 {
	if smaller.nodes == 0 {
		return 0
	}
	return max(1-e.share/smaller.share, 0) / float64(e.nodes-smaller.nodes)
}
