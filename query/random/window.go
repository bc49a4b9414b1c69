package random

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// addWindowFunctions returns a copy of a scope with one or two window functions as further columns.
func (g *generator) addWindowFunctions(s *scope) *scope {
	defer g.restoreSites(g.sites)
	g.sites.rule = noCalls // the select list can repeat them
	c := *s
	c.columns = slices.Clone(s.columns)
	for range 1 + g.IntN(2) {
		if len(s.columns) > 0 {
			c.columns = append(c.columns, g.windowFunction(s))
		}
	}
	return &c
}

// windowFunction generates a call of a window function. Its window has a total order if the result depends on
// the order of peers.
func (g *generator) windowFunction(s *scope) rowExpr {
	c := pick(g.Rand, s.columns)
	arg := c.node
	if c.kind != value.Float8 && g.IntN(4) == 0 {
		arg = expr(c.kind, "coalesce(@, @)", c.node, g.expr(&scope{columns: s.columns, with: s.with}, c.kind, 1))
	}
	k, text, totalOrder, frame := value.Int8, "count(@)", g.IntN(3) == 0, true
	switch g.IntN(12) {
	case 0:
		text, totalOrder, frame = "row_number()", true, false
	case 1:
		text, frame = pick(g.Rand, []string{"rank()", "dense_rank()"}), false
	case 2:
		k, text, frame = value.Float8, pick(g.Rand, []string{"percent_rank()", "cume_dist()"}), false
	case 3:
		k, text, totalOrder, frame = value.Int4, pick(g.Rand, []string{"ntile(1)", "ntile(2)", "ntile(3)", "ntile(20)"}), true, false
	case 4, 5:
		k, text, totalOrder, frame = c.kind, pick(g.Rand, []string{"lag(@)", "lead(@)", "lag(@, 2)", "lead(@, 3)", "lag(@, 1, @)", "lead(@, 2, @)", "lag(@, -1)"}), true, false
	case 6, 7:
		k, text, totalOrder = c.kind, pick(g.Rand, []string{"first_value(@)", "last_value(@)", "nth_value(@, 2)"}), true
	case 8, 9:
		switch {
		case c.kind == value.Bool:
			k, text = value.Bool, pick(g.Rand, []string{"bool_and(@)", "bool_or(@)"})
		case c.kind == value.Int2 || c.kind == value.Int4:
			text = "sum(@)"
		case c.kind == value.Int8 || c.kind == value.Numeric:
			k, text = value.Numeric, "sum(@)"
		case c.kind == value.Float8 && c.stored:
			k, text = value.Float8, pick(g.Rand, []string{"sum(@)", "avg(@)"})
		case c.kind == value.Text:
			k, text, totalOrder = value.Text, "string_agg(@, ',')", true
		}
	case 10:
		if supportsMinMax(c.kind) {
			k, text = c.kind, pick(g.Rand, []string{"min(@)", "max(@)"})
		}
	}
	n := expr(k, text+"@ over (@@@)")
	for range strings.Count(text, "@") {
		n.kids = append(n.kids, arg)
	}
	filter := fragment("")
	if frame && !strings.Contains(text, "_value") && g.IntN(4) == 0 { // of an aggregate
		filter = optionalClause(" filter (where @)", g.expr(&scope{columns: s.columns, with: s.with}, value.Bool, 1))
	}
	return rowExpr{node: g.windowDefinition(s, n, filter, totalOrder, frame), kind: k}
}

// windowDefinition generates PARTITION BY, ORDER BY and perhaps a frame for the call n. totalOrder demands an
// ORDER BY with all columns, and frame allows a frame clause.
func (g *generator) windowDefinition(s *scope, n, filter *node, totalOrder, frame bool) *node {
	partition := fragment("")
	if g.IntN(2) == 0 {
		by := list(", ", 1, pick(g.Rand, s.columns).node)
		if g.IntN(3) == 0 {
			by.kids = append(by.kids, pick(g.Rand, s.columns).node)
		}
		partition = optionalClause("partition by @", by)
	}
	order := list(", ", len(s.columns))
	first := pick(g.Rand, s.columns)
	if totalOrder {
		for _, i := range g.Perm(len(s.columns)) {
			order.kids = append(order.kids, fragment("@"+pick(g.Rand, []string{"", "", " desc", " nulls first"}), s.columns[i].node))
		}
	} else {
		order.minKids, order.kids = 1, []*node{fragment("@"+pick(g.Rand, []string{"", "", " desc", " nulls first"}), first.node)}
	}
	rows := ""
	switch {
	case !frame || g.IntN(3) == 0:
	case totalOrder && g.IntN(2) == 0:
		rows = " rows between " + g.frameBounds(pick(g.Rand, []string{"1", "2", "5"}))
	case !totalOrder && map[value.Kind]bool{value.Int2: true, value.Int4: true, value.Int8: true, value.Numeric: true, value.Float8: true}[first.kind] && g.IntN(2) == 0:
		rows = " range between " + g.frameBounds(pick(g.Rand, []string{"0", "1", "3"}))
		if g.IntN(6) == 0 { // a constant order, in which all rows are peers
			order.kids[0] = fragment("2")
		}
	case !totalOrder && map[value.Kind]bool{value.Date: true, value.Timestamp: true, value.TimestampTZ: true}[first.kind] && g.IntN(2) == 0:
		rows = " range between " + g.frameBounds(pick(g.Rand, []string{"interval '1 day'", "interval '1 month'"}))
	default:
		rows = " groups between " + g.frameBounds(pick(g.Rand, []string{"1", "2"}))
	}
	n.kids = append(n.kids, filter, partition, fragment(" order by @", order), fragment(rows))
	return n
}

// frameBounds generates the bounds of a frame. offset is used where a bound needs an offset.
func (g *generator) frameBounds(offset string) string {
	return strings.ReplaceAll(pick(g.Rand, []string{
		"unbounded preceding and current row", "unbounded preceding and unbounded following", "current row and unbounded following", "current row and current row",
		"# preceding and current row", "# preceding and # following", "unbounded preceding and # preceding", "# following and unbounded following",
		"current row and # following", "# preceding and # preceding", "# following and # following", "unbounded preceding and # following",
	}), "#", offset)
}
