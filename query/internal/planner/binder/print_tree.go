package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// A boundTree is the syntax tree of a stored expression, with the binder that has recorded the result for each of its nodes.
type boundTree struct {
	binder   *binder
	scope    *scope
	root     *pgquery.Node
	literals spelling
}

// rewrite changes a tree in place to what PostgreSQL's parse analysis makes of it: implicit casts are written out, and LIKE, BETWEEN and
// IN become operators.
func (t *boundTree) rewrite(n *pgquery.Node) {
	parse.Walk(n.ProtoReflect(), func(m any) bool {
		child, isNode := m.(*pgquery.Node)
		if isNode && child != n {
			t.rewrite(child)
		}
		return !isNode || child == n
	})
	e := t.binder.bound[n]
	if e == nil { // not an expression, or one that was bound as a part of its parent
		return
	}
	switch x := n.Node.(type) {
	case *pgquery.Node_AConst:
		if !isUntyped(e) && t.literals == asOutput {
			n.Node = constantNode(e.Value.String(), e.Type).Node
		}
	case *pgquery.Node_TypeCast:
		n.Node = t.explicitCast(n).Node
	case *pgquery.Node_AExpr:
		n.Node = t.operation(n).Node
	case *pgquery.Node_FuncCall:
		t.rewriteCall(x.FuncCall, e)
	case *pgquery.Node_BoolExpr:
		t.convertAll(x.BoolExpr.Args, plan.Boolean)
	case *pgquery.Node_CoalesceExpr:
		t.convertAll(x.CoalesceExpr.Args, e.Type)
	case *pgquery.Node_MinMaxExpr:
		t.convertAll(x.MinMaxExpr.Args, e.Type)
	case *pgquery.Node_AArrayExpr:
		if !slices.ContainsFunc(e.Args, isArray) {
			t.convertAll(x.AArrayExpr.Elements, e.Type.ElementType())
		}
	case *pgquery.Node_CaseExpr:
		t.rewriteCase(x.CaseExpr, e.Type)
	}
}

func (t *boundTree) rewriteCase(c *pgquery.CaseExpr, result value.Type) {
	for _, n := range c.Args {
		when := n.GetCaseWhen()
		if c.Arg != nil {
			_, when.Expr = t.compared(c.Arg, when.Expr)
		}
		when.Result = t.converted(when.Result, result)
	}
	if c.Defresult == nil {
		c.Defresult = &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true}}}
	}
	c.Defresult = t.converted(c.Defresult, result)
}

func (t *boundTree) rewriteCall(f *pgquery.FuncCall, call *plan.Expr) {
	if _, userDefined := t.binder.calls[f]; userDefined { // pinCalls has written its casts
		return
	}
	namespace, name := parse.QualifiedName(f.Funcname)
	if f.Funcformat != pgquery.CoercionForm_COERCE_SQL_SYNTAX && !storedsql.IsOutsideCatalog(namespace, name) {
		f.Funcname = f.Funcname[len(f.Funcname)-1:]
	}
	for i, arg := range f.Args {
		switch named := arg.GetNamedArgExpr(); {
		case storedsql.IsKeywordArgument(f, i), hasOtherParameter(name, i):
		case f.Funcformat == pgquery.CoercionForm_COERCE_SQL_SYNTAX && !isUntypedLiteral(arg): // PostgreSQL hides its cast
		case named != nil:
			named.Arg = t.argument(named.Arg, call)
		case i == 0 && hasConfigurationArgument(name, call.Args): // textSearchArguments has made texts of these two
			f.Args[i] = t.typedLiteral(arg, regconfigType)
		case i == 1 && name == "setweight":
			f.Args[i] = t.typedLiteral(arg, charType)
		default:
			f.Args[i] = t.argument(arg, call)
		}
	}
}

// hasOtherParameter reports whether PostgreSQL can have another type for parameter i of a function. A cast to ours would not restore there.
func hasOtherParameter(name string, i int) bool {
	return system.IsFunction(name) || (name == "ts_filter" && i == 1) || (name == "to_char" && i == 0)
}

