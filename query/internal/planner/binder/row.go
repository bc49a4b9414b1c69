package binder

import (
	"cmp"
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Comparisons of rows, such as (a, b) < (1, 2), are bound as those of their columns. PostgreSQL distinguishes the two
// (manual, "Row and Array Comparisons"): between row constructors a null field can make the result null, but between
// record values nulls are equal, and greater than all other values.

// rowsOf returns the columns of two row constructors. areRows reports whether both operands are rows without a star.
func (b *binder) rowsOf(x, y *pgquery.Node, location int32) (left, right []*pgquery.Node, areRows bool, err error) {
	l, r := x.GetRowExpr(), y.GetRowExpr()
	if l == nil || r == nil || slices.ContainsFunc(l.Args, isStar) || slices.ContainsFunc(r.Args, isStar) {
		return nil, nil, false, nil
	}
	if len(l.Args) != len(r.Args) {
		return nil, nil, true, sqlstate.New(sqlstate.SyntaxError, "unequal number of entries in row expressions").At(b.positionOf(location))
	}
	if len(l.Args) == 0 {
		return nil, nil, true, b.unsupported(l, "a comparison of rows of zero length")
	}
	return nestedAsRecords(l.Args), nestedAsRecords(r.Args), true, nil
}

// nestedAsRecords casts the row constructors in a list to record, so that they are compared as values, with equal nulls.
func nestedAsRecords(list []*pgquery.Node) []*pgquery.Node {
	list = slices.Clone(list)
	for i, n := range list {
		if row := n.GetRowExpr(); row != nil {
			record := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode("record")}, Location: row.Location}
			list[i] = &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: n, TypeName: record, Location: row.Location}}}
		}
	}
	return list
}

// comparesExpandedRows reports whether an operator that compareRows has left compares a row constructor with another or with a subquery.
func comparesExpandedRows(x *pgquery.A_Expr) bool {
	return x.Kind == pgquery.A_Expr_Kind_AEXPR_OP && x.Lexpr.GetRowExpr() != nil &&
		(x.Rexpr.GetRowExpr() != nil || x.Rexpr.GetSubLink().GetSubLinkType() == pgquery.SubLinkType_EXPR_SUBLINK)
}

// compareExpandedRows binds a comparison of rows whose columns are known only when they are bound: ROW(t.*) = ROW(u.*), or
// (a, b) < (SELECT ...).
func (o *operation) compareExpandedRows(x *pgquery.A_Expr, name string) (*plan.Expr, error) {
	b, s := o.binder, o.scope
	if _, ok := tests[name]; !ok {
		return nil, b.unsupported(x, "this operator for rows")
	}
	left, err := b.expandedList(s, x.Lexpr.GetRowExpr().Args)
	if err != nil {
		return nil, err
	}
	if row := x.Rexpr.GetRowExpr(); row != nil {
		right, err := b.expandedList(s, row.Args)
		if err != nil {
			return nil, err
		}
		return o.compareColumns(name, left, right)
	}
	record, err := b.subqueryRecord(s, x.Rexpr.GetSubLink(), len(left))
	if err != nil {
		return nil, err
	}
	return b.computeOnce(record, func(record *plan.Expr) (*plan.Expr, error) {
		right, err := b.allFields(record)
		if err != nil {
			return nil, err
		}
		return o.compareColumns(name, left, right)
	})
}

// subqueryRecord binds a subquery that must have n columns and at most one row, as a record. It is null without a row.
func (b *binder) subqueryRecord(s *scope, l *pgquery.SubLink, n int) (*plan.Expr, error) {
	at := b.positionOf(l.Location)
	rel, out, err := b.query(s, l.Subselect.GetSelectStmt(), queryOptions{})
	switch {
	case err != nil:
		return nil, err
	case len(out) > n:
		return nil, sqlstate.New(sqlstate.SyntaxError, "subquery has too many columns").At(at)
	case len(out) < n:
		return nil, sqlstate.New(sqlstate.SyntaxError, "subquery has too few columns").At(at)
	}
	parts := make([]*plan.Expr, n)
	for i, c := range out {
		parts[i] = plan.ColumnRef(c.id, c.typ)
	}
	row := b.anonymousRecord(parts, func(i int) string { return out[i].name }, at)
	return &plan.Expr{Op: plan.Scalar, Type: row.Type, Sub: &plan.Project{Input: rel, Columns: []plan.Computed{{ID: b.newID(), Expr: row}}}, At: at}, nil
}

