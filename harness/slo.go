package harness

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"
)

// An SLO is a service level objective: a latency that a share of all operations must not exceed, counted from
// when they were due, and the share that may fail.
type SLO struct {
	// Latency is the limit, from 1 us to an hour. It has no default.
	Latency time.Duration
	// Quantile is the share of operations within Latency, above 0 and below 1.
	// Default: 0.99.
	Quantile float64
	// Errors is the share of operations that may fail, 0 to 1. Default: none.
	Errors float64
	_      struct{}
}

// validate sets the default quantile, and returns an error if the objective is invalid.
func (s *SLO) validate() error {
	if s.Quantile == 0 {
		s.Quantile = 0.99
	}
	if s.Latency < time.Microsecond || s.Latency > time.Hour {
		return fmt.Errorf("harness: service level: a latency of %v: want 1us to 1h", s.Latency)
	}
	if !(s.Quantile > 0 && s.Quantile < 1) {
		return fmt.Errorf("harness: service level: a quantile of %v: want more than 0 and less than 1", s.Quantile)
	}
	if !(s.Errors >= 0 && s.Errors <= 1) {
		return fmt.Errorf("harness: service level: a share of errors of %v: want 0 to 1", s.Errors)
	}
	return nil
}

// String formats the objective: "p99 <= 10ms, errors <= 0 %".
func (s SLO) String() string {
	return fmt.Sprintf("p%.4g <= %v, errors <= %.4g %%", 100*s.Quantile, s.Latency, 100*s.Errors)
}

// levelSlices is the number of time slices of a step. Slow operations occur in bursts, for example during a garbage
// collection or a slow sync, and are not independent. So an observation is the share of slow operations in a slice, and
// not a single operation.
const levelSlices = 20

// A confidence is the width of an interval in standard deviations: z for a proportion of independent
// operations, and t (Student's distribution) for the mean of a few slices.
type confidence struct{ z, t float64 }

var (
	// certain is a one-sided confidence of 99 %.
	certain = confidence{z: 2.33, t: 2.54}
	// likely suffices for a step of the capacity search, whose result is confirmed at the end. If steps had to be
	// certain, short ones would keep the search far below the capacity.
	likely = confidence{z: 1, t: 1}
)

// An sloCounter counts the operations that violate a service level objective, by slices of time.
type sloCounter struct {
	slo         SLO
	begin       time.Duration // of the step, on the pool's clock
	slice       time.Duration // how long a slice lasts
	opsPerSlice float64       // operations that a slice is to have
	counts      [levelSlices]sliceCounts
}

type sliceCounts struct{ done, late, failed atomic.Int64 }

func newSLOCounter(slo SLO, begin, window time.Duration, rate float64) *sloCounter {
	slice := max(window/levelSlices, 1)
	return &sloCounter{slo: slo, begin: begin, slice: slice, opsPerSlice: rate * slice.Seconds()}
}

// countOperation counts an operation in the slice in which it was due. A failed one has no latency.
func (l *sloCounter) countOperation(start, latency time.Duration, err error) {
	c := &l.counts[min(max((start-l.begin)/l.slice, 0), levelSlices-1)]
	c.done.Add(1)
	if err != nil {
		c.failed.Add(1)
	} else if latency > l.slo.Latency {
		c.late.Add(1)
	}
}

// totalOps returns how many operations were counted.
func (l *sloCounter) totalOps() (n int64) {
	for i := range l.counts {
		n += l.counts[i].done.Load()
	}
	return n
}

// An sloVerdict is whether the operations so far meet a service level objective.
type sloVerdict int

const (
	undecided sloVerdict = iota
	met
	broken
)

// judge decides whether the objective is met, if that is significant: the allowed share of late operations must
// be outside of the confidence interval by slices, and outside of Wilson's interval, which is wider for few
// operations. c is the confidence needed for met; broken always needs the highest. Slices that end after now
// are assumed to continue without late operations. why is the reason if the verdict is not met.
//
// Slices are used because neighbouring operations are correlated: the method of batch means (Law, 1977). Lancet
// (Kogias et al., USENIX ATC 2019) ends a step when the percentile's interval is narrow enough. Here it only
// has to exclude the limit.
func (l *sloCounter) judge(now time.Duration, c confidence) (o sloVerdict, why string) {
	var done, late, failed [levelSlices]float64
	for i := range l.counts {
		n := &l.counts[i]
		late[i], failed[i], done[i] = float64(n.late.Load()), float64(n.failed.Load()), float64(n.done.Load())
		if l.begin+time.Duration(i+1)*l.slice > now {
			done[i] = max(done[i], l.opsPerSlice)
		}
	}
	n, bad := sumSlices(done), sumSlices(failed)
	succeeded := done
	for i := range succeeded {
		succeeded[i] -= failed[i]
	}
	slow, errors := shareInterval(late, succeeded, c), shareInterval(failed, done, c)
	allowed := 1 - l.slo.Quantile
	switch {
	case bad > 0 && (l.slo.Errors == 0 || errors.low > l.slo.Errors):
		return broken, fmt.Sprintf("%.0f of %.0f operations failed", bad, n)
	case slow.low > allowed:
		return broken, fmt.Sprintf("%.3g %% of %.0f operations took longer than %v", 100*slow.mean, n-bad, l.slo.Latency)
	case slow.high >= allowed:
		return undecided, fmt.Sprintf("%.3g %% of %.0f operations took longer than %v, with an upper confidence bound of %.3g %%",
			100*slow.mean, n-bad, l.slo.Latency, 100*slow.high)
	case bad > 0 && errors.high >= l.slo.Errors:
		return undecided, fmt.Sprintf("%.0f of %.0f operations failed, with an upper confidence bound of %.3g %%", bad, n, 100*errors.high)
	}
	return met, ""
}

// minOperations returns the number of operations that is needed to show that the objective is met if none of
// them is late.
func (s SLO) minOperations() int64 {
	return int64(math.Ceil(certain.z * certain.z * s.Quantile / (1 - s.Quantile)))
}

// An estimate is a proportion with its confidence interval.
type estimate struct{ mean, low, high float64 }

// shareInterval estimates a proportion of operations from the counts of each slice. It is a ratio estimator
// (Cochran, Sampling Techniques, 1977, 2.11). The lower bound always has the highest confidence, the upper one
// that of c.
func shareInterval(of, all [levelSlices]float64, c confidence) estimate {
	n, x := sumSlices(all), sumSlices(of)
	if n == 0 {
		return estimate{high: 1}
	}
	e, squares := estimate{mean: x / n}, 0.0
	for i := range of {
		off := of[i] - e.mean*all[i]
		squares += off * off
	}
	deviation := math.Sqrt(squares*levelSlices/(levelSlices-1)) / n
	e.low, _ = wilsonInterval(int64(x), int64(n), certain.z)
	_, e.high = wilsonInterval(int64(x), int64(n), c.z)
	e.low = max(min(e.low, e.mean-certain.t*deviation), 0)
	e.high = min(max(e.high, e.mean+c.t*deviation), 1)
	return e
}

func sumSlices(values [levelSlices]float64) (s float64) {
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
