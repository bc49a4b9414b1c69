package regression

import (
	"cmp"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// minLayouts is the least number of layouts that can confirm all rows of one benchmark.
const minLayouts = enoughConfirm

// maxLayouts returns the bound of the layouts of a stage. By default each pair of DefaultPlan has its own.
func (p Plan) maxLayouts() int { return cmp.Or(p.Layouts, DefaultPlan().Confirm) }

// Layout returns the number of the code layout for a pair, or 0 if the pair runs the ordinary builds. The first pair of
// the screen does, so a benchmark that runs once needs no further link.
//
// If a stage has more pairs than Layouts, consecutive pairs share a layout, so only one binary of each side exists at a
// time. The first MinPairs pairs never share one, because a budget may end the screen after them.
func (p Plan) Layout(stage Stage, pair int) int {
	if p.Layouts == 1 || stage == Explaining {
		return 0
	}
	pairs, first := p.Screen, 0
	if stage == Confirming {
		pairs, first = p.Confirm, MaxPairs // the confirmation must not inherit the luck of the screen
	}
	if pairs <= p.maxLayouts() || pair < MinPairs {
		return first + pair
	}
	return first + MinPairs + (pair-MinPairs)*(p.maxLayouts()-MinPairs)/(pairs-MinPairs)
}

// LayoutSeeds returns the seeds from which the linker draws a layout of the base and of the head. They are positive,
// and independent: with one seed, similar programs would get related layouts.
func (p Plan) LayoutSeeds(layout int) [2]int64 {
	random := p.random(Screening, layout, 1<<22)
	return [2]int64{1 + random.Int64N(math.MaxInt64), 1 + random.Int64N(math.MaxInt64)}
}

// independent returns the plan with the number of independent samples of each stage in place of its pairs.
func (p Plan) independent() Plan {
	if p.Layouts != 1 {
		p.Screen, p.Confirm = min(p.Screen, p.maxLayouts()), min(p.Confirm, p.maxLayouts())
	}
	return p
}

// IsCount reports whether the units of a class count events. Counts hardly depend on the machine, and not on the code layout.
func (c Class) IsCount() bool { return c == Exact || c == Counter }

// NeedsLayouts reports whether the Screen pairs have a judged unit that depends on the code layout.
func (s *Series) NeedsLayouts() bool {
	return slices.ContainsFunc(s.units(), func(u unit) bool { return !u.class.IsCount() })
}

// byLayout returns the pairs of some stages, grouped by their layout.
func (s *Series) byLayout(stages ...Stage) (groups [][]Pair) {
	for _, stage := range stages {
		pairs, layouts := s.Screen, s.Layouts[stage]
		if stage == Confirming {
			pairs = s.Confirm
		}
		for i, p := range pairs {
			if i == 0 || i >= len(layouts) || layouts[i] == 0 || layouts[i] != layouts[i-1] {
				groups = append(groups, nil)
			}
			groups[len(groups)-1] = append(groups[len(groups)-1], p)
		}
	}
	return groups
}

// hasLayouts reports whether the code layout varies between the pairs of a stage.
func (s *Series) hasLayouts(stage Stage) bool {
	return slices.ContainsFunc(s.Layouts[stage], func(layout int) bool { return layout != 0 })
}

// logRatios returns the independent samples of a unit in some stages: the log ratio of each pair for a count, otherwise
// of each layout.
func (s *Series) logRatios(u unit, stages ...Stage) []float64 {
	groups := s.byLayout(stages...)
	if u.class.IsCount() {
		return u.pairRatios(slices.Concat(groups...))
	}
	return u.layoutRatios(groups)
}

// layoutRatios returns the median log ratio of each layout. Pairs that share a layout share its effect, so the
// signed-rank test may count them only once.
func (u unit) layoutRatios(groups [][]Pair) (d []float64) {
	for _, group := range groups {
		if ratios := u.pairRatios(group); len(ratios) > 0 {
			slices.Sort(ratios)
			d = append(d, statistics.Median(ratios))
		}
	}
	return d
}

// pairRatios returns the log ratios of the pairs in which both sides have the unit. A line only has a
// percentile if there were enough operations.
func (u unit) pairRatios(pairs []Pair) (d []float64) {
	for _, p := range pairs {
		b, inBase := p.Base[u.name]
		h, inHead := p.Head[u.name]
		if inBase && inHead {
			d = append(d, u.logRatio(b, h))
		}
	}
	return d
}

// countPairs sets Pairs and Layouts by the stage that the row's estimate is based on.
func (r *Row) countPairs(s *Series, stage Stage) {
	groups := s.byLayout(stage)
	r.Pairs, r.Layouts = len(r.unit.pairRatios(slices.Concat(groups...))), 0
	if !r.Class.IsCount() && s.hasLayouts(stage) {
		r.Layouts = len(r.unit.layoutRatios(groups))
	}
}
