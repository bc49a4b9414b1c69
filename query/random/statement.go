package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// A Statement is a generated statement.
type Statement struct {
	root *node
	// readBack is a query for what the statement has changed, empty if it changes nothing.
	readBack string
	// Exact says that every expression is computed for every row. Errors and all digits must then be the same.
	Exact bool
}

func (s *Statement) String() string { return s.root.String() }

// ordered reports whether the statement has an ORDER BY clause.
func (s *Statement) ordered() bool { return s.root.kind == query && s.root.kids[2].text != "" }

// newStatement generates a statement for the schema.
func (s *Schema) newStatement(r *rand.Rand) *Statement {
	g := &generator{Rand: r, schema: s, queriesLeft: 4, typeErrorIn: -1}
	if s.logsCalls {
		g.sites.rule, g.queriesLeft = always, 6
	} else if r.IntN(15) == 0 {
		g.typeErrorIn = 1 + r.IntN(10)
	}
	if s.edge {
		t := &s.tables[0]
		in := &scope{}
		in.columns = t.rowExprs("")
		all := append([]value.Kind{value.Interval}, kinds...)
		return &Statement{Exact: true, root: fragment("select @ from "+t.name, list(", ", 1, g.expr(in, pick(r, all), 1+r.IntN(3))))}
	}
	if r.IntN(6) == 0 {
		return g.dml()
	}
	if !s.logsCalls && r.IntN(12) == 0 {
		return g.selectStar()
	}
	return &Statement{root: g.query(&scope{}, g.randomKinds(4))}
}

// withOtherConstants returns the statement with other constants of the same shape, for which a cached plan can
// be used.
func (s *Statement) withOtherConstants(r *rand.Rand, edge bool) *Statement {
	var other func(n *node) *node
	other = func(n *node) *node {
		c := *n
		if n.leaf && n.kind >= 0 {
			for range 20 { // until one has the same shape
				if text := typedLiteral(r, value.Kind(n.kind), edge); literalShape(text) == literalShape(n.text) {
					c.text = text
					break
				}
			}
		}
		c.kids = make([]*node, len(n.kids))
		for i, k := range n.kids {
			c.kids[i] = other(k)
		}
		return &c
	}
	c := *s
	c.root = other(s.root)
	return &c
}

// literalShape returns a literal without its digits and without its quoted text.
func literalShape(text string) string {
	before, rest, quoted := strings.Cut(text, "'")
	if i := strings.LastIndexByte(rest, '\''); quoted {
		return before + "'" + rest[i:]
	}
	return strings.Map(func(c rune) rune {
		if c >= '0' && c <= '9' {
			return -1
		}
		return c
	}, text)
}

// selectStar generates a SELECT * or SELECT t.*, sometimes with a natural join or a locking clause.
func (g *generator) selectStar() *Statement {
	tables, in := g.from(&scope{})
	if g.IntN(3) == 0 {
		x, y := pick(g.Rand, g.schema.tables), pick(g.Rand, g.schema.tables)
		tables, in = fragment(x.name+" x1 natural"+pick(g.Rand, []string{" join ", " left join ", " right join ", " full join "})+y.name+" x2"), &scope{columns: append(x.rowExprs("x1."), y.rowExprs("x2.")...)}
	}
	list := "*"
	if names := g.tableAliases(in); len(names) > 0 && g.IntN(2) == 0 { // t.* of one or two tables
		list = names[0] + ".*"
		if len(names) > 1 && g.IntN(2) == 0 {
			list += ", " + names[1] + ".*"
		}
	}
	lock := optionalClause(pick(g.Rand, []string{"", "", " for update", " for share nowait", " for no key update skip locked"}))
	return &Statement{root: fragment("select "+list+" from @@@", tables, g.where(in), lock)}
}

// tableAliases returns the aliases of the tables in a scope in random order.
func (g *generator) tableAliases(s *scope) (names []string) {
	for _, i := range g.Perm(len(s.columns)) {
		name, _, found := strings.Cut(s.columns[i].node.text, ".")
		if found && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// dml generates an INSERT, an UPDATE or a DELETE.
func (g *generator) dml() *Statement {
	t := &g.schema.tables[g.IntN(len(g.schema.tables))]
	st := &Statement{readBack: "select * from " + t.name + " order by " + strings.Join(ordinals(len(t.columns)), ", ")}
	in := &scope{columns: t.rowExprs(t.name + ".")}
	// UPDATE FROM and DELETE USING may join other tables. The new values do not depend on these, because it is
	// undefined which of several matching rows counts.
	with, both := fragment(""), in
	if g.IntN(4) == 0 {
		g.sites.rule = min(g.sites.rule, planned)
		tables, more := g.from(&scope{})
		with, both = optionalClause("@", tables), &scope{columns: slices.Concat(in.columns, more.columns)}
	}
	where := g.inClause("where", always, func() *node { return g.where(both) })
	returning := fragment("")
	if g.IntN(3) == 0 {
		returning = optionalClause(" returning @", g.clauseExprs("returning", &scope{columns: in.columns}, g.randomKinds(2), 1))
	}
	switch g.IntN(3) {
	case 0:
		into, of := make([]string, 0, len(t.columns)), make([]value.Kind, 0, len(t.columns))
		for i, c := range t.columns {
			if g.IntN(4) > 0 || i == 0 {
				into, of = append(into, c.name), append(of, c.kind)
			}
		}
		rows, conflict := g.query(&scope{}, of), fragment("")
		if t.key != nil && g.IntN(2) == 0 { // with several rows the result would depend on their order
			rows = fragment("values (@)", g.clauseExprs("values", &scope{}, of, 0))
			conflict = g.inClause("conflict", always, func() *node { return g.onConflict(t, in) })
		}
		st.root = fragment("insert into "+t.name+" ("+strings.Join(into, ", ")+") @@@", rows, conflict, returning)
	case 1:
		set := list(", ", 1)
		for _, i := range g.Perm(len(t.columns))[:1+g.IntN(min(2, len(t.columns)))] {
			c := &t.columns[i]
			set.kids = append(set.kids, fragment(c.name+" = @", g.clauseExprs("set", in, []value.Kind{c.kind}, 2)))
		}
		if with.text != "" {
			with.text = " from @"
		}
		st.root = fragment("update "+t.name+" set @@@@", set, with, where, returning)
	default:
		if with.text != "" {
			with.text = " using @"
		}
		st.root = fragment("delete from "+t.name+"@@@", with, where, returning)
	}
	return st
}

// onConflict generates an ON CONFLICT clause.
func (g *generator) onConflict(t *table, in *scope) *node {
	if g.IntN(3) == 0 {
		return optionalClause(" on conflict do nothing")
	}
	key := make([]string, len(t.key))
	for i, k := range t.key {
		key[i] = t.columns[k].name
	}
	both := &scope{columns: slices.Clone(in.columns)}
	both.columns = append(both.columns, t.rowExprs("excluded.")...)
	c := pick(g.Rand, t.columns)
	return optionalClause(" on conflict ("+strings.Join(key, ", ")+") do update set "+c.name+" = @@", g.expr(both, c.kind, 2), g.where(both))
}

// ordinals returns the numbers 1 to n as text.
func ordinals(n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprint(i + 1)
	}
	return list
}
