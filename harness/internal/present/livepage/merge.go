package livepage

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

// mergePoints merges adjacent points into one: the mean of rates, the maximum of latencies, because charts are read for
// peaks, and the last value of server metrics.
func mergePoints(list []Point) Point {
	if len(list) == 1 {
		return list[0]
	}
	all := Point{At: list[len(list)-1].At}
	of := func(get func(Point) artifact.Floats, merge func(a, b float64) float64) artifact.Floats {
		var columns []artifact.Floats
		for _, x := range list {
			columns = append(columns, get(x))
		}
		return fold(columns, merge)
	}
	all.Done, all.Failed = meanOf(list, func(x Point) artifact.Floats { return x.Done }), meanOf(list, func(x Point) artifact.Floats { return x.Failed })
	all.P50, all.P99 = of(func(x Point) artifact.Floats { return x.P50 }, math.Max), of(func(x Point) artifact.Floats { return x.P99 }, math.Max)
	all.Statistics = of(func(x Point) artifact.Floats { return x.Statistics }, math.Max)
	all.More = of(func(x Point) artifact.Floats { return x.More }, func(_, b float64) float64 { return b })
	for _, x := range list {
		all.Waiting = max(all.Waiting, x.Waiting)
		all.Earlier = all.Earlier.union(x.Earlier)
	}
	return all
}

// meanOf returns the mean of each of the rates that get returns, over the points in which it is known. It is NaN if there is none.
func meanOf(list []Point, get func(Point) artifact.Floats) artifact.Floats {
	means := slices.Clone(get(list[0]))
	for i := range means {
		var sum, known float64
		for _, x := range list {
			if rates := get(x); i < len(rates) && !math.IsNaN(rates[i]) {
				sum, known = sum+rates[i], known+1
			}
		}
		means[i] = sum / known
	}
	return means
}

// fold merges columns of numbers element by element, and skips NaN, which means unknown.
func fold(columns []artifact.Floats, merge func(a, b float64) float64) artifact.Floats {
	all := append(artifact.Floats(nil), columns[0]...)
	for _, column := range columns[1:] {
		for i := range min(len(all), len(column)) {
			switch {
			case math.IsNaN(all[i]):
				all[i] = column[i]
			case !math.IsNaN(column[i]):
				all[i] = merge(all[i], column[i])
			}
		}
	}
	return all
}

// union returns the union of two ranges, either of which may be nil.
func (r *Range) union(o *Range) *Range {
	if r == nil || o == nil {
		if r == nil {
			return o
		}
		return r
	}
	both := func(a, b artifact.Floats) artifact.Floats {
		return artifact.Floats{fold([]artifact.Floats{a[:1], b[:1]}, math.Min)[0], fold([]artifact.Floats{a[1:], b[1:]}, math.Max)[0]}
	}
	return &Range{both(r.Done, o.Done), both(r.P50, o.P50), both(r.P99, o.P99)}
}
