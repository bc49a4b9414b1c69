package extsort

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// minRadixPairs is the number of pairs from which counting 256 values in each pass is cheaper than comparisons.
const minRadixPairs = 128

// maxRadixPairs bounds a radix sort of a whole partition, which cannot be interrupted and needs a copy of the pairs.
const maxRadixPairs = 1 << 18

// sort sorts all pairs in memory.
func (p *partition) sort(ctx context.Context) error {
	if len(p.pairs) > maxRadixPairs {
		return interrupt.SortFunc(ctx, p.pairs, p.compare)
	}
	p.sortBatch(p.pairs, nil)
	return nil
}

// sortBatch sorts the pairs of a batch: by the bytes in which their heads differ (LSD radix sort), and then those with equal heads by
// comparison. It returns its scratch memory for the next call.
func (p *partition) sortBatch(batch, scratch []pair) []pair {
	if len(batch) < minRadixPairs {
		slices.SortFunc(batch, p.compare)
		return scratch
	}
	if slices.IsSortedFunc(batch, p.compare) {
		return scratch
	}
	differing := uint64(0)
	for i := range batch {
		differing |= batch[i].head ^ batch[0].head
	}
	scratch = slices.Grow(scratch[:0], len(batch))[:len(batch)]
	from, to := batch, scratch
	for shift := 0; shift < 64; shift += 8 {
		if byte(differing>>shift) != 0 {
			sortByByte(from, to, shift)
			from, to = to, from
		}
	}
	copy(batch, from)
	for len(batch) > 0 {
		n := 1
		for n < len(batch) && batch[n].head == batch[0].head {
			n++
		}
		if n > 1 {
			slices.SortFunc(batch[:n], p.compare)
		}
		batch = batch[n:]
	}
	return scratch
}

// sortByByte copies pairs in the order of one byte of their heads. It keeps the order of pairs with the same byte (counting sort).
func sortByByte(from, to []pair, shift int) {
	var next [256]int
	for i := range from {
		next[byte(from[i].head>>shift)]++
	}
	sum := 0
	for b, n := range next {
		next[b], sum = sum, sum+n
	}
	for _, x := range from {
		b := byte(x.head >> shift)
		to[next[b]] = x
		next[b]++
	}
}
