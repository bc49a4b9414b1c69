package random

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// A rowExpr is an expression that has a value for each row, such as a column.
type rowExpr struct {
	node *node
	kind value.Kind
	// stored marks a column of a table, whose values are literals of the schema.
	stored bool
	// source is the table of such a column, nil if its whole row cannot be used.
	source *source
}

// A scope has what expressions at some place of a statement can refer to.
type scope struct {
	columns []rowExpr // of the current query
	outer   []rowExpr // of the outer queries
	with    []relation
	// aggregated are the rows of the groups, if an aggregate with calls is allowed. allowsWindows says the same of a window function.
	aggregated    *scope
	allowsWindows bool
}

// A relation is a common table expression.
type relation struct {
	name  string
	kinds []value.Kind
	// isClosed says that it refers to no outer row.
	isClosed, isMaterialized bool
}

// columnsOfKind returns the columns of kind k, of the current query and of outer queries.
func (s *scope) columnsOfKind(k value.Kind) (current, outer []*rowExpr) {
	for i := range s.columns {
		if s.columns[i].kind == k {
			current = append(current, &s.columns[i])
		}
	}
	for i := range s.outer {
		if s.outer[i].kind == k {
			outer = append(outer, &s.outer[i])
		}
	}
	return current, outer
}

// subqueryScope returns the scope of a subquery in an expression. It can refer to columns, but not to aggregates
// and other expressions.
func (s *scope) subqueryScope() *scope {
	in := &scope{with: s.with, outer: slices.Clone(s.outer)}
	for _, c := range s.columns {
		if c.node.column {
			in.outer = append(in.outer, c)
		}
	}
	return in
}

// derivedTableScope returns the scope of a subquery in FROM, which does not see the other items of FROM.
func (s *scope) derivedTableScope() *scope { return &scope{with: s.with, outer: s.outer} }

// newAlias returns a new alias: x1, x2 and so on.
func (g *generator) newAlias() string {
	g.lastName++
	return "x" + strconv.Itoa(g.lastName)
}

// randomKinds returns 1 to n kinds for the columns of a result.
func (g *generator) randomKinds(n int) []value.Kind {
	list := make([]value.Kind, 1+g.IntN(n))
	for i := range list {
		list[i] = pick(g.Rand, kinds)
	}
	return list
}

// query generates a query whose columns have the given kinds. Its last child is the ORDER BY clause. LIMIT only
// occurs with a total order.
func (g *generator) query(s *scope, of []value.Kind) *node {
	g.queriesLeft--
	with := fragment("")
	if g.queriesLeft > 0 && g.IntN(6) == 0 {
		with, s = g.withQuery(s)
	}
	isSorted, limit := g.IntN(3) == 0, ""
	if isSorted {
		limit = pick(g.Rand, []string{"", "", "", "", " limit 2", " limit 1", " limit 3 offset 1", " offset 2", " limit 0"})
	}
	defer g.restoreSites(g.sites)
	g.sites.rule = min(g.sites.rule, ruleIf(limit == ""))
	var body *node
	var rows *scope // what ORDER BY can refer to besides the result, nil for nothing
	switch {
	case g.queriesLeft > 1 && g.IntN(7) == 0:
		name := pick(g.Rand, []string{"union", "union", "union all", "union all", "intersect", "except", "intersect all", "except all"})
		side := func() *node { return g.query(s, of) }
		body = fragment("(@) "+name+" (@)", g.within(allOrNone, side), g.within(allOrNone, side))
	case g.IntN(20) == 0:
		rows := list(", ", 1)
		for range 1 + g.IntN(4) {
			rows.kids = append(rows.kids, fragment("(@)", g.clauseExprs("values", &scope{outer: s.outer, with: s.with}, of, 1)))
		}
		body = fragment("values @", rows)
	default:
		body, rows = g.selectQuery(s, of)
	}
	order := fragment("")
	if isSorted {
		first := fragment("")
		if rows != nil && len(rows.columns) > 0 && g.IntN(4) == 0 {
			first = optionalClause("@, ", g.inClause("order", always, func() *node { return g.fillTemplate(rows, value.Bool, "({x} {c} {x})", 0) }))
		}
		order = optionalClause(" order by @"+g.totalOrder(len(of))+"@", first, optionalClause(limit))
	}
	return &node{kind: query, text: "@@@", kids: []*node{with, body, order}}
}

