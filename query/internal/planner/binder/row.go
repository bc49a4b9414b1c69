package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Comparisons of rows, such as (a, b) < (1, 2), are bound as those of their fields. PostgreSQL distinguishes the two
// (manual, "Row and Array Comparisons"): between row constructors a null field can make the result null, but between
// record values nulls are equal, and greater than all other values.
//
// As in PostgreSQL, a comparison computes each field at most once, and IN and BETWEEN compute their left row for each comparison.
// The operators are applied in the order in which pinnedComparisons writes them.

// A rowOperand is a bound operand of a comparison of rows.
type rowOperand struct {
	// fields are those of a row constructor, with their collations.
	fields []*plan.Expr
	// whole is any other operand, nil for a row constructor. isQuery is true if it is the record of a subquery's columns.
	whole   *plan.Expr
	isQuery bool
}

// comparesRows reports whether an operator compares the fields of a row constructor.
func comparesRows(x *pgquery.A_Expr) bool {
	switch {
	case x.Lexpr.GetRowExpr() == nil:
		return false
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_OP:
		return x.Rexpr.GetRowExpr() != nil || isScalarSubquery(x.Rexpr)
	}
	return x.Rexpr.GetList() != nil || (listsFields(x.Lexpr) && listsFields(x.Rexpr))
}

// listsFields reports whether an expression is a row constructor without a star.
func listsFields(n *pgquery.Node) bool {
	return n.GetRowExpr() != nil && !slices.ContainsFunc(n.GetRowExpr().Args, isStar)
}

func isScalarSubquery(n *pgquery.Node) bool {
	return n.GetSubLink().GetSubLinkType() == pgquery.SubLinkType_EXPR_SUBLINK
}

// rowOperator binds an operator for which comparesRows holds.
func (o *operation) rowOperator(x *pgquery.A_Expr, name string) (*plan.Expr, error) {
	b := o.binder
	defer b.restoreOperands(b.withoutOperands())
	nodes := x.Rexpr.GetList().GetItems()
	if nodes == nil {
		nodes = []*pgquery.Node{x.Rexpr}
	}
	// In the list of IN a subquery is a record, and does not stand for its columns.
	isQuery := func(n *pgquery.Node) bool { return x.Kind != pgquery.A_Expr_Kind_AEXPR_IN && isScalarSubquery(n) }
	hasUnnamedFields := func(n *pgquery.Node) bool {
		return isQuery(n) || (n.GetRowExpr() != nil && (!listsFields(x.Lexpr) || !listsFields(n)))
	}
	if slices.ContainsFunc(nodes, hasUnnamedFields) { // stored SQL cannot pin their operators
		o.node, o.isImplied = nil, true
	}
	left, err := b.expandedList(o.scope, x.Lexpr.GetRowExpr().Args)
	if err != nil {
		return nil, err
	}
	others := make([]rowOperand, len(nodes))
	for i, n := range nodes {
		switch {
		case isQuery(n):
			others[i].isQuery = true
			others[i].whole, err = b.subqueryRecord(o.scope, n.GetSubLink(), len(left))
		case n.GetRowExpr() != nil:
			others[i].fields, err = b.expandedList(o.scope, n.GetRowExpr().Args)
		default:
			others[i].whole, err = b.wholeExpr(o.scope, n)
		}
		if err != nil {
			return nil, err
		}
	}
	switch {
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_OP:
		return o.compareRow(name, left, others[0])
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_DISTINCT, x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return o.distinctRows(left, others[0].fields, x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT)
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_IN:
		return o.rowInList(name, left, others)
	case x.Rexpr.GetList() != nil:
		return o.rowBetween(x, left, others)
	}
	return nil, b.unsupported(x, "this operator for rows")
}

// subqueryRecord binds a subquery that must have n columns and at most one row, as a record. It is null without a row.
func (b *binder) subqueryRecord(s *scope, l *pgquery.SubLink, n int) (*plan.Expr, error) {
	at := b.positionOf(l.Location)
	rel, out, err := b.query(s, l.Subselect.GetSelectStmt(), queryOptions{})
	if err = cmp.Or(err, checkColumnCount(len(out), n, at)); err != nil {
		return nil, err
	}
	parts := make([]*plan.Expr, n)
	for i, c := range out {
		parts[i] = plan.ColumnRef(c.id, c.typ)
	}
	return b.scalarSubquery(rel, b.anonymousRecord(parts, func(i int) string { return out[i].name }, at), at), nil
}

// scalarSubquery returns the value of an expression for the only row of rel.
func (b *binder) scalarSubquery(rel plan.Rel, e *plan.Expr, at int) *plan.Expr {
	return &plan.Expr{Op: plan.Scalar, Type: e.Type, Sub: &plan.Project{Input: rel, Columns: []plan.Computed{{ID: b.newID(), Expr: e}}}, At: at}
}

