package textsearch

import (
	"cmp"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/libm"
)

// byCoverDistance is the bit of the normalization that divides a rank by the mean harmonic distance between covers.
const byCoverDistance = 4

// A hit is an occurrence of a lexeme that an operand of a query matches.
type hit struct {
	word string
	at   Position
}

// CoverDensity implements ts_rank_cd (Clarke, Cormack and Tudhope, 1999). A cover is a shortest part of the text that matches
// the query. Each counts with the harmonic mean of its weights, divided by one more than the number of other words in it.
func (q *Query) CoverDensity(poller *interrupt.Poller, v Vector, w Weights, normalization int) float32 {
	hits := q.hits(poller, v)
	rank, distances, covers, last := 0.0, 0.0, 0, 0.0
	for from := 0; ; from++ {
		var to int
		if from, to = q.nextCover(poller, hits, from); from < 0 {
			break
		}
		inverse := 0.0
		for _, h := range hits[from : to+1] {
			inverse += 1 / float64(w[h.at.weight()])
		}
		first, end := hits[from].at.number(), hits[to].at.number()
		noise := end - first - (to - from)
		if noise < 0 { // several lexemes have one position
			noise = (to - from) / 2
		}
		rank += float64(to-from+1) / inverse / float64(1+noise)
		middle := float64(float64(first+end) / 2)
		if covers++; covers > 1 && middle > last {
			distances += 1 / (middle - last)
		}
		last = middle
	}
	if covers == 0 {
		return 0
	}
	length, unique := v.counts()
	divide := func(bit int, by float64) {
		if normalization&bit != 0 && !math.IsInf(by, 0) {
			rank /= by
		}
	}
	divide(byLogLength, libm.RoughLog(float64(length+1)))
	divide(byLength, float64(length))
	divide(byCoverDistance, float64(covers)/distances)
	divide(byUnique, float64(unique))
	divide(byLogUnique, log2(unique+1))
	divide(byRank, rank+1)
	return float32(rank)
}

// hits returns the occurrences of the query's operands in the order of the text.
func (q *Query) hits(poller *interrupt.Poller, v Vector) (list []hit) {
	operands := q.appendOperands(nil)
	for word, positions := range v.all() {
		for _, p := range positions.decode() {
			poller.Spend(len(operands))
			if slices.ContainsFunc(operands, func(o *Query) bool {
				return (word == o.word || o.prefix && len(word) > len(o.word) && word[:len(o.word)] == o.word) && o.allowsWeight(p)
			}) {
				list = append(list, hit{word, p})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b hit) int {
		return cmp.Or(a.at.number()-b.at.number(), a.at.weight()-b.at.weight())
	})
	return list
}

// nextCover returns the first and the last hit of the first cover from a hit on, and -1 if there is none.
func (q *Query) nextCover(poller *interrupt.Poller, hits []hit, start int) (from, to int) {
	// seen has the hits of a part of the text as lexemes, so a test costs time by their number.
	var seen []Lexeme
	matchesWith := func(h hit) bool {
		i := slices.IndexFunc(seen, func(l Lexeme) bool { return l.Word == h.word })
		if i < 0 {
			i, seen = len(seen), append(seen, Lexeme{Word: h.word})
		}
		seen[i].Positions = append(seen[i].Positions, h.at)
		part, _ := NewVector(seen) // a part of a vector is not too large
		poller.Spend(len(part))
		return q.Matches(poller, part)
	}
	to = slices.IndexFunc(hits[start:], matchesWith)
	if to < 0 {
		return -1, -1
	}
	to, seen = to+start, nil
	for from = to; from > start && !matchesWith(hits[from]); {
		from--
	}
	return from, to
}
