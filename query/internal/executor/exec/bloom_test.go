package exec

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Bloom filter has no false negatives and few false positives, for any number of hashes.
func TestBloom(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 1, 10, 1_000, 100_000} {
		var in bloomKeys
		some := make([]uint64, n)
		for i := range some {
			some[i] = r.Uint64()
		}
		for range 3 { // duplicates take no space
			in.add(some)
		}
		f := in.filter()
		require.LessOrEqual(t, len(f), 2*n*keyBits/8+blockBytes)
		for _, h := range some {
			require.True(t, f.mayContain(h))
		}
		wrong := 0
		for range 100_000 {
			if f.mayContain(r.Uint64()) {
				wrong++
			}
		}
		require.Less(t, wrong, 2_000, "of %d", n)
	}
	more, in := make([]uint64, 1000), bloomKeys{}
	add := func(n int) {
		for range n / len(more) {
			for i := range more {
				more[i] = r.Uint64()
			}
			in.add(more)
		}
	}
	add(2 * maxBloomKeys)
	require.Len(t, in.filter(), maxBloomBytes, "a filter with twice its capacity of keys is still useful")
	require.Empty(t, in.hashes)
	add(4 * maxBloomKeys)
	require.Nil(t, in.filter(), "a filter of so many has nearly all")
}

// Equal values have the same hash on all nodes and in all versions, as filters are sent.
func TestSharedHashes(t *testing.T) {
	hash := func(list ...value.Value) uint64 {
		columns := make([]*batch.Vector, len(list))
		for i, x := range list {
			columns[i] = new(batch.Vector)
			columns[i].Reset(x.Kind(), 1)
			columns[i].Set(0, x)
		}
		return sharedHashes(nil, columns, batch.All(1))[0]
	}
	require.Equal(t, uint64(0xaeec5559c50a6f2b), hash(value.NewInt(value.Int8, 7)))
	require.Equal(t, uint64(0x55df294d2132b60b), hash(value.NewText("seven"), value.NewInt(value.Int4, 7)))
	require.Equal(t, hash(value.NewDecimal(value.DecimalOf(15, 1))), hash(value.NewDecimal(value.DecimalOf(150, 2))))
	require.Equal(t, hash(value.NewFloat(0)), hash(value.NewFloat(math.Copysign(0, -1))))
}

// FuzzBloom uses arbitrary bytes as a filter.
func FuzzBloom(f *testing.F) {
	f.Add([]byte(newBloom(3)), uint64(2))
	f.Add([]byte{}, uint64(0))
	f.Add(make([]byte, 3*blockBytes), ^uint64(0))
	f.Fuzz(func(t *testing.T, b []byte, h uint64) {
		filter, err := readBloom(b)
		if err != nil {
			require.ErrorIs(t, err, errMalformed)
			return
		}
		require.Equal(t, b, []byte(filter))
		filter.mayContain(h)
	})
}
