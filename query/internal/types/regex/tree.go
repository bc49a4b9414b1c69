package regex

// traits say how a part of a pattern is dissected.
type traits byte

const (
	longest    traits = 1 << iota // it prefers the longest match
	shortest                      // it prefers the shortest match
	mixed                         // its parts have both preferences
	captures                      // it has a capturing group
	references                    // it has a back reference

	preference = longest | shortest
)

// inherited returns the traits that a parent takes from its parts: all but their preference.
func (t traits) inherited() traits {
	if t&preference == preference {
		t |= mixed
	}
	return t &^ preference
}

// then returns the traits of t followed by next. The first preference wins.
func (t traits) then(next traits) traits {
	if t&preference == 0 {
		return (t | next).inherited() | next&preference
	}
	return (t | next).inherited() | t&preference
}

// plain reports whether a part can share one automaton with its neighbours.
func (t traits) plain() bool { return t.inherited() == 0 }

// A node is a part of a pattern whose extent the dissection determines. The shape of the tree decides which parts get their
// preferred length first, so it has to be that of PostgreSQL: a run of plain atoms with one preference is one leaf.
type node struct {
	op       operator // opSequence has two children; unused in a leaf
	children []*node
	pattern  *expr // all that the node matches
	traits   traits
	group    int // that opGroup captures, or that opReference repeats
	min, max int // of opRepeat and opReference
	index    int // among the nodes of its Regex
}

// A treeBuilder makes the dissection tree of a syntax tree.
type treeBuilder struct{ nodes int }

// add gives a node its index.
func (b *treeBuilder) add(n node) *node {
	n.index = b.nodes
	b.nodes++
	return &n
}

func (b *treeBuilder) leaf(pattern *expr, t traits) *node {
	return b.add(node{pattern: pattern, traits: t})
}

func (b *treeBuilder) concatenate(left, right *node, t traits) *node {
	return b.add(node{op: opSequence, children: []*node{left, right}, pattern: sequence([]*expr{left.pattern, right.pattern}), traits: t})
}

// alternatives returns the tree of a sequence or a choice of sequences.
func (b *treeBuilder) alternatives(e *expr) *node {
	if e.op == opSequence {
		return b.branch(e.subs)
	}
	n := node{op: opChoice, pattern: e, traits: longest}
	for _, sub := range e.subs {
		child := b.branch(sub.subs)
		n.children, n.traits = append(n.children, child), n.traits.then(child.traits)
	}
	return b.add(n)
}

// branch returns the tree of a sequence: its plain prefix, the first piece that is not plain, and the tree of the rest.
func (b *treeBuilder) branch(pieces []*expr) *node {
	var prefix traits
	for i, piece := range pieces {
		if piece.op == opRepeat && piece.max == 0 {
			continue
		}
		n := b.piece(piece)
		t := piece.prefer.then(n.traits) // differs from n.traits only after a redundant {1,1}
		if (prefix | t).plain() {
			prefix |= t
			continue
		}
		if rest := pieces[i+1:]; len(rest) > 0 {
			right := b.branch(rest)
			n = b.concatenate(n, right, t.then(right.traits))
		}
		if i == 0 {
			return n
		}
		return b.concatenate(b.leaf(sequence(pieces[:i]), prefix), n, prefix.then(n.traits))
	}
	return b.leaf(sequence(pieces), prefix)
}

// piece returns the tree of an atom with its quantifier, if it has one.
func (b *treeBuilder) piece(e *expr) *node {
	switch e.op {
	case opRepeat:
		return b.repetition(e)
	case opReference:
		return b.add(node{op: opReference, pattern: e, traits: references, group: e.group, min: 1, max: 1})
	case opGroup:
		child := b.alternatives(e.subs[0])
		if e.group == 0 {
			return child
		}
		return b.add(node{op: opGroup, children: []*node{child}, pattern: e, traits: child.traits | captures, group: e.group})
	}
	return b.leaf(e, 0)
}

// repetition returns the tree of an atom with a quantifier.
func (b *treeBuilder) repetition(e *expr) *node {
	atom := b.piece(e.subs[0])
	t := e.prefer.then(atom.traits)
	own := atom.traits & (preference | mixed)
	switch {
	case e.subs[0].op == opReference:
		return b.add(node{op: opReference, pattern: e, traits: t, group: atom.group, min: e.min, max: e.max})
	case e.min == 1 && e.max == 1 && (e.prefer == 0 || own == 0 || own == e.prefer):
		return atom
	case t&(captures|references) == 0:
		return b.leaf(e, t)
	case e.min > 0 && t&references == 0: // only the last iteration captures
		before := repeat(e.subs[0], e.min-1, max(e.max-1, unbounded), 0)
		n := b.concatenate(b.leaf(before, t&preference), atom, t)
		n.pattern = e // which has half the size
		return n
	}
	return b.add(node{op: opRepeat, children: []*node{atom}, pattern: e, traits: t, min: e.min, max: e.max})
}
