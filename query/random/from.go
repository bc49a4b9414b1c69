package random

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// from generates a FROM clause, and returns the scope that it creates.
func (g *generator) from(s *scope) (*node, *scope) { return g.filteredFrom(s, true) }

// filteredFrom is from for a query that has conditions, or with isFiltered false has none.
func (g *generator) filteredFrom(s *scope, isFiltered bool) (*node, *scope) {
	form := g.IntN(8)
	isSingle := form < 4
	defer g.restoreSites(g.sites)
	g.sites.rule = min(g.sites.rule, ruleIf(isSingle))
	in := &scope{outer: s.outer, with: s.with}
	first, own := g.tableSource(s, isFiltered)
	in.columns = own
	if isSingle {
		return first, in
	}
	switch form {
	case 4:
		if n, merged := g.joinUsing(in); n != nil {
			return n, merged
		}
	case 5: // LATERAL with a reference to the left side
		if g.queriesLeft > 0 {
			name, of := g.newAlias(), g.randomKinds(2)
			q := g.query(&scope{with: s.with, outer: slices.Concat(s.outer, own)}, of)
			in.columns = append(in.columns, derivedColumns(name, of)...)
			join := pick(g.Rand, []string{"@ cross join lateral (@) " + name, "@ left join lateral (@) " + name, "@, lateral (@) " + name})
			join += " (" + strings.Join(columnNames(len(of)), ", ") + ")"
			if strings.Contains(join, "left") {
				join += " on true"
			}
			return &node{kind: from, text: join, kids: []*node{first, q}}, in
		}
	}
	if g.queriesLeft > 0 && g.IntN(12) == 0 { // LATERAL inside a join, with a reference outside that join
		next, more := g.tableSource(s, true)
		name, of := g.newAlias(), g.randomKinds(2)
		q := g.query(&scope{with: s.with, outer: slices.Concat(s.outer, own, more)}, of)
		in.columns = slices.Concat(own, more, derivedColumns(name, of))
		text := pick(g.Rand, []string{"@, @ join lateral (@) #", "@, @ left join lateral (@) #", "@ cross join (@ join lateral (@) #"})
		end := " (" + strings.Join(columnNames(len(of)), ", ") + ") on true" + map[bool]string{true: ")"}[strings.Contains(text, "cross")]
		return &node{kind: from, text: strings.Replace(text, "#", name, 1) + end, kids: []*node{first, next, q}}, in
	}
	for range 1 + g.IntN(2) {
		next, own := g.tableSource(s, true)
		both := &scope{columns: slices.Concat(in.columns, own), outer: s.outer, with: s.with}
		switch kind := pick(g.Rand, []string{" join ", " left join ", " right join ", " full join ", " cross join "}); kind {
		case " cross join ":
			first = &node{kind: from, text: "@ cross join @", kids: []*node{first, next}}
		default:
			on := g.columnsEqual(in.columns, own)
			if x, y := g.paddedColumns[first], g.paddedColumns[next]; x != nil && y != nil && g.IntN(2) == 0 {
				on = expr(value.Bool, pick(g.Rand, []string{"(@ = @)", "(@ = @)", "(@ is not distinct from @)"}), x, y)
			}
			if on == nil {
				on = expr(value.Bool, "true")
			}
			if kind != " full join " && g.IntN(3) == 0 {
				on = expr(value.Bool, "(@ "+pick(g.Rand, []string{"and", "or"})+" @)", on, g.expr(both, value.Bool, 2))
			}
			first = &node{kind: from, text: "@" + kind + "@ on @", kids: []*node{first, next, on}}
		}
		in = both
	}
	return first, in
}

// columnsEqual generates an equality between a column of each side, nil if they have no kind in common.
func (g *generator) columnsEqual(left, right []rowExpr) *node {
	for _, i := range g.Perm(len(left)) {
		for _, j := range g.Perm(len(right)) {
			if left[i].kind == right[j].kind {
				return expr(value.Bool, "(@ = @)", left[i].node, right[j].node)
			}
		}
	}
	return nil
}

