package pgbench

import (
	"math"
	"math/bits"
)

// A Rand generates the random numbers of pgbench 15 and later: xoroshiro128** 1.0 (Blackman and Vigna, 2018), whose state is
// filled by SplitMix64.
type Rand struct{ s0, s1 uint64 }

// NewRand returns the generator of a seed.
func NewRand(seed uint64) Rand {
	r := Rand{splitMix(&seed), splitMix(&seed)}
	if r == (Rand{}) { // a fixed point of the generator; the constants are Knuth's, as pgbench has them
		r = Rand{0x5851F42D4C957F2D, 0x14057B7EF767814F}
	}
	return r
}

// splitMix advances a SplitMix64 state and returns its next number.
func splitMix(state *uint64) uint64 {
	*state += 0x9E3779B97F4A7C15
	v := *state
	v = (v ^ v>>30) * 0xBF58476D1CE4E5B9
	v = (v ^ v>>27) * 0x94D049BB133111EB
	return v ^ v>>31
}

// Uint64 returns the next number.
func (r *Rand) Uint64() uint64 {
	s0, x := r.s0, r.s1^r.s0
	r.s0 = bits.RotateLeft64(s0, 24) ^ x ^ x<<16
	r.s1 = bits.RotateLeft64(x, 37)
	return bits.RotateLeft64(s0*5, 7) * 9
}

// float returns a number in [0, 1).
func (r *Rand) float() float64 { return math.Ldexp(float64(r.Uint64()>>12), -52) }

// upTo returns a uniform number from 0 to most inclusive, by rejection.
func (r *Rand) upTo(most uint64) uint64 {
	if most == 0 {
		return 0
	}
	shift := bits.LeadingZeros64(most)
	for {
		if v := r.Uint64() >> shift; v <= most {
			return v
		}
	}
}

// The distributions return a number from low to high. high-low+1 must not overflow.

func (r *Rand) uniform(low, high int64) int64 { return low + int64(r.upTo(uint64(high-low))) }

// exponential draws from a truncated exponential distribution, with a density at high that is exp(-parameter) times that at low.
func (r *Rand) exponential(low, high int64, parameter float64) int64 {
	cut := math.Exp(-parameter)
	x := -math.Log(cut+(1-cut)*(1-r.float())) / parameter
	return low + int64(float64(high-low+1)*x)
}

// gaussian draws from a normal distribution that is truncated at parameter standard deviations on both sides of the
// middle.
func (r *Rand) gaussian(low, high int64, parameter float64) int64 {
	for {
		// Box and Muller's transform.
		u, v := 1-r.float(), 1-r.float()
		x := math.Sqrt(-2*math.Log(u)) * math.Sin(2*math.Pi*v)
		if x >= -parameter && x < parameter {
			return low + int64(float64(high-low+1)*((x+parameter)/(parameter*2)))
		}
	}
}

// zipfian draws rank k with a probability proportional to k^-s, for s above 1, by rejection (Devroye, Non-Uniform Random
// Variate Generation, 1986, p. 550).
func (r *Rand) zipfian(low, high int64, s float64) int64 {
	n := high - low + 1
	if n <= 1 {
		return low
	}
	b := math.Pow(2, s-1)
	for {
		u, v := r.float(), r.float()
		x := math.Floor(math.Pow(u, -1/(s-1)))
		t := math.Pow(1+1/x, s-1)
		if v*x*(t-1)/(b-1) <= t/b && x <= float64(n) {
			return low - 1 + int64(x)
		}
	}
}

// hashFNV1a hashes the eight bytes of a number, the lowest first.
func hashFNV1a(v int64, seed uint64) int64 {
	h := 0xcbf29ce484222325 ^ seed
	for range 8 {
		h = (h ^ uint64(v&0xff)) * 0x100000001b3
		v >>= 8
	}
	return int64(h)
}

// hashMurmur2 is MurmurHash64A of one number.
func hashMurmur2(v int64, seed uint64) int64 {
	const m = 0xc6a4a7935bd1e995
	k := uint64(v) * m
	k = (k ^ k>>47) * m
	h := (seed ^ 0x35253c9ade8f4ca8 ^ k) * m // the second constant is 8 * m, for eight bytes
	h = (h ^ h>>47) * m
	return int64(h ^ h>>47)
}

// permute maps 0 to size-1 onto themselves, in an order that follows from the seed.
//
// Each of six rounds multiplies by an odd number, modulo the largest power of two within size, xors and rotates: first what
// lies in the lower part of that length, then what lies in the upper one. Both overlap. Then it shifts all by an offset.
func permute(v, size, seed int64) int64 {
	if size < 2 {
		return 0
	}
	r, n := NewRand(uint64(seed)), uint64(size)
	x, length := uint64(v)%n, bits.Len64(n)-1
	mask := uint64(1)<<length - 1
	mix := func(x uint64) uint64 {
		m, xor := r.Uint64()&mask|1, r.Uint64()&mask
		if x > mask {
			return x
		}
		x = (x*m ^ xor) & mask
		return x<<1&mask | x>>(length-1)
	}
	for range 6 {
		x = mix(x)
		x = n - 1 - mix(n-1-x)
		x = (x + r.upTo(n-1)) % n
	}
	return int64(x)
}
