package random

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// A nodeKind is the syntactic category of a node. Expressions have that of their value.Kind.
type nodeKind int

const (
	other nodeKind = -1 - iota
	query
	from
)

// A node is a node of a syntax tree that can be printed and reduced. It is immutable.
type node struct {
	kind nodeKind
	// text is the SQL, with a @ for each child. If sep is set there is no text: the children are a list of at
	// least minKids elements.
	text    string
	sep     string
	minKids int
	kids    []*node
	// optional allows the reduction to remove the node.
	optional bool
	// leaf marks a node that has no simpler form, and column a column reference.
	leaf, column bool
	// isFence marks an item of FROM that no condition enters: a table, a function, or a query with OFFSET 0 or MATERIALIZED.
	isFence bool
}

// fragment returns a node that is not an expression. text has a @ for each child.
func fragment(text string, kids ...*node) *node { return &node{kind: other, text: text, kids: kids} }

// optionalClause returns a node that the reduction may remove.
func optionalClause(text string, kids ...*node) *node {
	return &node{kind: other, text: text, kids: kids, optional: true}
}

// expr returns an expression of kind k.
func expr(k value.Kind, text string, kids ...*node) *node {
	return &node{kind: nodeKind(k), text: text, kids: kids}
}

// list returns a node for a list of kids, separated by sep. The reduction keeps at least least of them.
func list(sep string, least int, kids ...*node) *node {
	return &node{kind: other, sep: sep, minKids: least, kids: kids}
}

func (n *node) String() string {
	var b strings.Builder
	n.write(&b)
	return b.String()
}

// write writes the node's SQL to b: its text with a child in place of each @, or its children joined by sep.
func (n *node) write(b *strings.Builder) {
	if n.sep != "" {
		for i, k := range n.kids {
			if i > 0 {
				b.WriteString(n.sep)
			}
			k.write(b)
		}
		return
	}
	rest := n.text
	for _, k := range n.kids {
		before, after, _ := strings.Cut(rest, "@")
		b.WriteString(before)
		k.write(b)
		rest = after
	}
	b.WriteString(rest)
}

// withKid returns a copy of the node with child i replaced.
func (n *node) withKid(i int, kid *node) *node {
	c := *n
	c.kids = slices.Clone(n.kids)
	c.kids[i] = kid
	return &c
}

// eachReduction calls yield for each tree with one reduction: a part is removed, or replaced by one of its own
// parts or by a constant. It stops when yield returns false.
func (n *node) eachReduction(yield func(*node) bool) bool {
	if n.optional && n.text != "" && !yield(&node{kind: other}) {
		return false
	}
	if n.kind != other && !n.leaf {
		if !n.eachNested(n.kind, yield) {
			return false
		}
		if n.kind >= 0 {
			for _, text := range constants(value.Kind(n.kind)) {
				if !yield(&node{kind: n.kind, text: text, leaf: true}) {
					return false
				}
			}
		}
	}
	if n.sep != "" && len(n.kids) > n.minKids {
		for i := range n.kids {
			c := *n
			c.kids = slices.Delete(slices.Clone(n.kids), i, i+1)
			if !yield(&c) {
				return false
			}
		}
	}
	for i, k := range n.kids {
		if !k.eachReduction(func(k *node) bool { return yield(n.withKid(i, k)) }) {
			return false
		}
	}
	return true
}

// eachNested calls yield for all nodes of a kind below the node. If yield returns false, it stops and returns false.
func (n *node) eachNested(s nodeKind, yield func(*node) bool) bool {
	for _, k := range n.kids {
		if k.kind == s && !yield(k) || !k.eachNested(s, yield) {
			return false
		}
	}
	return true
}

// constants returns the simplest constants of a kind.
func constants(k value.Kind) []string {
	switch {
	case k == value.Bool:
		return []string{"true", "false", "null::bool"}
	case k.Number():
		return []string{"0::" + typeNames[k], "1::" + typeNames[k], "null::" + typeNames[k]}
	case k == value.Text:
		return []string{"''::text", "'a'::text", "null::text"}
	case k == value.UUID:
		return []string{"'00000000-0000-0000-0000-000000000000'::uuid", "null::uuid"}
	case k == value.Interval:
		return []string{"interval '1 day'"}
	}
	return []string{typeNames[k] + " '2000-01-01'", "null::" + typeNames[k]}
}

// typeNames has the SQL names of the kinds' types.
var typeNames = map[value.Kind]string{
	value.Bool: "bool", value.Int2: "smallint", value.Int4: "int", value.Int8: "bigint", value.Numeric: "numeric", value.Float8: "float8",
	value.Text: "text", value.Date: "date", value.Timestamp: "timestamp", value.Interval: "interval", value.TimestampTZ: "timestamptz",
	value.UUID: "uuid",
}
