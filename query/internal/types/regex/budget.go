package regex

import (
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A search limits its own time and memory, and stops if its statement is canceled. Work is counted in steps, each about as long
// as reading a byte with a cached transition.
const (
	freePasses       = 64      // steps for each byte of the text before the clock starts
	stepsPerCheck    = 1 << 18 // between two readings of the clock
	backtrackSteps   = 16
	stateSteps       = 256
	lookupSteps      = 8 // of a transition or a constraint that is not in an array
	instructionSteps = 8 // to compile or visit one
)

// spend counts steps, and reports whether the search may continue. It sets m.err once the search has run for maxSearch beyond
// its free steps.
func (m *matcher) spend(steps int) bool {
	m.poller.Spend(steps)
	if m.credit -= steps; m.credit < 0 {
		m.checkDeadline()
	}
	return m.err == nil
}

// checkDeadline starts the clock on its first call. It gives the search credit for stepsPerCheck.
func (m *matcher) checkDeadline() {
	now := time.Now()
	if m.credit = stepsPerCheck; m.deadline.IsZero() {
		m.deadline = now.Add(m.regex.maxSearch)
	}
	if !now.Before(m.deadline) {
		m.err = sqlstate.New(sqlstate.InvalidPattern, "regular expression failed: the search took more than %v", m.regex.maxSearch)
	}
}

// Limits of what a matcher keeps. A pattern can have exponentially many states, and the programs of its nodes can together be
// quadratic in its size.
const (
	maxAutomatonBytes = 4 << 20 // of states
	maxInstructions   = 4 * maxSize
)

// automaton returns the automaton of a node.
func (m *matcher) automaton(n *node, d direction) *dfa {
	if a := m.automata[n.index][d]; a != nil {
		return a
	}
	return m.compileAutomaton(n, d)
}

// compileAutomaton builds and keeps the automaton of a node. It drops all others if they are too large; a scan that holds one
// can continue with it.
func (m *matcher) compileAutomaton(n *node, d direction) *dfa {
	p := compileProgram(n.pattern, d)
	m.spend(instructionSteps * len(p.instructions))
	if m.instructions += len(p.instructions); m.instructions > maxInstructions {
		clear(m.automata)
		m.compiled, m.instructions = nil, len(p.instructions)
	}
	a := newDFA(p, m)
	m.automata[n.index][d], m.compiled = a, append(m.compiled, a)
	return a
}

// flushStates forgets the states of all automata.
func (m *matcher) flushStates() {
	for _, d := range m.compiled {
		d.flush()
	}
	m.spend(stateSteps * len(m.compiled))
	m.automatonBytes = 0
}
