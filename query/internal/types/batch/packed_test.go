package batch_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A packed vector has the values that were packed, and its zone the least and the greatest of
// them. The source vector may change afterwards.
func TestPacked(t *testing.T) {
	rng := rand.New(rand.NewPCG(harness.Seed(), 3))
	var buffer batch.Vector
	for range 2_000 {
		v, want := draw(rng, kinds[1+rng.IntN(len(kinds)-1)], 1+rng.IntN(20))
		p := batch.Pack(v)
		for i := range want {
			v.Set(i, value.Value{})
		}
		require.Equal(t, want, values(p.Unpack(&buffer)))
		zone := batch.Zone{}
		for _, x := range want {
			if x.IsNull() {
				zone.Nulls++
				continue
			}
			if zone.Low.IsNull() || value.Compare(x, zone.Low) < 0 {
				zone.Low = x
			}
			if zone.High.IsNull() || value.Compare(x, zone.High) > 0 {
				zone.High = x
			}
		}
		require.Equal(t, zone, *p.Zone())
	}
}

// Days, identifiers and words take less memory packed, and many different texts no more.
func TestPackedBytes(t *testing.T) {
	for _, c := range []struct {
		most int64 // bytes for each value
		of   func(i int) value.Value
	}{
		{1, func(int) value.Value { return value.NewInt(value.Int8, 1<<60) }},
		{1, func(i int) value.Value { return value.NewInt(value.Int4, int64(-i%200)) }},
		{2, func(i int) value.Value { return value.NewInt(value.Date, int64(20_000+i)) }},
		{4, func(i int) value.Value { return value.NewInt(value.Int8, 1<<40+int64(i)<<20) }},
		{1, func(i int) value.Value { return value.NewText([]string{"red", "green", "blue"}[i%3]) }},
		{21, func(i int) value.Value { return value.NewText(fmt.Sprintf("%04d", i)) }},
	} {
		v := new(batch.Vector)
		v.Reset(c.of(0).Kind(), batch.Size)
		for i := range batch.Size {
			v.Set(i, c.of(i))
		}
		p := batch.Pack(v)
		require.LessOrEqual(t, p.Bytes(), c.most*batch.Size+512, "%v", c.of(0))
		require.Equal(t, values(v), values(p.Unpack(new(batch.Vector))))
	}
}
