package flamegraph

import (
	"fmt"
	"math"
	"slices"

	"github.com/google/pprof/profile"
)

// The sides of a comparison, as indexes.
const (
	baseSide = iota
	headSide
)

// minSigmas is the smallest coloured difference, in standard deviations of the sampling error. regression.Costs has the same limit.
const minSigmas = 3

// A sampleType describes the values of a profile.
type sampleType struct {
	noun    string
	unit    string // as in benchmark text, "" for a count
	suffix  string // follows a formatted value
	isExact bool   // the runtime counts, and does not sample
	number  Formatter
}

// A Formatter returns a value in a unit of benchmark text, such as "1.25 µs" for ns/op.
type Formatter func(value float64, unit string) string

var sampleTypes = map[string]sampleType{
	"cpu":         {noun: "CPU time", unit: "ns/op", suffix: "/op"},
	"alloc_space": {noun: "allocated memory", unit: "B/op", suffix: "/op"},
	"inuse_space": {noun: "live heap", unit: "B/op"},
	"goroutine":   {noun: "goroutines", isExact: true},
}

// A Graph is a call tree with the costs of two sides.
type Graph struct {
	sampleType sampleType
	root       *frame
}

// A frame is a function with one chain of callers.
type frame struct {
	function string
	// total includes the callees, and self excludes them. Both are per operation, and can be negative after a subtraction.
	total, self [2]float64
	variance    float64 // of the difference between the totals
	callees     map[string]*frame
}

// Compare merges the profiles of two sides into one tree of costs per operation. value is a sample type: "cpu", "alloc_space",
// "inuse_space" or "goroutine".
func Compare(base, head Profile, value string, number Formatter) (*Graph, error) {
	t, ok := sampleTypes[value]
	if !ok {
		return nil, fmt.Errorf("flamegraph: sample type %q: expected cpu, alloc_space, inuse_space or goroutine", value)
	}
	t.number = number
	g := &Graph{sampleType: t, root: &frame{function: "all"}}
	for side, p := range []Profile{base, head} {
		for _, run := range p.Runs {
			column := slices.IndexFunc(run.SampleType, func(t *profile.ValueType) bool { return t.Type == value })
			if column < 0 {
				return nil, fmt.Errorf("flamegraph: a profile of the %s has no sample type %s", [2]string{"base", "head"}[side], value)
			}
			g.addRun(side, run, column, float64(max(p.Operations, 1)))
		}
	}
	return g, nil
}

// IsEmpty reports whether neither side has a cost to draw.
func (g *Graph) IsEmpty() bool { return g.root.cost(baseSide) == 0 && g.root.cost(headSide) == 0 }

// addRun adds one column of a profile's samples to a side.
func (g *Graph) addRun(side int, run *profile.Profile, column int, operations float64) {
	for _, s := range run.Sample {
		if s.Value[column] == 0 {
			continue
		}
		stack := stackOf(s)
		if IsProfiler(s) {
			continue
		}
		cost := float64(s.Value[column]) / operations
		variance := 0.0
		if !g.sampleType.isExact {
			// The runtime samples every Period nanoseconds or bytes, and the variance of a count n is n.
			count := max(math.Abs(float64(s.Value[column])/float64(max(run.Period, 1))), 1)
			variance = cost * cost / count
		}
		f := g.root
		for depth := 0; ; depth++ {
			f.total[side] += cost
			f.variance += variance
			if depth == len(stack) {
				break
			}
			f = f.callee(stack[depth])
		}
		f.self[side] += cost
	}
}

// stackOf returns the functions of a sample, including the inlined ones, the outermost first.
func stackOf(s *profile.Sample) []string {
	const unknown = "(unknown)" // not the address, which differs between the sides
	var stack []string
	for _, l := range s.Location {
		if len(l.Line) == 0 {
			stack = append(stack, unknown)
		}
		for _, line := range l.Line {
			name := unknown
			if line.Function != nil && line.Function.Name != "" {
				name = line.Function.Name
			}
			stack = append(stack, name)
		}
	}
	slices.Reverse(stack)
	return stack
}

// callee returns the frame of a function that f calls, and adds it if it is new.
func (f *frame) callee(function string) *frame {
	if f.callees == nil {
		f.callees = map[string]*frame{}
	}
	if f.callees[function] == nil {
		f.callees[function] = &frame{function: function}
	}
	return f.callees[function]
}

// cost returns the total of a side, or 0 if the subtracted runs outweigh the others.
func (f *frame) cost(side int) float64 { return nonNegative(f.total[side]) }

// change returns how much more the frame costs in the head.
func (f *frame) change() float64 {
	base, head := f.cost(baseSide), f.cost(headSide)
	if math.Abs(head-base) < 1e-9*base { // equal sums in another order
		return 0
	}
	return head - base
}

// hasChanged reports whether the change exceeds the sampling error.
func (f *frame) hasChanged() bool { return math.Abs(f.change()) > minSigmas*math.Sqrt(f.variance) }

// nonNegative returns 0 for a negative cost, and for the rounding error that remains when samples cancel.
func nonNegative(cost float64) float64 {
	if cost < 1e-7 {
		return 0
	}
	return cost
}
