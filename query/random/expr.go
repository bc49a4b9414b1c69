package random

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// exprForms are templates of expressions by the kind of their result. Braces mark a placeholder: the letters of a
// kind for an expression of that kind, = for one of the result's kind, x for one of a kind that is the same in
// the whole template, l for a quoted literal of that kind, k for a number from 1 to 4, and c for a comparison
// operator.
var exprForms = map[value.Kind][]string{
	value.Int2: {"({i2} + {i2})", "(- {i2})", "({i2} % {k}::smallint)", "({i4} % 7)::smallint"},
	value.Int4: {
		"({i4} + {i4})", "({i4} - {i2})", "({i2} * {i4})", "({i4} / {k})", "({i4} % {k})", "(- {i4})", "abs({i4})", "length({t})", "({d} - {d})", "(array[{i4}, {k}])[{k}]", "array_length(array[{i4}, {k}], 1)",
		"position({t} in {t})", "({b})::int", "mod({i4}, {k})", "extract(year from {d})::int", "({n})::int", "({f})::int", "octet_length({t})",
	},
	value.Int8:    {"({i8} + {i4})", "({i8} - {i8})", "({i2} * {i8})", "({i8} / {k})", "(- {i8})", "({i4})::bigint", "({n})::bigint", "abs({i8})"},
	value.Numeric: {"({n} + {n})", "({n} - {i4})", "({n} * {i4})", "({n} * {n})", "round({n} / {k}, 3)", "round({n}, 1)", "trunc({n}, 1)", "ceil({n})", "floor({n})", "abs({n})", "({i8})::numeric", "(- {n})", "extract(month from {s})", "sign({n})", "({n} % {k})"},
	value.Float8:  {"({f} + {f})", "({f} * {i4})", "({f} / {k})", "({f} - {n})", "({i4})::float8", "({n})::float8", "round({f})", "floor({f})", "ceil({f})", "abs({f})", "(- {f})", "sign({f})"},
	value.Text: {
		"({t} || {t})", "({t} || {i4})", "({d} || {t})", "lower({t})", "substring({t}, {k}, {k})", "left({t}, {k})", "right({t}, - {k})", "replace({t}, 'a', 'xy')", "lpad({t}, {k}, '*')",
		"({i4})::text", "({d})::text", "({b})::text", "({s})::text", "({u})::text", "reverse({t})", "trim({t})", "concat({t}, {i4}, {b})", "split_part({t}, 'b', {k})", "({t})::varchar(2)", "repeat({t}, {k})", "rtrim({t}, 'b')",
		"array_to_string(array[{i4}, {k}] || {i4}, ',', '-')",
		"({t} || current_schema)", "coalesce(current_setting('no.such', true), {t})",
	},
	value.Bool: {
		"({x} {c} {x})", "({x} {c} {x})", "({x} = {x})", "({x} = {l})", "({l} {c} {x})", "({i4} {c} {n})", "({i8} {c} {i2})", "({f} {c} {i4})", "({d} {c} {s})", "({v} {c} {v})", "({z} {c} {s})", "({d} {c} {z})",
		"({b} and {b})", "({b} and {b})", "({b} or {b})", "({b} or {b})", "(not {b})", "({x} is null)", "({x} is not null)", "({b} is true)", "({b} is not true)", "({b} is not false)", "({b} is unknown)",
		"({x} is distinct from {x})", "({x} is not distinct from {x})", "({x} between {x} and {x})", "({x} not between {x} and {x})", "({x} between symmetric {x} and {x})",
		"({x} in ({x}, {l}, {x}))", "({x} not in ({x}, {x}))", "({x} in ({l}, null))", "({t} like '%a_')", "({t} not like {t})", "({t} ilike 'B%')", "starts_with({t}, {t})", "(null = {x})",
		"({x} = any (array[{x}, {l}]))", "({x} <> all (array[{x}, {x}]))", "({i4} = any (array[{i4}, {k}] || {i4}))", "({d} <> all (array[{d}] || array[{d}]))", "({t} ~ '^[ab].')", "({t} !~* 'B$')",
		"(({s}, {s}) overlaps ({s}, {s}))", "({i4} = any (array[]::int[]))", "({t} <> all (array[]::text[]))",
	},
	value.Date:        {"({d} + {i2})", "({d} - {k})", "({s})::date", "make_date(2000 + {k}, {k}, {k})", "({i2} + {d})"},
	value.Timestamp:   {"({d} + {v})", "({s} + {v})", "({s} - {v})", "date_trunc('month', ({s})::timestamp)", "({d})::timestamp", "({v} + {d})"},
	value.TimestampTZ: {"({z} + {v})", "({z} - {v})", "date_trunc('day', {z})", "({s})::timestamptz", "({d})::timestamptz"},
	value.UUID:        {"(lpad(({i4} % 3 + 3)::text, 32, '0'))::uuid", "(md5({t}))::uuid"},
	value.Interval:    {"({s} - {s})", "({z} - {z})", "({v} + {v})", "({v} * {k})", "(- {v})", "({s} - {d})"},
}

