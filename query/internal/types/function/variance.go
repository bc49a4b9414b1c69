package function

import (
	"cmp"
	"math"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/value"
)

// A varianceKind selects one of the variance and standard deviation functions.
type varianceKind struct {
	sample bool // sample variance, not that of the population
	root   bool // standard deviation
}

var varianceFunctions = map[string]varianceKind{
	"variance": {sample: true}, "var_samp": {sample: true}, "var_pop": {},
	"stddev": {true, true}, "stddev_samp": {true, true}, "stddev_pop": {root: true},
}

// An exactVariance sums numbers and their squares exactly, so that the result does not depend on the order of
// the rows.
type exactVariance struct {
	varianceKind
	sum, squares decimalSum
}

func (s *exactVariance) Add(a []value.Value) error {
	x := a[0].Number()
	s.sum.add(x)
	s.squares.add(x.Mul(x))
	return nil
}

// Remove undoes Add for a row that leaves a window frame, and reports whether it could.
func (s *exactVariance) Remove(a []value.Value) bool {
	x := a[0].Number()
	return s.sum.remove(x) && s.squares.remove(x.Mul(x))
}

// Result returns the variance or, with root, the standard deviation. It is NULL without rows, and for a sample of one.
func (s *exactVariance) Result() (value.Value, error) {
	n := numeric.FromInt(s.sum.rows)
	if s.sum.rows == 0 || s.sample && s.sum.rows == 1 {
		return value.Value{}, nil
	}
	// n * squares - sum^2, divided by n^2 or n * (n-1)
	above, below := n.Mul(s.squares.sum).Sub(s.sum.sum.Mul(s.sum.sum)), n.Mul(n)
	if above.IsFinite() && above.Sign() == 0 {
		return value.NewDecimal(value.Decimal{}), nil
	}
	if s.sample {
		below = below.Sub(n)
	}
	variance, err := above.Div(below)
	if s.root {
		variance = variance.SqrtTo(variance.Scale())
	}
	return numericResult(variance, err)
}

// A floatVariance updates the sum of squared deviations with each value (Youngs and Cramer, 1971).
type floatVariance struct {
	varianceKind
	n, sum, squares float64 // squares: the sum of squared deviations from the mean
}

func (s *floatVariance) Add(a []value.Value) error {
	x := a[0].Float()
	finite := isFinite(x) && isFinite(s.sum)
	s.n++
	s.sum += x
	if s.n > 1 {
		d := float64(x*s.n) - s.sum
		s.squares += d * d / (s.n * (s.n - 1))
	}
	return checkDeviations(&s.squares, finite)
}

func isFinite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }

// checkDeviations sets a sum of squared or multiplied deviations to NaN unless its inputs are finite. If they are and the
// sum is not, it returns an overflow error, as PostgreSQL does.
func checkDeviations(sum *float64, finiteInputs bool) error {
	switch {
	case !finiteInputs:
		*sum = math.NaN()
	case !isFinite(*sum):
		return errOverflow()
	}
	return nil
}

// Result returns the variance or, with root, the standard deviation. It is NULL without rows, and for a sample of one.
func (s *floatVariance) Result() (value.Value, error) {
	by := s.n
	if s.sample {
		by--
	}
	if by <= 0 {
		return value.Value{}, nil
	}
	f := s.squares / by
	if s.root {
		f = math.Sqrt(f)
	}
	return value.NewFloat(f), nil
}

// A regression is the state of the covariance, correlation and linear regression functions.
type regression struct {
	n, x, y, xx, yy, xy float64 // number of rows, sums, and sums of squared and multiplied deviations from the means
	result              func(r *regression) (f float64, ok bool)
}

// Add adds a row (y, x).
func (r *regression) Add(a []value.Value) error {
	y, x := a[0].Float(), a[1].Float()
	finiteX, finiteY := isFinite(x) && isFinite(r.x), isFinite(y) && isFinite(r.y)
	r.n++
	r.x += x
	r.y += y
	if r.n > 1 {
		dx, dy, scale := float64(x*r.n)-r.x, float64(y*r.n)-r.y, 1/(r.n*(r.n-1))
		r.xx += float64(dx * dx * scale)
		r.yy += float64(dy * dy * scale)
		r.xy += float64(dx * dy * scale)
	}
	return cmp.Or(checkDeviations(&r.xx, finiteX), checkDeviations(&r.yy, finiteY), checkDeviations(&r.xy, finiteX && finiteY))
}

// Result returns the statistic that r.result computes, NULL without rows or if it is undefined.
func (r *regression) Result() (value.Value, error) {
	if r.n == 0 {
		return value.Value{}, nil
	}
	if f, ok := r.result(r); ok {
		return value.NewFloat(f), nil
	}
	return value.Value{}, nil
}

var regressionFunctions = map[string]func(r *regression) (float64, bool){
	"covar_pop":  func(r *regression) (float64, bool) { return r.xy / r.n, true },
	"covar_samp": func(r *regression) (float64, bool) { return r.xy / (r.n - 1), r.n > 1 },
	"corr":       func(r *regression) (float64, bool) { return r.xy / math.Sqrt(r.xx*r.yy), r.xx != 0 && r.yy != 0 },
	"regr_avgx":  func(r *regression) (float64, bool) { return r.x / r.n, true },
	"regr_avgy":  func(r *regression) (float64, bool) { return r.y / r.n, true },
	"regr_sxx":   func(r *regression) (float64, bool) { return r.xx, true },
	"regr_syy":   func(r *regression) (float64, bool) { return r.yy, true },
	"regr_sxy":   func(r *regression) (float64, bool) { return r.xy, true },
	"regr_r2": func(r *regression) (float64, bool) {
		if r.yy == 0 { // a horizontal line fits exactly
			return 1, r.xx != 0
		}
		return r.xy * r.xy / (r.xx * r.yy), r.xx != 0
	},
	"regr_slope":     func(r *regression) (float64, bool) { return r.xy / r.xx, r.xx != 0 },
	"regr_intercept": func(r *regression) (float64, bool) { return (r.y - r.x*r.xy/r.xx) / r.n, r.xx != 0 },
}
