package statmix

import (
	"fmt"
	"math"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A binding ties a parameter to a key: a column, or an expression of columns of one table.
type binding struct {
	parameter int
	key       string
	use       use
	// offset tells the parameters of a list apart, which take the values of different rows.
	offset    int
	isNegated bool
}

// A use is how a parameter relates to the values of its key.
type use byte

const (
	asValue  use = iota
	asStored     // a value to write, which may be null
	asLowerBound
	asUpperBound
	asArray   // of values
	asPrefix  // a pattern for LIKE
	asInfix   // a pattern for ILIKE
	asPiece   // a part of a value, which the statement makes a pattern
	asKeyword // a word of a value, for a text search
)

// An argument is a parameter that is passed to a function at a position, from 0 on.
type argument struct {
	parameter, position int
	function            string
}

// parameterOf returns the number of a parameter, also in casts, and 0 for any other expression.
func parameterOf(n *pgquery.Node) int { return int(withoutCasts(n).GetParamRef().GetNumber()) }

func withoutCasts(n *pgquery.Node) *pgquery.Node {
	for n.GetTypeCast() != nil {
		n = n.GetTypeCast().Arg
	}
	return n
}

func functionName(x *pgquery.FuncCall) string {
	_, name := parse.QualifiedName(x.Funcname)
	return name
}

// parametersIn returns those of an expression, in the order of the text.
func parametersIn(n *pgquery.Node) (list []int) {
	parse.Walk(n.ProtoReflect(), func(node any) bool {
		if p, ok := node.(*pgquery.ParamRef); ok {
			list = append(list, int(p.Number))
		}
		return true
	})
	return list
}

var aggregateNames = []string{"count", "sum", "avg", "min", "max", "array_agg", "string_agg", "json_agg", "jsonb_agg", "bool_or", "bool_and"}

// where analyzes a WHERE clause, and notes its conditions without parameters.
func (a *analysis) where(s *scope, clause *pgquery.Node) {
	a.expressions(s, clause)
	for _, n := range conjuncts(clause) {
		if k := s.key(n); k.ref != nil {
			k.ref.filters = append(k.ref.filters, k.sql)
		}
	}
}

// expressions finds the comparisons, calls and subqueries in expressions.
func (a *analysis) expressions(s *scope, list ...*pgquery.Node) {
	for _, n := range list {
		if n == nil {
			continue
		}
		parse.Walk(n.ProtoReflect(), func(node any) bool {
			switch x := node.(type) {
			case *pgquery.Node:
				if x.GetAExpr() != nil || x.GetFuncCall() != nil || x.GetCoalesceExpr() != nil || x.GetCaseExpr() != nil {
					a.terms = append(a.terms, term{x, s})
				}
			case *pgquery.CaseExpr:
				for i, when := range x.Args {
					a.branch = i
					a.bind(s, x.Arg, when.GetCaseWhen().Expr, asValue, 0)
					a.expressions(s, when)
				}
				a.branch = 0
				a.expressions(s, x.Arg, x.Defresult)
				return false
			case *pgquery.BoolExpr:
				outer := a.isNegated
				a.isNegated = outer || x.Boolop == pgquery.BoolExprType_NOT_EXPR
				a.expressions(s, x.Args...)
				a.isNegated = outer
				return false
			case *pgquery.SubLink:
				a.aggregates = a.aggregates || x.SubLinkType == pgquery.SubLinkType_EXISTS_SUBLINK
				a.statement(x.Subselect, s)
				return false
			case *pgquery.FuncCall:
				a.call(x)
			case *pgquery.A_Expr:
				a.comparison(s, x)
			}
			return true
		})
	}
}

// firstArguments are values for the first arguments of some functions, which applications write as constants.
var firstArguments = map[string][]string{
	"date_trunc": {"'day'", "'month'", "'hour'", "'year'", "'week'"}, "date_part": {"'year'", "'month'", "'day'"}, "timezone": {"'UTC'"},
	"to_tsvector": {"'english'"}, "to_tsquery": {"'english'"}, "plainto_tsquery": {"'english'"}, "websearch_to_tsquery": {"'english'"},
}

func (a *analysis) call(x *pgquery.FuncCall) {
	name := functionName(x)
	a.calls = append(a.calls, name)
	a.aggregates = a.aggregates || slices.Contains(aggregateNames, name)
	for i, arg := range x.Args {
		switch p := parameterOf(arg); {
		case p == 0:
		case i == 0 && len(x.Args) > 1 && firstArguments[name] != nil:
			a.fixed[p] = a.guessAmong(firstArguments[name]...)
		case i == 1 && name == "like_escape":
			a.fixed[p] = `'\'`
		default:
			a.arguments = append(a.arguments, argument{p, i, name})
		}
	}
}

// bounds has the use of a parameter on the right of an operator, and on its left.
var bounds = map[string][2]use{">": {asLowerBound, asUpperBound}, ">=": {asLowerBound, asUpperBound}, "<": {asUpperBound, asLowerBound}, "<=": {asUpperBound, asLowerBound}}

// equalities are the operators that hold, or not, between a value and itself.
var equalities = []string{"=", "<>", "@>", "<@", "&&", "<->", "<<=", ">>=", "~", "~*"}

func (a *analysis) comparison(s *scope, x *pgquery.A_Expr) {
	_, operator := parse.QualifiedName(x.Name)
	items, outer := x.Rexpr.GetList().GetItems(), a.isNegated
	a.isNegated = outer || operator == "<>" || strings.HasPrefix(operator, "NOT") || x.Kind == pgquery.A_Expr_Kind_AEXPR_DISTINCT || x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT
	defer func() { a.isNegated = outer }()
	if operator == "=" && x.Lexpr.GetColumnRef() != nil && x.Rexpr.GetColumnRef() != nil {
		left, right := s.key(x.Lexpr), s.key(x.Rexpr)
		a.joins = append(a.joins, [2]column{left, right}, [2]column{right, left})
	}
	switch uses, isBound := bounds[operator]; {
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_IN:
		for i, item := range items {
			a.bind(s, x.Lexpr, item, asValue, i)
		}
	case len(items) == 2: // BETWEEN
		a.bind(s, x.Lexpr, items[0], asLowerBound, 0)
		a.bind(s, x.Lexpr, items[1], asUpperBound, 0)
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_OP_ANY || x.Kind == pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		for i, item := range withoutCasts(x.Rexpr).GetAArrayExpr().GetElements() {
			a.bind(s, x.Lexpr, item, asValue, i)
		}
		a.bindNumber(a.elementOf(s.key(x.Rexpr)), parameterOf(x.Lexpr), asValue, 0)
		if parameterOf(x.Rexpr) > 0 {
			a.bind(s, x.Lexpr, x.Rexpr, asArray, 0)
		}
	case operator == "~~" || operator == "~~*":
		a.bindPattern(s, x.Lexpr, x.Rexpr, map[string]use{"~~": asPrefix, "~~*": asInfix}[operator])
	case operator == "@@":
		if args := x.Lexpr.GetFuncCall().GetArgs(); len(args) > 0 && len(parametersIn(x.Rexpr)) > 0 { // to_tsvector(..., body)
			a.bindNumber(s.key(args[len(args)-1]), slices.Max(parametersIn(x.Rexpr)), asKeyword, 0)
		} else if len(parametersIn(x.Rexpr)) > 0 {
			a.bindNumber(s.key(x.Lexpr), slices.Max(parametersIn(x.Rexpr)), asKeyword, 0)
		}
	case operator == "%": // the similarity of strings, or a remainder
		if k := s.key(x.Lexpr); k.ref != nil && k.ref.categoryOf(k.sql) == "S" {
			a.bind(s, x.Lexpr, x.Rexpr, asValue, 0)
		}
	case (operator == "@>" || operator == "&&") && parameterOf(x.Rexpr) > 0:
		a.bindNumber(a.partOf(s.key(x.Lexpr)), parameterOf(x.Rexpr), asValue, 0)
	case isBound || slices.Contains(equalities, operator):
		a.bind(s, x.Lexpr, x.Rexpr, uses[0], 0)
		a.bind(s, x.Rexpr, x.Lexpr, uses[1], 0)
	}
}

// bind ties a value to a key, if the value is a parameter. One of lower($1) counts, and so do those of rows and of ranges.
func (a *analysis) bind(s *scope, key, value *pgquery.Node, u use, offset int) {
	keys, values, call := key.GetRowExpr().GetArgs(), value.GetRowExpr().GetArgs(), value.GetFuncCall()
	for i := 0; len(keys) == len(values) && i < len(keys); i++ {
		a.bind(s, keys[i], values[i], asValue, offset)
	}
	switch k := s.key(key); {
	case withoutCasts(value).GetAArrayExpr() != nil && k.ref != nil && k.ref.categoryOf(k.sql) == "A":
		for _, p := range parametersIn(value) {
			a.bindNumber(a.elementOf(k), p, u, offset)
		}
	case len(call.GetArgs()) == 1:
		a.bindNumber(k, parameterOf(call.Args[0]), u, offset)
	case len(call.GetArgs()) == 2 && k.ref != nil && k.ref.categoryOf(k.sql) == "R":
		a.bindNumber(column{ref: k.ref, sql: "lower(" + k.sql + ")"}, parameterOf(call.Args[0]), u, offset)
		a.bindNumber(column{ref: k.ref, sql: "upper(" + k.sql + ")"}, parameterOf(call.Args[1]), u, offset)
	default:
		a.bindNumber(k, parameterOf(value), u, offset)
	}
}

func (a *analysis) elementOf(array column) column {
	return column{ref: array.ref, sql: fmt.Sprintf("(%s[%d])", array.sql, a.alternative+1)}
}

// partOf returns an array with one element of a key, an object with one of its members, or else the key.
func (a *analysis) partOf(k column) column {
	switch {
	case k.ref == nil:
	case k.ref.categoryOf(k.sql) == "A":
		k.sql = fmt.Sprintf("nullif(%s[%d:%[2]d], '{}')", k.sql, a.alternative+1)
	case slices.ContainsFunc(k.ref.table.Columns, func(c diagnosis.Column) bool { return c.SQL == k.sql && c.Type == "jsonb" }):
		k.sql = fmt.Sprintf("(case jsonb_typeof(%s) when 'object' then (select jsonb_build_object(key, value) from jsonb_each(%[1]s) offset %d limit 1) else %[1]s end)", k.sql, a.alternative)
	}
	return k
}

// bindPattern ties a pattern to a key. In a concatenation such as $1 || $2 || $3 the others are percent signs.
func (a *analysis) bindPattern(s *scope, key, pattern *pgquery.Node, u use) {
	if call := pattern.GetFuncCall(); call != nil && functionName(call) == "like_escape" {
		pattern = call.Args[0]
	}
	list := parametersIn(pattern)
	if len(list) == 0 || (!slices.Contains(atomsOf(pattern), atom{name: "||"}) && !slices.Contains(atomsOf(pattern), atom{name: "concat"})) {
		if a.searched.node == nil || !a.sharesPattern {
			a.searched = term{key, s}
		}
		a.bind(a.searched.scope, a.searched.node, pattern, u, 0)
		return
	}
	for _, p := range list {
		a.fixed[p] = "'%'"
	}
	piece := slices.Min(list) // constants are numbered after the client's parameters
	if slices.IsSorted(list) {
		piece = list[(len(list)-1)/2]
	}
	delete(a.fixed, piece)
	a.bindNumber(s.key(key), piece, asPiece, 0)
}

//go:noinline
func (a *analysis) bindNumber(key column, parameter int, u use, offset int) {
	if key.ref != nil && parameter > 0 && !a.bound[parameter] {
		a.bound[parameter] = true
		key.ref.bindings = append(key.ref.bindings, binding{parameter, key.sql, u, offset + a.branch, a.isNegated})
	}
}

// followJoins moves the bindings of each table that is joined by its primary key to the table that refers to it.
func (a *analysis) followJoins() {
	left := map[*reference]bool{} // or two tables with the same key would pass them back and forth
	for range a.references {
		for _, j := range a.joins {
			child, parent := j[0].ref, j[1].ref
			if child == nil || parent == nil || left[child] || child.table == parent.table || !slices.Equal(parent.table.PrimaryKey(), []string{j[1].sql}) {
				continue
			}
			lookUp := func(sql string) string {
				return fmt.Sprintf("(select %s from %s where %s = %s.%s)", sql, parent.table.SQL, j[1].sql, child.table.SQL, j[0].sql)
			}
			for _, b := range parent.bindings {
				b.key = lookUp(b.key)
				child.bindings = append(child.bindings, b)
			}
			for _, filter := range parent.filters {
				child.filters = append(child.filters, lookUp(filter))
			}
			left[parent] = slices.Equal(child.table.PrimaryKey(), []string{j[0].sql})
			parent.bindings, parent.filters = nil, nil
		}
	}
}

func (r *reference) categoryOf(key string) string {
	if i := slices.IndexFunc(r.table.Columns, func(c diagnosis.Column) bool { return c.SQL == key }); i >= 0 {
		return r.table.Columns[i].Category
	}
	return ""
}

// key returns an expression as SQL for its table alone. It has no reference if it has a parameter, or columns of no or several tables.
func (s *scope) key(n *pgquery.Node) (k column) {
	if ref := n.GetColumnRef(); ref != nil {
		return s.resolve(ref)
	}
	if n == nil || n.GetRowExpr() != nil {
		return column{}
	}
	n, isKey := proto.CloneOf(n), true
	parse.Walk(n.ProtoReflect(), func(node any) bool {
		switch x := node.(type) {
		case *pgquery.ParamRef, *pgquery.SubLink:
			isKey = false
		case *pgquery.FuncCall:
			_, name := parse.QualifiedName(x.Funcname)
			isKey = isKey && !slices.Contains(aggregateNames, name)
		case *pgquery.ColumnRef:
			c := s.resolve(x)
			if isKey = isKey && c.ref != nil && (k.ref == nil || k.ref == c.ref); isKey {
				i := slices.IndexFunc(c.ref.table.Columns, func(other diagnosis.Column) bool { return other.SQL == c.sql })
				k.ref, x.Fields = c.ref, []*pgquery.Node{pgquery.MakeStrNode(c.ref.table.Columns[i].Name)}
			}
		}
		return isKey
	})
	sql, err := parse.Expression(n)
	if k.sql = "(" + sql + ")"; err != nil || !isKey {
		return column{}
	}
	return k
}

// limit gives LIMIT the rows that a call has returned, and OFFSET none, unless the choice says otherwise.
func (a *analysis) limit(q *pgquery.SelectStmt) {
	a.hasLimit = a.hasLimit || (q.LimitCount != nil && !a.isUnlimited)
	rows := max(math.Ceil(a.rowsPerCall), 1)
	if p := parameterOf(q.LimitOffset); p > 0 {
		a.fixed[p] = fmt.Sprint(int64(rows * max(math.Expm1(a.growth), 0)))
	}
	if a.isUnlimited {
		rows = 2*rows + 20
	}
	if p := parameterOf(q.LimitCount); p > 0 {
		a.fixed[p] = fmt.Sprint(int64(rows))
	}
}
