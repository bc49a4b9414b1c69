package value_test

import (
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func numeric(t testing.TB, text string) value.Decimal {
	v, err := value.Parse(text, value.Type{Kind: value.Numeric})
	require.NoError(t, err, text)
	return v.Decimal()
}

// TestDecimals compares with answers of PostgreSQL 15.
func TestDecimals(t *testing.T) {
	for _, c := range []struct {
		a    string
		op   value.Op
		b    string
		want string
	}{
		{"1", '/', "3", "0.33333333333333333333"},
		{"10", '/', "3", "3.3333333333333333"},
		{"1", '/', "30000", "0.000033333333333333333333"},
		{"100000000", '/', "7", "14285714.285714285714"},
		{"2", '/', "3", "0.66666666666666666667"},
		{"-2", '/', "3", "-0.66666666666666666667"},
		{"1.500", '/', "0.5", "3.0000000000000000"},
		{"0", '/', "5", "0.00000000000000000000"},
		{"9999", '/', "1", "9999.0000000000000000"},
		{"1.50", '+', "2.5", "4.00"},
		{"1.50", '*', "2.5", "3.750"},
		{"7.5", '%', "2", "1.5"},
		{"-7.5", '%', "2", "-1.5"},
		{"0.1", '-', "0.3", "-0.2"},
		{"99999999999999999999999999999999999999", '-', "1", "99999999999999999999999999999999999998"},
	} {
		got, err := value.Calculate(c.op, value.NewDecimal(numeric(t, c.a)), value.NewDecimal(numeric(t, c.b)))
		require.NoError(t, err)
		require.Equal(t, c.want, got.String(), "%s %v %s", c.a, c.op, c.b)
	}
}

// Operations that run for each row do not allocate.
func TestDecimalsAllocateNothing(t *testing.T) {
	one, rate, price := value.DecimalOf(1, 0), value.DecimalOf(7, 2), value.DecimalOf(-123_456_78, 2)
	require.Zero(t, testing.AllocsPerRun(100, func() {
		left, _ := one.TryAdd(rate.Neg())
		cost, _ := price.TryMul(left)
		_, _ = cost.TryAdd(price)
	}))
}

// TestDecimalsAgainstBig compares with fractions of any size.
func TestDecimalsAgainstBig(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	draw := func() value.Decimal {
		digits := make([]byte, 1+rng.IntN(37))
		for i := range digits {
			digits[i] = byte('0' + rng.IntN(10))
		}
		text := string(digits)
		if at := rng.IntN(len(text)); at > 0 {
			text = text[:at] + "." + text[at:]
		}
		if rng.IntN(2) == 0 {
			text = "-" + text
		}
		return numeric(t, text)
	}
	rat := func(d value.Decimal) *big.Rat {
		r, ok := new(big.Rat).SetString(d.String())
		require.True(t, ok)
		return r
	}
	for range 5_000 {
		a, b := draw(), draw()
		require.Equal(t, rat(a).Cmp(rat(b)), a.Compare(b), "%v and %v", a, b)
		check := func(op value.Op, want *big.Rat) {
			v, err := value.Calculate(op, value.NewDecimal(a), value.NewDecimal(b))
			require.NoError(t, err)
			got, _ := new(big.Rat).SetString(v.String())
			exact, _ := new(big.Rat).SetString(want.FloatString(v.Number().Scale()))
			require.Zero(t, exact.Cmp(got), "%v %c %v is %v, expected %v", a, op, b, v, exact)
		}
		check('+', new(big.Rat).Add(rat(a), rat(b)))
		check('*', new(big.Rat).Mul(rat(a), rat(b)))
		if b.Sign() != 0 {
			check('/', new(big.Rat).Quo(rat(a), rat(b)))
		}
		require.Equal(t, a.String(), numeric(t, a.String()).String())
		f, _ := rat(a).Float64()
		require.Equal(t, f, a.Float())
	}
}

// A number beyond the range of an integer kind is refused, even if its low bits would fit.
func TestIntegersOutOfRange(t *testing.T) {
	for _, c := range []struct {
		text string
		to   value.Kind
		want string
	}{
		{"99999999999999999999", value.Int8, ""}, {"-99999999999999999999", value.Int8, ""},
		{"18446744073709551616", value.Int8, ""}, {"18446744073709551617", value.Int4, ""}, {"18446744073709551615", value.Int8, ""},
		{"9223372036854775807.4", value.Int8, "9223372036854775807"}, {"9223372036854775807.5", value.Int8, ""},
		{"-9223372036854775808.4", value.Int8, "-9223372036854775808"}, {"-9223372036854775808.5", value.Int8, ""},
		{"2147483647.5", value.Int4, ""}, {"-32768.4", value.Int2, "-32768"}, {"32768", value.Int2, ""},
	} {
		got, err := value.Cast(value.NewDecimal(numeric(t, c.text)), value.Type{Kind: c.to})
		if c.want == "" {
			require.Equal(t, sqlstate.NumericOutOfRange, sqlstate.Of(err), "%s is %v", c.text, got)
			continue
		}
		require.NoError(t, err, c.text)
		require.Equal(t, c.want, got.String())
	}
}

// A numeric is rounded to a Decimal only if it keeps most of its digits.
func TestRoundToDecimal(t *testing.T) {
	for text, want := range map[string]string{
		"1e-38": "0." + strings.Repeat("0", 37) + "1", "1e-39": "", "1e38": "", "NaN": "", "-Infinity": "", "0e-200": "0." + strings.Repeat("0", 38),
		"9." + strings.Repeat("9", 40): "10." + strings.Repeat("0", 36),
	} {
		v, err := value.Parse(text, value.Type{Kind: value.Numeric})
		require.NoError(t, err)
		d, err := v.RoundToDecimal(38)
		if want == "" {
			require.Equal(t, sqlstate.NumericOutOfRange, sqlstate.Of(err), text)
			continue
		}
		require.NoError(t, err, text)
		require.Equal(t, want, d.String())
	}
}

// Programs that were written when numerics had 38 digits get a rounded number from Value.Decimal, as they did then.
func TestDecimalOfLongNumericIsRounded(t *testing.T) {
	v := value.NewWide("0." + strings.Repeat("6", 50))
	require.True(t, v.InlineDecimal().Wide())
	require.Equal(t, "0."+strings.Repeat("6", 37)+"7", v.Decimal().String())
	require.True(t, value.NewWide("NaN").Decimal().Wide())
}
