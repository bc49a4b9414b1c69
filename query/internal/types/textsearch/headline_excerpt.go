package textsearch

import (
	"cmp"
	"slices"
)

// An excerpt is an inclusive range of tokens.
type excerpt struct {
	first, last    int
	words, matches int
}

// count adds token i to the words and matches of e, or subtracts it if sign is -1.
func (h *headline) count(e *excerpt, i, sign int) {
	h.spend(1)
	if h.tokens[i].role <= weakWord {
		e.words += sign
	}
	if h.isMatch(i) {
		e.matches += sign
	}
}

// take returns the tokens from first to last, as far as it takes to have a number of words.
func (h *headline) take(first, last, words int) excerpt {
	e := excerpt{first: first, last: first - 1}
	for e.last < last && e.words < words {
		e.last++
		h.count(&e, e.last, 1)
	}
	return e
}

// showBestExcerpt shows one excerpt. It prefers one with a whole cover, then more matches, then a good end. Without a cover it
// shows the beginning of the document.
func (h *headline) showBestExcerpt() {
	best, bestScore := h.take(0, len(h.tokens)-1, h.minWords), []int(nil)
	for first, last := range h.covers() {
		e := h.take(first, last, h.maxWords)
		if e.words < h.maxWords {
			h.lengthen(&e)
		} else {
			h.shorten(&e, last)
		}
		score := []int{0, e.matches, 0}
		if e.last >= last {
			score[0] = 1
		}
		if !h.isBadEnd(e.last) {
			score[2] = 1
		}
		if slices.Compare(score, bestScore) > 0 {
			best, bestScore = e, score
		}
	}
	h.show(best.first, best.last)
}

// lengthen extends an excerpt to the right until it has enough words and a good end. At the end of the document it continues to
// the left.
func (h *headline) lengthen(e *excerpt) {
	complete := func(end int) bool { return e.words >= h.maxWords || e.words >= h.minWords && !h.isBadEnd(end) }
	for e.last+1 < len(h.tokens) && !complete(e.last) {
		e.last++
		h.count(e, e.last, 1)
	}
	for done := e.words >= h.minWords; !done && e.first > 0; done = complete(e.first) {
		e.first--
		h.count(e, e.first, 1)
	}
}

// shorten drops bad ends from a full excerpt. As in PostgreSQL, it begins at the token after the excerpt if that is in the cover.
func (h *headline) shorten(e *excerpt, coverEnd int) {
	for i := min(e.last+1, coverEnd); e.words > h.minWords && h.isBadEnd(i); i-- {
		h.count(e, i, -1)
		e.last = i - 1
	}
}

// candidateSteps is the price of a candidate for a fragment. It limits their memory.
const candidateSteps = 32

// showFragments shows the fragments with the most matches in the fewest words, as far as they do not overlap. Without one it shows
// the beginning of the document.
func (h *headline) showFragments() {
	var candidates, chosen []excerpt
	for first, last := range h.covers() {
		for first <= last && h.spend(candidateSteps) {
			e := h.nextFragment(first, last)
			candidates, first = append(candidates, e), e.last+1
		}
	}
	slices.SortStableFunc(candidates, func(a, b excerpt) int { return cmp.Or(b.matches-a.matches, a.words-b.words) })
	for _, e := range candidates {
		overlaps := func(o excerpt) bool { return e.first <= o.last && o.first <= e.last }
		if len(chosen) < h.maxFragments && h.spend(len(chosen)) && !slices.ContainsFunc(chosen, overlaps) {
			h.stretch(&e)
			h.show(e.first, e.last)
			chosen = append(chosen, e)
		}
	}
	if len(chosen) == 0 {
		h.show(0, h.take(0, len(h.tokens)-1, h.minWords).last)
	}
}

// nextFragment returns the first part of a cover that is short enough, and begins and ends with a match.
func (h *headline) nextFragment(first, last int) excerpt {
	for first < last && !h.isMatch(first) {
		first++
	}
	e := h.take(first, last, h.maxWords)
	if e.last+1 >= last {
		e.last = last
		return e
	}
	for e.last++; e.last > first && !h.isMatch(e.last); e.last-- {
		h.count(&e, e.last, -1)
	}
	return e
}

// stretch adds context to both sides of a fragment, up to the limit of words or a shown token, and without bad ends.
func (h *headline) stretch(e *excerpt) {
	if e.words >= h.maxWords {
		return
	}
	core := *e
	for half := e.words + (h.maxWords-e.words)/2; e.first > 0 && e.words < half && !h.tokens[e.first-1].shown; {
		e.first--
		h.count(e, e.first, 1)
	}
	for ; e.first < core.first && h.isBadEnd(e.first); e.first++ {
		h.count(e, e.first, -1)
	}
	for e.last+1 < len(h.tokens) && e.words < h.maxWords && !h.tokens[e.last+1].shown {
		e.last++
		h.count(e, e.last, 1)
	}
	for e.last > core.last && h.isBadEnd(e.last) {
		e.last--
	}
}