// compareColumns compares two rows from their first columns on. A null that is reached makes the result null.
func (o *operation) compareColumns(name string, left, right []*plan.Expr) (*plan.Expr, error) {
	switch {
	case len(left) != len(right):
		return nil, sqlstate.New(sqlstate.SyntaxError, "unequal number of entries in row expressions").At(o.at)
	case len(left) == 0:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot compare rows of zero length").At(o.at)
	}
	first, err := o.test(name, left[0], right[0])
	if err != nil || len(left) == 1 {
		return first, err
	}
	rest, err := o.compareColumns(name, left[1:], right[1:])
	if err != nil {
		return nil, err
	}
	logic := func(op plan.Op, x, y *plan.Expr) *plan.Expr {
		return &plan.Expr{Op: op, Type: plan.Boolean, Args: []*plan.Expr{x, y}, At: o.at}
	}
	switch name {
	case "=":
		return logic(plan.And, first, rest), nil
	case "<>":
		return logic(plan.Or, first, rest), nil
	}
	strict, errStrict := o.test(name[:1], left[0], right[0])
	orEqual, errOrEqual := o.test(name[:1]+"=", left[0], right[0])
	return logic(plan.And, orEqual, logic(plan.Or, strict, rest)), cmp.Or(errStrict, errOrEqual, o.binder.countCopies(first, 1))
}

// compareRows rewrites a comparison of rows as comparisons of their columns. It returns nil if x does not compare rows.
func (b *binder) compareRows(x *pgquery.A_Expr, name string) (*pgquery.Node, error) {
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_IN {
		return b.rowInList(x, name)
	}
	if x.Lexpr.GetRowExpr() != nil && x.Rexpr.GetList() != nil {
		return rowBetweenNode(x), nil
	}
	left, right, areRows, err := b.rowsOf(x.Lexpr, x.Rexpr, x.Location)
	if !areRows || err != nil {
		return nil, err
	}
	pairwise := func(logic pgquery.BoolExprType) *pgquery.Node {
		parts := make([]*pgquery.Node, len(left))
		for i := range left {
			parts[i] = pgquery.MakeAExprNode(x.Kind, x.Name, left[i], right[i], x.Location)
		}
		return logicNode(logic, x.Location, parts...)
	}
	switch {
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_DISTINCT:
		return pairwise(pgquery.BoolExprType_OR_EXPR), nil
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return pairwise(pgquery.BoolExprType_AND_EXPR), nil
	case x.Kind != pgquery.A_Expr_Kind_AEXPR_OP:
		return nil, b.unsupported(x, "this operator for rows")
	}
	switch name {
	case "=":
		return pairwise(pgquery.BoolExprType_AND_EXPR), nil
	case "<>", "!=":
		return pairwise(pgquery.BoolExprType_OR_EXPR), nil
	case "<", ">", "<=", ">=":
		if err := nesting.Query.Check(len(left)); err != nil { // each field adds levels
			return nil, err
		}
		return rowInequalityNode(x, name, left, right), nil
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "could not determine interpretation of row comparison operator %s", name).At(b.positionOf(x.Location))
}

// rowBetweenNode writes BETWEEN of a row constructor as two comparisons of rows, in which nulls are not values as they are in records.
// It returns nil for other operators.
func rowBetweenNode(x *pgquery.A_Expr) *pgquery.Node {
	ends, at := x.Rexpr.GetList().GetItems(), x.Location
	inRange := func(low, high *pgquery.Node) *pgquery.Node {
		return logicNode(pgquery.BoolExprType_AND_EXPR, at,
			comparisonNode(pgquery.A_Expr_Kind_AEXPR_OP, ">=", x.Lexpr, low, at), comparisonNode(pgquery.A_Expr_Kind_AEXPR_OP, "<=", x.Lexpr, high, at))
	}
	var n *pgquery.Node
	switch x.Kind {
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN:
		n = inRange(ends[0], ends[1])
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		n = logicNode(pgquery.BoolExprType_OR_EXPR, at, inRange(ends[0], ends[1]), inRange(ends[1], ends[0]))
	}
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN || x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM {
		return logicNode(pgquery.BoolExprType_NOT_EXPR, at, n)
	}
	return n
}

