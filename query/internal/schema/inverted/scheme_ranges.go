package inverted

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"

	"github.com/phantomdb/phantomdb/query/value"
)

// ranges has one term for a range: a class of lengths, and its start. The ranges of one class that reach a position begin at most that
// length before it, so a search reads one short span for each class. A multirange counts as the range around it.
var ranges = scheme{
	terms: func(_ Column, v value.Value, add func(string)) {
		if start, end, ok := extentOf(v); ok {
			add(termOfRange(lengthClass(end-start), start))
		} else {
			add(emptyRange)
		}
	},
	operators: map[string][2]string{"&&": {"&&", "&&"}, "-|-": {"&&", "&&"}, "@>": {"@>", "<@"}, "<@": {"<@", "@>"}, "=": {"=", "="}},
	query: func(c Column, operator string, operand, _ value.Value) *Query {
		start, end, ok := extentOf(operand)
		switch {
		case !ok && operator == "@>":
			return nil
		case !ok:
			return c.having(emptyRange)
		case operator == "=":
			return c.having(termOfRange(lengthClass(end-start), start))
		case operator == "@>":
			end = start
		}
		var list []*Query
		for class := range lengthClass(math.MaxUint64) + 1 {
			first := start - min(start, uint64(1)<<(class*bitsPerClass)-1)
			if operator == "<@" {
				first = start
			}
			list = append(list, c.between("", termOfRange(class, first), termOfRange(class, end)))
		}
		if operator == "<@" {
			list = append(list, c.having(emptyRange))
		}
		return Or(list...)
	},
}

// The lengths in a class differ up to 16 times. Fewer bits would read fewer needless entries, with more seeks.
const bitsPerClass, emptyRange = 4, "empty"

func lengthClass(length uint64) int { return (bits.Len64(length) + bitsPerClass - 1) / bitsPerClass }

func termOfRange(class int, start uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte{byte(class)}, start))
}

// extentOf returns the positions of the bounds of a range, or twice that of an element. ok is false for an empty range.
func extentOf(v value.Value) (start, end uint64, ok bool) {
	edges := []value.Edge{{Value: v}}
	if v.Kind().Subtype() != value.Null {
		edges = v.Edges()
	}
	if len(edges) == 0 {
		return 0, 0, false
	}
	return positionOf(edges[0]), positionOf(edges[len(edges)-1]), true
}

// positionOf maps edges to numbers. It keeps their order, but close ones can become equal.
func positionOf(e value.Edge) uint64 {
	switch {
	case e.Infinity < 0:
		return 0
	case e.Infinity > 0:
		return math.MaxUint64
	case e.Value.Kind() != value.Numeric:
		return uint64(e.Value.Int()) ^ 1<<63
	}
	f, _ := strconv.ParseFloat(e.Value.String(), 64) // an infinity if it is too large
	if f < 0 {
		return ^math.Float64bits(f)
	}
	return math.Float64bits(f) | 1<<63
}
