package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// in binds IN with a list of expressions. name is the operator: <> for NOT IN.
//
// IN with a subquery is another node of the syntax tree: see binder.subquery.
func (o *operation) in(x *pgquery.A_Expr, name string) (*plan.Expr, error) {
	left, err := o.operand(x.Lexpr)
	if err != nil {
		return nil, err
	}
	list := []*plan.Expr{left}
	for _, n := range x.Rexpr.GetList().GetItems() {
		e, err := o.operand(n)
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	if err := o.binder.countCopies(left, len(list)-2); err != nil {
		return nil, err
	}
	return o.binder.computeOnce(left, func(left *plan.Expr) (*plan.Expr, error) {
		list[0] = left
		return o.inList(list, name)
	})
}

// inList binds list[0] IN (list[1:]) as an OR of equalities, or NOT IN as an AND of inequalities. It may convert the elements
// of list in place.
//
// This follows PostgreSQL's transformAExprIn. The OR gives SQL's nulls for free: without a match, a null in the list makes
// IN null, so NOT IN is never true.
func (o *operation) inList(list []*plan.Expr, name string) (*plan.Expr, error) {
	left := list[0]
	// Elements that do not depend on the row are converted to a common type if there is one. The others are compared
	// in their own types.
	constants, positions := []*plan.Expr{left}, []int(nil)
	for i, e := range list {
		if i > 0 && !o.scope.dependsOnRow(e) {
			constants, positions = append(constants, e), append(positions, i)
		}
	}
	literals := left.Type.Fixed && !slices.ContainsFunc(constants[1:], func(e *plan.Expr) bool { return !isUntyped(e) }) // each takes the form of the char(n)
	if _, err := commonKind(constants, "IN"); err == nil && len(positions) > 1 && !literals {
		if err := o.binder.unifyOperands(constants, "IN"); err != nil {
			return nil, err
		}
		for i, at := range positions {
			list[at] = constants[i+1]
		}
	}
	compare := func(items []*plan.Expr) (*plan.Expr, error) { return o.anyOfItems(name, name == "<>", left, items) }
	if len(positions) > 1 && len(positions) == len(list)-1 { // PostgreSQL makes an array of them
		return o.binder.computeAll(list[1:], compare)
	}
	return compare(list[1:])
}

// dependsOnRow reports whether an expression refers to a column of the query itself.
func (s *scope) dependsOnRow(e *plan.Expr) (varies bool) {
	if e.Op == plan.Constant {
		return false
	}
	e.ReferencedColumns(func(id plan.ID) {
		for _, src := range s.sources {
			varies = varies || slices.ContainsFunc(src.columns, func(c namedColumn) bool { return c.id == id })
		}
	})
	return varies
}

// between binds BETWEEN and BETWEEN SYMMETRIC.
//
// As in PostgreSQL, x BETWEEN a AND b is x >= a AND x <= b, so a volatile x is evaluated twice. NOT BETWEEN is x < a OR x > b.
func (o *operation) between(x *pgquery.A_Expr) (*plan.Expr, error) {
	e, err := o.operand(x.Lexpr)
	if err != nil {
		return nil, err
	}
	copies := 1 // additional copies of e in the plan
	if isSymmetric(x) {
		copies = 3
	}
	if err := o.binder.countCopies(e, copies); err != nil {
		return nil, err
	}
	ends := make([]*plan.Expr, 2)
	for i, n := range x.Rexpr.GetList().GetItems() {
		if ends[i], err = o.operand(n); err != nil {
			return nil, err
		}
		if err := o.binder.countCopies(ends[i], copies/2); err != nil {
			return nil, err
		}
	}
	return o.inRange(x, func(name string, end int) (*plan.Expr, error) { return o.test(name, e, ends[end]) })
}

// inRange combines the comparisons of a form of BETWEEN. compare applies an operator to the left operand and the end 0 or 1.
func (o *operation) inRange(x *pgquery.A_Expr, compare func(name string, end int) (*plan.Expr, error)) (*plan.Expr, error) {
	names, ofBounds, ofOrders := [2]string{">=", "<="}, plan.And, plan.Or
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN || x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM {
		names, ofBounds, ofOrders = [2]string{"<", ">"}, ofOrders, ofBounds
	}
	orders := 1
	if isSymmetric(x) {
		orders = 2
	}
	return o.combine(ofOrders, orders, func(swapped int) (*plan.Expr, error) {
		return o.combine(ofBounds, len(names), func(i int) (*plan.Expr, error) { return compare(names[i], i^swapped) })
	})
}

func isSymmetric(x *pgquery.A_Expr) bool {
	return x.Kind == pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM || x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM
}

// anyOfQuery binds IN, ANY or ALL with a subquery, which has been bound as rel.
func (b *binder) anyOfQuery(s *scope, l *pgquery.SubLink, rel plan.Rel, out []namedColumn) (*plan.Expr, error) {
	o, name := b.newOperation(s, l, l.OperName, l.Location), "="
	if len(l.OperName) > 0 {
		name = l.OperName[len(l.OperName)-1].GetString_().GetSval()
	}
	if l.Testexpr.GetRowExpr() != nil {
		return o.rowAnyOfQuery(l, name, rel, out)
	}
	if err := checkColumnCount(len(out), 1, o.at); err != nil {
		return nil, err
	}
	o.isImplied = len(o.qualifier) == 0
	left, err := o.operand(l.Testexpr)
	if err != nil {
		return nil, err
	}
	column, all := plan.ColumnRef(out[0].id, out[0].typ), l.SubLinkType == pgquery.SubLinkType_ALL_SUBLINK
	if column.Type.Domain == 0 {
		column.Type = column.Type.Base()
	}
	test, err := o.apply(name, left, column)
	switch {
	case err != nil:
		return nil, err
	case test.Kind() != value.Bool:
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "row comparison operator must yield type boolean, not type %s", typeText(test.Type)).At(o.at)
	case o.comparesWithColumn(test, column):
		if right := test.Args[1]; right.Op != plan.Column {
			rel = &plan.Project{Input: rel, Columns: []plan.Computed{{ID: b.newID(), Expr: right}}}
		}
		return &plan.Expr{Op: quantifier(all), Type: plan.Boolean, Test: test.Test, Args: test.Args[:1:1], Sub: rel, At: o.at}, nil
	}
	return b.computeOnce(left, func(left *plan.Expr) (*plan.Expr, error) {
		o.restart()
		test, err := o.apply(name, left, column)
		if err != nil {
			return nil, err
		}
		return b.quantifiedTest(test, rel, all), nil
	})
}

