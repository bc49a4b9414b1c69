package function_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestMain(m *testing.M) { harness.Main(m) }

// draw returns a random numeric: few digits or many, often near 1.
func draw(rng *rand.Rand, limit float64) string {
	digits := fmt.Sprint(rng.Int64N([]int64{10, 1000, 1_000_000, 1 << 60}[rng.IntN(4)]))
	switch rng.IntN(4) {
	case 0:
		return "1." + strings.Repeat("0", rng.IntN(8)) + digits
	case 1:
		return "0." + strings.Repeat("0", rng.IntN(8)) + digits
	case 2:
		return fmt.Sprintf("%.*f", rng.IntN(6), rng.Float64()*limit)
	}
	return fmt.Sprint(rng.IntN(int(limit)))
}

// TestNumericsAgainstPostgreSQL compares results with many digits, digit by digit.
func TestNumericsAgainstPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	type call struct {
		name string
		args []string
	}
	var calls []call
	var statements []string
	for range 400 {
		for _, c := range []call{
			{"sqrt", []string{draw(rng, 1e15)}}, {"exp", []string{draw(rng, 40)}}, {"exp", []string{"-" + draw(rng, 20)}}, {"ln", []string{draw(rng, 1e12)}},
			{"log", []string{draw(rng, 1e12)}}, {"log", []string{draw(rng, 100), draw(rng, 1e6)}}, {"power", []string{draw(rng, 50), draw(rng, 9)}},
			{"power", []string{draw(rng, 50), "-" + draw(rng, 9)}}, {"power", []string{"-" + draw(rng, 20), fmt.Sprint(rng.IntN(20) - 5)}},
		} {
			calls = append(calls, c)
			statements = append(statements, fmt.Sprintf("select %s(%s::numeric)", c.name, strings.Join(c.args, "::numeric, ")))
		}
	}
	for i, want := range postgres.Need(t).Ask(t)(statements) {
		args := make([]value.Value, len(calls[i].args))
		for j, text := range calls[i].args {
			var err error
			args[j], err = value.Parse(text, value.Type{Kind: value.Numeric})
			require.NoError(t, err)
		}
		for _, f := range function.Scalars(calls[i].name) {
			if !f.Takes(len(args)) || f.Kind(0) != value.Numeric {
				continue
			}
			got, err := f.Call(args)
			switch {
			case err != nil && want.Error != "":
				assert.EqualValues(t, want.Error, sqlstate.Of(err), statements[i])
			case want.Error != "":
				assert.Fail(t, "expected an error", "%s: %s, not %v", statements[i], want.Error, got)
			default:
				assert.NoError(t, err, statements[i])
				assert.Equal(t, want.Rows[0], got.String(), statements[i])
			}
		}
	}
}

// TestNumberFormatsAgainstPostgreSQL compares to_char of numbers in random formats.
func TestNumberFormatsAgainstPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	rng := rand.New(rand.NewPCG(seed, 1))
	pick := func(list ...string) string { return list[rng.IntN(len(list))] }
	overloads := function.Scalars("to_char")
	toChar := overloads[slices.IndexFunc(overloads, func(f *function.Scalar) bool { return f.Kind(0) == value.Numeric })]
	var formats, numbers, statements []string
	for range 1500 {
		whole := pick("9", "99", "999", "9,999", "990", "0999", "9G999", "999,999", "000", "9990", "0", "09,999", "9,990")
		if rng.IntN(2) == 0 {
			whole += pick(".", "D") + pick("9", "99", "990", "00", "0", "09", "9999", "90")
		}
		sign := pick("%s", "%s", "%s", "S%s", "%sS", "%sMI", "MI%s", "%sPR", "SG%s", "%sSG", "PL%s", "%sPL", "%sth", "%sV99", "%sEEEE", "L%s", "RN%.0s")
		formats = append(formats, pick("", "FM")+fmt.Sprintf(sign, whole))
		numbers = append(numbers, pick("", "-")+pick("0", "1", "12", "123", "1234", "12345", "0.1", "0.5", "0.05", "1.5", "12.34", "123.456", "1234.5", "0.999", "99.95", "10", "100", "1000.10", "1e45"))
		statements = append(statements, fmt.Sprintf("select to_char(%s::numeric, '%s')", numbers[len(numbers)-1], formats[len(formats)-1]))
	}
	for i, want := range postgres.Need(t).Ask(t)(statements) {
		n, err := value.Parse(numbers[i], value.Type{Kind: value.Numeric})
		require.NoError(t, err)
		got, err := toChar.Call([]value.Value{n, value.NewText(formats[i])})
		if want.Error != "" {
			assert.Error(t, err, "%s is %q, expected %s", statements[i], got, want.Error)
			continue
		}
		assert.NoError(t, err, statements[i])
		assert.Equal(t, want.Rows[0], got.String(), statements[i])
	}
}