// checkColumnCount returns an error unless a subquery has as many columns as the row that it is compared with has fields.
func checkColumnCount(columns, fields, at int) error {
	switch {
	case columns > fields:
		return sqlstate.New(sqlstate.SyntaxError, "subquery has too many columns").At(at)
	case columns < fields:
		return sqlstate.New(sqlstate.SyntaxError, "subquery has too few columns").At(at)
	}
	return nil
}

// compareRow applies an operator to the fields of a row constructor and another operand.
func (o *operation) compareRow(name string, left []*plan.Expr, right rowOperand) (*plan.Expr, error) {
	b := o.binder
	switch {
	case right.whole == nil:
		return o.compareFields(name, left, right.fields)
	case right.isQuery:
		return b.computeOnce(right.whole, func(record *plan.Expr) (*plan.Expr, error) {
			fields, err := b.allFields(record)
			if err != nil {
				return nil, err
			}
			return o.compareFields(name, left, fields)
		})
	}
	record, err := b.constructRow(left, o.at)
	if err != nil {
		return nil, err
	}
	return o.test(name, record, keepingDomain(right.whole))
}

// checkRowLengths returns an error unless two rows have the same number of fields, and at least one.
func (o *operation) checkRowLengths(left, right []*plan.Expr) error {
	switch {
	case len(left) != len(right):
		return sqlstate.New(sqlstate.SyntaxError, "unequal number of entries in row expressions").At(o.at)
	case len(left) == 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot compare rows of zero length").At(o.at)
	}
	return nil
}

// checkRowComparison returns an error unless an operator can compare two rows.
func (o *operation) checkRowComparison(name string, left, right []*plan.Expr) error {
	if err := o.checkRowLengths(left, right); err != nil {
		return err
	}
	switch test, ok := tests[name]; {
	case !ok:
		return sqlstate.New(sqlstate.FeatureNotSupported, "could not determine interpretation of row comparison operator %s", name).At(o.at)
	case test == plan.Equal, test == plan.NotEqual:
		return nil
	}
	return nesting.Query.Check(o.binder.depth + 2*len(left)) // each field adds an AND and an OR
}

// compareFields compares two rows.
func (o *operation) compareFields(name string, left, right []*plan.Expr) (*plan.Expr, error) {
	if err := o.checkRowComparison(name, left, right); err != nil {
		return nil, err
	}
	junction := plan.And
	switch tests[name] {
	case plan.Equal:
	case plan.NotEqual:
		junction = plan.Or
	default:
		return o.orderFields(name, left, right)
	}
	return o.combine(junction, len(left), func(i int) (*plan.Expr, error) { return o.testFields(name, left[i], right[i]) })
}

// orderFields binds (a, b) < (x, y) as a <= x AND (a < x OR b < y). The first condition is for indexes.
func (o *operation) orderFields(name string, left, right []*plan.Expr) (*plan.Expr, error) {
	if len(left) == 1 {
		return o.testFields(name, left[0], right[0])
	}
	b := o.binder
	return b.computeEachOnce([]*plan.Expr{left[0], right[0]}, func(pair []*plan.Expr) (*plan.Expr, error) {
		orEqual, err := o.testFields(name[:1]+"=", pair[0], pair[1])
		if err != nil {
			return nil, err
		}
		strict, err := o.testFields(name[:1], pair[0], pair[1])
		if err != nil {
			return nil, err
		}
		rest, err := o.orderFields(name, left[1:], right[1:])
		if err != nil {
			return nil, err
		}
		o.refuseVolatileCopy(left[0])
		o.refuseVolatileCopy(right[0])
		decided, copies := &plan.Expr{Op: plan.Or, Type: plan.Boolean, Args: []*plan.Expr{strict, rest}, At: o.at}, 1
		if plan.IsVolatile(rest) { // a null decides too, but OR would go on after it
			decided.Op, decided.Args, copies = plan.Case, []*plan.Expr{plan.Negation(strict), rest, strict}, 2
		}
		return &plan.Expr{Op: plan.And, Type: plan.Boolean, Args: []*plan.Expr{orEqual, decided}, At: o.at}, b.countCopies(strict, copies)
	})
}

// testFields applies an operator to a pair of fields.
func (o *operation) testFields(name string, left, right *plan.Expr) (*plan.Expr, error) {
	return o.withFields(left, right, func(left, right *plan.Expr) (*plan.Expr, error) { return o.test(name, left, right) })
}

