package slo

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// Slices is the number of time slices of a step. Slow operations occur in bursts, for example during a garbage
// collection or a slow sync, and are not independent. So an observation is the share of slow operations in a slice, and
// not a single operation.
const Slices = 20

// A Confidence is the width of an interval in standard deviations: z for a proportion of independent
// operations, and t (Student's distribution) for the mean of a few slices.
type Confidence struct{ z, t float64 }

var (
	// Certain is a one-sided confidence of 99 %.
	Certain = Confidence{z: 2.33, t: 2.54}
	// Likely suffices for a step of the capacity search, whose result is confirmed at the end. If steps had to be
	// certain, short ones would keep the search far below the capacity.
	Likely = Confidence{z: 1, t: 1}
)

// A Counter counts the operations that violate a service level objective, by slices of time.
type Counter struct {
	level       Level
	errors      float64       // the share that may fail
	begin       time.Duration // of the step, on the pool's clock
	slice       time.Duration // how long a slice lasts
	opsPerSlice float64       // operations that a slice is to have
	counts      [Slices]sliceCounts
}

type sliceCounts struct{ done, late, failed atomic.Int64 }

// NewCounter returns a counter for a percentile level, and for a share of errors, in a window at a rate of operations per second.
func NewCounter(level Level, errors float64, begin, window time.Duration, rate float64) *Counter {
	slice := max(window/Slices, 1)
	return &Counter{level: level, errors: errors, begin: begin, slice: slice, opsPerSlice: rate * slice.Seconds()}
}

// Count counts an operation in the slice in which it was due. A failed one has no latency.
func (l *Counter) Count(start, latency time.Duration, err error) {
	c := &l.counts[min(max((start-l.begin)/l.slice, 0), Slices-1)]
	c.done.Add(1)
	if err != nil {
		c.failed.Add(1)
	} else if latency > l.level.Latency {
		c.late.Add(1)
	}
}

// Total returns how many operations were counted.
func (l *Counter) Total() (n int64) {
	for i := range l.counts {
		n += l.counts[i].done.Load()
	}
	return n
}

// Judge decides whether the objective is met, if that is significant: the allowed share of late operations must
// be outside of the confidence interval by slices, and outside of Wilson's interval, which is wider for few
// operations. c is the confidence needed for Held; Missed always needs the highest. Slices that end after now
// are assumed to continue without late operations. why is the reason if the verdict is not met.
//
// Slices are used because neighbouring operations are correlated: the method of batch means (Law, 1977). Lancet
// (Kogias et al., USENIX ATC 2019) ends a step when the percentile's interval is narrow enough. Here it only
// has to exclude the limit.
func (l *Counter) Judge(now time.Duration, c Confidence) (o verdict.Limit, why string) {
	var done, late, failed [Slices]float64
	for i := range l.counts {
		n := &l.counts[i]
		late[i], failed[i], done[i] = float64(n.late.Load()), float64(n.failed.Load()), float64(n.done.Load())
		if l.begin+time.Duration(i+1)*l.slice > now {
			done[i] = max(done[i], l.opsPerSlice)
		}
	}
	n, bad := sumSlices(done), sumSlices(failed)
	timed := done
	for i := range timed {
		if l.level.IgnoresFailures {
			timed[i] -= failed[i]
		} else {
			late[i] += failed[i]
		}
	}
	slow, errors := shareInterval(late, timed, c), shareInterval(failed, done, c)
	allowed := 1 - l.level.Quantile
	switch {
	case bad > 0 && (l.errors == 0 || errors.low > l.errors):
		return verdict.Miss, fmt.Sprintf("%.0f of %.0f operations failed", bad, n)
	case slow.low > allowed:
		return verdict.Miss, fmt.Sprintf("%.3g %% of %.0f operations took longer than %v", 100*slow.mean, sumSlices(timed), l.level.Latency)
	case slow.high >= allowed:
		return verdict.Undecided, fmt.Sprintf("%.3g %% of %.0f operations took longer than %v, with an upper confidence bound of %.3g %%",
			100*slow.mean, sumSlices(timed), l.level.Latency, 100*slow.high)
	case bad > 0 && errors.high >= l.errors:
		return verdict.Undecided, fmt.Sprintf("%.0f of %.0f operations failed, with an upper confidence bound of %.3g %%", bad, n, 100*errors.high)
	}
	return verdict.Pass, ""
}

// MinOperations returns the number of operations that is needed to show that the objective is met if none of
// them is late.
func (l Level) MinOperations() int64 {
	return int64(math.Ceil(Certain.z * Certain.z * l.Quantile / (1 - l.Quantile)))
}

// An estimate is a proportion with its confidence interval.
type estimate struct{ mean, low, high float64 }

// shareInterval estimates a proportion of operations from the counts of each slice. It is a ratio estimator
// (Cochran, Sampling Techniques, 1977, 2.11). The lower bound always has the highest confidence, the upper one
// that of c.
func shareInterval(of, all [Slices]float64, c Confidence) estimate {
	n, x := sumSlices(all), sumSlices(of)
	if n == 0 {
		return estimate{high: 1}
	}
	e, squares := estimate{mean: x / n}, 0.0
	for i := range of {
		off := of[i] - e.mean*all[i]
		squares += off * off
	}
	deviation := math.Sqrt(squares*Slices/(Slices-1)) / n
	e.low, _ = wilsonInterval(int64(x), int64(n), Certain.z)
	_, e.high = wilsonInterval(int64(x), int64(n), c.z)
	e.low = max(min(e.low, e.mean-Certain.t*deviation), 0)
	e.high = min(max(e.high, e.mean+c.t*deviation), 1)
	return e
}

func sumSlices(values [Slices]float64) (s float64) {
	for _, v := range values {
		s += v
	}
	return s
}

// wilsonInterval returns Wilson's score interval (1927) of a proportion x/n, z standard deviations to both
// sides. Unlike the normal approximation it is also valid for proportions near zero.
func wilsonInterval(x, n int64, z float64) (low, high float64) {
	if n == 0 {
		return 0, 1
	}
	p, m := float64(x)/float64(n), float64(n)
	middle := p + z*z/(2*m)
	width := z * math.Sqrt(p*(1-p)/m+z*z/(4*m*m))
	all := 1 + z*z/m
	return max((middle-width)/all, 0), min((middle+width)/all, 1)
}

// SliceLength returns how long a slice lasts.
func (l *Counter) SliceLength() time.Duration { return l.slice }
