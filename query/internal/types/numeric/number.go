package numeric

import (
	"cmp"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The most digits of a numeric before and after the decimal point, as in PostgreSQL.
const (
	MaxWholeDigits = 131_072
	MaxScale       = 16_383
)

// A class tells finite numbers from the others. Classes are in the order of their numbers.
type class int8

const (
	negativeInfinity class = iota - 1
	finite
	positiveInfinity
	notANumber
)

// A Number is a coefficient divided by ten to the power of a scale, or NaN, or infinite. The zero Number is 0.
type Number struct {
	coefficient *big.Int // nil is 0
	scale       int      // at least 0
	class       class
}

// New returns x divided by ten to the power of scale. The caller must not change x afterwards.
func New(x *big.Int, scale int) Number {
	if scale < 0 {
		return Number{coefficient: shifted(x, -scale)}
	}
	return Number{coefficient: x, scale: scale}
}

// FromInt returns an integer.
func FromInt(n int64) Number { return Number{coefficient: big.NewInt(n)} }

// NaN returns not-a-number.
func NaN() Number { return Number{class: notANumber} }

// Inf returns the infinity with a sign, and NaN for the sign 0.
func Inf(sign int) Number {
	if sign == 0 {
		return NaN()
	}
	return Number{class: class(cmp.Compare(sign, 0))}
}

// FromString returns the number whose String is text, and 0 for the empty text.
func FromString(text string) Number {
	if c := classOf(text); c != finite {
		return Number{class: c}
	}
	whole, fraction, _ := strings.Cut(text, ".")
	x, _ := new(big.Int).SetString(whole+fraction, 10)
	return Number{coefficient: x, scale: len(fraction)}
}

// classOf returns the class of the number whose String is text.
func classOf(text string) class {
	switch text {
	case "NaN":
		return notANumber
	case "Infinity":
		return positiveInfinity
	case "-Infinity":
		return negativeInfinity
	}
	return finite
}

// String returns the number without an exponent, with all digits of its scale.
func (n Number) String() string {
	if n.class != finite {
		return [...]string{"-Infinity", "", "Infinity", "NaN"}[n.class-negativeInfinity]
	}
	digits, negative := strings.CutPrefix(n.Coefficient().String(), "-")
	return Format(negative, digits, n.scale)
}

// Format returns the String of the number with a sign, the digits of a coefficient without leading zeros, and a scale.
func Format(negative bool, digits string, scale int) string {
	sign := ""
	if negative && digits != "0" {
		sign = "-"
	}
	if scale == 0 {
		return sign + digits
	}
	digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
	return sign + digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
}

// CompareStrings compares two numbers by their Strings. It does not allocate.
func CompareStrings(a, b string) int {
	if c, d := classOf(a), classOf(b); c != finite || d != finite {
		return cmp.Compare(c, d)
	}
	a, negative := strings.CutPrefix(a, "-")
	b, alsoNegative := strings.CutPrefix(b, "-")
	switch {
	case negative && alsoNegative:
		a, b = b, a
	case negative:
		return -1
	case alsoNegative:
		return 1
	}
	aWhole, aFraction, _ := strings.Cut(a, ".")
	bWhole, bFraction, _ := strings.Cut(b, ".")
	return cmp.Or(cmp.Compare(len(aWhole), len(bWhole)), strings.Compare(aWhole, bWhole),
		strings.Compare(strings.TrimRight(aFraction, "0"), strings.TrimRight(bFraction, "0")))
}

var zero = new(big.Int)

// Coefficient returns the number times ten to the power of Scale, and 0 if it is not finite. The caller must not change it.
func (n Number) Coefficient() *big.Int {
	if n.coefficient == nil {
		return zero
	}
	return n.coefficient
}

// Scale returns the number of digits after the decimal point.
func (n Number) Scale() int { return n.scale }

// IsFinite reports whether the number is neither NaN nor infinite.
func (n Number) IsFinite() bool { return n.class == finite }

// IsNaN reports whether the number is NaN.
func (n Number) IsNaN() bool { return n.class == notANumber }

// IsInf reports whether the number is infinite.
func (n Number) IsInf() bool { return n.class == positiveInfinity || n.class == negativeInfinity }

// isZero reports whether the number is 0.
func (n Number) isZero() bool { return n.class == finite && n.Sign() == 0 }

// Sign returns -1, 0 or 1, and 0 for NaN.
func (n Number) Sign() int {
	if n.IsInf() {
		return int(n.class)
	}
	return n.Coefficient().Sign()
}

// WholeDigits returns the least exponent e for which the absolute value of a finite number is less than 10^e. It is
// math.MinInt32 for 0.
func (n Number) WholeDigits() int {
	if n.Sign() == 0 {
		return math.MinInt32
	}
	return digitsOf(n.Coefficient()) - n.scale
}

// Compare compares two numbers by value. Their scales may differ.
func (n Number) Compare(m Number) int {
	if n.class != finite || m.class != finite {
		return cmp.Compare(n.class, m.class)
	}
	x, y, _ := aligned(n, m)
	return x.Cmp(y)
}

// float returns the nearest float, which may be infinite.
func (n Number) float() float64 {
	f, _ := strconv.ParseFloat(n.String(), 64)
	return f
}

// aligned returns the coefficients of two finite numbers at the larger of their scales. The caller must not change them.
func aligned(n, m Number) (x, y *big.Int, scale int) {
	scale = max(n.scale, m.scale)
	return shifted(n.Coefficient(), scale-n.scale), shifted(m.Coefficient(), scale-m.scale), scale
}

// shifted returns x times ten to the power of places, which must not be negative. For 0 places it returns x itself.
func shifted(x *big.Int, places int) *big.Int {
	if places == 0 {
		return x
	}
	return new(big.Int).Mul(x, powerOfTen(places))
}

var powersOfTen = func() (p [160]*big.Int) {
	p[0] = big.NewInt(1)
	for i := 1; i < len(p); i++ {
		p[i] = new(big.Int).Mul(p[i-1], big.NewInt(10))
	}
	return p
}()

// powerOfTen returns 10^n. The caller must not change it.
func powerOfTen(n int) *big.Int {
	if n < len(powersOfTen) {
		return powersOfTen[n]
	}
	return new(big.Int).Exp(powersOfTen[1], big.NewInt(int64(n)), nil)
}

// digitsOf returns the number of decimal digits of x, 0 for 0.
func digitsOf(x *big.Int) int {
	digits := max(x.BitLen()-1, 0) * 30_102 / 100_000 // at most the answer
	for x.CmpAbs(powerOfTen(digits)) >= 0 {
		digits++
	}
	return digits
}

// ErrOverflow returns the error for a number with more than MaxWholeDigits or MaxScale digits.
func ErrOverflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value overflows numeric format")
}

func errDivisionByZero() error { return sqlstate.New(sqlstate.DivisionByZero, "division by zero") }
