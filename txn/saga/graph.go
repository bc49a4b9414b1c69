package saga

import (
	"fmt"
	"hash/fnv"
	"slices"
)

// Limits of a definition.
const (
	maxSteps = 256
	maxName  = 256 // bytes
)

// A graph is a valid definition, prepared for execution. Steps are identified by their index.
type graph struct {
	name         string
	version      uint32
	steps        []Step
	predecessors [][]int  // by step: the steps in its After
	successors   [][]int  // by step: the steps that name it in After
	ancestors    [][]bool // [i][j]: step i depends on step j, directly or not
	pivot        int      // -1: none
	fromPivot    []bool   // the pivot and its descendants, which are never compensated
	order        []int    // all steps, in topological order
	fingerprint  uint64   // hash of all properties that must not change within a version
}

// Validate returns a *DefinitionError if the definition is invalid.
func (d *Definition) Validate() error {
	_, err := compile(d)
	return err
}

// compile checks a definition and returns its graph.
func compile(d *Definition) (*graph, error) {
	g := &graph{name: d.Name, version: d.Version, steps: slices.Clone(d.Steps), pivot: -1}
	n := len(g.steps)
	g.predecessors, g.successors, g.fromPivot = make([][]int, n), make([][]int, n), make([]bool, n)
	for _, find := range []func() (Flaw, string, string){g.checkNames, g.checkActions, g.linkSteps, g.sortSteps, g.checkPivot, g.checkCompensation} {
		if flaw, step, other := find(); flaw != 0 {
			return nil, &DefinitionError{Name: d.Name, Version: d.Version, Flaw: flaw, Step: step, Other: other}
		}
	}
	g.ancestors = make([][]bool, n)
	for i := range g.steps {
		g.ancestors[i] = make([]bool, n)
		markReachable(i, g.predecessors, g.ancestors[i])
	}
	h := fnv.New64a()
	for i := range g.steps {
		s := &g.steps[i]
		s.Retry, s.UndoRetry = s.Retry.withDefaults(), s.UndoRetry.withDefaults()
		fmt.Fprintf(h, "%q %q %v %v %v %v\n", s.Name, s.After, s.Pivot, s.NoUndo, s.Do.call != nil, s.Undo.call != nil)
	}
	g.fingerprint = h.Sum64()
	return g, nil
}

// index returns the index of a step, or -1 if the graph has no such step.
func (g *graph) index(name string) int {
	return slices.IndexFunc(g.steps, func(s Step) bool { return s.Name == name })
}

// checkNames checks the number of steps, and that names are valid and unique. Like the other passes of compile, it
// returns the first flaw (0 if none), the step that has it, and another step that is involved.
func (g *graph) checkNames() (Flaw, string, string) {
	switch {
	case len(g.name) == 0 || len(g.name) > maxName:
		return BadName, "", ""
	case len(g.steps) == 0:
		return NoSteps, "", ""
	case len(g.steps) > maxSteps:
		return TooManySteps, g.steps[maxSteps].Name, ""
	}
	for i := range g.steps {
		switch name := g.steps[i].Name; {
		case len(name) == 0 || len(name) > maxName:
			return BadName, name, ""
		case g.index(name) != i:
			return DuplicateStep, name, ""
		}
	}
	return 0, "", ""
}

// checkActions checks that each step has an action, valid retries, and not both Undo and NoUndo.
func (g *graph) checkActions() (Flaw, string, string) {
	for i := range g.steps {
		s := &g.steps[i]
		if s.Do.isZero() {
			return NoAction, s.Name, ""
		}
		for _, r := range []Retry{s.Retry, s.UndoRetry} {
			if r.Initial < 0 || r.Max < 0 || r.Attempts < 0 || r.Deadline < 0 || r.Max != 0 && r.Max < r.Initial {
				return BadRetry, s.Name, ""
			}
		}
		if s.NoUndo && !s.Undo.isZero() {
			return UselessUndo, s.Name, ""
		}
	}
	return 0, "", ""
}

