package loadsplit

import "slices"

// NeedsSamples reports whether to sample a window in which the shards have these loads, among nodes of these capacities. Call it once for
// each window. One node receives and replays all samples, so a large cluster that is even already takes few or none.
func (m *Machine) NeedsSamples(j *Journal, shards []Shard, capacities []float64) bool {
	if len(capacities) < 2 || !m.o.isBusy(shards) {
		return false
	}
	// Only samples show whether the boundaries that load has made still pay. The first of a series only begins a window, and
	// the second is small, since the nodes have sampled ever less during the pause.
	const series = decisionWindows + 2
	isInSeries := m.busyWindows%max(series, len(capacities)/2) < series
	m.busyWindows++
	if j.Trial != nil || (len(j.Keys) > 0 && isInSeries) {
		return true
	}
	// Requests alone would miss a shard whose requests cost more than those of the others.
	rates, cpus := make([]float64, len(shards)), make([]float64, len(shards))
	for i := range shards {
		rates[i], cpus[i] = shards[i].Rate, shards[i].CPU
	}
	return !spreadsEvenly(rates, capacities) || !spreadsEvenly(cpus, capacities)
}

func (o Options) isBusy(shards []Shard) bool {
	sum := 0.0
	for i := range shards {
		sum += shards[i].Rate
	}
	return sum >= o.Rate/2 // the averages lag behind a load that has just begun
}

// spreadsEvenly reports whether nodes can take whole loads so that the busiest would gain less than half of minRelief from finer ones.
func spreadsEvenly(loads, capacities []float64) bool {
	nodes, work := make(window, len(capacities)), make([]float64, len(capacities))
	total, capacity, busiest := 0.0, 0.0, 0.0
	for i, c := range capacities {
		nodes[i].Capacity = c
		capacity += c
	}
	for _, load := range slices.Backward(slices.Sorted(slices.Values(loads))) {
		n := addToIdlest(nodes, work, nil, func(int) float64 { return load })
		total, busiest = total+load, max(busiest, work[n]/capacities[n])
	}
	return total/capacity >= (1-minRelief/2)*busiest
}
