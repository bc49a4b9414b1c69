package schemaindex

import (
	"slices"
	"strings"
)

// An Index is an immutable set of terms with the names of their relations. The zero value is empty.
type Index struct {
	root       *node
	pending    *change // the latest one that the treap lacks; may be nil
	generation uint64  // of the Editor that has made it
}

// A change adds or removes an entry. Changes reach the treap in batches, which share the copies of their paths. Those of a temporary table
// or of an uncommitted version mostly never do.
type change struct {
	entry
	removes bool
	count   int32 // with the older ones
	older   *change
}

// maxPending is the size of a batch. Each search reads all pending changes.
const maxPending = 32

// Find yields the names of the relations with a term, in no order.
func (x Index) Find(term Term, yield func(relation string) bool) {
	changed := make([]string, 0, 8)
	for c := x.pending; c != nil; c = c.older {
		if c.term != term || slices.Contains(changed, c.relation) {
			continue
		}
		changed = append(changed, c.relation)
		if !c.removes && !yield(c.relation) {
			return
		}
	}
	x.root.ascend(term, func(e *entry) bool {
		return e.term == term && (slices.Contains(changed, e.relation) || yield(e.relation))
	})
}

// AppendTexts appends the distinct texts with a prefix that the terms of a kind have, in order.
func (x Index) AppendTexts(list []string, kind Kind, prefix string) []string {
	d := x.Edit()
	d.apply(x.pending, func(c *change) bool { return c.term.Kind == kind && strings.HasPrefix(c.term.Text, prefix) })
	for from, seeks := prefix, true; seeks; {
		var last *entry
		seeks = false
		d.root.ascend(kind.Text(from), func(e *entry) bool {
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

// An Editor makes the next version of an Index. It changes the nodes of its own generation in place, so its Index is only immutable after the
// last change.
type Editor struct{ Index }

// Edit returns an Editor whose changes do not affect x.
func (x Index) Edit() Editor { return Editor{Index{x.root, x.pending, x.generation + 1}} }

// Replace changes the terms of a relation. It sorts both lists, which may have duplicates.
func (d *Editor) Replace(relation string, before, after []Term) {
	slices.SortFunc(before, Compare)
	slices.SortFunc(after, Compare)
	changeAllBut := func(terms, staying []Term, removes bool) {
		for i, term := range terms {
			if _, stays := slices.BinarySearchFunc(staying, term, Compare); !stays && (i == 0 || terms[i-1] != term) {
				d.push(entry{term, relation}, removes)
			}
		}
	}
	changeAllBut(before, after, true)
	changeAllBut(after, before, false)
}

func (d *Editor) push(e entry, removes bool) {
	c := &change{entry: e, removes: removes, count: 1, older: d.pending}
	if c.older != nil {
		c.count += c.older.count
	}
	d.pending = c
	if c.count == maxPending {
		d.apply(c, func(*change) bool { return true })
		d.pending = nil
	}
}

// apply changes the treap by those of c and the older changes that matter.
func (d *Editor) apply(c *change, matters func(*change) bool) {
	if c == nil {
		return
	}
	d.apply(c.older, matters)
	switch {
	case !matters(c):
	case c.removes:
		d.root = d.remove(d.root, &c.entry)
	default:
		d.root = d.insert(d.root, &c.entry)
	}
}
