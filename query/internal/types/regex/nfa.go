package regex

import "slices"

// An instruction is a state of a nondeterministic automaton. It consumes a character of set, or requires condition, or else
// forks to next and other.
type instruction struct {
	set         *charSet
	condition   conditions
	next, other int32
}

// accepting is the index of the final state of each program.
const accepting = 0

// A program is a nondeterministic automaton, by Thompson's construction.
type program struct {
	instructions []instruction
	start        int32
	direction    direction
}

// A direction says how an automaton reads a text.
type direction byte

const (
	forward    direction = 0
	backward   direction = 1
	unanchored direction = 2 // added to either: a match can begin at each character that is read
	directions           = 4
)

func compileProgram(e *expr, d direction) *program {
	p := &program{instructions: make([]instruction, 1), direction: d}
	p.start = p.compile(e, accepting, true)
	if d&unanchored != 0 {
		p.start = p.add(instruction{next: p.start})
		skip := p.add(instruction{set: &charSet{negated: true}, next: p.start})
		p.instructions[p.start].other = skip
	}
	return p
}

func (p *program) add(i instruction) int32 {
	p.instructions = append(p.instructions, i)
	return int32(len(p.instructions) - 1)
}

// compile adds instructions that match e and continue at next, and returns the first. A back reference matches whatever
// its group can match in any context, so constrained is false within it.
func (p *program) compile(e *expr, next int32, constrained bool) int32 {
	switch e.op {
	case opChar:
		return p.add(instruction{set: e.set, next: next})
	case opConstraint:
		if !constrained {
			return next
		}
		return p.add(instruction{condition: e.condition, next: next})
	case opChoice:
		first := p.compile(e.subs[0], next, constrained)
		for _, sub := range e.subs[1:] {
			first = p.add(instruction{next: first, other: p.compile(sub, next, constrained)})
		}
		return first
	case opRepeat:
		return p.compileRepeat(e, next, constrained)
	}
	subs := slices.Backward(e.subs)
	if p.direction&backward != 0 {
		subs = slices.All(e.subs)
	}
	for _, sub := range subs {
		next = p.compile(sub, next, constrained && e.op != opReference)
	}
	return next
}

// compileRepeat is compile for a quantifier, which it expands to copies of its operand.
func (p *program) compileRepeat(e *expr, next int32, constrained bool) int32 {
	first, required := next, e.min
	if e.max == unbounded {
		loop := p.add(instruction{other: next})
		body := p.compile(e.subs[0], loop, constrained)
		p.instructions[loop].next = body
		if first = loop; required > 0 {
			first, required = body, required-1
		}
	}
	for range e.max - e.min {
		first = p.add(instruction{next: p.compile(e.subs[0], first, constrained), other: next})
	}
	for range required {
		first = p.compile(e.subs[0], first, constrained)
	}
	return first
}
