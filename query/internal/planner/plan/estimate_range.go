package plan

import "github.com/phantomdb/phantomdb/query/value"

const (
	// minRange is the least selectivity of a range, as its histogram is coarse.
	minRange = 0.0001
	// defaultNarrowRange is the selectivity of a range whose bounds are both unknown. As in PostgreSQL, that is enough for an index.
	defaultNarrowRange = 0.002
)

// An unknownRange is a column between two values that are no constants, such as those of an outer row.
type unknownRange struct{ column, low, high *Expr }

// rangeBetween returns the range of which two conditions are the bounds, nil if there is none.
func rangeBetween(a, b *Expr) *unknownRange {
	isBound := func(c *Expr) bool { return c.Op == Compare && c.Test != Equal && c.Test != NotEqual }
	if !isBound(a) || !isBound(b) {
		return nil
	}
	isUpper := func(c *Expr, column int) bool { return (c.Test == Less || c.Test == LessEqual) == (column == 0) }
	for i, x := range a.Args {
		for j, y := range b.Args {
			r := unknownRange{WithoutWidening(x), a.Args[1-i], b.Args[1-j]}
			if r.column.Op != Column || !r.column.Same(WithoutWidening(y)) || isUpper(a, i) == isUpper(b, j) || r.low.Op == Constant || r.high.Op == Constant {
				continue
			}
			if isUpper(a, i) {
				r.low, r.high = r.high, r.low
			}
			return new(r)
		}
	}
	return nil
}

// rangeSelectivity estimates a range. If both bounds follow from one column, as in d and d + interval '1 hour', their distance is
// about the same for all its values. It then computes them for the median of the column that they bound.
func (e *Estimator) rangeSelectivity(r *unknownRange) float64 {
	stats := e.columnStats(r.column.ID)
	if stats.distribution == nil || len(stats.distribution.Bounds) == 0 {
		return defaultNarrowRange
	}
	median, from := stats.distribution.Bounds[(len(stats.distribution.Bounds)-1)/2], ID(0)
	sample := func(bound *Expr) (value.Value, bool) {
		bound = foldDeep(bound.Rewrite(func(x *Expr) *Expr {
			if x.Op != Column || from != 0 && from != x.ID {
				return x
			}
			v, err := value.Cast(median, x.Type)
			if from = x.ID; err != nil {
				return x
			}
			return constantFor(x, v)
		}))
		return bound.Value, bound.Op == Constant && SameKeyKind(bound.Value.Kind(), median.Kind())
	}
	low, knowsLow := sample(r.low)
	high, knowsHigh := sample(r.high)
	if !knowsLow || !knowsHigh {
		return defaultNarrowRange
	}
	return max(stats.distribution.Below(high, true, false)-stats.distribution.Below(low, false, false), 1/stats.distinct)
}
