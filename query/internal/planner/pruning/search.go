package pruning

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/partition"
	"github.com/phantomdb/phantomdb/query/value"
)

// A search collects the partitions of one table that overlap some key ranges. It ignores a bound whose value it cannot compute.
type search struct {
	partitions *partition.Map
	eval       Evaluator
	found      []int
	keys       int // the whole keys that it has looked up
}

// maxKeys bounds the combinations of the values of several columns.
const maxKeys = 10_000

func (s *search) addRange(r *plan.KeyRange) {
	for _, guard := range r.Guards {
		if v, ok := s.eval(guard.Value); ok && (v.IsNull() || !v.Bool()) {
			return
		}
	}
	s.addPrefix(r, nil)
}

// addPrefix adds the part of a range in which the first columns have some values.
func (s *search) addPrefix(r *plan.KeyRange, prefix []value.Value) {
	if len(prefix) == len(r.Columns) {
		s.keys++
		if i := s.partitions.Find(prefix); i != partition.None {
			s.found = append(s.found, i)
		}
		return
	}
	column := &r.Columns[len(prefix)]
	if points, ok := s.valuesOf(column.Points); ok && s.keys < shortcut.Pruning.Limit(maxKeys) {
		for _, v := range points {
			s.addPrefix(r, append(slices.Clip(prefix), v))
		}
		return
	}
	s.found = s.partitions.AppendOverlapping(s.found, s.spanOf(prefix, column.Limits))
}

// valuesOf returns the values that a column can have. ok is false if they are not listed.
func (s *search) valuesOf(points []*plan.KeyBound) (list []value.Value, ok bool) {
	for _, b := range points {
		switch v, ok := s.eval(b.Value); {
		case !ok:
			return nil, false
		case v.IsNull() && !b.Nulls:
		case b.InArray:
			list = append(list, v.Elements()...)
		default:
			list = append(list, v)
		}
	}
	return list, points != nil
}

// spanOf returns the keys with a prefix whose next column is within some limits.
func (s *search) spanOf(prefix []value.Value, limits []*plan.KeyBound) partition.Span {
	span := partition.SpanOf(prefix)
	for _, b := range limits {
		v, ok := s.eval(b.Value)
		if !ok || b.Test == plan.Equal || (v.IsNull() && !b.Nulls) {
			continue
		}
		edge := partition.Edge{Prefix: append(slices.Clip(prefix), v), After: b.Test == plan.Greater || b.Test == plan.LessEqual}
		if b.Test == plan.Greater || b.Test == plan.GreaterEqual {
			if edge.Compare(span.Start) > 0 {
				span.Start = edge
			}
			edge = partition.Edge{Prefix: append(slices.Clip(prefix), value.Value{})} // it excludes null too
		}
		if edge.Compare(span.End) < 0 {
			span.End = edge
		}
	}
	return span
}
