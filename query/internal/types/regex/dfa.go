package regex

import (
	"encoding/binary"
	"slices"
	"unicode/utf8"
)

// A state of a deterministic automaton is a set of states of its program.
type state struct {
	accepts, dead bool
	// conditions are the constraints that lead on from here. Where some hold, the scan continues with resolve's state.
	conditions conditions
	ascii      [utf8.RuneSelf]*state // transitions; nil until first used
	others     map[rune]*state
	resolved   map[conditions]*state
	members    []int32 // sorted, without forks
}

// A dfa is a deterministic automaton whose states are built when a text first reaches them.
type dfa struct {
	program *program
	start   *state
	states  map[string]*state // by their members
	matcher *matcher          // which accounts for its time and memory
	visited []bool            // scratch space, by instruction
}

// Estimated sizes of what a dfa caches.
const (
	stateBytes      = 8*utf8.RuneSelf + 200
	memberBytes     = 8
	transitionBytes = 32
)

func newDFA(p *program, m *matcher) *dfa {
	d := &dfa{program: p, states: map[string]*state{}, matcher: m, visited: make([]bool, len(p.instructions))}
	d.start = d.stateOf([]int32{p.start}, 0)
	return d
}

// step returns the state after reading r.
func (d *dfa) step(from *state, r rune) *state {
	d.matcher.poller.Spend(lookupSteps)
	if to := from.others[r]; to != nil {
		return to
	}
	var next []int32
	d.matcher.spend(instructionSteps * len(from.members))
	for _, member := range from.members {
		i := &d.program.instructions[member]
		if i.set == nil {
			continue
		}
		if d.matcher.poller.Spend(len(i.set.ranges) + len(i.set.classes)); i.set.contains(r) {
			next = append(next, i.next)
		}
	}
	to := d.stateOf(next, 0)
	if r < utf8.RuneSelf {
		from.ascii[r] = to
		return to
	}
	if from.others == nil {
		from.others = map[rune]*state{}
	}
	from.others[r] = to
	d.matcher.automatonBytes += transitionBytes
	return to
}

// resolve returns the state after passing the constraints that hold.
func (d *dfa) resolve(from *state, hold conditions) *state {
	to := from.resolved[hold]
	if to == nil {
		if to = d.stateOf(slices.Clone(from.members), hold); from.resolved == nil {
			from.resolved = map[conditions]*state{}
		}
		from.resolved[hold] = to
		d.matcher.automatonBytes += transitionBytes
	}
	return to
}

// stateOf returns the state for the closure of some instructions, and overwrites the slice. After an error the state is dead.
func (d *dfa) stateOf(instructions []int32, hold conditions) *state {
	if d.matcher.automatonBytes > maxAutomatonBytes {
		d.flush() // which the matcher may have dropped
		d.matcher.flushStates()
	}
	members, met := d.closure(instructions, hold)
	if !d.matcher.spend(stateSteps) {
		return &state{dead: true}
	}
	slices.Sort(members)
	key := make([]byte, 0, 4*len(members))
	for _, member := range members {
		key = binary.LittleEndian.AppendUint32(key, uint32(member))
	}
	if s := d.states[string(key)]; s != nil {
		return s
	}
	s := &state{members: members, dead: len(members) == 0, accepts: len(members) > 0 && members[0] == accepting}
	if met != 0 {
		_, s.conditions = d.closure(slices.Clone(members), ^conditions(0))
	}
	d.states[string(key)] = s
	d.matcher.automatonBytes += stateBytes + memberBytes*len(members)
	return s
}

// flush forgets all states and transitions. A state that a scan holds stays valid.
func (d *dfa) flush() {
	forget := func(s *state) { s.ascii, s.others, s.resolved = [utf8.RuneSelf]*state{}, nil, nil }
	for _, s := range d.states {
		forget(s)
	}
	if d.start != nil {
		forget(d.start)
	}
	clear(d.states)
}

// closure follows forks, and the constraints that hold, from the instructions in reached. It returns the instructions at which
// it stops and all constraints that it met.
func (d *dfa) closure(reached []int32, hold conditions) (members []int32, met conditions) {
	for n := 0; n < len(reached); n++ {
		at := reached[n]
		if d.visited[at] {
			continue
		}
		d.visited[at] = true
		i := &d.program.instructions[at]
		met |= i.condition
		switch {
		case i.condition&hold != 0:
			reached = append(reached, i.next)
		case at == accepting || i.set != nil || i.condition != 0:
			members = append(members, at)
		default:
			reached = append(reached, i.next, i.other)
		}
	}
	for _, at := range reached {
		d.visited[at] = false
	}
	d.matcher.spend(instructionSteps * len(reached))
	return members, met
}
