package libm_test

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/libm"
)

const bits = 2400

func number(f float64) *big.Float { return new(big.Float).SetPrec(bits).SetFloat64(f) }

// series is the sum of x^n/n! for every step-th n from first on, with signs that take turns where a step
// is two.
func series(x *big.Float, first, step int) *big.Float {
	term, all := number(1), number(0)
	for n := 0; n < 40 || term.MantExp(nil) > -bits/2; n++ {
		if n >= first && (n-first)%step == 0 {
			if step == 2 && (n-first)%4 == 2 {
				all.Sub(all, term)
			} else {
				all.Add(all, term)
			}
		}
		term.Mul(term, x).Quo(term, number(float64(n+1)))
		if term.Sign() == 0 {
			break
		}
	}
	return all
}

func expOf(x *big.Float) *big.Float { return series(x, 0, 1) }
func sinOf(x *big.Float) *big.Float { return series(x, 1, 2) }
func cosOf(x *big.Float) *big.Float { return series(x, 0, 2) }

func tanOf(x *big.Float) *big.Float { return new(big.Float).Quo(sinOf(x), cosOf(x)) }

// ends are the numbers that are as near to a float as to its neighbours.
func ends(f float64) (low, high *big.Float) {
	half := func(to float64) *big.Float {
		s := new(big.Float).Add(number(f), number(math.Nextafter(f, to)))
		return s.Quo(s, number(2))
	}
	return half(math.Inf(-1)), half(math.Inf(1))
}

// The result is the float next to the exact one: of a function that there is a series for, and of one whose
// inverse grows with its argument and has one.
func TestNearest(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	in := func(low, high float64) func() float64 {
		return func() float64 { return low + rng.Float64()*(high-low) }
	}
	for _, c := range []struct {
		name    string
		f       func(float64) float64
		series  func(*big.Float) *big.Float
		inverse func(*big.Float) *big.Float
		draw    func() float64
	}{
		{"exp", libm.Exp, expOf, nil, in(-700, 700)},
		{"exp of little", libm.Exp, expOf, nil, in(-1e-3, 1e-3)},
		{"sin", libm.Sin, sinOf, nil, in(-30, 30)},
		{"cos", libm.Cos, cosOf, nil, in(-30, 30)},
		{"tan", libm.Tan, tanOf, nil, in(-30, 30)},
		{"sin of integers", libm.Sin, sinOf, nil, func() float64 { return float64(rng.IntN(500)) }},
		{"log", libm.Log, nil, expOf, in(0, 1000)},
		{"log near 1", libm.Log, nil, expOf, in(0.99, 1.01)},
		{"log of integers", libm.Log, nil, expOf, func() float64 { return float64(2 + rng.IntN(10_000)) }},
		{"atan", libm.Atan, nil, tanOf, in(-20, 20)},
		{"asin", libm.Asin, nil, sinOf, in(-1, 1)},
	} {
		t.Run(c.name, func(t *testing.T) {
			for range 60 {
				x := c.draw()
				y := c.f(x)
				low, high := ends(y)
				if c.series != nil {
					exact := c.series(number(x))
					require.True(t, low.Cmp(exact) <= 0 && exact.Cmp(high) <= 0, "%v is %v, not %v", x, y, exact.Text('g', 30))
					continue
				}
				require.True(t, c.inverse(low).Cmp(number(x)) <= 0 && number(x).Cmp(c.inverse(high)) <= 0, "%v is %v", x, y)
			}
		})
	}
}

// Powers of integers, and logarithms of powers of ten, are exact where floats are.
func TestExact(t *testing.T) {
	for n := range 309 {
		ten := number(1)
		for range n {
			ten.Mul(ten, number(10))
		}
		want, _ := ten.Float64()
		require.Equal(t, float64(n), libm.Log10(want))
		require.Equal(t, want, libm.Pow(10, float64(n)))
		if n < 308 {
			want, _ = ten.Quo(number(1), ten).Float64()
			require.Equal(t, want, libm.Pow(10, -float64(n)))
		}
	}
	for base := 2.0; base < 100; base++ {
		exact := base
		for n := 2.0; exact < 1<<53/base; n++ {
			exact *= base
			require.Equal(t, exact, libm.Pow(base, n))
			if n == 2 || n == 4 { // whose inverse is a float
				require.Equal(t, base, libm.Pow(exact, 1/n), "%v^(1/%v)", exact, n)
			}
			require.Equal(t, -base*base*base, libm.Pow(-base, 3))
		}
		require.Equal(t, base, libm.Cbrt(base*base*base))
	}
}

// Results for NaN and at the ends of the range are those of package math.
func TestEdgeCases(t *testing.T) {
	special := []float64{0, math.Copysign(0, -1), 1, -1, math.Inf(1), math.Inf(-1), math.NaN(), math.MaxFloat64, -math.MaxFloat64, math.SmallestNonzeroFloat64, 1e-310}
	require.Equal(t, -744.4400719213812, libm.Log(math.SmallestNonzeroFloat64)) // of which math.Log is far off
	same := func(a, b float64) bool { return a == b || a != a && b != b || math.Abs(a-b) <= 1e-15*math.Abs(b) }
	for _, x := range special {
		for i, f := range [][2]func(float64) float64{
			{libm.Exp, math.Exp}, {libm.Log, math.Log}, {libm.Log10, math.Log10}, {libm.Cbrt, math.Cbrt}, {libm.Sin, math.Sin},
			{libm.Cos, math.Cos}, {libm.Asin, math.Asin}, {libm.Acos, math.Acos}, {libm.Atan, math.Atan},
			{libm.Sinh, math.Sinh}, {libm.Cosh, math.Cosh}, {libm.Tanh, math.Tanh}, {libm.Asinh, math.Asinh}, {libm.Acosh, math.Acosh}, {libm.Atanh, math.Atanh},
		} {
			if i > 3 && i < 6 && math.Abs(x) > 1e300 && !math.IsInf(x, 0) || i > 0 && i < 3 && x > 0 && x < 1e-300 {
				continue // which math does not know so well
			}
			require.True(t, same(f[0](x), f[1](x)), "function %d of %v: %v, not %v", i, x, f[0](x), f[1](x))
		}
		for _, y := range special {
			require.True(t, same(libm.Pow(x, y), math.Pow(x, y)), "%v^%v: %v, not %v", x, y, libm.Pow(x, y), math.Pow(x, y))
			require.True(t, same(libm.Atan2(x, y), math.Atan2(x, y)), "%v, %v: %v, not %v", x, y, libm.Atan2(x, y), math.Atan2(x, y))
		}
	}
	require.InEpsilon(t, 1.1169973830808557e308, libm.Cosh(710), 1e-15) // although e^710 overflows
	require.Zero(t, libm.Exp(-746))
	require.Equal(t, math.Inf(1), libm.Exp(710))
	require.Equal(t, -0.8178819121159085, libm.Sin(1e300)) // as in PostgreSQL
}

// What a function costs, with all matrices of the benchmarks:
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Libm ./query/internal/libm
func BenchmarkLibm(b *testing.B) {
	if !harness.Full() {
		b.Skip("only with PHANTOM_MATRIX=full")
	}
	for name, f := range map[string]func(float64) float64{
		"exp": libm.Exp, "log": libm.Log, "log10": libm.Log10, "sin": libm.Sin, "atan": libm.Atan, "pow": func(x float64) float64 { return libm.Pow(x, 1.5) },
	} {
		b.Run("function="+name, func(b *testing.B) {
			x := 1.0
			for b.Loop() {
				_ = f(x)
				x += 0.37
				if x > 500 {
					x = 1
				}
			}
		})
	}
}