// rowInequalityNode writes (a, b) < (x, y) as a <= x and (a < x or b < y). The first condition is for indexes.
func rowInequalityNode(x *pgquery.A_Expr, name string, left, right []*pgquery.Node) *pgquery.Node {
	qualifier, at := slices.Clip(x.Name[:len(x.Name)-1]), x.Location
	compare := func(name string) *pgquery.Node {
		return pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_OP, append(qualifier, pgquery.MakeStrNode(name)), left[0], right[0], at)
	}
	if len(left) == 1 {
		return compare(name)
	}
	rest := rowInequalityNode(x, name, left[1:], right[1:])
	return logicNode(pgquery.BoolExprType_AND_EXPR, at, compare(name[:1]+"="), logicNode(pgquery.BoolExprType_OR_EXPR, at, compare(name[:1]), rest))
}

// rowInList rewrites (a, b) IN ((1, 2), (3, 4)) as comparisons; name is "<>" for NOT IN. It returns nil if the left
// operand is not a row.
func (b *binder) rowInList(x *pgquery.A_Expr, name string) (*pgquery.Node, error) {
	if x.Lexpr.GetRowExpr() == nil {
		return nil, nil
	}
	var parts []*pgquery.Node
	for _, item := range x.Rexpr.GetList().GetItems() {
		parts = append(parts, comparisonNode(pgquery.A_Expr_Kind_AEXPR_OP, "=", x.Lexpr, item, x.Location))
		if item.GetSubLink() != nil { // whose value is a record, and not its columns
			parts[len(parts)-1].GetAExpr().Lexpr = nestedAsRecords([]*pgquery.Node{x.Lexpr})[0]
		}
	}
	anyEqual := logicNode(pgquery.BoolExprType_OR_EXPR, x.Location, parts...)
	if name == "<>" {
		return logicNode(pgquery.BoolExprType_NOT_EXPR, x.Location, anyEqual), nil
	}
	return anyEqual, nil
}

// rowSubqueryAlias is the alias that rowInSubquery gives its subquery. No other table has it.
const rowSubqueryAlias = "rows of the subquery"

// isColumnOfRowSubquery reports whether rowInSubquery has made an expression.
func isColumnOfRowSubquery(n *pgquery.Node) bool {
	fields := n.GetColumnRef().GetFields()
	return len(fields) == 2 && fields[0].GetString_().GetSval() == rowSubqueryAlias
}

// checkRowSubquery returns an error if a subquery in FROM is that of rowInSubquery, and its columns are not as many as
// those of the row.
func checkRowSubquery(a *pgquery.Alias, out []namedColumn) error {
	switch {
	case a.GetAliasname() != rowSubqueryAlias || len(out) == len(a.Colnames):
		return nil
	case len(out) > len(a.Colnames):
		return sqlstate.New(sqlstate.SyntaxError, "subquery has too many columns")
	}
	return sqlstate.New(sqlstate.SyntaxError, "subquery has too few columns")
}

