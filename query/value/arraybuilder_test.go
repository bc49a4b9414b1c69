package value_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Arrays are stored, so the builder must write the bytes of NewArray.
func TestArrayBuilderAgreesWithNewArray(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		var b value.ArrayBuilder
		items, nulls := make([]value.Value, rng.IntN(40)), rng.IntN(12)
		for i := range items {
			if rng.IntN(10) >= nulls {
				items[i] = value.NewText(strings.Repeat("x", rng.IntN(200)))
			}
			require.NoError(t, b.Add(items[i]))
		}
		array := b.Array()
		require.Equal(t, value.NewArray(items), array)
		require.Equal(t, len(items), array.ElementCount())
		for i, e := range array.AllElements() {
			require.Equal(t, items[i], e)
		}
	}
}

// A conversion can multiply the size of each element.
func TestConvertedArraysAreLimited(t *testing.T) {
	letters, err := value.Parse("{"+strings.Repeat("a,", 20)+"a}", value.ArrayOf(value.Type{Kind: value.Text}))
	require.NoError(t, err)
	_, err = value.Cast(letters, value.ArrayOf(value.Type{Kind: value.Text, Fixed: true, Size: 10 << 20}))
	require.Equal(t, sqlstate.ProgramLimit, sqlstate.Of(err))
}

// Each sign once copied the rest of the text, so that this took hours.
func TestLongDatesAreRefusedEarly(t *testing.T) {
	for _, k := range []value.Kind{value.Timestamp, value.Interval} {
		_, err := value.Parse(strings.Repeat("+1 ", 1<<20), value.Type{Kind: k})
		require.Error(t, err)
	}
}