// anyKindForms are templates for all kinds.
var anyKindForms = []string{
	"case when {b} then {=} else {=} end", "case when {b} then {=} when {b} then null end", "case {x} when {x} then {=} when {l} then {=} else {=} end",
	"coalesce({=}, {=})", "coalesce(null, {=}, {=})", "nullif({=}, {=})", "greatest({=}, {=})", "least({=}, {=}, {=})",
}

// edgeForms are templates whose result shows all digits, or that may fail. Only schemas with edge values use
// them.
var edgeForms = map[value.Kind][]string{
	value.Int2: {"({i2} * {i2})", "({i4})::smallint", "({i2} / {i2})", "({t})::smallint", "abs({i2})"},
	value.Int4: {"({i4} / {i4})", "({i4} % {i2})", "({i8})::int", "({t})::int", "({n})::int", "ascii({t})", "bit_length({t})", "gcd({i4}, {i4})", "lcm({i2}, {i4})", "strpos({t}, {t})", "scale({n})", "extract(doy from {s})::int", "extract(week from {d})::int"},
	value.Int8: {"({i8} * {i4})", "({i8} / {i8})", "({i8} % {i8})", "({f})::bigint", "({t})::bigint", "gcd({i8}, {i4})"},
	value.Numeric: {"({n} / {n})", "({n} / {i4})", "({n} % {n})", "({f})::numeric(20,3)", "({t})::numeric", "({n})::numeric(4,1)", "round({n}, - {k})", "round({n}, {k})", "extract(epoch from {s})", "extract(second from {s})", "extract(isoyear from {s})", "extract(century from {d})", "extract(microseconds from {s})", "extract(epoch from {v})", "extract(day from {v})", "extract(decade from {z})", "extract(millennium from {s})", "extract(dow from {d})", "extract(isodow from {s})",
		"div({n}, {n})", "factorial({k})", "round((sin({f}))::numeric, 9)", "round((cbrt({f}))::numeric, 9)", "round((atan2({f}, {f}))::numeric, 9)", "round((degrees({f}))::numeric, 4)", "sqrt(abs({n}))", "ln(abs({n}) + 1)", "power({n}, 2)", "exp({n} / 100)", "log(abs({n}) + 0.5)"},
	value.Float8: {"({f} / {f})", "({f} * {f})", "({t})::float8", "({f} / {i4})", "sqrt({f})", "trunc({f})"},
	value.Text: {"({n})::text", "({f})::text", "substring({t}, {i2})", "left({t}, {i2})", "({f} || {t})", "({n} || '')", "split_part({t}, {t}, {i2})", "rpad({t}, {k})", "({v})::text", "({z})::text",
		"to_char({s}, 'YYYY-MM-DD HH24:MI:SS.US')", "to_char({s}, 'Day, DD Mon YY HH12 AM')", "to_char({s}, 'FMMonth FMDDth, Q J IW IYYY DDD')", "to_char({s}, 'CC RM W WW IDDD SSSS Y,YYY D ID')", "to_char({z}, 'TZ FF3 MS P.M. HH24')", "to_char({s}, 'month MONTH mon Dy dy DDTH \"of\" FMMM')", "to_char({n}, 'RN')", "to_char({n}, 'L9G999D99MI')",
		"to_char({n}, '999.99')", "to_char({n}, 'FM0,000.0')", "to_char({i4}, 'S9,999')", "to_char({i4}, 'FM000PR')",
		"format('%s-%I', {x}, {t})", "format('%L|%s', {x}, {x})", "initcap({t})", "md5({t})", "overlay({t} placing {t} from {k})", "quote_ident({t})", "quote_literal({t})", "to_hex({i4})", "translate({t}, 'ab1', 'x')", "concat_ws(',', {t}, {x}, {t})", "chr({k} + 64)", "encode(({t})::bytea, 'hex')", "date_part('hour', {s})::text",
	},
	value.Bool:        {"({t} like {t})", "({t})::bool", "({i4})::bool", "({f} {c} {n})", "({f} {c} {i8})"},
	value.Date:        {"({t})::date", "make_date({i2}, {i2}, {i2})"},
	value.Timestamp:   {"({t})::timestamp", "date_trunc('week', ({s})::timestamp)", "date_trunc('quarter', ({s})::timestamp)", "date_trunc('hour', ({s})::timestamp)", "date_trunc('decade', ({s})::timestamp)", "({z})::timestamp", "make_timestamp(2000 + {i2}, {k}, {k}, {k}, {k}, 1.5)", "date_bin('15 minutes', {s}, timestamp '2001-01-01')"},
	value.TimestampTZ: {"({t})::timestamptz", "date_trunc('month', {z})", "to_timestamp({i4})", "date_bin('1 day', {z}, {z})"},
	value.UUID:        {"({t})::uuid", "(({u})::text)::uuid"},
	value.Interval:    {"({v} / {k})", "({v} * {f})", "age({s}, {s})", "age({z}, {z})", "justify_days({v})", "justify_hours({v})", "justify_interval({v})", "date_trunc('hour', {v})"},
}