// rowInSubquery rewrites (a, b) IN (SELECT ...) with EXISTS. isFilter is true if the condition filters rows, so that null
// and false are alike. Otherwise the result is a CASE that is null if no row is equal and a comparison is null.
func (b *binder) rowInSubquery(l *pgquery.SubLink, isFilter bool) (*pgquery.Node, error) {
	row := l.Testexpr.GetRowExpr()
	query := l.Subselect.GetSelectStmt()
	if l.SubLinkType != pgquery.SubLinkType_ANY_SUBLINK || (len(l.OperName) > 0 && l.OperName[len(l.OperName)-1].GetString_().GetSval() != "=") {
		return nil, b.unsupported(row, "a row with this kind of subquery")
	}
	if slices.ContainsFunc(row.Args, isStar) {
		return nil, b.unsupported(row, "a row with a star in front of IN or ANY")
	}
	const name = rowSubqueryAlias
	columns := make([]*pgquery.Node, len(row.Args))
	equalities := make([]*pgquery.Node, len(row.Args))
	for i, a := range row.Args {
		column := "column " + strconv.Itoa(i+1)
		columns[i] = pgquery.MakeStrNode(column)
		equalities[i] = comparisonNode(pgquery.A_Expr_Kind_AEXPR_OP, "=", a, pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(name), columns[i]}, l.Location), l.Location)
		if l.OperName != nil {
			equalities[i].GetAExpr().Name = l.OperName
		}
	}
	exists := func(condition *pgquery.Node) *pgquery.Node {
		from := &pgquery.Node{Node: &pgquery.Node_RangeSubselect{RangeSubselect: &pgquery.RangeSubselect{
			Subquery: &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: query}}, Alias: &pgquery.Alias{Aliasname: name, Colnames: columns},
		}}}
		one := pgquery.MakeResTargetNodeWithVal(pgquery.MakeAConstIntNode(1, l.Location), l.Location)
		return &pgquery.Node{Node: &pgquery.Node_SubLink{SubLink: &pgquery.SubLink{
			SubLinkType: pgquery.SubLinkType_EXISTS_SUBLINK, Location: l.Location,
			Subselect: &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: &pgquery.SelectStmt{
				TargetList: []*pgquery.Node{one}, FromClause: []*pgquery.Node{from}, WhereClause: condition, Op: pgquery.SetOperation_SETOP_NONE,
			}}},
		}}}
	}
	equal := logicNode(pgquery.BoolExprType_AND_EXPR, l.Location, equalities...)
	if isFilter {
		return exists(equal), nil
	}
	null := &pgquery.Node{Node: &pgquery.Node_BooleanTest{BooleanTest: &pgquery.BooleanTest{Arg: equal, Booltesttype: pgquery.BoolTestType_IS_UNKNOWN, Location: l.Location}}}
	when := func(condition, result *pgquery.Node) *pgquery.Node {
		return &pgquery.Node{Node: &pgquery.Node_CaseWhen{CaseWhen: &pgquery.CaseWhen{Expr: condition, Result: result, Location: l.Location}}}
	}
	truth := func(v bool) *pgquery.Node {
		return &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Val: &pgquery.A_Const_Boolval{Boolval: &pgquery.Boolean{Boolval: v}}, Location: l.Location}}}
	}
	unknown := &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true, Location: l.Location}}}
	return &pgquery.Node{Node: &pgquery.Node_CaseExpr{CaseExpr: &pgquery.CaseExpr{
		Args: []*pgquery.Node{when(exists(equal), truth(true)), when(exists(null), unknown)}, Defresult: truth(false), Location: l.Location,
	}}}, nil
}

// rewriteRowInConjuncts rewrites each conjunct (a, b) IN (SELECT ...) of a WHERE clause as EXISTS.
func (b *binder) rewriteRowInConjuncts(n *pgquery.Node) (*pgquery.Node, error) {
	if and := n.GetBoolExpr(); and != nil && and.Boolop == pgquery.BoolExprType_AND_EXPR {
		parts := make([]*pgquery.Node, len(and.Args))
		for i, a := range and.Args {
			var err error
			if parts[i], err = b.rewriteRowInConjuncts(a); err != nil {
				return nil, err
			}
		}
		return logicNode(and.Boolop, and.Location, parts...), nil
	}
	if l := n.GetSubLink(); l != nil && l.Testexpr.GetRowExpr() != nil {
		return b.rowInSubquery(l, true)
	}
	return n, nil
}

func comparisonNode(k pgquery.A_Expr_Kind, name string, left, right *pgquery.Node, at int32) *pgquery.Node {
	return pgquery.MakeAExprNode(k, []*pgquery.Node{pgquery.MakeStrNode(name)}, left, right, at)
}

// logicNode returns the syntax tree of AND, OR or NOT of parts. AND or OR of one part is that part.
func logicNode(logic pgquery.BoolExprType, at int32, parts ...*pgquery.Node) *pgquery.Node {
	if len(parts) == 1 && logic != pgquery.BoolExprType_NOT_EXPR {
		return parts[0]
	}
	return pgquery.MakeBoolExprNode(logic, parts, at)
}
