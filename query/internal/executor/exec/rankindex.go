package exec

import (
	"math"
	"math/bits"
	"slices"
)

// A rankIndex numbers the integers of a set in ascending order. It is a bitmap with the count of the
// preceding ones for each word (Jacobson, Space-efficient Static Trees and Graphs, 1989). For integers
// that lie close together it takes a fraction of a hash table's memory, so that lookups hit the L2
// cache.
type rankIndex struct {
	low, high int64
	words     []rankWord
}

type rankWord struct {
	bits       uint64
	onesBefore int32 // ones in all words before
}

// rankWordBytes is the size of a rankWord.
const rankWordBytes = 16

// newRankIndex returns the index of some rows' integers, and how many distinct ones there are. It is
// nil if it would have more than 64 words and more words than there are rows. It reuses buffer.
func newRankIndex(of []int64, rows []int32, buffer []rankWord) (x *rankIndex, count int) {
	x = &rankIndex{low: math.MaxInt64, high: math.MinInt64}
	for _, i := range rows {
		x.low, x.high = min(x.low, of[i]), max(x.high, of[i])
	}
	if x.low > x.high {
		return x, 0
	}
	need := (uint64(x.high)-uint64(x.low))/64 + 1
	if need > uint64(len(rows)) && need > 64 {
		return nil, 0
	}
	x.words = slices.Grow(buffer[:0], int(need))[:need]
	clear(x.words)
	for _, i := range rows {
		at := uint64(of[i]) - uint64(x.low)
		x.words[at/64].bits |= 1 << (at % 64)
	}
	for i := range x.words {
		x.words[i].onesBefore = int32(count)
		count += bits.OnesCount64(x.words[i].bits)
	}
	return x, count
}

// find sets numbers[i] to the rank of of[i] in the set for each i in rows, or to -1 if it is not in
// the set.
func (x *rankIndex) find(of []int64, rows, numbers []int32) {
	low, words := uint64(x.low), x.words
	if len(words) == 1 {
		x.findInOneWord(of, rows, numbers)
		return
	}
	for _, i := range rows {
		at := uint64(of[i]) - low
		if at/64 >= uint64(len(words)) {
			numbers[i] = -1
			continue
		}
		w := &words[at/64]
		// No branch, as the results cannot be predicted.
		there := int32(w.bits >> (at % 64) & 1)
		rank := w.onesBefore + int32(bits.OnesCount64(w.bits&(1<<(at%64)-1)))
		numbers[i] = (rank+1)*there - 1
	}
}

// findInOneWord is find for a set within one word.
func (x *rankIndex) findInOneWord(of []int64, rows, numbers []int32) {
	low, set := uint64(x.low), x.words[0].bits
	rank := func(v int64) int32 {
		at := uint64(v) - low
		// Integers beyond the word are shifted out of it.
		there := int32(set >> at & 1)
		return (int32(bits.OnesCount64(set&(1<<at-1)))+1)*there - 1
	}
	if len(rows) == len(of) { // all rows, in order
		numbers = numbers[:len(of)]
		for i, v := range of {
			numbers[i] = rank(v)
		}
		return
	}
	for _, i := range rows {
		numbers[i] = rank(of[i])
	}
}