// tableSource generates an item of FROM: a table, a CTE, a subquery or generate_series. It returns its columns. isFiltered says that
// conditions may refer to them.
func (g *generator) tableSource(s *scope, isFiltered bool) (*node, []rowExpr) {
	name := g.newAlias()
	if len(s.with) > 0 && g.IntN(2) == 0 {
		r := pick(g.Rand, s.with)
		return &node{kind: from, text: r.name + " " + name, leaf: true, isFence: r.isMaterialized}, derivedColumns(name, r.kinds)
	}
	if g.queriesLeft > 0 && g.IntN(5) == 0 {
		of, isFence := g.randomKinds(3), g.IntN(3) == 0
		text := "(@) " + name + " (" + strings.Join(columnNames(len(of)), ", ") + ")"
		clause := "from"
		if isFence {
			text, clause = "(select * from "+text+" offset 0) "+name, "fence"
		}
		q := g.inClause(clause, min(allOrNone, ruleIf(isFence || !isFiltered)), func() *node { return g.query(s.derivedTableScope(), of) })
		return &node{kind: from, text: text, kids: []*node{q}, isFence: isFence}, derivedColumns(name, of)
	}
	if g.IntN(12) == 0 {
		return &node{kind: from, text: "generate_series(" + strconv.Itoa(g.IntN(3)) + ", 3) " + name + " (c1)", leaf: true, isFence: true}, derivedColumns(name, []value.Kind{value.Int4})
	}
	t := &g.schema.tables[g.IntN(len(g.schema.tables))]
	n := &node{kind: from, text: t.name + " " + name, leaf: true, isFence: true}
	if len(t.children) > 0 && g.IntN(6) == 0 {
		n.text = "only " + n.text
	}
	if i := slices.IndexFunc(t.columns, func(c column) bool { return c.padded }); i >= 0 {
		if g.paddedColumns == nil {
			g.paddedColumns = map[*node]*node{}
		}
		g.paddedColumns[n] = &node{kind: other, text: name + "." + t.columns[i].name}
	}
	return n, t.rowExprs(name + ".")
}

// rowExprs returns the table's columns with the prefix name, such as "t1." or "". It leaves out blank-padded columns.
func (t *table) rowExprs(name string) (list []rowExpr) {
	from := &source{t, strings.TrimSuffix(name, ".")}
	for _, c := range t.columns {
		if !c.padded {
			list = append(list, rowExpr{&node{kind: nodeKind(c.kind), text: name + c.name, column: true}, c.kind, true, from})
		}
	}
	return list
}

// derivedColumns returns the columns c1, c2, ... of a subquery with an alias.
func derivedColumns(name string, kinds []value.Kind) []rowExpr {
	list := make([]rowExpr, len(kinds))
	for i, c := range columnNames(len(kinds)) {
		list[i] = rowExpr{node: &node{kind: nodeKind(kinds[i]), text: name + "." + c, column: true}, kind: kinds[i]}
	}
	return list
}

// joinUsing generates a join of two tables USING a column that both have, and its scope. It returns nil if there is no
// such column.
func (g *generator) joinUsing(s *scope) (*node, *scope) {
	for _, i := range g.Perm(len(g.schema.tables)) {
		for _, j := range g.Perm(len(g.schema.tables)) {
			left, right := &g.schema.tables[i], &g.schema.tables[j]
			for _, c := range left.columns {
				if c.padded || !slices.ContainsFunc(right.columns, func(o column) bool { return o.name == c.name && o.kind == c.kind }) {
					continue
				}
				x, y := g.newAlias(), g.newAlias()
				kind := pick(g.Rand, []string{" join ", " left join ", " right join ", " full join "})
				// In a full join the merged column is an expression, and PostgreSQL does not recognize it in a subquery of
				// a query that groups by it.
				merged := &node{kind: nodeKind(c.kind), text: c.name, column: kind != " full join "}
				in := &scope{outer: s.outer, with: s.with, columns: []rowExpr{{node: merged, kind: c.kind}}}
				for _, side := range []struct {
					of   *table
					name string
				}{{left, x}, {right, y}} {
					in.columns = append(in.columns, side.of.rowExprs(side.name+".")...)
				}
				return &node{kind: from, text: left.name + " " + x + kind + right.name + " " + y + " using (" + c.name + ")", leaf: true}, in
			}
		}
	}
	return nil, nil
}
