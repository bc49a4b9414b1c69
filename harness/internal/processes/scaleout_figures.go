package processes

import (
	"runtime"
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

// perOperation returns what all nodes have used for an operation, given what the mean node has used in all.
func (s side) perOperation(ofMeanNode float64) float64 {
	return ofMeanNode * s.nodes() / float64(s.result.Done())
}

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
	values["cpu-ns/op"] = s.perOperation(s.cpuNanos())
	values[validate.CPURatioUnit] = values["cpu-ns/op"] / reference.perOperation(reference.cpuNanos())
	if wakeups := reference.perOperation(reference.increase(wakeupsMetric)); wakeups > 0 { // not every system counts them
		values[validate.WakeupsUnit] = s.perOperation(s.increase(wakeupsMetric))
		values[validate.WakeupRatioUnit] = values[validate.WakeupsUnit] / wakeups
	}
	values[validate.ReferenceUnit] = reference.coreShare() * reference.nodes() / float64(runtime.GOMAXPROCS(0))
	values["busiest-cpu-ns/op"] = s.busiestNanos() / done
	values[validate.EfficiencyUnit] = s.capacityPerNode() / reference.capacityPerNode()
	values[validate.CallsUnit] = s.perOperation(s.increase(callsMetric)) / 2
	values[validate.CommandsUnit] = s.perOperation(s.increase(commandsMetric))
	values["fsyncs/op"] = s.perOperation(s.increase(syncsMetric))
	values["elections"] = s.increase(monitor.ElectionsMetric) * s.nodes()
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
