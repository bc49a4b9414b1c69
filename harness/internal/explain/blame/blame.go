package blame

import (
	"cmp"
	"maps"
	"slices"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/drive/instructions"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
)

const (
	// maxCulprits bounds the changed functions that are named, and the others.
	maxCulprits = 3
	// A function is named for minShareOfRise of the additional instructions, unless that is below minShareOfAll, which is noise.
	minShareOfRise, minShareOfAll = 0.1, 0.003
)

// lineCosts returns the cost of the lines that owns selects, each with that of the other code that it calls.
type lineCosts func(owns func(instructions.Line) bool) map[instructions.Line]float64

// ByInstructions returns the changed functions that execute more instructions, with the unchanged code that they call, and then other such
// functions. If there are none, the instructions are slower ones, and it returns the changed functions that run, or else those that
// use a changed variable or constant.
func ByInstructions(versions [2]*Version, profiles [2]*instructions.Profile) []regression.Culprit {
	diff, costs := differenceOf(versions), [2]lineCosts{profiles[0].Charge, profiles[1].Charge}
	least := max(minShareOfRise*(profiles[1].Total-profiles[0].Total), minShareOfAll*profiles[0].Total, 0.5)
	changed := diff.compare(versions, costs, diff.has)
	others := diff.compare(versions, costs, func(d *declaration) bool { return d != nil })
	list := firstOf(changed, func(c regression.Culprit) bool { return c.Head-c.Base >= least })
	others = firstOf(others, func(c regression.Culprit) bool { return c.Head-c.Base >= least && !c.Changed })
	// A changed function can also cause work elsewhere, or call a new function that does it.
	if len(list) == 0 || list[0].Base == 0 {
		others = append(others, firstOf(changed, func(c regression.Culprit) bool { return c.Head >= 0.5 && c.Head-c.Base < least })...)
	}
	if len(list)+len(others) == 0 {
		return firstOf(diff.compare(versions, costs, diff.isUsedBy), runs)
	}
	return append(list, others...)
}

// ByProfiles returns the changed functions that CPU profiles of the head have, first those whose share has risen most.
func ByProfiles(versions [2]*Version, profiles [2]flamegraph.Profile) []regression.Culprit {
	diff, costs := differenceOf(versions), [2]lineCosts{sharesOf(profiles[0]), sharesOf(profiles[1])}
	list := firstOf(diff.compare(versions, costs, diff.has), runs)
	if len(list) == 0 {
		list = firstOf(diff.compare(versions, costs, diff.isUsedBy), runs)
	}
	for i := range list {
		list[i].Base, list[i].Head = 0, 0 // the samples are too few for a figure
	}
	return list
}

func runs(c regression.Culprit) bool { return c.Head > 0 }

func firstOf(all []regression.Culprit, keep func(regression.Culprit) bool) (list []regression.Culprit) {
	for _, c := range all {
		if keep(c) && len(list) < maxCulprits {
			list = append(list, c)
		}
	}
	return list
}

// sharesOf charges each sample to its innermost selected line. Shares do not depend on the speed of the machine.
func sharesOf(p flamegraph.Profile) lineCosts {
	return func(owns func(instructions.Line) bool) map[instructions.Line]float64 {
		shares, total := map[instructions.Line]float64{}, 0.0
		for _, run := range p.Runs {
			for _, s := range run.Sample {
				total += float64(s.Value[0])
				stack := stackOf(s)
				if i := slices.IndexFunc(stack, owns); i >= 0 {
					shares[stack[i]] += float64(s.Value[0])
				}
			}
		}
		for line := range shares {
			shares[line] /= max(total, 1)
		}
		return shares
	}
}

func stackOf(s *profile.Sample) (stack []instructions.Line) {
	for _, location := range s.Location {
		for _, l := range location.Line {
			if l.Function != nil {
				stack = append(stack, instructions.Line{File: l.Function.Filename, Number: int(l.Line)})
			}
		}
	}
	return stack
}

// A functionCost has the costs of a function on both sides.
type functionCost struct {
	head   *declaration // nil if the head does not run it
	total  [2]float64
	rise   map[string]float64 // by the text of a line
	ofHead map[int]float64    // by the number of a line
}

// compare charges all costs to the selected functions, and returns those that the head runs, the largest rise first.
func (diff difference) compare(versions [2]*Version, costs [2]lineCosts, selects func(*declaration) bool) (list []regression.Culprit) {
	functions := map[string]*functionCost{}
	for side, v := range versions {
		for line, cost := range costs[side](func(l instructions.Line) bool { return selects(v.at(l)) }) {
			d := v.at(line)
			f := functions[d.name]
			if f == nil {
				f = &functionCost{rise: map[string]float64{}, ofHead: map[int]float64{}}
				functions[d.name] = f
			}
			f.total[side] += cost
			f.rise[d.text(line.Number)] += float64(2*side-1) * cost
			if side == 1 && (f.head == nil || f.head == d) { // a package can have several functions named init
				f.head, f.ofHead[line.Number] = d, cost
			}
		}
	}
	for name, f := range functions {
		if f.head != nil {
			list = append(list, regression.Culprit{Function: name, File: f.head.file, Line: diff.lineOf(f), Changed: diff.has(f.head), Base: f.total[0], Head: f.total[1]})
		}
	}
	slices.SortFunc(list, func(a, b regression.Culprit) int {
		return cmp.Or(cmp.Compare(b.Head-b.Base, a.Head-a.Base), cmp.Compare(a.Function, b.Function))
	})
	return list
}

// lineOf returns the line of a function whose cost has risen most: among its new lines, if it has any.
func (diff difference) lineOf(f *functionCost) int {
	var lines []int
	for i := range f.head.lines {
		if line := f.head.firstLine + i; diff.isNew(f.head, line) {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		lines = slices.Sorted(maps.Keys(f.ofHead))
	}
	// Of two lines with one text, the one that runs counts.
	rise := func(line int) float64 { return min(f.rise[f.head.text(line)], f.ofHead[line]) }
	return slices.MaxFunc(lines, func(a, b int) int { return cmp.Compare(rise(a), rise(b)) })
}
