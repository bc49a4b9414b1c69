package load

import (
	"fmt"
	"math"
)

// maxPieces bounds the rates of a Step.
const maxPieces = 10_000

// A stepShape has a rate for each equal part of the run.
type stepShape []float64

// mean returns the mean rate in operations per second, as it does for all shapes.
func (p stepShape) mean() float64 {
	sum := 0.0
	for _, rate := range p {
		sum += rate
	}
	return sum / float64(len(p))
}

// timeOf returns when a share of all operations has arrived, as a fraction of the period: the inverse of the
// cumulative rate.
func (p stepShape) timeOf(share float64) float64 {
	if len(p) == 1 {
		return share
	}
	left := share * p.mean() * float64(len(p))
	for i, rate := range p {
		if left < rate {
			return (float64(i) + left/rate) / float64(len(p))
		}
		left -= rate
	}
	return 1
}

// check returns an error if a rate, or the number of rates, is out of range.
func (p stepShape) check() error {
	if len(p) == 0 || len(p) > maxPieces {
		return fmt.Errorf("%d rates: want 1 to %d", len(p), maxPieces)
	}
	for _, rate := range p {
		if err := checkRate("a rate", rate, 0); err != nil {
			return err
		}
	}
	return nil
}

// A rampShape changes linearly from one rate to another.
type rampShape struct{ from, to float64 }

func (r rampShape) mean() float64 { return (r.from + r.to) / 2 }

// timeOf returns the fraction u of the period at which a share of all operations has arrived. It solves
// from*u + (to-from)*u^2/2 = share*mean, with the form of the root that does not divide by the difference of the
// rates, so that equal rates are no special case.
func (r rampShape) timeOf(share float64) float64 {
	sum := r.from + r.to
	root := math.Sqrt(r.from*r.from + (r.to-r.from)*sum*share)
	if r.from+root == 0 {
		return 0
	}
	return share * sum / (r.from + root)
}

// check returns an error if the first or the last rate is out of range.
func (r rampShape) check() error {
	if err := checkRate("from", r.from, 0); err != nil {
		return err
	}
	return checkRate("to", r.to, 0)
}

// A spikeShape is a rate with another one in the middle.
type spikeShape struct{ base, peak, share float64 }

func (s spikeShape) mean() float64 { return s.base + (s.peak-s.base)*s.share }

// timeOf returns when a share of all operations has arrived, as a fraction of the period: the inverse of the
// cumulative rate.
func (s spikeShape) timeOf(share float64) float64 {
	left := share * s.mean()
	begin := (1 - s.share) / 2
	if before := s.base * begin; left < before {
		return left / s.base
	} else if left -= before; left < s.peak*s.share {
		return begin + left/s.peak
	}
	left -= s.peak * s.share
	if s.base == 0 {
		return begin + s.share
	}
	return begin + s.share + left/s.base
}

// check returns an error if the spike's share of the run, the base rate or the peak rate is out of range.
func (s spikeShape) check() error {
	if !(s.share > 0 && s.share < 1) {
		return fmt.Errorf("a share of %v of the run: want more than 0 and less than 1", s.share)
	}
	if err := checkRate("base", s.base, 0); err != nil {
		return err
	}
	return checkRate("peak", s.peak, 0)
}

// A sineShape oscillates around a mean rate.
type sineShape struct {
	middle, amplitude float64
	waves             int
}

// maxWaves keeps a wave longer than the error of the search below.
const maxWaves = 1_000_000

func (s sineShape) mean() float64 { return s.middle }

// timeOf finds the share u of the run at which the integral of the rate, u + k*(1-cos(w*u)) with w = 2*pi*waves
// and k = amplitude/(middle*w), reaches share. It uses bisection: the integral is monotonic, and at most 2k
// ahead of u.
func (s sineShape) timeOf(share float64) float64 {
	w := 2 * math.Pi * float64(s.waves)
	k := s.amplitude / s.middle / w
	low, high := max(share-2*k, 0), share
	for range 40 { // a bracket of one wave shrinks to 1e-12 of it
		u := (low + high) / 2
		if u+k*(1-math.Cos(w*u)) < share {
			low = u
		} else {
			high = u
		}
	}
	return (low + high) / 2
}

// check returns an error if the number of waves, the mean rate, the amplitude or the highest rate is out of range.
func (s sineShape) check() error {
	if s.waves < 1 || s.waves > maxWaves {
		return fmt.Errorf("%d waves: want 1 to %d", s.waves, maxWaves)
	}
	if err := checkRate("mean", s.middle, minRate); err != nil {
		return err
	}
	if !(s.amplitude >= 0 && s.amplitude <= s.middle) {
		return fmt.Errorf("an amplitude of %v operations/s: want 0 to the mean, %v", s.amplitude, s.middle)
	}
	return checkRate("the highest rate", s.middle+s.amplitude, 0)
}
