package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A zoneCondition is a condition on one column that can be tested against a zone map: the least and
// the greatest value of that column in a group of rows.
type zoneCondition struct {
	column       int
	test         plan.Test
	operands     []expr     // values, one of which the column must match; empty: see null
	null         bool       // IS NULL or IS NOT NULL, without a comparison
	minMaxFilter int        // number of a minMaxFilter + 1 instead; 0: none
	sortKeys     []sortedBy // the leading keys of the top-N sort that sets minMaxFilter; may be nil
}

// isWithin reports whether the condition needs only the zone maps of some columns.
func (s *zoneCondition) isWithin(columns []int) bool {
	return slices.Contains(columns, s.column) && !slices.ContainsFunc(s.sortKeys, func(k sortedBy) bool { return !slices.Contains(columns, k.column) })
}

// zoneConditions returns those of a scan's conditions that zone maps can test: IS [NOT] NULL, IN lists, and comparisons of
// columns that are not integral. scan adds the comparisons of integral columns.
func (c *compiler) zoneConditions(s *plan.Scan, conds []*plan.Expr) (list []zoneCondition, err error) {
	add := func(column int, bounds []*plan.KeyBound) {
		first := bounds[0]
		switch {
		case len(bounds) == 1 && first.Nulls && plan.IsNullConstant(first.Value):
			list = append(list, zoneCondition{column: column, null: first.Test == plan.Equal})
		case slices.ContainsFunc(bounds, func(b *plan.KeyBound) bool { return b.Nulls || b.InArray }):
		case len(bounds) > 1 || !integral(s.Table.Columns[column].Type.Kind):
			z := zoneCondition{column: column, test: first.Test, operands: make([]expr, len(bounds))}
			for i := 0; i < len(bounds) && err == nil; i++ {
				z.operands[i], err = c.expr(bounds[i].Value, &layout{})
			}
			list = append(list, z)
		}
	}
	for _, x := range conds {
		column, by := plan.RestrictionOf(s, x, c.isFixed)
		if by.Points != nil {
			add(column, by.Points)
		}
		for i := range by.Limits {
			add(column, by.Limits[i:i+1])
		}
	}
	return list, err
}

// A zoneFilter skips groups of rows by their zone maps.
type zoneFilter struct {
	skips  []zoneCondition
	values [][]value.Value // by condition: its values; nil: an error
	known  bool            // values is valid for this run
}

// excludes reports whether no row of a group can match, by the zone maps of its columns.
func (k *zoneFilter) excludes(r *run, zones []batch.Zone) bool {
	if !k.known {
		k.known = true
		if k.values == nil {
			k.values = make([][]value.Value, len(k.skips))
		}
		for i := range k.skips {
			k.values[i] = k.skips[i].values(r, k.values[i][:0])
		}
	}
	for i := range k.skips {
		s := &k.skips[i]
		z, may := &zones[s.column], false
		switch {
		case s.sortKeys != nil:
			may = !r.minMaxFilters[s.minMaxFilter-1].excludes(s.sortKeys, zones)
		case s.minMaxFilter > 0:
			may = r.minMaxFilters[s.minMaxFilter-1].mayMatch(z)
		default:
			may = s.mayMatch(z, k.values[i])
		}
		if !may {
			return true
		}
	}
	return false
}

// values evaluates the values of a condition, without nulls, into list. It returns nil after an error:
// the scan meets the error again when it evaluates the condition.
func (s *zoneCondition) values(r *run, list []value.Value) []value.Value {
	if list == nil {
		list = make([]value.Value, 0, len(s.operands))
	}
	for _, e := range s.operands {
		v, err := e.eval(r, &oneRow, batch.All(1))
		if err != nil {
			return nil
		}
		if !v.Null(0) {
			list = append(list, v.Value(0))
		}
	}
	return list
}

// mayMatch reports whether a group with this zone can have a matching row. with is the result of values.
func (s *zoneCondition) mayMatch(z *batch.Zone, with []value.Value) bool {
	if len(s.operands) == 0 && s.null {
		return z.Nulls > 0
	}
	if z.Low.IsNull() || with == nil {
		return with == nil
	}
	return len(s.operands) == 0 || slices.ContainsFunc(with, func(v value.Value) bool {
		low, high := value.Compare(z.Low, v), value.Compare(z.High, v)
		switch s.test {
		case plan.Equal:
			return low <= 0 && high >= 0
		case plan.Less:
			return low < 0
		case plan.LessEqual:
			return low <= 0
		case plan.Greater:
			return high > 0
		case plan.GreaterEqual:
			return high >= 0
		}
		return true
	})
}
