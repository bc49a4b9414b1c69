package experiment

import (
	"cmp"
	"slices"
)

// The number of leading benchmarks, if there are as many.
const minLeaders, maxLeaders = 6, 24

// An aspect is a site under one kind of load. Code that is fast alone can be slow under contention.
type aspect struct {
	site       int
	isParallel bool
}

// chooseLeaders gives the role Leading to the candidates in which the change would show most. For each aspect, one of them executes it at
// least half as often per second as any benchmark does. Others fill the least number, or the greatest if counters cannot follow the change.
func chooseLeaders(all []*candidate) {
	open := slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return !c.isComparable() || c.IsForeign })
	rates, highest := map[*candidate]map[aspect]float64{}, map[aspect]float64{}
	for _, c := range open {
		c.Role, rates[c] = Screened, map[aspect]float64{}
		if c.isIncidental {
			c.Role = Incidental
		}
		if c.calls == nil {
			continue
		}
		for site, count := range c.calls.Timed {
			a := aspect{site, c.calls.IsParallel && c.Processors != 1}
			rates[c][a] = count / c.calls.Time.Seconds()
			highest[a] = max(highest[a], rates[c][a])
		}
	}
	// A benchmark that executes only callers of the change never leads.
	open = slices.DeleteFunc(open, func(c *candidate) bool { return c.isIncidental && len(c.Sites) == 0 })
	weight := map[*candidate]float64{}
	for _, c := range open {
		for a, rate := range rates[c] {
			weight[c] += rate / highest[a]
		}
	}
	slices.SortStableFunc(open, func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(weight[b], weight[a]), b.Processors-a.Processors)
	})
	isCovered, ofFunction := map[aspect]bool{}, map[Case]int{}
	covers := func(c *candidate) (list []aspect) {
		for a, rate := range rates[c] {
			if !isCovered[a] && rate >= highest[a]/2 {
				list = append(list, a)
			}
		}
		return list
	}
	rank := func(c *candidate) int {
		if c.isOpaque {
			return 0
		}
		return int(c.Role)
	}
	for leaders := 0; leaders < maxLeaders && len(open) > 0; leaders++ {
		// The sub-benchmarks of one function tend to be alike. MinFunc returns the first of equal ones.
		best := slices.MinFunc(open, func(a, b *candidate) int {
			return cmp.Or(len(covers(b))-len(covers(a)), rank(a)-rank(b), ofFunction[Case{a.Pkg, a.function()}]-ofFunction[Case{b.Pkg, b.function()}])
		})
		if leaders >= minLeaders && len(covers(best)) == 0 && !best.isOpaque {
			return
		}
		for _, a := range covers(best) {
			isCovered[a] = true
		}
		best.Role = Leading
		ofFunction[Case{best.Pkg, best.function()}]++
		open = slices.DeleteFunc(open, func(c *candidate) bool { return c == best })
	}
}