// withQuery generates a WITH clause, and returns the scope that can read its query.
func (g *generator) withQuery(s *scope) (*node, *scope) {
	option := pick(g.Rand, []string{"", "", "materialized ", "not materialized "})
	r := relation{name: g.newAlias(), kinds: g.randomKinds(3), isClosed: len(s.outer) == 0 || g.IntN(2) == 0, isMaterialized: option == "materialized "}
	var body *node
	if r.isClosed {
		body = g.closedQuery(s, r.kinds, "with")
	} else {
		body = g.within(planned, func() *node { return g.query(s, r.kinds) })
	}
	in := *s
	in.with = append(slices.Clone(s.with), r)
	return optionalClause("with "+r.name+" ("+strings.Join(columnNames(len(r.kinds)), ", ")+") as "+option+"(@) ", body), &in
}

// columnNames returns c1 to cn.
func columnNames(n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = "c" + strconv.Itoa(i+1)
	}
	return list
}

// totalOrder returns an ORDER BY list with the positions of all columns, in random order and with random directions.
func (g *generator) totalOrder(columns int) string {
	by := make([]string, columns)
	for i, c := range g.Perm(columns) {
		by[i] = strconv.Itoa(c+1) + pick(g.Rand, []string{"", "", " desc", " nulls first", " desc nulls last"})
	}
	return strings.Join(by, ", ")
}

// exprs generates a list with an expression of each kind.
func (g *generator) exprs(s *scope, of []value.Kind, depth int) *node {
	l := list(", ", 1)
	for _, k := range of {
		l.kids = append(l.kids, g.expr(s, k, depth))
	}
	return l
}

// clauseExprs is exprs for a clause that computes each of them for each of its rows.
func (g *generator) clauseExprs(clause string, s *scope, of []value.Kind, depth int) *node {
	return g.inClause(clause, always, func() *node { return g.exprs(s, of, depth) })
}

// selectQuery generates a SELECT, and returns the scope that its ORDER BY can refer to besides the result.
func (g *generator) selectQuery(s *scope, of []value.Kind) (*node, *scope) {
	isFiltered := !g.sites.counts() || g.IntN(3) > 0
	isGrouped := g.IntN(3) == 0
	hasHaving := isGrouped && isFiltered && g.IntN(3) == 0
	outside := g.sites
	g.sites.rule = min(g.sites.rule, ruleIf(!hasHaving)) // which may move to WHERE
	tables, in := g.filteredFrom(s, isFiltered)
	where := fragment("")
	if isFiltered {
		where = g.inClause("where", ruleIf(tables.isFence), func() *node { return g.where(in) })
	}
	distinct := fragment("")
	if g.IntN(6) == 0 {
		distinct = optionalClause("distinct ")
	}
	group, having := fragment(""), fragment("")
	if isGrouped {
		group, in = g.groupBy(in, tables.isFence && where.text == "")
	}
	g.sites = outside
	if hasHaving {
		having = optionalClause(" having @", g.inClause("having", always, func() *node { return g.expr(in, value.Bool, 2) }))
	}
	in.allowsWindows = !isGrouped
	if g.IntN(5) == 0 {
		in = g.addWindowFunctions(in)
		in.allowsWindows = false // they cannot be nested
	}
	n := fragment("select @@ from @@@@", distinct, g.clauseExprs("select", in, of, 2), tables, where, group, having)
	if distinct.text != "" {
		in = nil
	}
	return n, in
}

// where generates a WHERE clause, or none. It is any condition, or comparisons of columns with constants, for
// which an index can be used.
func (g *generator) where(s *scope) *node {
	switch g.IntN(5) {
	case 0:
		return fragment("")
	case 1, 2:
		return optionalClause(" where @", g.expr(s, value.Bool, 3))
	}
	defer g.restoreSites(g.sites)
	g.sites.rule = min(g.sites.rule, planned)
	all := list(" and ", 1)
	for range 1 + g.IntN(2) {
		if len(s.columns) == 0 {
			break
		}
		c := pick(g.Rand, s.columns)
		text := pick(g.Rand, []string{"@ = @", "@ > @", "@ <= @", "@ in (@, @, @)", "@ between @ and @", "@ >= @", "@ <> @", "@ <> @"})
		n := expr(value.Bool, text, c.node)
		for range strings.Count(text, "@") - 1 {
			n.kids = append(n.kids, &node{kind: nodeKind(c.kind), text: typedLiteral(g.Rand, c.kind, false), leaf: true})
		}
		all.kids = append(all.kids, n)
	}
	if g.IntN(3) == 0 {
		all.kids = append(all.kids, g.expr(s, value.Bool, 2))
	}
	if len(all.kids) == 0 {
		return fragment("")
	}
	return optionalClause(" where @", all)
}

