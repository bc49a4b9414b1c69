package harness

import (
	"math"
	"time"
)

const (
	// maxSlices bounds a timeline. Slices are merged in pairs beyond it, so all but very short runs have 20 to 40.
	maxSlices = 40
	// firstShift makes the first slices 65 us long, by powers of two.
	firstShift = 16
	// minSlices is the number of slices with arrivals that a verdict needs.
	minSlices = 10

	// minDeviations is the minimum rise in standard deviations of the sum of random steps between slices. A queue that is
	// barely not overloaded reaches it once in some thousand passes.
	minDeviations = 3.5
	// minLatencyShare is the minimum rise as a share of the mean latency.
	minLatencyShare = 0.5
	// minWindowShare is the minimum rise as a share of the window, which is the share of arrivals that were not
	// served. Less means a system that becomes slightly slower.
	minWindowShare = 0.002
)

// A latencyTimeline has the mean latency of an open loop in equal slices of time. An operation belongs to the
// slice in which it was due.
//
// It shows whether the system keeps up with the arrivals: if it does not, the latency rises from slice to slice
// by the time that it takes to work off the backlog. The number of running operations would be a worse sign, as
// it also rises with the rate and with slow operations.
type latencyTimeline struct {
	begin  time.Duration // on the pool's clock
	shift  uint          // a slice is 1<<shift nanoseconds long
	slices [maxSlices]timeSlice
}

type timeSlice struct {
	n   int64   // operations due in it
	sum float64 // of their latencies, in ns
}

// reset removes all operations and sets a new start time.
func (c *latencyTimeline) reset(begin time.Duration) {
	*c = latencyTimeline{begin: begin, shift: firstShift}
}

// add adds an operation to the slice of time in which it was due. If that is beyond the last slice, pairs of
// slices are merged first.
func (c *latencyTimeline) add(due, took time.Duration) {
	i := max(due-c.begin, 0) >> c.shift
	for ; i >= maxSlices; i >>= 1 {
		c.mergeSlices()
	}
	c.slices[i].n++
	c.slices[i].sum += float64(took)
}

// mergeSlices merges neighbouring slices in pairs.
func (c *latencyTimeline) mergeSlices() {
	for i := range maxSlices / 2 {
		a, b := c.slices[2*i], c.slices[2*i+1]
		c.slices[i] = timeSlice{a.n + b.n, a.sum + b.sum}
	}
	clear(c.slices[maxSlices/2:])
	c.shift++
}

// merge adds another timeline with the same start time. It may change the slices of the other one.
func (c *latencyTimeline) merge(other *latencyTimeline) {
	for c.shift < other.shift {
		c.mergeSlices()
	}
	for other.shift < c.shift {
		other.mergeSlices()
	}
	for i, s := range other.slices {
		c.slices[i].n += s.n
		c.slices[i].sum += s.sum
	}
}

// A latencyTrend is the change of the mean latency over a run.
type latencyTrend struct {
	first, last float64 // mean latency of the first and of the last slice, in ns
	mean        float64 // of all
	zScore      float64 // the rise in standard deviations; 0: unknown
	isRamp      bool    // more was offered in the second half than in the first
}

// trend returns the trend of the mean latency over the slices. It returns the zero trend if fewer than minSlices have
// arrivals.
//
// The backlog of a system that is exactly at its capacity is a random walk, and can be larger at the end by chance. A random
// walk of k steps deviates by the standard deviation of a step times the square root of k. A stable system stays below that;
// an overloaded one has steps in one direction. A single stall increases the standard deviation as well, so it does not
// count as a trend.
func (c *latencyTimeline) trend() latencyTrend {
	list := c.slicesWithArrivals()
	if len(list) < minSlices {
		return latencyTrend{}
	}
	var all timeSlice
	halves := [2]int64{}
	for i, s := range list {
		all.n += s.n
		all.sum += s.sum
		if 2*i+1 != len(list) { // the one in the middle belongs to neither
			halves[2*i/len(list)] += s.n
		}
	}
	g := latencyTrend{first: list[0].mean(), last: list[len(list)-1].mean(), mean: all.mean()}
	// Poisson counts vary by their square root, and an increase of 5 % is not a ramp.
	g.isRamp = float64(halves[1]-halves[0]) > 3*math.Sqrt(float64(all.n))+float64(all.n)/20
	steps := float64(len(list) - 1)
	drift := (g.last - g.first) / steps
	var squares float64
	for i := range list[1:] {
		d := list[i+1].mean() - list[i].mean() - drift
		squares += d * d
	}
	if g.last > g.first {
		g.zScore = drift * math.Sqrt(steps) / max(math.Sqrt(squares/(steps-1)), 1e-3)
	}
	return g
}

// slicesWithArrivals returns the slices that have arrivals. If the last one has less than half of the mean
// number, it is merged with its neighbour, as its mean would be noisier.
func (c *latencyTimeline) slicesWithArrivals() []timeSlice {
	var list []timeSlice
	var n int64
	for _, s := range c.slices {
		if s.n > 0 {
			list = append(list, s)
			n += s.n
		}
	}
	if k := len(list); k > 1 && list[k-1].n*int64(k)*2 < n {
		list[k-2].n += list[k-1].n
		list[k-2].sum += list[k-1].sum
		list = list[:k-1]
	}
	return list
}

func (s timeSlice) mean() float64 { return s.sum / float64(s.n) }

// fallsBehind reports whether operations fell further and further behind their schedule, given the maximum
// number of concurrent ones. The rise must be significant, a large part of the mean latency, and more than the
// slowdown of a growing store: either a share of the window, or a queue that exceeds all clients. It returns
// false if the arrival rate itself rises, as latencies then rise with it.
func (g latencyTrend) fallsBehind(offered, clients int, window time.Duration) bool {
	rise := g.last - g.first
	if g.isRamp || g.zScore < minDeviations || rise < minLatencyShare*g.mean {
		return false
	}
	interarrival := float64(window) / float64(max(offered, 1)) // arrivals
	return rise >= min(minWindowShare*float64(window), float64(clients)*interarrival)
}
