package binder

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// Stored SQL pins each created operator. Syntax that has no place for an operator's name is stored as syntax that has one.

// operationOf returns the key of pins.operators for a node, nil if it applies no operator.
func operationOf(n *pgquery.Node) any {
	switch n := n.Node.(type) {
	case *pgquery.Node_AExpr:
		return n.AExpr
	case *pgquery.Node_SubLink:
		return n.SubLink
	case *pgquery.Node_CaseExpr:
		return n.CaseExpr
	case *pgquery.Node_JoinExpr:
		return n.JoinExpr
	}
	return nil
}

// appliedOperators has the operators of an operation in order. A built-in one is nil, or missing at the end.
type appliedOperators []*catalog.Function

// name returns the stored name of operator i, which has a symbol.
func (list appliedOperators) name(i int, symbol string) []*pgquery.Node {
	if i >= len(list) || list[i] == nil {
		return []*pgquery.Node{pgquery.MakeStrNode(symbol)}
	}
	r := storedsql.Reference{Pin: list[i].Number, Namespace: list[i].SchemaName()}
	return []*pgquery.Node{pgquery.MakeStrNode(r.Qualifier()), pgquery.MakeStrNode(list[i].Name)}
}

// node returns the application of operator i.
func (list appliedOperators) node(i int, symbol string, left, right *pgquery.Node) *pgquery.Node {
	return pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_OP, list.name(i, symbol), left, right, -1)
}

// pinOperation rewrites an operation that has applied created operators to its stored form.
func pinOperation(n *pgquery.Node, applied appliedOperators) {
	if l := n.GetSubLink(); l != nil {
		l.OperName = applied.name(0, "")
		return
	}
	if c := n.GetCaseExpr(); c != nil {
		pinCase(c, applied)
		return
	}
	switch x := n.GetAExpr(); {
	case x == nil: // USING without a stored form
	case listsFields(x.Lexpr) && listsFields(x.Rexpr):
		n.Node = pinnedRows(x, applied).Node
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_DISTINCT, x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		n.Node = pinnedDistinct(x, applied).Node
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_NULLIF:
		result := x.Lexpr
		if want := applied[0].Args[0]; !want.IsPolymorphic() && !want.Type.Anonymous() && !system.IsRowType(want.Type) {
			result = withCast(result, want.SQL)
		}
		null := &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true, Location: -1}}}
		n.Node = caseNode(nil, result, pgquery.MakeCaseWhenNode(applied.node(0, "=", x.Lexpr, x.Rexpr), null, -1)).Node
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_IN:
		n.Node = pinnedIn(x, applied).Node
	case x.Rexpr.GetList() != nil:
		n.Node = pinnedBetween(x, applied).Node
	default:
		if x.Kind != pgquery.A_Expr_Kind_AEXPR_OP_ANY && x.Kind != pgquery.A_Expr_Kind_AEXPR_OP_ALL { // LIKE and the like
			x.Kind = pgquery.A_Expr_Kind_AEXPR_OP
		}
		x.Name = applied.name(len(applied)-1, "")
	}
}

// pinCase rewrites CASE x WHEN as a CASE with conditions.
func pinCase(c *pgquery.CaseExpr, applied appliedOperators) {
	operand := c.Arg
	if isUntypedLiteral(operand) {
		operand = withCast(operand, "text")
	}
	for i := 0; c.Arg != nil && i < len(c.Args); i++ { // a tree can have the same node at several places
		when := c.Args[i].GetCaseWhen()
		when.Expr = applied.node(i, "=", operand, when.Expr)
	}
	c.Arg = nil
}

func caseNode(operand, otherwise *pgquery.Node, branches ...*pgquery.Node) *pgquery.Node {
	return &pgquery.Node{Node: &pgquery.Node_CaseExpr{CaseExpr: &pgquery.CaseExpr{Arg: operand, Args: branches, Defresult: otherwise, Location: -1}}}
}

// pinnedDistinct counts the nulls, because IS NULL also holds for a record of nulls.
func pinnedDistinct(x *pgquery.A_Expr, applied appliedOperators) *pgquery.Node {
	isNegated := x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT
	truth := func(v bool) *pgquery.Node {
		return &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Val: &pgquery.A_Const_Boolval{Boolval: &pgquery.Boolean{Boolval: v}}, Location: -1}}}
	}
	test := applied.node(0, "=", x.Lexpr, x.Rexpr)
	if !isNegated {
		test = logicNode(pgquery.BoolExprType_NOT_EXPR, test)
	}
	nulls := pgquery.MakeFuncCallNode([]*pgquery.Node{pgquery.MakeStrNode("num_nulls")}, []*pgquery.Node{x.Lexpr, x.Rexpr}, -1)
	return caseNode(nulls, truth(isNegated),
		pgquery.MakeCaseWhenNode(pgquery.MakeAConstIntNode(0, -1), test, -1), pgquery.MakeCaseWhenNode(pgquery.MakeAConstIntNode(1, -1), truth(!isNegated), -1))
}

