package schemaindex

import (
	"strings"

	"github.com/cespare/xxhash/v2"
)

type entry struct {
	term     Term
	relation string
}

func (e *entry) compare(other *entry) int {
	if order := Compare(e.term, other.term); order != 0 {
		return order
	}
	return strings.Compare(e.relation, other.relation)
}

// hash replaces a random priority, so that equal statements do equal work.
func (e *entry) hash() uint64 {
	const golden = 0x9e3779b97f4a7c15
	return (xxhash.Sum64String(e.relation)*golden ^ xxhash.Sum64String(e.term.Text) ^ uint64(e.term.Number)<<8 ^ uint64(e.term.Kind)) * golden
}

// A node has a priority at least as high as its children's.
type node struct {
	entry
	children             [2]*node // with the lesser and the greater entries
	priority, generation uint64
}

// ascend yields the entries from a term on. It returns false as soon as yield does.
func (n *node) ascend(from Term, yield func(*entry) bool) bool {
	for ; n != nil; n = n.children[1] {
		if Compare(n.term, from) >= 0 && (!n.children[0].ascend(from, yield) || !yield(&n.entry)) {
			return false
		}
	}
	return true
}

// mutable returns n, or a copy if other versions share n.
func (d *Editor) mutable(n *node) *node {
	if n.generation != d.generation {
		n = new(*n)
		n.generation = d.generation
	}
	return n
}

func (d *Editor) insert(n *node, e *entry) *node {
	if n == nil {
		return &node{entry: *e, priority: e.hash(), generation: d.generation}
	}
	if n.entry == *e {
		return n
	}
	side := max(e.compare(&n.entry), 0)
	child := d.insert(n.children[side], e)
	n = d.mutable(n)
	if child.priority <= n.priority {
		n.children[side] = child
		return n
	}
	n.children[side], child.children[1-side] = child.children[1-side], n // only the new node can rotate up, and it is mutable
	return child
}

func (d *Editor) remove(n *node, e *entry) *node {
	if n == nil {
		return nil
	}
	if n.entry == *e {
		return d.join(n.children[0], n.children[1])
	}
	side := max(e.compare(&n.entry), 0)
	n = d.mutable(n)
	n.children[side] = d.remove(n.children[side], e)
	return n
}

func (d *Editor) join(lesser, greater *node) *node {
	switch {
	case lesser == nil:
		return greater
	case greater == nil:
		return lesser
	case lesser.priority > greater.priority:
		lesser = d.mutable(lesser)
		lesser.children[1] = d.join(lesser.children[1], greater)
		return lesser
	}
	greater = d.mutable(greater)
	greater.children[0] = d.join(lesser, greater.children[0])
	return greater
}
