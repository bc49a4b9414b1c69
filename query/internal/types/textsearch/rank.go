package textsearch

import (
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/libm"
)

// Weights are the factors in a rank for occurrences with the weights D, C, B and A.
type Weights [4]float32

// DefaultWeights are those of ts_rank without an array.
var DefaultWeights = Weights{0.1, 0.2, 0.4, 1}

// The bits of ts_rank's normalization, each of which divides the rank.
const (
	byLogLength = 1
	byLength    = 2
	byUnique    = 8
	byLogUnique = 16
	byRank      = 32
)

// Rank implements ts_rank. It rounds to float32 where PostgreSQL does, so that all digits agree.
func (q *Query) Rank(poller *interrupt.Poller, v Vector, w Weights, normalization int) float32 {
	length, unique := v.counts()
	if q == nil || unique == 0 {
		return 0
	}
	operands := q.appendOperands(nil)
	slices.SortStableFunc(operands, func(a, b *Query) int { return strings.Compare(a.word, b.word) })
	operands = slices.CompactFunc(operands, func(a, b *Query) bool { return a.word == b.word })
	var rank float32
	if (q.op == And || q.op == Phrase) && len(operands) > 1 {
		rank = w.byProximity(poller, v, operands)
	} else {
		rank = w.byFrequency(poller, v, operands)
	}
	divide := func(bit int, by float64) {
		if normalization&bit != 0 {
			rank = float32(float64(rank) / by)
		}
	}
	divide(byLogLength, log2(length+1))
	divide(byLength, float64(length))
	divide(byUnique, float64(unique))
	divide(byLogUnique, log2(unique+1))
	divide(byRank, float64(rank+1))
	return rank
}

func log2(n int) float64 { return libm.RoughLog(float64(n)) / math.Ln2 }

// closenesses has the weight of two words by their distance.
var closenesses = func() (list [101]float32) {
	for distance := range list {
		list[distance] = float32(1 / (1.005 + float64(0.05*libm.Exp(float64(distance)/1.5-2))))
	}
	return list
}()

// counts returns the number of a vector's words, and that of its lexemes.
func (v Vector) counts() (length, unique int) {
	for _, positions := range v.all() {
		length, unique = length+max(len(positions)/2, 1), unique+1
	}
	return length, unique
}

// appendOperands appends the operands from right to left, which decides which of two with the same word is ranked.
func (q *Query) appendOperands(list []*Query) []*Query {
	switch {
	case q == nil:
		return list
	case q.op == operand:
		return append(list, q)
	}
	return q.left.appendOperands(q.right.appendOperands(list))
}

// rankedPositions decodes a lexeme's positions for ranking. If it has none, the result is maxPosition alone.
func rankedPositions(e encodedPositions) []Position {
	if e == "" {
		return []Position{maxPosition}
	}
	return e.decode()
}

// byFrequency ranks v by how often the operands occur in it. Occurrence n of a lexeme counts with its weight divided
// by n², except that the one of the greatest weight counts in full. The rank is the mean over the operands.
func (w Weights) byFrequency(poller *interrupt.Poller, v Vector, operands []*Query) (rank float32) {
	const sumOfInverseSquares = 1.64493406685
	for _, q := range operands {
		for positions := range q.lexemesIn(poller, v) {
			sum, best, bestSquare := float32(0), float32(-1), float32(1)
			for i, p := range rankedPositions(positions) {
				square := float32((i + 1) * (i + 1))
				if sum += w[p.weight()] / square; w[p.weight()] > best {
					best, bestSquare = w[p.weight()], square
				}
			}
			rank = float32(float64(rank) + float64(best+sum-best/bestSquare)/sumOfInverseSquares)
		}
	}
	return rank / float32(len(operands))
}

// byProximity ranks v by how close to each other different operands occur in it. It serves AND and phrase queries.
func (w Weights) byProximity(poller *interrupt.Poller, v Vector, operands []*Query) float32 {
	rank := float32(-1)
	found, stripped := make([][]Position, len(operands)), make([]bool, len(operands))
	for i, q := range operands {
		for positions := range q.lexemesIn(poller, v) {
			found[i], stripped[i] = rankedPositions(positions), positions == ""
			for k := range i {
				poller.Spend(1 + len(found[i])*len(found[k]))
				rank = w.addPairs(rank, found[i], found[k], stripped[i] || stripped[k])
			}
		}
	}
	if rank < 0 {
		return 1e-20
	}
	return rank
}

// addPairs returns rank raised by a score for each pair of positions from these and others, by their weights and
// distance. rank is negative before the first pair. stripped says that one of the lexemes has no stored positions.
func (w Weights) addPairs(rank float32, these, others []Position, stripped bool) float32 {
	for _, a := range these {
		for _, b := range others {
			distance := max(a.number()-b.number(), b.number()-a.number())
			if distance == 0 && !stripped {
				continue
			}
			closeness := float32(1e-30)
			if distance > 0 && distance < len(closenesses) {
				closeness = closenesses[distance]
			}
			pair := float32(math.Sqrt(float64(w[a.weight()] * w[b.weight()] * closeness)))
			if rank < 0 {
				rank = pair
			} else {
				rank = float32(1 - float64((1-float64(rank))*(1-float64(pair))))
			}
		}
	}
	return rank
}
