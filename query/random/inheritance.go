package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/query/value"
)

// CompareInherited is Compare for tables with children, whose rows repeat the keys of their parents or have nulls there. Its
// statements also group by keys, and use whole rows.
func CompareInherited(t testing.TB, seed uint64, statements int, ask Ask, run Run) Counts {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 8))
	s := newSchema(r)
	for s.large || s.tables[0].key == nil || len(s.tables[0].rows) == 0 {
		s = newSchema(r)
	}
	s.inherited = true
	for i := range s.tables {
		if i == 0 || r.IntN(2) == 0 {
			s.tables[i].addChildren(r)
		}
	}
	return s.compare(t, seed, r, statements, ask, run)
}

// A child inherits from a table, directly or through earlier children.
type child struct {
	parents string
	// hasKey says that the child has a primary key like the table's. Otherwise these columns may be null.
	hasKey bool
	rows   [][]string
}

// addChildren gives the table one to three children.
func (t *table) addChildren(r *rand.Rand) {
	for i := range 1 + r.IntN(3) {
		c := child{parents: t.name, hasKey: t.key != nil && r.IntN(3) == 0}
		if i > 0 {
			sibling := t.childName(r.IntN(i))
			c.parents = pick(r, []string{t.name, sibling, sibling + ", " + t.name})
		}
		own := table{columns: t.columns}
		if c.hasKey {
			own.key = t.key
		}
		own.insertRandomRows(r, 1+r.IntN(3), false)
		if len(t.rows) > 0 { // the first row has a key of the parent
			twin := pick(r, t.rows)
			for _, k := range t.key {
				own.rows[0][k] = twin[k]
			}
		}
		c.rows = own.rows
		if c.hasKey {
			c.rows = own.rows[:1] // another row may have that key
		}
		t.children = append(t.children, c)
	}
}

func (t *table) childName(i int) string { return fmt.Sprint(t.name, i+1) }

// childScript returns the statements that create the children and insert their rows.
func (t *table) childScript() (list []string) {
	key := make([]string, len(t.key))
	for i, k := range t.key {
		key[i] = t.columns[k].name
	}
	for i, c := range t.children {
		name := t.childName(i)
		if c.hasKey && t.key != nil {
			list = append(list, "create table "+name+" (primary key ("+strings.Join(key, ", ")+")) inherits ("+c.parents+")")
		} else {
			list = append(list, "create table "+name+" () inherits ("+c.parents+")")
			for _, column := range key {
				list = append(list, "alter table "+name+" alter "+column+" drop not null")
			}
		}
		list = append(list, insertScript(name, c.rows)...)
	}
	return list
}

// eachChildReduction calls yield for the table without its last child, and without each row of a child. If yield returns false,
// it stops and returns false.
func (t *table) eachChildReduction(yield func(table) bool) bool {
	less := *t
	if n := len(t.children); n > 0 {
		less.children = t.children[:n-1]
		if !yield(less) {
			return false
		}
	}
	for i, c := range t.children {
		for j := range c.rows {
			less.children = slices.Clone(t.children)
			less.children[i].rows = slices.Delete(slices.Clone(c.rows), j, j+1)
			if !yield(less) {
				return false
			}
		}
	}
	return true
}

// A source is a table in a statement.
type source struct {
	*table
	alias string
}

// pickSource returns the table of one of the scope's own columns, in one of oneIn calls, and otherwise nil. It always returns nil for a
// schema without inheritance.
func (g *generator) pickSource(s *scope, oneIn int) *source {
	if !g.schema.inherited || len(s.columns) == 0 || g.IntN(oneIn) > 0 {
		return nil
	}
	return pick(g.Rand, s.columns).source
}

// wholeRow generates an expression of kind k from the whole row of a table, or returns nil.
func (g *generator) wholeRow(s *scope, k value.Kind) *node {
	forms := map[value.Kind][]string{
		value.Text: {"(#)::text", "to_jsonb(#)::text"},
		value.Bool: {"(# is null)", "(# is not null)", "((#)::text is null)"},
		value.Int4: {"num_nulls(#)", "length((#)::text)"},
	}[k]
	if from := g.pickSource(s, 3); from != nil && forms != nil {
		return expr(k, strings.Replace(pick(g.Rand, forms), "#", from.alias, 1))
	}
	return nil
}

// groupByKey returns the columns of a primary key, and the columns that they determine. Among the rows of children they determine
// none: PostgreSQL then returns the values of any row.
func (g *generator) groupByKey(s *scope) (key, determined []rowExpr) {
	from := g.pickSource(s, 2)
	if from == nil || from.key == nil {
		return nil, nil
	}
	for i, c := range from.rowExprs(from.alias + ".") { // without the padded column, which is last
		if slices.Contains(from.key, i) {
			key = append(key, c)
		} else if len(from.children) == 0 {
			determined = append(determined, c)
		}
	}
	return key, determined
}