// comparesWithColumn reports whether test, the last result of apply, is a built-in comparison whose left operand does not depend on the
// column of the subquery.
func (o *operation) comparesWithColumn(test, column *plan.Expr) bool {
	return o.isComparison(test) && (column.Kind() != value.TSQuery || test.Args[0].Kind() == value.TSQuery) // see compareQueries
}

func quantifier(all bool) plan.Op {
	if all {
		return plan.AllOf
	}
	return plan.AnyOf
}

// quantifiedTest returns whether a test holds for any row of rel, or for all. The result is null if a null test could change it.
func (b *binder) quantifiedTest(test *plan.Expr, rel plan.Rel, all bool) *plan.Expr {
	yes := &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(true)}
	var results plan.Rel = &plan.Project{Input: rel, Columns: []plan.Computed{{ID: b.newID(), Expr: test}}}
	if plan.Volatile(rel) && !plan.Correlated(rel) { // the test runs for each outer row, but rel must run once
		with := &plan.With{Query: rel, ID: b.newID(), Name: "subquery"}
		reader, columns := with.NewReader(b.newID), map[plan.ID]*plan.Expr{}
		for i, id := range rel.Outputs() {
			columns[id] = plan.ColumnRef(reader.Columns[i], reader.Types[i])
		}
		with.Input = &plan.Project{Input: reader, Columns: []plan.Computed{{ID: b.newID(), Expr: plan.Substitute(test, columns)}}}
		results = with
	}
	return &plan.Expr{Op: quantifier(all), Type: plan.Boolean, Test: plan.Equal, Args: []*plan.Expr{yes}, Sub: results, At: test.At}
}