// linkSteps sets the predecessors and successors of all steps. It returns a flaw for an unknown or repeated name in After.
func (g *graph) linkSteps() (Flaw, string, string) {
	for i := range g.steps {
		for _, name := range g.steps[i].After {
			j := g.index(name)
			if j < 0 {
				return UnknownDependency, g.steps[i].Name, name
			}
			if slices.Contains(g.predecessors[i], j) {
				return DuplicateDependency, g.steps[i].Name, name
			}
			g.predecessors[i], g.successors[j] = append(g.predecessors[i], j), append(g.successors[j], i)
		}
	}
	return 0, "", ""
}

// sortSteps sorts the steps topologically by Kahn's algorithm. If there is a cycle, it returns a step of it.
func (g *graph) sortSteps() (Flaw, string, string) {
	left := make([]int, len(g.steps))
	var free []int
	for i := range g.steps {
		if left[i] = len(g.predecessors[i]); left[i] == 0 {
			free = append(free, i)
		}
	}
	for done := 0; done < len(free); done++ {
		for _, j := range g.successors[free[done]] {
			if left[j]--; left[j] == 0 {
				free = append(free, j)
			}
		}
	}
	if g.order = free; len(free) == len(g.steps) {
		return 0, "", ""
	}
	// An unsorted step may only depend on a cycle. Its unsorted ancestors lead into the cycle, where one repeats.
	at := slices.IndexFunc(left, func(n int) bool { return n > 0 })
	for seen := map[int]bool{}; !seen[at]; {
		seen[at] = true
		at = g.predecessors[at][slices.IndexFunc(g.predecessors[at], func(j int) bool { return left[j] > 0 })]
	}
	return Cycle, g.steps[at].Name, ""
}

// markReachable marks all steps that edges lead to from a step, directly or not.
func markReachable(from int, edges [][]int, mark []bool) {
	for _, j := range edges[from] {
		if !mark[j] {
			mark[j] = true
			markReachable(j, edges, mark)
		}
	}
}

// checkPivot finds the pivot. It checks that every other step is before or after it, and that steps from the
// pivot on are not compensated. Steps after the pivot must be retried without bound.
func (g *graph) checkPivot() (Flaw, string, string) {
	for i := range g.steps {
		if !g.steps[i].Pivot {
			continue
		}
		if g.pivot >= 0 {
			return SecondPivot, g.steps[i].Name, g.steps[g.pivot].Name
		}
		g.pivot = i
	}
	if g.pivot < 0 {
		return 0, "", ""
	}
	before := make([]bool, len(g.steps))
	markReachable(g.pivot, g.predecessors, before)
	markReachable(g.pivot, g.successors, g.fromPivot)
	g.fromPivot[g.pivot] = true
	for i := range g.steps {
		s, pivot := &g.steps[i], g.steps[g.pivot].Name
		switch {
		case !g.fromPivot[i] && !before[i]:
			return BesidePivot, s.Name, pivot
		case g.fromPivot[i] && i != g.pivot && s.Retry.isBounded():
			return NotRetriable, s.Name, pivot
		case g.fromPivot[i] && (!s.Undo.isZero() || s.NoUndo):
			return UselessUndo, s.Name, pivot
		}
	}
	return 0, "", ""
}

// checkCompensation checks that each step before the pivot has either Undo or NoUndo.
func (g *graph) checkCompensation() (Flaw, string, string) {
	for i := range g.steps {
		if s := &g.steps[i]; !g.fromPivot[i] && !s.NoUndo && s.Undo.isZero() {
			return NoUndo, s.Name, ""
		}
	}
	return 0, "", ""
}

// rowPrefixes returns the key prefix of each step's row, or nil if all rows are at the saga's home.
func (g *graph) rowPrefixes(id ID, input []byte) ([]string, error) {
	var at []string
	for i := range g.steps {
		if g.steps[i].At == nil {
			continue
		}
		prefix := g.steps[i].At(input)
		if prefix == id.Home {
			continue
		}
		if len(prefix) > maxHome {
			return nil, &InputError{ID: id, Text: fmt.Sprintf("step %q is at a prefix of %d bytes, expected at most %d", g.steps[i].Name, len(prefix), maxHome)}
		}
		if at == nil {
			at = make([]string, len(g.steps))
			for j := range at {
				at[j] = id.Home
			}
		}
		at[i] = prefix
	}
	return at, nil
}