var kindLetters = map[string]value.Kind{
	"i2": value.Int2, "i4": value.Int4, "i8": value.Int8, "n": value.Numeric, "f": value.Float8, "t": value.Text, "b": value.Bool, "d": value.Date, "s": value.Timestamp, "z": value.TimestampTZ, "v": value.Interval, "u": value.UUID,
}

// A generator generates one statement.
type generator struct {
	*rand.Rand
	schema   *Schema
	lastName int // number of a name
	// typeErrorIn counts down the expressions until one of a wrong kind is generated. A negative number means
	// never.
	typeErrorIn int
	// queriesLeft is how many subqueries may still be generated.
	queriesLeft int
	// paddedColumns has the column with trailing blanks of each table in FROM.
	paddedColumns map[*node]*node
	sites         callSites
}

// pick returns a random element of list.
func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// expr generates an expression of kind k with at most depth levels. When typeErrorIn reaches 0, it generates one of a
// random kind or an unknown column instead.
func (g *generator) expr(s *scope, k value.Kind, depth int) *node {
	if g.typeErrorIn--; g.typeErrorIn == 0 {
		if g.IntN(3) == 0 {
			return &node{kind: nodeKind(k), text: "nothing", leaf: true}
		}
		k = pick(g.Rand, kinds)
	}
	if g.sites.rule != noCalls && depth > 0 && g.IntN(3) == 0 {
		if n := g.loggedOperation(s, k); n != nil {
			return n
		}
	}
	if g.sites.counts() && g.IntN(3) == 0 {
		return g.logged(k, g.operation(s, k, depth))
	}
	return g.operation(s, k, depth)
}

// operation generates a leaf, a subquery or an operator for expr.
func (g *generator) operation(s *scope, k value.Kind, depth int) *node {
	if depth <= 0 || g.IntN(4) == 0 {
		return g.leaf(s, k)
	}
	if !g.schema.edge && k == value.Bool && g.IntN(8) == 0 {
		return g.rowComparison(s, depth-1)
	}
	if !g.schema.edge && g.queriesLeft > 0 && g.IntN(8) == 0 {
		return g.within(planned, func() *node { return g.subquery(s, k, depth-1) })
	}
	all := exprForms[k]
	switch {
	case g.IntN(5) == 0:
		all = anyKindForms
	case g.schema.edge && g.IntN(2) == 0:
		all = edgeForms[k]
	}
	return g.fillTemplate(s, k, pick(g.Rand, all), depth-1)
}

// rowComparison generates a comparison of two rows. An inequality always computes its first pair, and the others as far as it needs them.
func (g *generator) rowComparison(s *scope, depth int) *node {
	operator := pick(g.Rand, []string{"<", "<=", ">", ">=", "=", "<>", "is distinct from"})
	var sides [2][]*node
	for i := range 2 + g.IntN(2) {
		k := g.availableKind(s)
		isComputed := i == 0 && slices.Contains([]string{"<", "<=", ">", ">="}, operator)
		for side := range sides {
			sides[side] = append(sides[side], g.inClause("row", ruleIf(isComputed), func() *node { return g.expr(s, k, depth) }))
		}
	}
	return expr(value.Bool, "((@) "+operator+" (@))", list(", ", len(sides[0]), sides[0]...), list(", ", len(sides[1]), sides[1]...))
}

