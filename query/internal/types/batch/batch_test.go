package batch_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

var kinds = []value.Kind{
	value.Null, value.Bool, value.Int2, value.Int4, value.Int8, value.Numeric, value.Float8, value.Text, value.Bytea, value.Date, value.Timestamp, value.TimestampTZ, value.Interval, value.UUID,
}

// draw returns a random vector and its values.
func draw(rng *rand.Rand, k value.Kind, n int) (*batch.Vector, []value.Value) {
	v, list := new(batch.Vector), make([]value.Value, n)
	v.Reset(k, n)
	digits, some := rng.IntN(64), rng.IntN(2) == 0
	for i := range list {
		x := rng.Int64() >> digits
		switch {
		case k == value.Null || some && rng.IntN(4) == 0:
		case k == value.Float8:
			list[i] = value.NewFloat(float64(x) / 3)
		case k == value.Numeric && rng.IntN(8) == 0:
			list[i] = value.NewWide([]string{"NaN", "-Infinity", strings.Repeat("7", 39+i%5)}[i%3])
		case k == value.Numeric:
			d, _ := value.DecimalOf(x, 2).TryMul(value.DecimalOf(1+int64(rng.IntN(2)*rng.IntN(1e9)), rng.IntN(2)*rng.IntN(5))) // it fits
			list[i] = value.NewDecimal(d)
		case k == value.Text:
			list[i] = value.NewText("text"[:rng.IntN(5)])
		case k == value.Bytea:
			list[i] = value.NewBytes("\x00\xff\x01"[:rng.IntN(4)])
		case k == value.UUID:
			list[i] = value.NewUUID("0123456789abcde" + string(rune('0'+rng.IntN(3))))
		case k == value.Interval:
			list[i] = value.NewInterval(value.Period{Months: int32(x), Days: int32(x >> 5), Micros: x})
		case k == value.Bool:
			list[i] = value.NewBool(x > 0)
		default:
			list[i] = value.NewInt(k, x)
		}
		if k != value.Null {
			v.Set(i, list[i])
		}
	}
	return v, list
}

func values(v *batch.Vector) []value.Value {
	list := make([]value.Value, v.Len())
	for i := range list {
		list[i] = v.Value(i)
	}
	return list
}

// TestVectors compares vectors with lists of values, after appending, cutting and encoding.
func TestVectors(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	into := new(batch.Batch)
	for range 3_000 {
		n := rng.IntN(40)
		b, want := &batch.Batch{Rows: n}, [][]value.Value{}
		for range rng.IntN(4) {
			v, list := draw(rng, kinds[rng.IntN(len(kinds))], n)
			require.Equal(t, list, values(v))
			b.Columns, want = append(b.Columns, v), append(want, list)
		}
		for i := range int32(n) {
			if b.Some = true; rng.IntN(3) > 0 {
				b.Pick = append(b.Pick, i)
			}
		}
		if rng.IntN(2) == 0 {
			b.Some = false
		}
		wire := batch.Append([]byte("x"), b)
		rest, err := batch.Read(append(wire, "rest"...)[1:], into)
		require.NoError(t, err)
		require.Equal(t, "rest", string(rest))
		require.Equal(t, b.Len(), into.Len())
		require.Len(t, into.Columns, len(want))
		for c, list := range want {
			picked := []value.Value{}
			for _, r := range b.SelectedRows() {
				picked = append(picked, list[r])
			}
			require.Equal(t, picked, values(into.Columns[c]))

			sum, rows := new(batch.Vector), append(b.SelectedRows()[:b.Len():b.Len()], -1)
			sum.Reset(b.Columns[c].Kind, 0)
			for range 2 {
				sum.Append(b.Columns[c], rows)
			}
			twice := append(picked, value.Value{})
			twice = append(twice, twice...)
			require.Equal(t, twice, values(sum))
			sum.Truncate(len(picked))
			require.Equal(t, picked, values(sum))
			sum.Append(&batch.Vector{Kind: value.Null, Nulls: []bool{true}, Ints: []int64{0}}, []int32{0})
			require.Equal(t, append(picked, value.Value{}), values(sum))
		}
	}
}

// A uuid of another size than 16 bytes is refused.
func TestMalformedUUID(t *testing.T) {
	v := &batch.Vector{Kind: value.Bytea, Texts: []string{"0123456789abcdef", "short"}}
	b := batch.Append(nil, &batch.Batch{Rows: 2, Columns: []*batch.Vector{v}})
	b[2] = byte(value.UUID)
	_, err := batch.Read(b, new(batch.Batch))
	require.ErrorIs(t, err, batch.ErrMalformed)
}

// FuzzRead decodes arbitrary bytes.
func FuzzRead(f *testing.F) {
	rng := rand.New(rand.NewPCG(1, 1))
	b := &batch.Batch{Rows: 5}
	for _, k := range kinds {
		v, _ := draw(rng, k, b.Rows)
		b.Columns = append(b.Columns, v)
	}
	f.Add(batch.Append(nil, b))
	f.Fuzz(func(t *testing.T, data []byte) {
		into := new(batch.Batch)
		if _, err := batch.Read(data, into); err != nil {
			return
		}
		for _, v := range into.Columns {
			require.Equal(t, into.Rows, v.Len())
			values(v)
		}
	})
}

// Encoded integers decode to the same values, in every length, and with selected rows.
func TestIntegersOnTheWire(t *testing.T) {
	for width := range 9 {
		for _, rows := range [][]int32{nil, {2}, {0, 1, 3}, batch.All(13), batch.All(1000)} {
			v := &batch.Vector{Kind: value.Int8}
			for i := range int64(1000) {
				v.Ints = append(v.Ints, -7+i<<(8*max(width-1, 0))*min(int64(width), 1)-i%3)
			}
			if width == 8 {
				v.Ints[1], v.Ints[2] = math.MaxInt64, math.MinInt64
			}
			b := batch.Append([]byte("before"), &batch.Batch{Rows: 1000, Some: true, Pick: rows, Columns: []*batch.Vector{v}})
			var out batch.Batch
			rest, err := batch.Read(append(b[len("before"):], "after"...), &out)
			require.NoError(t, err)
			require.Equal(t, "after", string(rest))
			require.Equal(t, len(rows), out.Rows)
			for i, r := range rows {
				require.Equal(t, v.Ints[r], out.Columns[0].Ints[i], "%d bytes, row %d", width, r)
			}
		}
	}
}
