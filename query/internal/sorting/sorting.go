package sorting

import (
	"cmp"
	"iter"
	"slices"
	"time"
)

// The generic functions are marked noinline, or each call would get a copy of them and of their closures.

// Func is slices.SortFunc.
//
//go:noinline
func Func[E any](list []E, compare func(a, b E) int) { sortElements(list, compare, false) }

// Stable is slices.SortStableFunc.
//
//go:noinline
func Stable[E any](list []E, compare func(a, b E) int) { sortElements(list, compare, true) }

// Ordered is slices.Sort. For the types in sortCommon it is as fast, and allocates nothing.
//
//go:noinline
func Ordered[E cmp.Ordered](list []E) {
	if !sortCommon(list) {
		sortElements(list, cmp.Compare[E], false)
	}
}

// Copy returns a sorted copy of list.
//
//go:noinline
func Copy[E cmp.Ordered](list []E) []E {
	list = append([]E(nil), list...)
	Ordered(list)
	return list
}

// Keys returns the keys of m in ascending order, nil if there are none.
//
//go:noinline
func Keys[K cmp.Ordered, V any](m map[K]V) []K {
	if len(m) == 0 {
		return nil
	}
	keys := make([]K, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	Ordered(keys)
	return keys
}

// Collect is slices.SortedStableFunc.
func Collect[E any](seq iter.Seq[E], compare func(a, b E) int) []E {
	list := slices.Collect(seq)
	Stable(list, compare)
	return list
}

// sortCommon sorts a slice of one of the most common types in place, and reports whether list is one.
func sortCommon(list any) bool {
	switch list := list.(type) {
	case []string:
		slices.Sort(list)
	case []int:
		slices.Sort(list)
	case []uint32:
		slices.Sort(list)
	case []uint64:
		slices.Sort(list)
	case []float64:
		slices.Sort(list)
	case []time.Duration:
		slices.Sort(list)
	default:
		return false
	}
	return true
}

//go:noinline
func sortElements[E any](list []E, compare func(a, b E) int, stable bool) {
	if len(list) > 1 {
		sortPositions(len(list), stable, func(i, j int) int { return compare(list[i], list[j]) }, func(i, j int) { list[i], list[j] = list[j], list[i] })
	}
}

// sortPositions sorts n elements. Unlike with sort.Slice, the elements and the closures can stay on the caller's stack.
func sortPositions(n int, stable bool, compare func(i, j int) int, swap func(i, j int)) {
	var buffer [128]int
	from := slices.Grow(buffer[:0], n)[:n] // for each position, where its element is now
	for i := range from {
		from[i] = i
	}
	if stable {
		slices.SortStableFunc(from, compare)
	} else {
		slices.SortFunc(from, compare)
	}
	// Follow each cycle of the permutation. A position that has its element points to itself.
	for first := range from {
		at := first
		for from[at] != first {
			next := from[at]
			swap(at, next)
			from[at] = at
			at = next
		}
		from[at] = at
	}
}
