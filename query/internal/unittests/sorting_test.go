package unittests_test

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/sorting"
)

// Package sorting gives the order of package slices, also among equal elements.
func TestSortingAgreesWithSlices(t *testing.T) {
	type item struct{ key, position int }
	type named int
	byKey := func(a, b item) int { return a.key - b.key }
	r := rand.New(rand.NewPCG(1, 2))
	for n := range 200 {
		var items []item
		var numbers []named
		byText := map[string]int{}
		for i := range n {
			key := r.IntN(n)
			items, numbers = append(items, item{key, i}), append(numbers, named(key))
			byText[strconv.Itoa(key)] = i
		}
		require.Equal(t, slices.SortedStableFunc(slices.Values(items), byKey), sorting.Collect(slices.Values(items), byKey))
		require.Equal(t, slices.Sorted(maps.Keys(byText)), sorting.Keys(byText))
		before := slices.Clone(numbers)
		require.Equal(t, slices.Sorted(slices.Values(numbers)), sorting.Copy(numbers))
		require.Equal(t, before, numbers)
		want := slices.SortedFunc(slices.Values(items), byKey)
		sorting.Func(items, byKey)
		require.Equal(t, want, items)
	}
	require.True(t, math.IsNaN(sorting.Copy([]float64{1, math.NaN(), 0})[0]))
}

func TestSortingKnowsEachOrderedKind(t *testing.T) {
	requireSorts[int8](t, math.MinInt8, -1, math.MaxInt8)
	requireSorts[int16](t, math.MinInt16, -1, math.MaxInt16)
	requireSorts[int32](t, math.MinInt32, -1, math.MaxInt32)
	requireSorts[int64](t, math.MinInt64, -1, math.MaxInt64)
	requireSorts(t, math.MinInt, -1, math.MaxInt)
	requireSorts[uint8](t, 0, 1, math.MaxUint8)
	requireSorts[uint16](t, 0, 1, math.MaxUint16)
	requireSorts[uint32](t, 0, 1, math.MaxUint32)
	requireSorts[uint64](t, 0, 1, math.MaxUint64)
	requireSorts[uint](t, 0, 1, math.MaxUint)
	requireSorts(t, 0, 1, ^uintptr(0))
	requireSorts[float32](t, -2, -1, 0.5)
	requireSorts(t, -2, -1, 0.5)
	requireSorts(t, "", "ab", "b")
}

func requireSorts[E cmp.Ordered](t *testing.T, low, middle, high E) {
	t.Helper()
	require.Equal(t, []E{low, middle, high}, sorting.Copy([]E{high, low, middle}))
}

func TestSortingAllocatesNothingForShortLists(t *testing.T) {
	require.Zero(t, testing.AllocsPerRun(10, func() {
		var numbers [128]int16
		names := [...]string{"b", "a"}
		sorting.Stable(numbers[:], cmp.Compare)
		sorting.Ordered(numbers[:])
		sorting.Ordered(names[:])
	}))
}