// groupBy generates a GROUP BY clause and aggregates, and returns the scope of the grouped rows. isUnfiltered says that no condition
// restricts the columns of s.
func (g *generator) groupBy(s *scope, isUnfiltered bool) (*node, *scope) {
	outside := g.sites
	defer g.restoreSites(outside)
	g.sites.rule = noCalls // the select list can repeat what is generated here
	hasSets := g.IntN(3) == 0
	isRollup := g.IntN(2) == 0
	var setItems []*node
	after := &scope{outer: s.outer, with: s.with}
	by := list(", ", 1)
	key, determined := g.groupByKey(s)
	for _, c := range key {
		by.kids = append(by.kids, c.node)
	}
	after.columns = slices.Concat(key, determined)
	for range g.IntN(3) + map[bool]int{true: 1}[hasSets] {
		if len(s.columns) == 0 {
			break
		}
		c := pick(g.Rand, s.columns)
		isStored := c.stored // PostgreSQL can replace other columns by subqueries, whose copies it takes for different
		if g.IntN(4) == 0 {
			text := map[value.Kind]string{value.Int4: "(@ % 2)", value.Text: "left(@, 1)", value.Date: "(@ - 1)"}[c.kind]
			if text != "" {
				c = rowExpr{node: expr(c.kind, text, c.node), kind: c.kind}
			}
		}
		switch {
		case outside.counts() && isStored && g.IntN(3) == 0: // one call, however often it is repeated
			g.sites = outside
			c = rowExpr{node: g.inClause("group", always, func() *node { return g.logged(c.kind, c.node) }), kind: c.kind}
			g.sites.rule = noCalls
		case hasSets && !isUnfiltered:
			// PostgreSQL 15 takes a column that a condition fixes for constant, and does not sort by it, although the sets make it null.
			c = rowExpr{node: expr(c.kind, "coalesce(@)", c.node), kind: c.kind}
		case !hasSets && !g.schema.edge && g.queriesLeft > 0 && g.IntN(8) == 0:
			c = rowExpr{node: g.subquery(s, c.kind, 1), kind: c.kind}
		}
		if hasSets {
			setItems = append(setItems, c.node)
		} else {
			by.kids = append(by.kids, c.node)
		}
		after.columns = append(after.columns, c)
	}
	if setItems != nil {
		by.kids = append(by.kids, g.groupingSets(setItems, isRollup))
		after.columns = append(after.columns, rowExpr{node: expr(value.Int4, "grouping(@)", list(", ", 1, setItems...)), kind: value.Int4})
	}
	for i := range after.columns {
		after.columns[i].source = nil
	}
	args := &scope{columns: s.columns, with: s.with}
	if outside.counts() && (!hasSets || isRollup) { // PostgreSQL computes the arguments again for each further order that it sorts by
		after.aggregated = args
	}
	for range 1 + g.IntN(3) {
		c := g.aggregate(args)
		if len(s.columns) > 0 && g.IntN(8) == 0 { // in a subquery the aggregate still belongs to the outer query
			if g.IntN(3) == 0 {
				c = rowExpr{node: expr(value.Int8, "count(*) filter (where @)", g.expr(args, value.Bool, 1)), kind: value.Int8}
			}
			c.node = expr(c.kind, pick(g.Rand, []string{"(select @)", "(select @ from (select 1) " + g.newAlias() + ")", "(select @ limit 1)"}), c.node)
		}
		after.columns = append(after.columns, c)
	}
	if len(by.kids) == 0 {
		return fragment(""), after
	}
	return optionalClause(" group by "+pick(g.Rand, []string{"", "", "", "distinct "})+"@", by), after
}

// groupingSets generates grouping sets in which each of the items occurs.
func (g *generator) groupingSets(items []*node, isRollup bool) *node {
	if isRollup {
		return fragment("rollup (@)", list(", ", 1, items...))
	}
	if g.IntN(2) == 0 {
		return fragment("cube (@)", list(", ", 1, items...))
	}
	sets := list(", ", 1)
	for _, item := range items {
		sets.kids = append(sets.kids, fragment("(@)", list(", ", 1, item, pick(g.Rand, items))))
	}
	for range g.IntN(3) {
		sets.kids = append(sets.kids, pick(g.Rand, []*node{fragment("()"), fragment("rollup (@)", pick(g.Rand, items))}))
	}
	return fragment("grouping sets (@)", sets)
}

