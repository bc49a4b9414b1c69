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
}

// A relation is a common table expression.
type relation struct {
	name  string
	kinds []value.Kind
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
	if g.queriesLeft > 0 && g.IntN(8) == 0 {
		r := relation{g.newAlias(), g.randomKinds(3)}
		with = optionalClause("with "+r.name+" ("+strings.Join(columnNames(len(r.kinds)), ", ")+") as (@) ", g.query(s, r.kinds))
		c := *s
		c.with = append(slices.Clone(s.with), r)
		s = &c
	}
	var body *node
	var rows *scope // what ORDER BY can refer to besides the result, nil for nothing
	switch {
	case g.queriesLeft > 1 && g.IntN(7) == 0:
		name := pick(g.Rand, []string{"union", "union", "union all", "union all", "intersect", "except", "intersect all", "except all"})
		body = fragment("(@) "+name+" (@)", g.query(s, of), g.query(s, of))
	case g.IntN(20) == 0:
		rows := list(", ", 1)
		for range 1 + g.IntN(4) {
			rows.kids = append(rows.kids, fragment("(@)", g.exprs(&scope{outer: s.outer, with: s.with}, of, 1)))
		}
		body = fragment("values @", rows)
	default:
		body, rows = g.selectQuery(s, of)
	}
	order := fragment("")
	if g.IntN(3) == 0 {
		first := fragment("")
		if rows != nil && len(rows.columns) > 0 && g.IntN(4) == 0 {
			first = optionalClause("@, ", g.fillTemplate(rows, value.Bool, "({x} {c} {x})", 0))
		}
		limit := optionalClause(pick(g.Rand, []string{"", "", "", "", " limit 2", " limit 1", " limit 3 offset 1", " offset 2", " limit 0"}))
		order = optionalClause(" order by @"+g.totalOrder(len(of))+"@", first, limit)
	}
	return &node{kind: query, text: "@@@", kids: []*node{with, body, order}}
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

// selectQuery generates a SELECT, and returns the scope that its ORDER BY can refer to besides the result.
func (g *generator) selectQuery(s *scope, of []value.Kind) (*node, *scope) {
	tables, in := g.from(s)
	where := g.where(in)
	distinct := fragment("")
	if g.IntN(6) == 0 {
		distinct = optionalClause("distinct ")
	}
	group, having := fragment(""), fragment("")
	if g.IntN(3) == 0 {
		if group, in = g.groupBy(in); g.IntN(3) == 0 {
			having = optionalClause(" having @", g.expr(in, value.Bool, 2))
		}
	}
	if g.IntN(5) == 0 {
		in = g.addWindowFunctions(in)
	}
	n := fragment("select @@ from @@@@", distinct, g.exprs(in, of, 2), tables, where, group, having)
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

// groupBy generates a GROUP BY clause and aggregates, and returns the scope of the grouped rows.
func (g *generator) groupBy(s *scope) (*node, *scope) {
	after := &scope{outer: s.outer, with: s.with}
	by := list(", ", 1)
	key, determined := g.groupByKey(s)
	for _, c := range key {
		by.kids = append(by.kids, c.node)
	}
	after.columns = slices.Concat(key, determined)
	for range g.IntN(3) {
		if len(s.columns) == 0 {
			break
		}
		c := pick(g.Rand, s.columns)
		if g.IntN(4) == 0 {
			text := map[value.Kind]string{value.Int4: "(@ % 2)", value.Text: "left(@, 1)", value.Date: "(@ - 1)"}[c.kind]
			if text != "" {
				c = rowExpr{node: expr(c.kind, text, c.node), kind: c.kind}
			}
		}
		if !g.schema.edge && g.queriesLeft > 0 && g.IntN(8) == 0 {
			c = rowExpr{node: g.subquery(s, c.kind, 1), kind: c.kind}
		}
		by.kids = append(by.kids, c.node)
		after.columns = append(after.columns, c)
	}
	for i := range after.columns {
		after.columns[i].source = nil
	}
	args := &scope{columns: s.columns, with: s.with}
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
	return optionalClause(" group by @", by), after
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
		if supportsMinMax(c.kind) {
			k, text = c.kind, pick(g.Rand, []string{"min(@)", "max(@)"})
		}
	}
	n := expr(k, text)
	if strings.Contains(text, "@") {
		n.kids = []*node{arg}
	}
	if g.IntN(5) == 0 && !strings.HasPrefix(text, "round") {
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
		switch g.IntN(6) {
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
