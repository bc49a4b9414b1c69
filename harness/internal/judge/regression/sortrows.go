package regression

import (
	"cmp"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// WorstFirst returns a sorted copy of rows for a reader: regressions first, then possible ones and those that could
// not be judged, accepted ones and warnings, improvements, inconclusive ones and equivalent ones. Within each group the benchmark
// with the largest effect comes first, with all of its rows.
func WorstFirst(rows []*Row) []*Row {
	type group struct {
		place          int
		pkg, benchmark string
	}
	of := func(r *Row) group { return group{r.sortGroup(), r.Package, r.Benchmark} }
	worst := map[group]float64{}
	for _, r := range rows {
		if most, ok := worst[of(r)]; !ok || r.severity() > most {
			worst[of(r)] = r.severity()
		}
	}
	list := slices.Clone(rows)
	slices.SortStableFunc(list, func(a, b *Row) int {
		return cmp.Or(a.sortGroup()-b.sortGroup(), cmp.Compare(worst[of(b)], worst[of(a)]), cmp.Compare(a.Package, b.Package), cmp.Compare(a.Benchmark, b.Benchmark))
	})
	return list
}

// sortGroup returns the rank of a row's group in WorstFirst. Lower ranks come first.
func (r *Row) sortGroup() int {
	switch {
	case r.Accepted != "", r.Warning && !r.LeftOut:
		return 2
	case r.Verdict == verdict.Regress:
		return 0
	case r.Unconfirmed || r.Undecided || r.Verdict == verdict.Invalid || r.Verdict == verdict.Gone:
		return 1
	case r.Verdict == verdict.Improve:
		return 3
	case r.Verdict == verdict.Equivalent:
		return 6
	case r.Pairs == 0 || r.LeftOut:
		return 5 // new, or left out for lack of time
	}
	return 4
}

// severity returns how much worse the head is, or for an improvement how much better.
func (r *Row) severity() float64 {
	worse := math.Log1p(float64(r.Effect)) * unit{class: r.Class}.worseSign()
	if r.Verdict == verdict.Improve {
		return -worse
	}
	return worse
}
