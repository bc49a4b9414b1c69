package load

import (
	"fmt"
	"math"
	"math/rand/v2"
)

// maxSize bounds a value: 1 GiB.
const maxSize = 1 << 30

// A Sizes is a distribution of value sizes in bytes. It is safe for concurrent use if each caller has its own
// *rand.Rand. The zero value is invalid.
type Sizes struct {
	name      string
	low, high int
	mu, sigma float64 // of the logarithm
}

// FixedSize returns a single size, from 0 to 1 GiB.
func FixedSize(bytes int) (Sizes, error) { return newSizes("fixed", bytes, bytes) }

// UniformSize returns sizes from low to high, both included, with the same probability.
func UniformSize(low, high int) (Sizes, error) { return newSizes("uniform", low, high) }

// LognormalSize returns a lognormal distribution: many small and few large values, as in object stores. sigma,
// in (0, 5], is the standard deviation of the natural logarithm. Sizes above most are reduced to most.
func LognormalSize(median int, sigma float64, most int) (Sizes, error) {
	s, err := newSizes("lognormal", median, most)
	if err != nil {
		return Sizes{}, err
	}
	if median < 1 {
		return Sizes{}, fmt.Errorf("load: lognormal sizes: a median of %d bytes: want 1 or more", median)
	}
	if !(sigma > 0 && sigma <= 5) {
		return Sizes{}, fmt.Errorf("load: lognormal sizes: a sigma of %v: want more than 0 and at most 5", sigma)
	}
	s.mu, s.sigma = math.Log(float64(median)), sigma
	return s, nil
}

// newSizes returns a distribution from low to high bytes, or an error if that range is invalid.
func newSizes(name string, low, high int) (Sizes, error) {
	if low < 0 || high < low || high > maxSize {
		return Sizes{}, fmt.Errorf("load: %s sizes: %d to %d bytes: want 0 to %d, the smaller one first", name, low, high, maxSize)
	}
	return Sizes{name: name, low: low, high: high}, nil
}

// Size draws a random size from the distribution, in bytes.
func (s Sizes) Size(r *rand.Rand) int {
	switch {
	case s.sigma > 0:
		return int(min(math.Round(math.Exp(s.mu+s.sigma*r.NormFloat64())), float64(s.high)))
	case s.low == s.high:
		return s.low
	}
	return s.low + r.IntN(s.high-s.low+1)
}

// Max returns the largest possible size.
func (s Sizes) Max() int { return s.high }

// String returns fixed, uniform or lognormal, as in size=lognormal.
func (s Sizes) String() string { return s.name }
