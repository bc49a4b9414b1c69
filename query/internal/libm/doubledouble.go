package libm

import "math"

// A doubleDouble is the unevaluated sum of two floats, of which the second is at most half a unit in the
// last place of the first: a number of about 106 bits.
type doubleDouble struct{ hi, lo float64 }

// twoSum returns the exact sum a+b: the rounded sum and its rounding error (Knuth).
func twoSum(a, b float64) doubleDouble {
	s := a + b
	t := s - a
	return doubleDouble{s, (a - (s - t)) + (b - t)}
}

// fastTwoSum is twoSum for |a| >= |b| (Dekker).
func fastTwoSum(a, b float64) doubleDouble {
	s := a + b
	return doubleDouble{s, b - (s - a)}
}

// twoProduct returns the exact product a*b: the rounded product and its rounding error.
func twoProduct(a, b float64) doubleDouble {
	p := float64(a * b)
	return doubleDouble{p, math.FMA(a, b, -p)}
}

func (a doubleDouble) add(b doubleDouble) doubleDouble {
	s, t := twoSum(a.hi, b.hi), twoSum(a.lo, b.lo)
	s = fastTwoSum(s.hi, s.lo+t.hi)
	return fastTwoSum(s.hi, s.lo+t.lo)
}

func (a doubleDouble) neg() doubleDouble { return doubleDouble{-a.hi, -a.lo} }

func (a doubleDouble) mul(b doubleDouble) doubleDouble {
	p := twoProduct(a.hi, b.hi)
	return fastTwoSum(p.hi, p.lo+(float64(a.hi*b.lo)+float64(a.lo*b.hi)))
}

// scale returns a*f. f must be a power of two.
func (a doubleDouble) scale(f float64) doubleDouble {
	return doubleDouble{float64(a.hi * f), float64(a.lo * f)}
}

func (a doubleDouble) div(b doubleDouble) doubleDouble {
	q := a.hi / b.hi
	r := a.add(b.mul(doubleDouble{hi: q}).neg())
	p := r.hi / b.hi
	r = r.add(b.mul(doubleDouble{hi: p}).neg())
	return fastTwoSum(q, p).add(doubleDouble{hi: r.hi / b.hi})
}

func (a doubleDouble) sqrt() doubleDouble {
	if a.hi == 0 {
		return a
	}
	x := math.Sqrt(a.hi)
	r := a.add(twoProduct(x, x).neg())
	return fastTwoSum(x, r.hi/(2*x))
}

// float returns the nearest float64.
func (a doubleDouble) float() float64 { return a.hi + a.lo }

// inverseFactorials has 1/n! at index n.
var inverseFactorials = func() (list [28]doubleDouble) {
	list[0].hi = 1
	for i := 1; i < len(list); i++ {
		list[i] = list[i-1].div(doubleDouble{hi: float64(i)})
	}
	return list
}()
