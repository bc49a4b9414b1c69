package binder

import (
	"fmt"
	"math"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// condition binds a boolean expression of the given clause.
func (b *binder) condition(s *scope, n *pgquery.Node, clause string) (*plan.Expr, error) {
	e, err := b.expr(s, n)
	if err != nil {
		return nil, err
	}
	return b.coerce(e, plan.Boolean, "argument of "+clause)
}

// expr binds an expression as an operand, which has the base type of its domain. Its collation is in b.collation.
func (b *binder) expr(s *scope, n *pgquery.Node) (*plan.Expr, error) {
	e, err := b.wholeExpr(s, n)
	if err != nil {
		return nil, err
	}
	return asOperand(e), nil
}

// asOperand returns e without its domain and its collation.
func asOperand(e *plan.Expr) *plan.Expr {
	if e.Type.Domain == 0 && e.Type.Collation == plan.DefaultCollation {
		return e
	}
	return retyped(e, e.Type.Base())
}

// asOperands returns a new list, with asOperand of each expression.
func asOperands(list []*plan.Expr) []*plan.Expr {
	operands := make([]*plan.Expr, len(list))
	for i, e := range list {
		operands[i] = asOperand(e)
	}
	return operands
}

// withDomain returns e as a value of the domain with an OID, without checking it. 0 stands for no domain.
func withDomain(e *plan.Expr, domain uint32) *plan.Expr {
	t := e.Type
	t.Domain = domain
	return retyped(e, t)
}

// retyped returns e with a type that has the same values.
func retyped(e *plan.Expr, t value.Type) *plan.Expr {
	if e.Type == t {
		return e
	}
	c := *e
	c.Type = t
	return &c
}

// wholeExpr binds an expression with its whole type, which includes its domain and its collation.
func (b *binder) wholeExpr(s *scope, n *pgquery.Node) (*plan.Expr, error) {
	if e := b.boundArguments[n]; e != nil {
		b.collation = plan.MergeCollations(b.collation, e.Type.Collation)
		return e, nil
	}
	if err := b.enter(); err != nil {
		return nil, err
	}
	defer b.leave()
	b.formerTypes = s.formerTypes || b.formerBody
	outer := b.withoutOperands()
	e, err := b.exprOfNode(s, n)
	if err == nil {
		e, err = b.deriveCollation(e, n)
	}
	if b.restoreOperands(outer); err != nil {
		return nil, err
	}
	b.collation = plan.MergeCollations(outer, e.Type.Collation)
	if b.bound != nil {
		b.bound[n] = e
	}
	return e, nil
}

// wholeExprs is wholeExpr for a list.
func (b *binder) wholeExprs(s *scope, nodes []*pgquery.Node) (list []*plan.Expr, err error) {
	list = make([]*plan.Expr, len(nodes))
	for i, n := range nodes {
		if list[i], err = b.wholeExpr(s, n); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// exprOfNode dispatches on the syntax of an expression.
func (b *binder) exprOfNode(s *scope, n *pgquery.Node) (*plan.Expr, error) {
	switch n := n.Node.(type) {
	case *pgquery.Node_AConst:
		return b.constant(n.AConst)
	case *pgquery.Node_ColumnRef:
		return b.reference(s, n.ColumnRef)
	case *pgquery.Node_ParamRef:
		return b.param(n.ParamRef)
	case *pgquery.Node_AExpr:
		return b.operator(s, n.AExpr)
	case *pgquery.Node_BoolExpr:
		return b.logic(s, n.BoolExpr)
	case *pgquery.Node_NullTest:
		return b.nullTest(s, n.NullTest)
	case *pgquery.Node_BooleanTest:
		return b.booleanTest(s, n.BooleanTest)
	case *pgquery.Node_FuncCall:
		return b.functionCall(s, n.FuncCall)
	case *pgquery.Node_TypeCast:
		return b.cast(s, n.TypeCast)
	case *pgquery.Node_CaseExpr:
		return b.caseExpr(s, n.CaseExpr)
	case *pgquery.Node_CoalesceExpr:
		return b.coalesce(s, plan.Coalesce, n.CoalesceExpr.Args, "COALESCE", n.CoalesceExpr.Location)
	case *pgquery.Node_MinMaxExpr:
		if n.MinMaxExpr.Op == pgquery.MinMaxOp_IS_GREATEST {
			return b.coalesce(s, plan.Greatest, n.MinMaxExpr.Args, "GREATEST", n.MinMaxExpr.Location)
		}
		return b.coalesce(s, plan.Least, n.MinMaxExpr.Args, "LEAST", n.MinMaxExpr.Location)
	case *pgquery.Node_GroupingFunc:
		return b.groupingCall(s, n.GroupingFunc)
	case *pgquery.Node_SubLink:
		return b.subquery(s, n.SubLink)
	case *pgquery.Node_SqlvalueFunction:
		return b.valueFunction(n.SqlvalueFunction)
	case *pgquery.Node_CollateClause:
		return b.collate(s, n.CollateClause)
	case *pgquery.Node_AArrayExpr:
		return b.arrayExpr(s, n.AArrayExpr)
	case *pgquery.Node_AIndirection:
		return b.bindIndirection(s, n.AIndirection)
	case *pgquery.Node_RowExpr:
		return b.rowExpr(s, n.RowExpr)
	case *pgquery.Node_CurrentOfExpr:
		return nil, b.unsupported(n.CurrentOfExpr, "WHERE CURRENT OF")
	case *pgquery.Node_SetToDefault:
		return nil, sqlstate.New(sqlstate.SyntaxError, "DEFAULT is not allowed in this context").At(b.positionOf(n.SetToDefault.Location))
	}
	return nil, b.unsupported(n, fmt.Sprintf("this expression (%s)", strings.TrimPrefix(fmt.Sprintf("%T", n.Node), "*pg_query.Node_")))
}

// constant binds a literal. The type of NULL and of a quoted literal stays unknown.
//
// As in PostgreSQL, an integer has the first of the types integer, bigint and numeric that holds it, and a number with a
// decimal point or an exponent is numeric.
func (b *binder) constant(c *pgquery.A_Const) (*plan.Expr, error) {
	e := &plan.Expr{Op: plan.Constant, At: b.positionOf(c.Location)}
	if c.Isnull {
		return e, nil
	}
	var err error
	switch v := c.Val.(type) {
	case *pgquery.A_Const_Ival:
		e.Value = value.NewInt(value.Int4, int64(v.Ival.GetIval()))
	case *pgquery.A_Const_Fval:
		// The grammar returns an integer that exceeds 32 bits as text, like a decimal.
		text := strings.ReplaceAll(v.Fval.Fval, "_", "")
		for _, k := range []value.Kind{value.Int8, value.Numeric} {
			if e.Value, err = value.Parse(text, value.Type{Kind: k}); err == nil {
				break
			}
		}
		if n := e.Value; n.Kind() == value.Int8 && n.Int() == math.MinInt32 { // the literal of -2147483648 without its sign
			e.Value = value.NewInt(value.Int4, n.Int())
		}
	case *pgquery.A_Const_Boolval:
		e.Value = value.NewBool(v.Boolval.GetBoolval())
	case *pgquery.A_Const_Sval:
		e.Value = value.NewText(v.Sval.GetSval())
		return e, nil // the context determines its type
	case *pgquery.A_Const_Bsval:
		e.Value, err = value.Parse(v.Bsval.GetBsval(), value.Type{Kind: value.Bit})
	}
	e.Type.Kind = e.Value.Kind()
	return e, atPosition(err, e.At)
}

// reference binds a column reference, with or without a table name. It passes one that can mean a variable of a procedure
// to binder.variable.
//
// A single name is a column if any query level has one, and only otherwise the whole row of a table.
func (b *binder) reference(s *scope, r *pgquery.ColumnRef) (*plan.Expr, error) {
	if p := r.Fields[len(r.Fields)-1].GetParamRef(); p != nil {
		return b.variable(s, r, p)
	}
	at := b.positionOf(r.Location)
	names := make([]string, 0, 3)
	for _, f := range r.Fields {
		if f.GetAStar() != nil {
			source, _ := parseStar(&pgquery.Node{Node: &pgquery.Node_ColumnRef{ColumnRef: r}})
			return b.wholeRow(s, r, source)
		}
		names = append(names, f.GetString_().GetSval())
	}
	b.names.begin(r)
	defer b.names.end()
	switch len(names) {
	case 3:
		return b.resolveColumn(s, schemaQualified(names[0], names[1]), names[2], at)
	case 1:
		e, err := b.resolveColumn(s, "", names[0], at)
		if err != nil && sqlstate.Of(err) == sqlstate.UndefinedColumn && s.findSource(names[0]) != nil {
			return b.wholeRow(s, r, names[0])
		}
		return e, err
	case 2:
		return b.resolveColumn(s, names[0], names[1], at)
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "missing FROM-clause entry for table %q", names[len(names)-2]).At(at)
}

// param binds a parameter, $1 and so on. Its type is unknown until the context determines it.
//
// A client may declare types for only some parameters. setType infers the others, and parameterTypes fails if one is still
// unknown at the end.
func (b *binder) param(p *pgquery.ParamRef) (*plan.Expr, error) {
	n := int(p.Number)
	if b.template != nil && n <= len(b.template.args) {
		return b.template.args[n-1], nil
	}
	if n < 1 || n > 65_535 {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n).At(b.positionOf(p.Location))
	}
	if b.facts != nil && n > b.ownParams { // the parameters after ownParams are session facts
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n).At(b.positionOf(p.Location))
	}
	for len(b.params) < n {
		b.params = append(b.params, value.Type{})
	}
	b.params[n-1] = b.currentType(b.params[n-1])
	t := b.params[n-1]
	e := &plan.Expr{Op: plan.Param, Type: t, N: n, At: b.positionOf(p.Location)}
	if isRegParameter(t) {
		return b.castRegType(e, value.Type{Kind: value.Int8, OID: t.OID}, e.At)
	}
	if plan.ScalarType(t) == charParameter {
		return plan.Convert(e, plan.WithScalarKind(t.Bare(), value.Char)), nil
	}
	return e, nil
}

// subquery binds a subquery in an expression: scalar, EXISTS, ARRAY, and IN, ANY or ALL.
//
// The subquery is bound with s as its outer scope, so references to outer columns need no special form. The optimizer
// finds them by their IDs.
func (b *binder) subquery(s *scope, l *pgquery.SubLink) (*plan.Expr, error) {
	at := b.positionOf(l.Location)
	rel, out, err := b.query(s, l.Subselect.GetSelectStmt(), queryOptions{})
	if err != nil {
		return nil, err
	}
	switch {
	case l.SubLinkType == pgquery.SubLinkType_EXISTS_SUBLINK:
		return &plan.Expr{Op: plan.Exists, Type: plan.Boolean, Sub: rel, At: at}, nil
	case l.SubLinkType == pgquery.SubLinkType_ANY_SUBLINK, l.SubLinkType == pgquery.SubLinkType_ALL_SUBLINK:
		return b.anyOfQuery(s, l, rel, out)
	case l.SubLinkType != pgquery.SubLinkType_EXPR_SUBLINK && l.SubLinkType != pgquery.SubLinkType_ARRAY_SUBLINK:
		return nil, b.unsupported(l, "this kind of subquery")
	case len(out) != 1:
		return nil, sqlstate.New(sqlstate.SyntaxError, "subquery must return only one column").At(at)
	case l.SubLinkType == pgquery.SubLinkType_ARRAY_SUBLINK:
		return b.arraySubquery(rel, out[0], at)
	}
	return &plan.Expr{Op: plan.Scalar, Type: out[0].typ, Sub: rel, At: at}, nil
}
