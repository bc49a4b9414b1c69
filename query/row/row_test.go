package row_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

var kinds = []value.Kind{
	value.Bool, value.Int2, value.Int4, value.Int8, value.Numeric, value.Float8, value.Text, value.Bytea, value.Date, value.Timestamp, value.Interval, value.UUID,
}

// draw returns a random value, often near a limit of its type.
func draw(rng *rand.Rand, k value.Kind) value.Value {
	n := rng.Int64() >> rng.IntN(64)
	if rng.IntN(2) == 0 {
		n = -n
	}
	text := make([]byte, rng.IntN(4))
	for i := range text {
		text[i] = []byte{0, 1, 'a', 0xfe, 0xff}[rng.IntN(5)]
	}
	switch k {
	case value.Bool:
		return value.NewBool(n > 0)
	case value.Int2:
		return value.NewInt(k, int64(int16(n)))
	case value.Int4:
		return value.NewInt(k, int64(int32(n)))
	case value.Numeric:
		forms := []string{"NaN", "Infinity", "-Infinity", fmt.Sprintf("%de%d", n, rng.IntN(400)-200), fmt.Sprintf("%d%de-%d", n, rng.IntN(1000), rng.IntN(22))}
		v, err := value.Parse(forms[min(rng.IntN(8), 4)], value.Type{Kind: k})
		if err != nil {
			panic(err)
		}
		return v
	case value.Float8:
		return value.NewFloat([]float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), math.NaN(), float64(n), 1 / float64(n|1), -math.Pi}[rng.IntN(8)])
	case value.Text:
		return value.NewText(strings.ToValidUTF8(string(text), "x"))
	case value.Bytea:
		return value.NewBytes(string(text))
	case value.UUID:
		return value.NewUUID(string(text) + "0123456789abcdef"[len(text):])
	case value.Date:
		return value.NewDate(n % 100_000)
	case value.Timestamp:
		return value.NewTimestamp(n)
	case value.Interval:
		return value.NewInterval(value.Period{Months: int32(n), Days: int32(n >> 8), Micros: n})
	}
	return value.NewInt(k, n)
}

// TestKeysAreInOrder compares the order of keys with that of values.
func TestKeysAreInOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	nulls := string(row.AppendKey(nil, value.Value{}))
	for _, k := range kinds {
		if !row.IsKeyKind(k) {
			continue
		}
		for range 20_000 {
			a, b := draw(rng, k), draw(rng, k)
			x, y := string(row.AppendKey(nil, a)), string(row.AppendKey(nil, b))
			if value.Compare(a, b) != strings.Compare(x, y) || x >= nulls || x != y && strings.HasPrefix(x, y) {
				t.Fatalf("%v: %v and %v are %x and %x", k, a, b, x, y)
			}
			got, rest, err := row.DecodeKey(x+"rest", k)
			if err != nil || rest != "rest" || value.Compare(a, got) != 0 {
				t.Fatalf("%v: %v comes back as %v, and %q behind it: %v", k, a, got, rest, err)
			}
		}
	}
}

func TestRowRoundTrip(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for range 5_000 {
		of := make([]value.Kind, rng.IntN(20))
		values := make([]value.Value, len(of))
		for i := range of {
			of[i] = kinds[rng.IntN(len(kinds))]
			if rng.IntN(4) > 0 {
				values[i] = draw(rng, of[i])
			}
		}
		b := string(row.Append(nil, values))
		got := make([]value.Value, len(of))
		require.NoError(t, row.Decode(b, of, got))
		require.Equal(t, values, got)
		r, err := row.Read(b, len(of))
		require.NoError(t, err)
		for i, k := range of {
			if rng.IntN(3) == 0 {
				r.NextInto(nil, 0, k)
				continue
			}
			v := new(batch.Vector)
			v.Reset(k, 2)
			r.NextInto(v, 1, k)
			require.Equal(t, values[i], v.Value(1))
		}
		require.NoError(t, r.End())
		if len(b) > 0 {
			require.Error(t, row.Decode(b+"x", of, got))
		}
	}
}

// FuzzDecode decodes arbitrary bytes.
func FuzzDecode(f *testing.F) {
	f.Add("\x00\x02\x03abc", []byte{0, 6})
	f.Fuzz(func(_ *testing.T, b string, of []byte) {
		list := make([]value.Kind, len(of))
		for i := range of {
			list[i] = kinds[int(of[i])%len(kinds)]
			if row.IsKeyKind(list[i]) {
				_, _, _ = row.DecodeKey(b, list[i])
			}
		}
		_ = row.Decode(b, list, make([]value.Value, len(of)))
	})
}

// A row that was written before its table got more columns has nulls there. A row with more columns
// than the table is an error.
func TestRowsWithFewerColumns(t *testing.T) {
	b := string(row.Append(nil, []value.Value{value.NewInt(value.Int4, 7), {}}))
	values := make([]value.Value, 3)
	require.NoError(t, row.Decode(b, []value.Kind{value.Int4, value.Text, value.Text}, values))
	require.Equal(t, []value.Value{value.NewInt(value.Int4, 7), {}, {}}, values)
	require.ErrorIs(t, row.Decode(b, []value.Kind{value.Int4}, values), row.ErrMalformed)
	r, err := row.Read(b, 3)
	require.NoError(t, err)
	has := []bool{}
	for range 3 {
		has = append(has, r.Has())
		r.Next(value.Int4)
	}
	require.Equal(t, []bool{true, true, false}, has)
}
