package sorting

import (
	"cmp"
	"iter"
	"reflect"
	"slices"
	"unsafe"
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

// Ordered is slices.Sort. For the common types of sortOrdered it is as fast, and allocates nothing.
//
//go:noinline
func Ordered[E cmp.Ordered](list []E) {
	var zero E
	sortOrdered(zero, unsafe.Pointer(unsafe.SliceData(list)), len(list))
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

// sortOrdered sorts n elements of the type of zero as elements of its underlying type, so the caller compiles no part of the algorithm.
// The kinds are those of cmp.Ordered.
func sortOrdered(zero any, first unsafe.Pointer, n int) {
	switch reflect.TypeOf(zero).Kind() {
	case reflect.String:
		slices.Sort(unsafe.Slice((*string)(first), n))
	case reflect.Int:
		slices.Sort(unsafe.Slice((*int)(first), n))
	case reflect.Int64:
		slices.Sort(unsafe.Slice((*int64)(first), n))
	case reflect.Uint32:
		slices.Sort(unsafe.Slice((*uint32)(first), n))
	case reflect.Uint64:
		slices.Sort(unsafe.Slice((*uint64)(first), n))
	case reflect.Float64:
		slices.Sort(unsafe.Slice((*float64)(first), n))
	case reflect.Int8:
		sortRare[int8](first, n)
	case reflect.Int16:
		sortRare[int16](first, n)
	case reflect.Int32:
		sortRare[int32](first, n)
	case reflect.Uint:
		sortRare[uint](first, n)
	case reflect.Uint8:
		sortRare[uint8](first, n)
	case reflect.Uint16:
		sortRare[uint16](first, n)
	case reflect.Uintptr:
		sortRare[uintptr](first, n)
	case reflect.Float32:
		sortRare[float32](first, n)
	}
}

// sortRare is slower than slices.Sort, and a fraction of its code.
func sortRare[E cmp.Ordered](first unsafe.Pointer, n int) {
	sortElements(unsafe.Slice((*E)(first), n), cmp.Compare[E], false)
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
