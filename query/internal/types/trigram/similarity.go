package trigram

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// An overlap holds the sizes of the intersection and the union of a fixed set of trigrams and a changing set.
type overlap struct{ intersection, union int }

// add counts a trigram that enters (+1) or leaves (-1) the changing set. A shared trigram is in the fixed set too.
func (o *overlap) add(shared bool, delta int) {
	if shared {
		o.intersection += delta
	} else {
		o.union += delta
	}
}

func (o *overlap) jaccard() float32 { return float32(o.intersection) / float32(max(o.union, 1)) }

// Similarity returns the Jaccard index of the trigrams of a and b, or 0 if there are no trigrams.
func Similarity(a, b string) float32 {
	set := sortedSet(a)
	counts := overlap{union: len(set)}
	for _, t := range sortedSet(b) {
		_, shared := slices.BinarySearch(set, t)
		counts.add(shared, 1)
	}
	return counts.jaccard()
}

// WordSimilarity returns the best similarity between a and a window of consecutive trigrams of b. A strict window covers whole words.
// The search is greedy, to agree with PostgreSQL: the start of the window never moves back. The worst case is quadratic.
func WordSimilarity(poller *interrupt.Poller, a, b string, strict bool) float32 {
	set := sortedSet(a)
	sequence, boundary := extract(b)
	shared := make([]bool, len(sequence))
	repeated := make([]bool, len(sequence)) // the trigram occurs again later in the window
	latest := map[trigram]int{}
	window := overlap{union: len(set)}
	start := 0
	var best float32
	for end, t := range sequence {
		// 1. Extend the window.
		poller.Spend(1)
		_, shared[end] = slices.BinarySearch(set, t)
		if previous, seen := latest[t]; seen && previous >= start {
			repeated[previous] = true
		} else {
			window.add(shared[end], 1)
		}
		latest[t] = end
		canEnd := (strict && boundary[end+1]) || (!strict && shared[end])
		if !canEnd {
			continue
		}

		// 2. Advance the start to the first position with the best score.
		poller.Spend(end - start)
		shorter := window
		for i := start; i <= end; i++ {
			if (!strict || boundary[i]) && shorter.jaccard() > window.jaccard() {
				window = shorter
				start = i
			}
			if !repeated[i] {
				shorter.add(shared[i], -1)
			}
		}
		best = max(best, window.jaccard())
	}
	return best
}
