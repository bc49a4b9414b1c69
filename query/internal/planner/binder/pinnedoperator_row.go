package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// pinnedComparisons writes the comparisons of an operation, one after the other. An operator between rows has one name for all
// fields, so it writes those of their fields instead.
type pinnedComparisons struct {
	applied appliedOperators
	next    int // index in applied
}

// single returns the application of the next operator.
func (p *pinnedComparisons) single(symbol string, left, right *pgquery.Node) *pgquery.Node {
	p.next++
	return p.applied.node(p.next-1, symbol, asRecord(left, right), right)
}

// compare returns the next comparison, which may be one of rows.
func (p *pinnedComparisons) compare(symbol string, left, right *pgquery.Node) *pgquery.Node {
	if !listsFields(left) || !listsFields(right) {
		return p.single(symbol, left, right)
	}
	l, r := left.GetRowExpr().Args, right.GetRowExpr().Args
	junction := pgquery.BoolExprType_AND_EXPR
	switch symbol {
	case "=":
	case "<>":
		junction = pgquery.BoolExprType_OR_EXPR
	default:
		return p.order(symbol, l, r)
	}
	terms := make([]*pgquery.Node, len(l))
	for i := range terms {
		terms[i] = p.single(symbol, l[i], r[i])
	}
	return logicNode(junction, terms...)
}

// order returns the stored form of operation.orderFields.
func (p *pinnedComparisons) order(symbol string, left, right []*pgquery.Node) *pgquery.Node {
	if len(left) == 1 {
		return p.single(symbol, left[0], right[0])
	}
	orEqual := p.single(symbol[:1]+"=", left[0], right[0])
	strict := p.single(symbol[:1], left[0], right[0])
	return logicNode(pgquery.BoolExprType_AND_EXPR, orEqual, logicNode(pgquery.BoolExprType_OR_EXPR, strict, p.order(symbol, left[1:], right[1:])))
}

// pinnedRows returns the stored form of an operator or of IS DISTINCT FROM between two rows without stars.
func pinnedRows(x *pgquery.A_Expr, applied appliedOperators) *pgquery.Node {
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_OP {
		return (&pinnedComparisons{applied: applied}).compare(x.Name[len(x.Name)-1].GetString_().GetSval(), x.Lexpr, x.Rexpr)
	}
	terms := slices.Clone(x.Lexpr.GetRowExpr().Args)
	for i, right := range x.Rexpr.GetRowExpr().Args {
		terms[i] = pgquery.MakeAExprNode(x.Kind, x.Name, asRecord(terms[i], right), right, -1)
		if i < len(applied) && applied[i] != nil {
			terms[i] = pinnedDistinct(terms[i].GetAExpr(), applied[i:])
		}
	}
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_DISTINCT {
		return logicNode(pgquery.BoolExprType_OR_EXPR, terms...)
	}
	return logicNode(pgquery.BoolExprType_AND_EXPR, terms...)
}

// asRecord returns a left operand with a cast to record, if it would otherwise be compared with the right one by its fields.
func asRecord(left, right *pgquery.Node) *pgquery.Node {
	if !comparesRows(&pgquery.A_Expr{Kind: pgquery.A_Expr_Kind_AEXPR_OP, Lexpr: left, Rexpr: right}) {
		return left
	}
	return withCast(left, "pg_catalog.record")
}

// logicNode returns the syntax tree of AND, OR or NOT of parts. AND or OR of one part is that part.
func logicNode(logic pgquery.BoolExprType, parts ...*pgquery.Node) *pgquery.Node {
	if len(parts) == 1 && logic != pgquery.BoolExprType_NOT_EXPR {
		return parts[0]
	}
	return pgquery.MakeBoolExprNode(logic, parts, -1)
}