// aggregate generates a call of an aggregate function.
func (g *generator) aggregate(s *scope) rowExpr {
	if len(s.columns) == 0 {
		return rowExpr{node: expr(value.Int8, "count(*)"), kind: value.Int8}
	}
	if from := g.pickSource(s, 5); from != nil {
		return rowExpr{node: expr(value.Int8, "count("+from.alias+".*)"), kind: value.Int8}
	}
	c := pick(g.Rand, s.columns)
	arg := c.node
	if c.kind != value.Float8 && g.IntN(3) == 0 {
		arg = expr(c.kind, "coalesce(@, @)", c.node, g.expr(s, c.kind, 1))
	}
	arg = g.logged(c.kind, arg)
	distinct := pick(g.Rand, []string{"", "", "distinct "})
	k, text := value.Int8, "count("+distinct+"@)"
	switch g.IntN(6) {
	case 0:
		text = "count(*)"
	case 1, 2, 3:
		switch {
		case c.kind == value.Float8 && !c.stored: // the sum would depend on the order
		case c.kind.Number() && c.kind != value.Float8 && g.IntN(4) == 0:
			k, text = value.Numeric, "round("+pick(g.Rand, []string{"variance", "stddev", "var_pop", "stddev_pop"})+"("+distinct+"@), 4)"
		case c.kind.Number() && g.IntN(2) == 0:
			k, text = value.Numeric, "round(avg("+distinct+"@), 4)"
			if c.kind == value.Float8 {
				k, text = value.Float8, "avg("+distinct+"@)"
			}
		case c.kind.Number():
			text = "sum(" + distinct + "@)"
			switch c.kind {
			case value.Int8, value.Numeric:
				k = value.Numeric
			case value.Float8:
				k = value.Float8
			}
		case c.kind == value.Bool:
			k, text = value.Bool, pick(g.Rand, []string{"bool_and(@)", "bool_or(@)", "every(@)"})
		case c.kind == value.Text:
			k, text = value.Text, "string_agg("+c.node.text+", ',' order by "+c.node.text+")" // ordering by another column would be nondeterministic
		}
	case 4, 5:
		if supportsMinMax(c.kind) && !g.schema.logsCalls { // with an index, these read only some rows
			k, text = c.kind, pick(g.Rand, []string{"min(@)", "max(@)"})
		}
	}
	n := expr(k, text)
	if strings.Contains(text, "@") {
		n.kids = []*node{arg}
	}
	if g.IntN(3) == 0 && !strings.HasPrefix(text, "round") {
		n.text += "@"
		n.kids = append(n.kids, optionalClause(" filter (where @)", g.expr(s, value.Bool, 1)))
	}
	return rowExpr{node: n, kind: k}
}

// supportsMinMax reports whether min and max accept a kind.
func supportsMinMax(k value.Kind) bool { return k != value.Bool && k != value.UUID }

// subquery generates an expression of kind k with a subquery.
func (g *generator) subquery(s *scope, k value.Kind, depth int) *node {
	in := s.subqueryScope()
	if k == value.Bool {
		of := []value.Kind{g.availableKind(s)}
		switch g.IntN(8) {
		case 6, 7:
			of = append(of, g.availableKind(s))
			operands := g.exprs(s, of, depth)
			return expr(k, "((@) "+pick(g.Rand, []string{"in", "in", "not in", "not in", "= any", "<> all", "< any", ">= all"})+" (@))", operands, g.query(in, of))
		case 0:
			return expr(k, "exists (@)", g.query(in, g.randomKinds(2)))
		case 1:
			return expr(k, "not exists (@)", g.query(in, of))
		case 2, 3:
			return expr(k, "(@ in (@))", g.expr(s, of[0], depth), g.query(in, of))
		case 4:
			return expr(k, "(@ not in (@))", g.expr(s, of[0], depth), g.query(in, of))
		}
		return expr(k, "(@ "+pick(g.Rand, []string{"= any", "< all", ">= any", "<> all", "> all", "<> any"})+" (@))", g.expr(s, of[0], depth), g.query(in, of))
	}
	if k == value.Text && g.IntN(2) == 0 { // aggregates whose result depends on the order, over a total order
		of := []value.Kind{pick(g.Rand, []value.Kind{value.Int4, value.Text, value.Date}), pick(g.Rand, kinds)}
		text := pick(g.Rand, []string{"array_to_string(array_agg(c1), ',', '-')", "string_agg(c1::text, ',')", "array_to_string(array_agg(distinct c1), ',', '-')"})
		return expr(k, "(select "+text+" from (select * from (@) "+g.newAlias()+" (c1, c2) order by "+g.totalOrder(len(of))+") "+g.newAlias()+")", g.query(in, of))
	}
	// A scalar subquery has one row at most: an aggregate, or LIMIT 1.
	if k != value.Interval && k != value.UUID && g.IntN(2) == 0 {
		tables, rows := g.from(in)
		return expr(k, "(select @(@) from @@)", fragment(pick(g.Rand, []string{"min", "max"})), g.expr(&scope{columns: rows.columns, with: s.with}, k, 1), tables, optionalClause(" where @", g.expr(rows, value.Bool, 2)))
	}
	tables, rows := g.from(in)
	return expr(k, "(select @ from @@ order by 1 limit 1)", g.expr(rows, k, 1), tables, optionalClause(" where @", g.expr(rows, value.Bool, 2)))
}
