package liveness

import (
	"math"
	"time"
)

// A samplingWindow holds the latest intervals between a node's heartbeats.
type samplingWindow struct {
	ring         []float64 // seconds
	next         int
	sum          float64
	sumOfSquares float64
}

// add adds an interval, and removes the oldest one once there are window intervals. The sums are
// updated incrementally.
func (v *samplingWindow) add(d time.Duration, window int) {
	seconds := d.Seconds()
	if len(v.ring) < window {
		v.ring = append(v.ring, seconds)
	} else {
		old := v.ring[v.next]
		v.sum -= old
		v.sumOfSquares -= old * old
		v.ring[v.next] = seconds
		v.next = (v.next + 1) % window
	}
	v.sum += seconds
	v.sumOfSquares += seconds * seconds
}

// meanAndDeviation returns the mean and standard deviation of the intervals in seconds. expected
// and floor are their lower bounds: a few early or very regular heartbeats must not make a normal
// delay look suspicious.
func (v *samplingWindow) meanAndDeviation(expected, floor time.Duration) (mean, deviation float64) {
	n := float64(len(v.ring))
	mean, deviation = expected.Seconds(), floor.Seconds()
	if n == 0 {
		return mean, deviation
	}
	windowMean := v.sum / n
	variance := max(0, v.sumOfSquares/n-windowMean*windowMean)
	return max(mean, windowMean), max(deviation, math.Sqrt(variance))
}

// phi returns -log10 of the probability that the next heartbeat of a live node arrives after
// silence or later, for normally distributed intervals. It is 0 or more, and finite.
func (v *samplingWindow) phi(silence, expected, floor time.Duration) float64 {
	mean, deviation := v.meanAndDeviation(expected, floor)
	y := (silence.Seconds() - mean) / deviation
	if y < asymptoticFrom {
		return -math.Log10(math.Erfc(y/math.Sqrt2) / 2)
	}
	// Erfc underflows to 0 further out, so the first two terms of its asymptotic series take over.
	// Their relative error is 10^-5 here and less beyond.
	return (y*y/2 + math.Log(y*math.Sqrt(2*math.Pi)) - math.Log1p(-1/(y*y))) * math.Log10E
}

// asymptoticFrom is the distance from the mean, in standard deviations, above which phi uses the
// series.
const asymptoticFrom = 30