func pinnedIn(x *pgquery.A_Expr, applied appliedOperators) *pgquery.Node {
	items, symbol := x.Rexpr.GetList().GetItems(), x.Name[0].GetString_().GetSval()
	quantifier, junction := pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.BoolExprType_OR_EXPR
	if symbol == "<>" {
		quantifier, junction = pgquery.A_Expr_Kind_AEXPR_OP_ALL, pgquery.BoolExprType_AND_EXPR
	}
	isUniform := len(applied) == len(items) && len(slices.Compact(slices.Clone(applied))) == 1
	if isUniform && x.Lexpr.GetColumnRef() == nil && x.Lexpr.GetRowExpr() == nil && takesArrayElements(applied[0]) {
		array := &pgquery.A_ArrayExpr{Location: -1} // with which the left operand is computed once
		for _, item := range items {
			array.Elements = append(array.Elements, withCast(item, applied[0].Args[1].SQL))
		}
		return pgquery.MakeAExprNode(quantifier, applied.name(0, symbol), x.Lexpr, &pgquery.Node{Node: &pgquery.Node_AArrayExpr{AArrayExpr: array}}, -1)
	}
	p, terms := pinnedComparisons{applied: applied}, make([]*pgquery.Node, len(items))
	for i, item := range items {
		terms[i] = p.compare(symbol, x.Lexpr, item)
	}
	return logicNode(junction, terms...)
}

// takesArrayElements reports whether an array can have the right operands of a created operator.
func takesArrayElements(f *catalog.Function) bool {
	right := f.Args[1].Type
	return f.Extension != "" || (right.Domain != 0 && right.Kind != value.Array)
}

func pinnedBetween(x *pgquery.A_Expr, applied appliedOperators) *pgquery.Node {
	ends, keywords := x.Rexpr.GetList().GetItems(), x.Name[0].GetString_().GetSval()
	toLow, toHigh, ofBounds, ofOrders := ">=", "<=", pgquery.BoolExprType_AND_EXPR, pgquery.BoolExprType_OR_EXPR
	if strings.HasPrefix(keywords, "NOT") {
		toLow, toHigh, ofBounds, ofOrders = "<", ">", ofOrders, ofBounds
	}
	p := pinnedComparisons{applied: applied}
	test := func(low, high *pgquery.Node) *pgquery.Node {
		return logicNode(ofBounds, p.compare(toLow, x.Lexpr, low), p.compare(toHigh, x.Lexpr, high))
	}
	if isSymmetric(x) {
		return logicNode(ofOrders, test(ends[0], ends[1]), test(ends[1], ends[0]))
	}
	return test(ends[0], ends[1])
}

const usingWithoutForm = "a created operator for USING in a full join, in a join with an alias or between different types"

// storeUsingAsCondition prepares the stored form of a join whose USING has applied a created operator, or has merged the column of such a
// join. That form has ON, and a reference to a merged column names the side that has its value. ls and rs are the sources of the sides.
// ON must also name the implied comparisons of extensions.
func (b *binder) storeUsingAsCondition(j *pgquery.JoinExpr, merged *source, ls, rs []*source, implied map[int]*catalog.Function) {
	if b.names == nil || len(b.views) > 0 {
		return
	}
	sidesOf := func(name string) (sides [2]*source, isIndirect bool) {
		for i, list := range [][]*source{ls, rs} {
			src := list[slices.IndexFunc(list, func(src *source) bool { return hasColumn([]*source{src}, name) })]
			sides[i], isIndirect = cmp.Or(src.sides[name], src), isIndirect || src.sides != nil
		}
		return sides, isIndirect
	}
	applied := appliedOperators(b.operators[j])
	if applied == nil && !slices.ContainsFunc(merged.columns, func(c namedColumn) bool { _, isIndirect := sidesOf(c.name); return isIndirect }) {
		return
	}
	applied = slices.Concat(applied, make(appliedOperators, len(merged.columns)))
	for i, f := range implied {
		applied[i] = f
	}
	merged.sides = map[string]*source{}
	var terms []*pgquery.Node
	for i, c := range merged.columns {
		sides, _ := sidesOf(c.name)
		var references [2]*pgquery.Node
		for k, src := range sides {
			references[k] = pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(src.name), pgquery.MakeStrNode(c.name)}, -1)
			if slices.ContainsFunc(src.columns, func(own namedColumn) bool { return own.id == c.id }) {
				merged.sides[c.name] = src
			}
		}
		if merged.sides[c.name] == nil || merged.name != "" || sides[0].name == "" || sides[1].name == "" || sides[0].name == sides[1].name {
			b.unstorable = usingWithoutForm
			return
		}
		terms = append(terms, applied.node(i, "=", references[0], references[1]))
	}
	if b.conditions == nil {
		b.conditions = map[*pgquery.JoinExpr]*pgquery.Node{}
	}
	b.conditions[j] = logicNode(pgquery.BoolExprType_AND_EXPR, terms...)
	delete(b.names.natural, j)
}