// withFields calls bind for a pair of fields as the only operands of an operator. Each pair has a collation of its own.
func (o *operation) withFields(left, right *plan.Expr, bind func(left, right *plan.Expr) (*plan.Expr, error)) (*plan.Expr, error) {
	b := o.binder
	defer b.restoreOperands(b.withoutOperands())
	b.collation = plan.MergeCollations(left.Type.Collation, right.Type.Collation)
	e, err := bind(keepingDomain(left), keepingDomain(right))
	if err != nil {
		return nil, err
	}
	return b.deriveCollation(e, nil)
}

// combine returns the AND or OR of n conditions.
func (o *operation) combine(junction plan.Op, n int, condition func(i int) (*plan.Expr, error)) (_ *plan.Expr, err error) {
	terms := make([]*plan.Expr, n)
	for i := range terms {
		if terms[i], err = condition(i); err != nil {
			return nil, err
		}
	}
	if n == 1 {
		return terms[0], nil
	}
	return &plan.Expr{Op: junction, Type: plan.Boolean, Args: terms, At: o.at}, nil
}

// distinctRows binds IS [NOT] DISTINCT FROM of two rows.
func (o *operation) distinctRows(left, right []*plan.Expr, isNegated bool) (*plan.Expr, error) {
	if err := o.checkRowLengths(left, right); err != nil {
		return nil, err
	}
	o.isImplied = true
	junction := plan.Or
	if isNegated {
		junction = plan.And
	}
	return o.combine(junction, len(left), func(i int) (*plan.Expr, error) {
		o.count = i // a null needs no operator, but has its place among the applied ones
		e, err := o.withFields(left[i], right[i], o.distinct)
		if err == nil && isNegated {
			e = plan.Negation(e)
		}
		return e, err
	})
}

// rowInList binds (a, b) IN ((1, 2), (3, 4)). name is <> for NOT IN.
func (o *operation) rowInList(name string, left []*plan.Expr, items []rowOperand) (*plan.Expr, error) {
	for _, field := range left {
		if err := o.binder.countCopies(field, len(items)-1); err != nil {
			return nil, err
		}
	}
	junction := plan.Or
	if name == "<>" {
		junction = plan.And
	}
	return o.combine(junction, len(items), func(i int) (*plan.Expr, error) { return o.compareRow(name, left, items[i]) })
}

// rowBetween binds BETWEEN of a row constructor.
func (o *operation) rowBetween(x *pgquery.A_Expr, left []*plan.Expr, ends []rowOperand) (*plan.Expr, error) {
	comparisons := 0
	return o.inRange(x, func(name string, end int) (*plan.Expr, error) {
		e, err := o.compareRow(name, left, ends[end])
		comparisons++
		if err == nil && comparisons > 1 {
			err = o.binder.countCopies(e, 1)
		}
		return e, err
	})
}

// rowAnyOfQuery binds IN, ANY or ALL of a row constructor and a subquery, which has been bound as rel.
func (o *operation) rowAnyOfQuery(l *pgquery.SubLink, name string, rel plan.Rel, out []namedColumn) (*plan.Expr, error) {
	b, all := o.binder, l.SubLinkType == pgquery.SubLinkType_ALL_SUBLINK
	defer b.restoreOperands(b.withoutOperands())
	o.node, o.isImplied = nil, true // stored SQL has only one operator for all fields
	left, err := b.expandedList(o.scope, l.Testexpr.GetRowExpr().Args)
	if err = cmp.Or(err, checkColumnCount(len(out), len(left), o.at)); err != nil {
		return nil, err
	}
	right := make([]*plan.Expr, len(out))
	for i, c := range out {
		right[i] = plan.ColumnRef(c.id, plan.Collated(c.typ, plan.Implicit(c.typ.Collation)))
	}
	if err := o.checkRowComparison(name, left, right); err != nil {
		return nil, err
	}
	if all || name != "=" || !listsFields(l.Testexpr) {
		b.laterForm = "this comparison of a row with a subquery"
	}
	converted := &plan.Project{Input: rel}
	e := &plan.Expr{Op: quantifier(all), Type: plan.Boolean, Test: tests[name], Sub: converted, At: o.at}
	for i := range left {
		test, err := o.testFields(name, left[i], right[i])
		if err != nil {
			return nil, err
		}
		if !o.comparesWithColumn(test, right[i]) {
			return b.computeEachOnce(left, func(left []*plan.Expr) (*plan.Expr, error) {
				test, err := o.compareFields(name, left, right)
				if err != nil {
					return nil, err
				}
				return b.quantifiedTest(test, rel, all), nil
			})
		}
		e.Args = append(e.Args, test.Args[0])
		converted.Columns = append(converted.Columns, plan.Computed{ID: b.newID(), Expr: test.Args[1]})
	}
	return e, nil
}
