package processes

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A fleetSample is what a fleet has done in a sample of the scaling.
type fleetSample struct {
	cpu     []int64            // in nanoseconds, by node
	results []*loadtest.Result // by cluster
}

// A side is what some clusters of a fleet have done in each sample of a case.
type side struct {
	cpu     [][]int64            // by sample and node
	results [][]*loadtest.Result // by sample and cluster
	// busiest is the node with the most CPU time in all samples together. In each short one that would be whichever has collected garbage.
	busiest int
}

// sideOf returns a range of the clusters of some samples, with the range of their nodes.
func sideOf(samples []fleetSample, firstCluster, clusters, firstNode, nodes int) (s side) {
	sums := make([]int64, nodes)
	for _, x := range samples {
		cpu := x.cpu[firstNode:][:nodes]
		for i, nanos := range cpu {
			sums[i] += nanos
		}
		s.cpu, s.results = append(s.cpu, cpu), append(s.results, x.results[firstCluster:][:clusters])
	}
	s.busiest = slices.Index(sums, slices.Max(sums))
	return s
}

// done returns the operations of a sample.
func (s side) done(sample int) (sum float64) {
	for _, r := range s.results[sample] {
		sum += float64(r.Done())
	}
	return sum
}

// meanNanos returns the CPU time of the mean node in a sample.
func (s side) meanNanos(sample int) (mean float64) {
	for _, nanos := range s.cpu[sample] {
		mean += float64(nanos) / float64(len(s.cpu[sample]))
	}
	return mean
}

// costs returns the CPU time for an operation in a sample: that of all nodes, and the same if all were as busy as the busiest.
func (s side) costs(sample int) (ofAll, ofBusiest float64) {
	cpu := s.cpu[sample]
	perOperation := float64(len(cpu)) / s.done(sample)
	return s.meanNanos(sample) * perOperation, float64(cpu[s.busiest]) * perOperation
}

// efficiencies returns the operations per CPU time of all nodes, and per CPU time of the busiest one, relative to those of a reference.
func (s side) efficiencies(sample int, reference side) (ofAll, ofBusiest float64) {
	all, busiest := s.costs(sample)
	referenceAll, referenceBusiest := reference.costs(sample)
	return referenceAll / all, referenceBusiest / busiest
}

// perOperation returns by how much a counter of the side's nodes has grown for each operation of all samples.
func (s side) perOperation(u usage, metric string) float64 {
	done := 0.0
	for i := range s.results {
		done += s.done(i)
	}
	return u.increase(metric) * float64(len(u.after)) / done
}

// A scaleOutCase has the sides of a case.
type scaleOutCase struct {
	cluster, reference side
	// halves are equal parts of the reference. Their efficiency against each other shows the error of the method.
	halves [2]side
}

// divide divides the samples of a fleet whose first cluster has some nodes.
func divide(samples []fleetSample, nodes int) scaleOutCase {
	part := func(first, clusters int) side {
		return sideOf(samples, 1+first, clusters, nodes+first*referenceNodes, clusters*referenceNodes)
	}
	clusters := len(samples[0].results) - 1
	return scaleOutCase{sideOf(samples, 0, 1, 0, nodes), part(0, clusters), [2]side{part(0, clusters/2), part(clusters/2, clusters/2)}}
}

// figures returns the values of a sample. smaller is the size before.
func (x scaleOutCase) figures(sample int, smaller efficiencyAt) figures {
	cpu := x.cluster.cpu[sample]
	values := figures(loadtext.Figures(x.cluster.results[sample][0]))
	if slices.ContainsFunc(x.reference.results[sample], func(r *loadtest.Result) bool { return hasManyErrors(r) || r.InvalidReason() != "" }) {
		values["invalid"] = 1
	}
	values[validate.MeanEfficiencyUnit], values[validate.EfficiencyUnit] = x.cluster.efficiencies(sample, x.reference)
	values[validate.OwnMeanEfficiencyUnit], values[validate.OwnEfficiencyUnit] = x.halves[0].efficiencies(sample, x.halves[1])
	values[validate.NodeLossUnit] = efficiencyAt{len(cpu), values[validate.EfficiencyUnit]}.lossSince(smaller)
	values["load-cv"], _, _ = measure.Variation(make([]int64, len(cpu)), cpu)
	all, busiest := x.cluster.costs(sample)
	values[validate.SaturationUnit] = x.cluster.meanNanos(sample) / x.reference.meanNanos(sample)
	values["cpu-ns/op"], values["busiest-cpu-ns/op"], values["load-max"] = all, busiest/float64(len(cpu)), busiest/all
	return values
}

// counts returns the calls, commands and syncs per operation. u is the usage of the fleet around all samples.
func (x scaleOutCase) counts(u usage) figures {
	nodes := len(x.cluster.cpu[0])
	own, others := usage{before: u.before[:nodes], after: u.after[:nodes]}, usage{before: u.before[nodes:], after: u.after[nodes:]}
	return figures{
		validate.CallsUnit: x.cluster.perOperation(own, callsMetric) / 2, validate.ReferenceCallsUnit: x.reference.perOperation(others, callsMetric) / 2,
		validate.CommandsUnit: x.cluster.perOperation(own, commandsMetric), "fsyncs/op": x.cluster.perOperation(own, syncsMetric),
	}
}

// An efficiencyAt is the efficiency of one size. The zero value stands for the reference.
type efficiencyAt struct {
	nodes int
	share float64
}

// lossSince returns the share of its efficiency that a smaller cluster has lost with each added node.
func (e efficiencyAt) lossSince(smaller efficiencyAt) float64 {
	if smaller.nodes == 0 {
		smaller = efficiencyAt{referenceNodes, 1}
	}
	return max(1-math.Pow(e.share/smaller.share, 1/float64(e.nodes-smaller.nodes)), 0)
}
