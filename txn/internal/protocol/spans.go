package protocol

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// Point returns the span of one key.
func Point(key string) meta.Span { return meta.Span{Start: key, End: key + "\x00"} }

// IsPoint reports whether a span has one key.
func IsPoint(sp meta.Span) bool {
	n := len(sp.Start)
	return len(sp.End) == n+1 && sp.End[n] == 0 && sp.End[:n] == sp.Start
}

// AppendPoints appends the span of each key. Their ends share one allocation.
func AppendPoints(list []meta.Span, keys []string) []meta.Span {
	size := len(keys)
	for _, key := range keys {
		size += len(key)
	}
	var ends strings.Builder
	ends.Grow(size)
	for _, key := range keys {
		from := ends.Len()
		ends.WriteString(key)
		ends.WriteByte(0)
		list = append(list, meta.Span{Start: key, End: ends.String()[from:]})
	}
	return list
}

// Union returns the smallest span that contains a and b.
func Union(a, b meta.Span) meta.Span {
	a.Start = min(a.Start, b.Start)
	if b.End == "" || a.End != "" && b.End > a.End {
		a.End = b.End
	}
	return a
}

// CoverKeys returns the smallest span with all keys.
func CoverKeys(keys []string) meta.Span {
	return meta.Span{Start: slices.Min(keys), End: slices.Max(keys) + "\x00"}
}

// MergeSpans covers a non-empty list of spans with at most limit spans. It merges those with the longest common
// prefixes first, so that few spans cross shards and tables. It modifies list.
func MergeSpans(list []meta.Span, limit int) []meta.Span {
	slices.SortFunc(list, func(a, b meta.Span) int { return strings.Compare(a.Start, b.Start) })
	disjoint := list[:1]
	for _, next := range list[1:] {
		if last := &disjoint[len(disjoint)-1]; last.End != "" && last.End < next.Start {
			disjoint = append(disjoint, next)
		} else if last.End != "" && (next.End == "" || next.End > last.End) {
			last.End = next.End
		}
	}
	if len(disjoint) <= limit {
		return disjoint
	}
	common := make([]int, len(disjoint)-1) // length of the common prefix with the next span, in bytes
	for i := range common {
		common[i] = commonPrefixLen(disjoint[i].Start, disjoint[i+1].Start)
	}
	// The remaining spans begin where the common prefix is shortest, and at the first of equal ones.
	longest, ties := lowestValues(common, limit-1)
	out := append(make([]meta.Span, 0, limit), disjoint[0])
	for i, n := range common {
		if n == longest {
			ties--
		}
		if n < longest || n == longest && ties >= 0 {
			out = append(out, disjoint[i+1])
		} else {
			out[len(out)-1].End = disjoint[i+1].End
		}
	}
	return out
}

// lowestValues describes the n lowest of more than n small numbers: they are those below bound, and ties of those that equal it.
func lowestValues(numbers []int, n int) (bound, ties int) {
	counts := make([]int, slices.Max(numbers)+1)
	for _, x := range numbers {
		counts[x]++
	}
	for ; counts[bound] <= n; bound++ {
		n -= counts[bound]
	}
	return bound, n
}

// commonPrefixLen returns the length of the common prefix of two keys.
func commonPrefixLen(a, b string) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}
