package load

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
)

// A Keys is a distribution of keys, which are numbers from 0. It is safe for concurrent use if each caller has
// its own *rand.Rand, and does not allocate.
type Keys interface {
	// Key returns a number in [0, n), with the n of the constructor.
	Key(r *rand.Rand) uint64
	// String is the word for a benchmark's name, as in keys=zipfian.
	String() string
}

// maxKeys keeps numbers exact in the floating point of the distributions.
const maxKeys = 1 << 50

// checkKeys returns an error unless n, a number of keys, is 1 to maxKeys. what names the distribution in the error.
func checkKeys(what string, n uint64) error {
	if n < 1 || n > maxKeys {
		return fmt.Errorf("load: %s: %d keys: want 1 to %d", what, n, uint64(maxKeys))
	}
	return nil
}

// A Uniform draws all keys with the same probability.
type Uniform struct{ n uint64 }

// NewUniform returns a distribution over n keys.
func NewUniform(n uint64) (Uniform, error) { return Uniform{n}, checkKeys("uniform", n) }

// Key returns one of n numbers.
func (u Uniform) Key(r *rand.Rand) uint64 { return r.Uint64N(u.n) }

// String returns "uniform".
func (u Uniform) String() string { return "uniform" }

// A HotSpot draws from a set of hot keys for a share of the operations, and from the others for the rest. Both
// sets are uniform.
type HotSpot struct {
	n, hot uint64
	share  float64
}

// NewHotSpot returns a distribution over n keys in which the first hot keys get a share of the operations:
// NewHotSpot(1000, 10, 0.8) sends 80 % to 1 % of the keys. hot must be at least 1 and below n, and share in [0,
// 1].
func NewHotSpot(n, hot uint64, share float64) (HotSpot, error) {
	if err := checkKeys("hot spot", n); err != nil {
		return HotSpot{}, err
	}
	if hot < 1 || hot >= n {
		return HotSpot{}, fmt.Errorf("load: hot spot: %d hot keys of %d: want 1 to %d", hot, n, n-1)
	}
	if !(share >= 0 && share <= 1) {
		return HotSpot{}, fmt.Errorf("load: hot spot: a share of %v: want 0 to 1", share)
	}
	return HotSpot{n, hot, share}, nil
}

// Key returns a hot key, below hot, or one of the others.
func (h HotSpot) Key(r *rand.Rand) uint64 {
	if r.Float64() < h.share {
		return r.Uint64N(h.hot)
	}
	return h.hot + r.Uint64N(h.n-h.hot)
}

// String returns "hotspot".
func (h HotSpot) String() string { return "hotspot" }

// A Latest draws recent keys most often: the latest key has rank 0 of a Zipfian distribution, the one before it
// rank 1, and so on.
type Latest struct {
	count func() uint64
	sums  *zetaSums
}

// NewLatest returns a distribution over the keys written so far, 0 to count()-1. Each draw calls count, which
// may grow and must be safe for concurrent use. If it returns 0, the key is 0. theta is as for NewZipfian.
func NewLatest(count func() uint64, theta float64) (Latest, error) {
	if count == nil {
		return Latest{}, fmt.Errorf("load: latest: no count: want a function that returns the number of keys")
	}
	return Latest{count, newZetaSums(theta)}, checkTheta("latest", theta)
}

// Key returns a number below count(). It computes the distribution for the current number of keys, which costs
// two more powers than a Zipfian.
func (l Latest) Key(r *rand.Rand) uint64 {
	n := min(max(l.count(), 1), maxKeys)
	return n - 1 - l.sums.distribution(n).Key(r)
}

// String returns "latest".
func (l Latest) String() string { return "latest" }

// A Scrambled permutes the keys of a distribution, so that the popular ones are spread over the whole key space
// and not in one shard. YCSB instead takes a hash modulo the number of keys, by which keys can collide and
// others are never drawn. With a permutation, each key keeps its probability.
type Scrambled struct {
	keys Keys
	n    uint64
	bits int // of the smaller half of the numbers permuted
	wide int // of the larger half
}

// Scramble returns keys in a fixed pseudorandom order. keys must draw numbers below n.
func Scramble(keys Keys, n uint64) (Scrambled, error) {
	if keys == nil {
		return Scrambled{}, fmt.Errorf("load: scramble: no keys: want a distribution")
	}
	if err := checkKeys("scramble", n); err != nil {
		return Scrambled{}, err
	}
	all := max(bits.Len64(n-1), 2)
	return Scrambled{keys, n, all / 2, all - all/2}, nil
}

// Key returns the permuted number of a key.
func (s Scrambled) Key(r *rand.Rand) uint64 { return s.Place(s.keys.Key(r)) }

// Place returns the permuted position of i, which must be below n. Tests use it, and callers that need the hot
// keys. It is a Feistel network of four rounds over the smallest power-of-two range that contains n, repeated
// until the result is below n (cycle walking): less than two passes on average.
func (s Scrambled) Place(i uint64) uint64 {
	if s.n == 1 {
		return 0
	}
	for {
		left, right := i>>s.wide, i&(1<<s.wide-1)
		small, large := s.bits, s.wide
		for round := range uint64(4) {
			left, right = right, left^splitMix64(right+round<<56)&(1<<small-1)
			small, large = large, small
		}
		if i = left<<large | right; i < s.n {
			return i
		}
	}
}

// String returns the name of the underlying distribution: scrambling changes the position of its keys, not
// their popularity.
func (s Scrambled) String() string { return s.keys.String() }

// splitMix64 is the finalizer of SplitMix64 (Steele, Lea and Flood, 2014): each bit of the result depends on
// all bits of x.
func splitMix64(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// checkTheta returns an error unless the Zipfian skew theta is in (0, 1). what names the distribution in the error.
func checkTheta(what string, theta float64) error {
	if !(theta > 0 && theta < 1) || math.IsNaN(theta) {
		return fmt.Errorf("load: %s: a theta of %v: want more than 0 and less than 1", what, theta)
	}
	return nil
}
