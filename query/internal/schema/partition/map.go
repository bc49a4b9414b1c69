package partition

import (
	"slices"
	"sort"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Map finds the partitions of one table, by their positions in the list from which it was made. It is immutable.
type Map struct {
	strategy Strategy
	bounds   []*Bound
	spans    []ownedSpan // sorted, for a range or a list
	moduli   []uint64
	hashes   map[[2]uint64]int // by modulus and remainder
	// Default is the default partition, None if there is none.
	Default int
}

// None stands for no partition.
const None = -1

type ownedSpan struct {
	Span
	partition int
}

// NewMap returns the map of some bounds that do not overlap.
func NewMap(strategy Strategy, bounds []*Bound) (*Map, error) {
	m := &Map{strategy: strategy, bounds: bounds, Default: None, hashes: map[[2]uint64]int{}}
	for i, b := range bounds {
		spans, err := b.Spans()
		switch {
		case err != nil:
			return nil, err
		case b.IsDefault():
			m.Default = i
		case strategy == Hash:
			m.hashes[[2]uint64{b.Modulus, b.Remainder}] = i
			m.moduli = append(m.moduli, b.Modulus)
		}
		for _, s := range spans {
			m.spans = append(m.spans, ownedSpan{s, i})
		}
	}
	slices.SortFunc(m.spans, func(a, b ownedSpan) int { return a.Start.Compare(b.Start) })
	slices.Sort(m.moduli)
	m.moduli = slices.Compact(m.moduli)
	return m, nil
}

// firstEndingAfter returns a position in m.spans.
func (m *Map) firstEndingAfter(e Edge) int {
	return sort.Search(len(m.spans), func(i int) bool { return m.spans[i].End.Compare(e) > 0 })
}

// Find returns the partition of a key, None if there is none.
func (m *Map) Find(key []value.Value) int {
	switch {
	case m.strategy == Hash:
		hash := HashOf(key)
		for _, modulus := range m.moduli {
			if i, ok := m.hashes[[2]uint64{modulus, hash % modulus}]; ok {
				return i
			}
		}
	case m.strategy == List || !slices.ContainsFunc(key, value.Value.IsNull): // no range has a null
		at := Edge{Prefix: key}
		if i := m.firstEndingAfter(at); i < len(m.spans) && m.spans[i].Start.Compare(at) <= 0 {
			return m.spans[i].partition
		}
	}
	return m.Default
}

// AppendOverlapping appends the partitions that can have keys of a span, in the order of their bounds. It may repeat some.
func (m *Map) AppendOverlapping(list []int, s Span) []int {
	if s.IsEmpty() || len(m.bounds) == 0 {
		return list
	}
	if m.strategy == Hash {
		for i := range m.bounds {
			list = append(list, i)
		}
		return list
	}
	covered, hasGap := s.Start, m.strategy == Range && s.mayHaveNull(len(m.bounds[0].Types))
	for _, own := range m.spans[m.firstEndingAfter(s.Start):] {
		if own.Start.Compare(s.End) >= 0 {
			break
		}
		hasGap = hasGap || own.Start.Compare(covered) > 0
		covered = own.End
		list = append(list, own.partition)
	}
	if m.Default != None && (hasGap || covered.Compare(s.End) < 0) {
		list = append(list, m.Default)
	}
	return list
}

// mayHaveNull reports whether a key of some parts in the span can have a null. The two edges differ only in their last values.
func (s Span) mayHaveNull(parts int) bool {
	end := s.End.Prefix
	return len(end) < parts || slices.ContainsFunc(end[:parts-1], value.Value.IsNull) || (end[parts-1].IsNull() && s.End.After)
}

// Conflict returns the first partition with which a new bound would share keys, None if there is none. It fails if the bound is invalid.
func (m *Map) Conflict(b *Bound) (int, error) {
	if b.IsDefault() {
		return m.Default, nil
	}
	if m.strategy == Hash {
		if slices.ContainsFunc(m.moduli, func(n uint64) bool { return max(n, b.Modulus)%min(n, b.Modulus) != 0 }) {
			return None, sqlstate.New(sqlstate.InvalidObjectDefinition, "every hash partition modulus must be a factor of the next larger modulus")
		}
		return slices.IndexFunc(m.bounds, func(o *Bound) bool {
			common := min(o.Modulus, b.Modulus)
			return o.Remainder%common == b.Remainder%common
		}), nil
	}
	spans, err := b.Spans()
	for _, s := range spans {
		if s.IsEmpty() {
			return None, sqlstate.New(sqlstate.InvalidObjectDefinition, "empty range bound specified for partition").With("The lower bound must be less than the upper bound.", "")
		}
		if i := m.firstEndingAfter(s.Start); i < len(m.spans) && m.spans[i].Start.Compare(s.End) < 0 {
			return m.spans[i].partition, err
		}
	}
	return None, err
}