// fillTemplate returns an expression of kind k from a template (see exprForms). It replaces each placeholder by a
// random literal, operator or expression of at most depth levels.
func (g *generator) fillTemplate(s *scope, k value.Kind, text string, depth int) *node {
	defer g.restoreSites(g.sites)
	g.sites.rule = min(g.sites.rule, ruleOfOperands(text))
	likely := g.availableKind(s)
	n := &node{kind: nodeKind(k)}
	for {
		before, rest, found := strings.Cut(text, "{")
		n.text += before
		if !found {
			break
		}
		var what string
		what, text, _ = strings.Cut(rest, "}")
		switch what {
		case "c":
			n.text += pick(g.Rand, []string{"=", "<>", "<", "<=", ">", ">="})
			continue
		case "k":
			n.kids = append(n.kids, &node{kind: nodeKind(value.Int4), text: strconv.Itoa(1 + g.IntN(4)), leaf: true})
		case "l":
			quoted := strings.Trim(literal(g.Rand, likely, g.schema.edge), "'")
			n.kids = append(n.kids, fragment("'"+quoted+"'"))
		case "x":
			n.kids = append(n.kids, g.expr(s, likely, depth))
		case "=":
			n.kids = append(n.kids, g.expr(s, k, depth))
		default:
			n.kids = append(n.kids, g.expr(s, kindLetters[what], depth))
		}
		n.text += "@"
	}
	if g.schema.edge {
		g.dependOnColumn(s, n)
	}
	return n
}

// dependOnColumn replaces an argument of a constant expression by a column. PostgreSQL computes constant
// expressions when it plans, even if they are never evaluated, and reports their errors.
func (g *generator) dependOnColumn(s *scope, n *node) {
	if n.dependsOnColumn() {
		return
	}
	for i, k := range n.kids {
		if k.kind >= 0 {
			if c := g.column(s, value.Kind(k.kind)); c != nil {
				n.kids[i] = c
				return
			}
		}
	}
}

// allDependOnColumns reports whether no expression in the tree is constant, except for literals.
func (n *node) allDependOnColumns() bool {
	return (n.kind < 0 || n.leaf || n.dependsOnColumn()) && !slices.ContainsFunc(n.kids, func(k *node) bool { return !k.allDependOnColumns() })
}

func (n *node) dependsOnColumn() bool {
	return n.column || slices.ContainsFunc(n.kids, (*node).dependsOnColumn)
}

// availableKind returns a kind that the scope probably has columns of.
func (g *generator) availableKind(s *scope) value.Kind {
	if len(s.columns) > 0 && g.IntN(4) > 0 {
		return pick(g.Rand, s.columns).kind
	}
	return pick(g.Rand, kinds)
}

// leaf returns a column, a literal or a function of a whole row, of kind k.
func (g *generator) leaf(s *scope, k value.Kind) *node {
	if n := g.wholeRow(s, k); n != nil {
		return n
	}
	if g.IntN(5) > 0 {
		if c := g.column(s, k); c != nil {
			return c
		}
		if k.Number() { // or a cast of another number
			for _, other := range []value.Kind{value.Int4, value.Int2, value.Int8, value.Numeric, value.Float8} {
				if c := g.column(s, other); c != nil && g.IntN(2) == 0 {
					return expr(k, "(@)::"+typeNames[k], c)
				}
			}
		}
	}
	text := typedLiteral(g.Rand, k, g.schema.edge)
	if g.IntN(12) == 0 {
		text = "null::" + typeNames[k]
	}
	return &node{kind: nodeKind(k), text: text, leaf: true}
}

// column returns a random column of kind k, of the current or an outer query, nil if there is none.
func (g *generator) column(s *scope, k value.Kind) *node {
	candidates, outer := s.columnsOfKind(k)
	if len(outer) > 0 && (len(candidates) == 0 || g.IntN(3) == 0) {
		candidates = outer
	}
	if len(candidates) == 0 {
		return nil
	}
	return pick(g.Rand, candidates).node
}
