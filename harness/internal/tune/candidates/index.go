package candidates

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// An Index is a candidate.
type Index struct {
	Table *Table
	// Keys are SQL: columns, or expressions in parentheses, each perhaps with an operator class or DESC.
	Keys []string
	// IsInverted makes it a GIN index.
	IsInverted bool
	equalities int // the first keys, whose order does not matter
}

// String returns the part of CREATE INDEX after ON.
func (x Index) String() string { return x.Table.SQL + " " + x.keyList() }

func (x Index) keyList() string {
	list := "(" + strings.Join(x.Keys, ", ") + ")"
	if x.IsInverted {
		return "USING gin " + list
	}
	return list
}

// isServedBy reports whether a B-tree with these keys does all that x does.
func (x Index) isServedBy(keys []string) bool {
	n := x.equalities
	return !x.IsInverted && len(keys) >= len(x.Keys) && containsAll(keys[:n], x.Keys[:n]) && slices.Equal(keys[n:len(x.Keys)], x.Keys[n:])
}

// Serves reports whether x makes another candidate needless.
func (x Index) Serves(other Index) bool {
	return x.Table == other.Table && (x.String() == other.String() || !x.IsInverted && other.isServedBy(x.Keys))
}

// exists reports whether the table has an index that serves x, or a unique one that finds its row.
func (x Index) exists() bool {
	return slices.ContainsFunc(x.Table.Indexes, func(e Existing) bool {
		isLookup := e.isUnique && e.isWhole && containsAll(x.Keys[:x.equalities], e.keys)
		return isLookup || x.isServedBy(e.keys) || strings.HasSuffix(e.Definition, " "+x.keyList()) && x.IsInverted
	})
}

func containsAll(list, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(list, w) })
}

// maxKeys bounds a candidate. Further columns hardly narrow a search.
const maxKeys = 5

// A reference is one use of a table in a statement, with the keys of its conditions.
type reference struct {
	table *Table
	// equal, lists and ranges are compared with values that do not depend on another table, and alternatives in a branch of an OR.
	equal, lists, ranges, alternatives, inverted []string
	joins                                        []join
	orderings                                    [][]string
}

// A join has the keys that are equal to values of another table.
type join struct {
	other *reference
	keys  []string
}

// indexes returns the candidates for a reference, with duplicates.
func (r *reference) indexes() (all []Index) {
	add := func(equal []string, tail ...string) {
		var keys []string
		for _, key := range slices.Concat(r.table.primaryKey(), equal) { // the order of the primary key keeps related entries together
			if slices.Contains(equal, key) {
				keys = appendNew(keys, key)
			}
		}
		equalities := min(len(keys), maxKeys)
		if keys = appendNew(keys, tail...); len(keys) > 0 {
			all = append(all, Index{Table: r.table, Keys: keys[:min(len(keys), maxKeys)], equalities: equalities})
		}
	}
	fixed := [][]string{r.equal}
	for _, j := range r.joins {
		fixed = append(fixed, slices.Concat(j.keys, r.equal))
	}
	for _, equal := range fixed {
		before := len(all)
		for _, ordering := range r.orderings {
			add(equal, ordering...)
		}
		for _, key := range r.ranges {
			add(slices.Concat(equal, r.lists), key)
		}
		for _, key := range r.alternatives {
			add(equal, key)
		}
		if len(all) == before || len(r.lists) > 0 {
			add(slices.Concat(equal, r.lists))
		}
	}
	for _, key := range r.inverted {
		all = append(all, Index{Table: r.table, Keys: []string{key}, IsInverted: true})
	}
	return all
}

func appendNew(list []string, more ...string) []string {
	for _, item := range more {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// NewName returns a name for an index that needs no quotes, and that no relation or earlier candidate has.
func (s *Schema) NewName(x Index) string {
	const maxStem = 54 // a name has 63 bytes
	stem := notInName.ReplaceAllString(strings.ToLower(x.Table.Name+" "+strings.Join(x.Keys, " ")), "_")
	stem = cmp.Or(strings.TrimRight(strings.TrimLeft(stem[:min(len(stem), maxStem)], "_0123456789"), "_"), "new")
	name := stem + "_idx"
	for n := 1; s.names[name]; n++ {
		name = fmt.Sprint(stem, "_idx", n)
	}
	s.names[name] = true
	return name
}
