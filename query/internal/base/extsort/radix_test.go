package extsort

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

// The radix sort gives the order of comparisons, whichever bytes of the keys differ.
func TestSortBatchEqualsComparisonSort(t *testing.T) {
	random := rand.New(rand.NewPCG(harness.Seed(), 2))
	var scratch []pair
	for range 100 {
		var p partition
		mask := random.Uint64() & random.Uint64() & random.Uint64()
		for range minRadixPairs + random.IntN(300) {
			key := append(binary.BigEndian.AppendUint64(nil, random.Uint64()&mask), byte(random.IntN(3)))
			p.add(key[:len(key)-random.IntN(4)], nil)
		}
		want := slices.SortedFunc(slices.Values(p.pairs), p.compare)
		scratch = p.sortBatch(p.pairs, scratch)
		require.True(t, slices.EqualFunc(want, p.pairs, func(a, b pair) bool { return p.compare(a, b) == 0 }), "seed %d", harness.Seed())
	}
}