// operation returns the replacement for an A_Expr.
func (t *boundTree) operation(n *pgquery.Node) *pgquery.Node {
	x := n.GetAExpr()
	if applied := t.binder.operators[x]; applied != nil {
		if parameters := applied[0].Args; x.Kind == pgquery.A_Expr_Kind_AEXPR_OP {
			x.Lexpr = t.typedLiteral(x.Lexpr, parameters[0].Type)
			x.Rexpr = t.typedLiteral(x.Rexpr, parameters[len(parameters)-1].Type)
		}
		return n
	}
	x.Name = x.Name[len(x.Name)-1:]
	name := x.Name[0].GetString_().GetSval()
	switch x.Kind {
	case pgquery.A_Expr_Kind_AEXPR_OP, pgquery.A_Expr_Kind_AEXPR_LIKE, pgquery.A_Expr_Kind_AEXPR_ILIKE:
		if _, compares := tests[name]; compares {
			return t.comparison(x.Lexpr, name, x.Rexpr)
		}
		x.Kind = pgquery.A_Expr_Kind_AEXPR_OP
		x.Lexpr, x.Rexpr = t.argument(x.Lexpr, t.binder.bound[n]), t.argument(x.Rexpr, t.binder.bound[n])
	case pgquery.A_Expr_Kind_AEXPR_DISTINCT, pgquery.A_Expr_Kind_AEXPR_NULLIF:
		x.Lexpr, x.Rexpr = t.compared(x.Lexpr, x.Rexpr)
	case pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		x.Kind = pgquery.A_Expr_Kind_AEXPR_DISTINCT
		x.Lexpr, x.Rexpr = t.compared(x.Lexpr, x.Rexpr)
		return logicNode(pgquery.BoolExprType_NOT_EXPR, &pgquery.Node{Node: n.Node})
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN, pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return t.expandedBetween(x, name)
	case pgquery.A_Expr_Kind_AEXPR_IN:
		return t.expandedIn(x, name)
	case pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		if items := x.Rexpr.GetAArrayExpr().GetElements(); len(items) > 0 {
			t.convertAll(items, t.commonTypeOf(items))
		} else if left := t.binder.bound[x.Lexpr]; left != nil && !isUntyped(left) {
			x.Rexpr = t.typedLiteral(x.Rexpr, value.ArrayOf(operandType(left.Type)))
		}
		x.Lexpr = t.argument(x.Lexpr, t.binder.bound[n])
	}
	return n
}

func (t *boundTree) comparison(left *pgquery.Node, operator string, right *pgquery.Node) *pgquery.Node {
	left, right = t.compared(left, right)
	return pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_OP, []*pgquery.Node{pgquery.MakeStrNode(operator)}, left, right, -1)
}

func (t *boundTree) expandedBetween(x *pgquery.A_Expr, keywords string) *pgquery.Node {
	toLow, toHigh, ofBounds, ofOrders := ">=", "<=", pgquery.BoolExprType_AND_EXPR, pgquery.BoolExprType_OR_EXPR
	if strings.HasPrefix(keywords, "NOT") {
		toLow, toHigh, ofBounds, ofOrders = "<", ">", ofOrders, ofBounds
	}
	test := func(low, high *pgquery.Node) *pgquery.Node {
		return logicNode(ofBounds, t.comparison(x.Lexpr, toLow, low), t.comparison(x.Lexpr, toHigh, high))
	}
	ends := x.Rexpr.GetList().Items
	if strings.HasSuffix(keywords, "SYMMETRIC") {
		return logicNode(ofOrders, test(ends[0], ends[1]), test(ends[1], ends[0]))
	}
	return test(ends[0], ends[1])
}

// expandedIn returns IN as = ANY of an array if it has several constants of a common type, and otherwise as a comparison for each item.
func (t *boundTree) expandedIn(x *pgquery.A_Expr, operator string) *pgquery.Node {
	quantifier, junction := pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.BoolExprType_OR_EXPR
	if operator == "<>" {
		quantifier, junction = pgquery.A_Expr_Kind_AEXPR_OP_ALL, pgquery.BoolExprType_AND_EXPR
	}
	items := x.Rexpr.GetList().Items
	common := operandType(t.commonTypeOf(append([]*pgquery.Node{x.Lexpr}, items...)))
	isScalar := common.Kind != value.Null && common.Kind != value.Array && common.Kind != value.Record
	if isScalar && len(items) > 1 && !slices.ContainsFunc(items, func(n *pgquery.Node) bool { return t.scope.dependsOnRow(t.binder.bound[n]) }) {
		t.convertAll(items, common)
		array := &pgquery.Node{Node: &pgquery.Node_AArrayExpr{AArrayExpr: &pgquery.A_ArrayExpr{Elements: items}}}
		return pgquery.MakeAExprNode(quantifier, x.Name, t.operand(x.Lexpr, common), array, -1)
	}
	result := t.comparison(x.Lexpr, operator, items[0])
	for _, item := range items[1:] {
		result = logicNode(junction, result, t.comparison(x.Lexpr, operator, item))
	}
	return result
}

// commonTypeOf returns the common type of some expressions, the zero type if they have none.
func (t *boundTree) commonTypeOf(nodes []*pgquery.Node) value.Type {
	list := make([]*plan.Expr, len(nodes))
	for i, n := range nodes {
		if list[i] = t.binder.bound[n]; list[i] == nil {
			return value.Type{}
		}
	}
	common, err := t.binder.unify(list, "")
	if err != nil {
		return value.Type{}
	}
	return common
}
