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

	"github.com/phantomdb/phantomdb/query/internal/sorting"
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

func TestSortingAllocatesNothingForShortLists(t *testing.T) {
	require.Zero(t, testing.AllocsPerRun(10, func() {
		var numbers [128]int16
		names := [...]string{"b", "a"}
		sorting.Stable(numbers[:], cmp.Compare)
		sorting.Ordered(numbers[:])
		sorting.Ordered(names[:])
	}))
}
