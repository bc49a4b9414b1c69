package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A minMaxFilter is a range that an operator derives for a column while it runs: the least and the
// greatest key of a join's build side, or the boundary of a top-N sort. Scans below skip rows
// outside it.
type minMaxFilter struct {
	known     bool
	low, high int64
	nulls     bool // null matches as well
	// boundary is the boundary of a top-N sort, whose first key is the column. The column need not be
	// integral then. It is nil for the filter of a join.
	boundary *columnStore
	limit    int64 // N of the top-N sort
}

// A filteredColumn is a column that has a minMaxFilter.
type filteredColumn struct {
	id     plan.ID
	filter int
	desc   bool       // first key of a top-N sort, descending
	keys   []plan.Key // of a top-N sort, nil for a join
}

// passesFilters reports whether min-max filters can be pushed through an operator to its first
// input.
func passesFilters(r plan.Rel) bool {
	switch r := r.(type) {
	case *plan.Scan, *plan.BloomProbe:
		return true
	case *plan.Filter, *plan.Project:
		return !plan.Volatile(r)
	case *plan.Join:
		return r.Kind != plan.Full && !r.Lateral
	}
	return false
}

// addMinMaxFilter adds a filter on an expression for the operators that are compiled next, if it is a
// column that can have one. It returns the filter's number, or -1.
func (c *compiler) addMinMaxFilter(x *plan.Expr) int {
	of := integralColumn(x)
	if of == nil {
		return -1
	}
	c.filters++
	c.filteredColumns = append(slices.Clip(c.filteredColumns), filteredColumn{id: of.ID, filter: c.filters - 1})
	return c.filters - 1
}

// mayMatch reports whether a zone may have rows that match.
func (l *minMaxFilter) mayMatch(z *batch.Zone) bool {
	return !l.known || l.nulls && z.Nulls > 0 || !z.Low.IsNull() && z.Low.Int() <= l.high && z.High.Int() >= l.low
}

// matching returns the rows whose integers match. It writes them to out, which must be as long as rows.
func (l *minMaxFilter) matching(v *batch.Vector, rows, out []int32) []int32 {
	some := l.low <= l.high
	switch {
	case len(v.Nulls) == 0 && some:
		return rowsInRange(v.Ints, l.low, l.high, rows, out)
	case len(v.Nulls) == 0:
		return nil
	}
	width, n := uint64(l.high)-uint64(l.low), 0
	for _, i := range rows {
		out[n] = i
		use := some && uint64(v.Ints[i])-uint64(l.low) <= width
		if v.Nulls[i] {
			use = l.nulls
		}
		if use {
			n++
		}
	}
	return out[:n]
}

// minMaxOf returns the filter for the range from the least to the greatest of keys.
func minMaxOf(keys *batch.Vector) minMaxFilter {
	low, high, _ := keys.Range()
	return minMaxFilter{known: true, low: low, high: high}
}
