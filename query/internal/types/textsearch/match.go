package textsearch

import (
	"iter"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// Matches implements the operator @@.
func (q *Query) Matches(poller *interrupt.Poller, v Vector) bool {
	if q == nil {
		return false
	}
	switch q.op {
	case Or:
		return q.left.Matches(poller, v) || q.right.Matches(poller, v)
	case And:
		return q.left.Matches(poller, v) && q.right.Matches(poller, v)
	case Not:
		return !q.right.Matches(poller, v)
	case Phrase:
		o := q.occurrencesIn(poller, v)
		return !o.unknown && o.mayMatch()
	}
	for positions := range q.lexemesIn(poller, v) {
		if q.weights == 0 || positions == "" || slices.ContainsFunc(positions.decode(), q.allowsWeight) {
			return true
		}
	}
	return false
}

// allowsWeight reports whether a position has one of the operand's weights (A to D), or the operand names none.
func (q *Query) allowsWeight(p Position) bool { return q.weights == 0 || q.weights>>p.weight()&1 == 1 }

// lexemesIn returns the positions of each lexeme that an operand matches.
func (q *Query) lexemesIn(poller *interrupt.Poller, v Vector) iter.Seq[encodedPositions] {
	poller.Spend(len(v))
	return func(yield func(encodedPositions) bool) {
		for w, positions := range v.all() {
			if w < q.word {
				continue
			}
			if w != q.word && !(q.prefix && strings.HasPrefix(w, q.word)) || !yield(positions) {
				return
			}
		}
	}
}

// occurrences are where a part of a phrase matches.
type occurrences struct {
	ends    []int // positions of the last word, ascending
	negated bool  // it matches at all other positions
	width   int   // distance from the first word to the last one
	unknown bool  // a lexeme has no positions
}

// mayMatch reports whether the part matches at some position, or lacks the positions to rule that out.
func (o *occurrences) mayMatch() bool { return o.unknown || o.negated || len(o.ends) > 0 }

// occurrencesIn returns where in a vector the query matches, as a part of a phrase.
func (q *Query) occurrencesIn(poller *interrupt.Poller, v Vector) occurrences {
	return q.occurrences(poller, func(q *Query) (o occurrences) {
		for positions := range q.lexemesIn(poller, v) {
			o.unknown = o.unknown || positions == ""
			for _, p := range positions.decode() {
				if q.allowsWeight(p) {
					o.ends = append(o.ends, p.number())
				}
			}
		}
		slices.Sort(o.ends)
		o.ends = slices.Compact(o.ends)
		return o
	})
}

// occurrences returns where the query matches as a part of a phrase, given where its operands do.
func (q *Query) occurrences(poller *interrupt.Poller, ofOperand func(*Query) occurrences) (o occurrences) {
	switch q.op {
	case operand:
		return ofOperand(q)
	case Not:
		o = q.right.occurrences(poller, ofOperand)
		o.negated = !o.negated
		return o
	}
	left, right := q.left.occurrences(poller, ofOperand), q.right.occurrences(poller, ofOperand)
	switch {
	case !left.mayMatch() && !right.mayMatch(), q.op != Or && !(left.mayMatch() && right.mayMatch()):
		return o
	case left.unknown || right.unknown:
		return occurrences{unknown: true}
	case !left.mayMatch():
		left.width = 0
	case !right.mayMatch():
		right.width = 0
	}
	poller.Spend(len(left.ends) + len(right.ends))
	return q.combine(&left, &right)
}

// combine aligns the occurrences of two operands, and applies the operator at each position.
func (q *Query) combine(left, right *occurrences) (o occurrences) {
	o.width = max(left.width, right.width)
	leftShift, rightShift := o.width-left.width, o.width-right.width
	if q.op == Phrase {
		o.width, leftShift, rightShift = left.width+q.distance+right.width, q.distance+right.width, 0
	}
	holds := func(inLeft, inRight bool) bool {
		if q.op == Or {
			return inLeft != left.negated || inRight != right.negated
		}
		return inLeft != left.negated && inRight != right.negated
	}
	o.negated = holds(false, false)
	for l, r := left.ends, right.ends; len(l)+len(r) > 0; {
		inLeft := len(r) == 0 || len(l) > 0 && l[0]+leftShift <= r[0]+rightShift
		inRight := len(l) == 0 || len(r) > 0 && r[0]+rightShift <= l[0]+leftShift
		end := 0
		if inLeft {
			end, l = l[0]+leftShift, l[1:]
		}
		if inRight {
			end, r = r[0]+rightShift, r[1:]
		}
		if holds(inLeft, inRight) != o.negated {
			o.ends = append(o.ends, end)
		}
	}
	return o
}
