package schemaindex

import (
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// An Index is an immutable set of terms with the names of their relations. The zero value is empty.
type Index struct {
	root       *node
	generation uint64 // of the Editor that has made it
}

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

// Find yields the names of the relations with a term, in order.
func (x Index) Find(term Term, yield func(relation string) bool) {
	x.root.ascend(term, func(e *entry) bool { return e.term == term && yield(e.relation) })
}

// AppendTexts appends the distinct texts with a prefix that the terms of a kind have, in order.
func (x Index) AppendTexts(list []string, kind Kind, prefix string) []string {
	for from, seeks := prefix, true; seeks; {
		var last *entry
		seeks = false
		x.root.ascend(kind.Text(from), func(e *entry) bool {
			if e.term.Kind != kind || !strings.HasPrefix(e.term.Text, prefix) {
				return false
			}
			if last != nil && last.term == e.term { // all tables may have it
				from, seeks = e.term.Text+"\x00", true
				return false
			}
			last = e
			list = append(list, e.term.Text)
			return true
		})
	}
	return list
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

// An Editor makes the next version of an Index. It changes the nodes of its own generation in place, so its Index is only immutable after the
// last change.
type Editor struct{ Index }

// Edit returns an Editor whose changes do not affect x.
func (x Index) Edit() Editor { return Editor{Index{x.root, x.generation + 1}} }

// Replace changes the terms of a relation. It sorts both lists, which may have duplicates.
func (d *Editor) Replace(relation string, before, after []Term) {
	slices.SortFunc(before, Compare)
	slices.SortFunc(after, Compare)
	for _, term := range before {
		if _, stays := slices.BinarySearchFunc(after, term, Compare); !stays {
			d.root = d.remove(d.root, &entry{term, relation})
		}
	}
	for _, term := range after {
		if _, stays := slices.BinarySearchFunc(before, term, Compare); !stays {
			d.root = d.insert(d.root, &entry{term, relation})
		}
	}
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
