package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/storedsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An index entry is computed when a row is written, and must still be right for any session that reads it later. So, as in
// PostgreSQL, the expressions and the predicate of an index must be immutable.

// BindIndexExpressions binds the expressions and predicates of a table's indexes.
func BindIndexExpressions(t *catalog.Table) (*plan.IndexExpressions, error) {
	b := &binder{resolver: resolver{schema: t.Scope(), stored: true}}
	s := b.rowScope(t)
	out := new(plan.IndexExpressions)
	for _, column := range s.sources[0].columns {
		out.Columns, out.Types = append(out.Columns, column.id), append(out.Types, column.typ)
	}
	for i := range t.Indexes {
		x := &t.Indexes[i]
		if !x.Computes() {
			continue
		}
		list, condition, err := b.indexParts(s, x)
		if err != nil {
			return nil, err
		}
		if empty := x.Inverted() && !x.HasTokens; condition == nil || empty {
			condition = &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(!empty)}
		}
		out.List = append(append(out.List, list...), condition)
	}
	return out, nil
}

// indexParts binds the stored expressions of an index, and its condition, which is nil if there is none.
func (b *binder) indexParts(s *scope, x *catalog.Index) (list []*plan.Expr, condition *plan.Expr, err error) {
	defer b.enterStored()()
	for _, e := range x.Expressions {
		n, err := parseExpr(e.Text)
		if err != nil {
			return nil, nil, err
		}
		bound, err := b.indexExpression(s, n)
		if err != nil {
			return nil, nil, err
		}
		if plan.ScalarType(bound.Type).Kind == value.Char && plan.ScalarType(e.Type).Kind == value.Text {
			bound = plan.Convert(bound, e.Type)
		}
		list = append(list, withoutPositions(bound))
	}
	if x.Condition == "" {
		return list, nil, nil
	}
	n, err := parseExpr(x.Condition)
	if err == nil {
		condition, err = b.indexCondition(s, n)
	}
	if err != nil {
		return nil, nil, err
	}
	return list, withoutPositions(condition), nil
}

const indexExpressionPlace, indexConditionPlace = "index expressions", "index predicates"

// indexExpression binds an expression of an index.
func (b *binder) indexExpression(s *scope, n *pgquery.Node) (*plan.Expr, error) {
	defer b.withoutParameters()()
	s.place = indexExpressionPlace
	e, err := b.expr(s, n)
	if err == nil && isUntyped(e) {
		e, err = b.setType(e, value.Type{Kind: value.Text})
	}
	if err != nil {
		return nil, err
	}
	return e, b.refuseInIndex(e, "expression")
}

// indexCondition binds the condition of a partial index.
func (b *binder) indexCondition(s *scope, n *pgquery.Node) (*plan.Expr, error) {
	defer b.withoutParameters()()
	s.place = indexConditionPlace
	e, err := b.condition(s, n, "WHERE")
	if err != nil {
		return nil, err
	}
	return e, b.refuseInIndex(e, "predicate")
}

// refuseInIndex returns an error if e has a subquery or a parameter, or is not immutable. part names it in the error:
// "expression" or "predicate".
func (b *binder) refuseInIndex(e *plan.Expr, part string) error {
	switch {
	case plan.ContainsSubquery(e):
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in index %s", part).At(e.At)
	case len(b.facts) > 0 || plan.VolatilityOf(e) != plan.ImmutableClass:
		return errNotImmutableInIndex(part)
	case len(b.params) > 0:
		return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", len(b.params)).At(e.At)
	}
	return nil
}

// addsDaysInZone reports whether an expression adds an interval to a timestamp with time zone, or subtracts one. The length of its
// days depends on the session's zone, so new indexes and generated columns must not do that. Stored ones may, which is why
// plan.VolatilityOf ignores it. The body of a function that is declared IMMUTABLE is trusted: it has no positions.
func addsDaysInZone(e *plan.Expr) (found bool) {
	e.Walk(func(e *plan.Expr) bool {
		found = found || e.Op == plan.Calculate && e.Kind() == value.TimestampTZ && e.At > 0
		return !found
	})
	return found
}

// refuseZoneArithmetic returns an error if addsDaysInZone holds for an expression or the condition of a new index.
func (b *ddlBinder) refuseZoneArithmetic(t *catalog.Table, s *pgquery.IndexStmt) error {
	inner := b.exprBinder()
	check := func(n *pgquery.Node, part string, bind func(*scope, *pgquery.Node) (*plan.Expr, error)) error {
		if n == nil {
			return nil
		}
		e, err := bind(inner.rowScope(t), n)
		if err == nil && addsDaysInZone(e) {
			err = errNotImmutableInIndex(part)
		}
		return err
	}
	for _, n := range s.IndexParams {
		if err := check(n.GetIndexElem().Expr, "expression", inner.indexExpression); err != nil {
			return err
		}
	}
	return check(s.WhereClause, "predicate", inner.indexCondition)
}

// countInIndex returns how many nodes in the expressions and the condition of an index pass a test. It is 0 if they do not bind.
func countInIndex(t *catalog.Table, x catalog.Index, test func(*plan.Expr) bool) (n int) {
	b := &binder{resolver: resolver{schema: t.Scope(), stored: true}}
	list, condition, _ := b.indexParts(b.rowScope(t), &x)
	if condition != nil {
		list = append(list, condition)
	}
	for _, e := range list {
		e.Walk(func(e *plan.Expr) bool {
			if test(e) {
				n++
			}
			return true
		})
	}
	return n
}

func errNotImmutableInIndex(part string) error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "functions in index %s must be marked IMMUTABLE", part)
}

// addIndexPart adds an expression to the key of an index. class is its operator class, and may be empty.
func (b *ddlBinder) addIndexPart(t *catalog.Table, x *catalog.Index, n *pgquery.Node, class string) error {
	inner := b.exprBinder()
	s := inner.rowScope(t)
	e, err := inner.indexExpression(s, n)
	if err == nil {
		err = checkIndexedType(x, e.Type, class, e.At)
	}
	if err != nil {
		return err
	}
	if e.Op == plan.Column { // (a) is an expression for the grammar
		x.Columns = append(x.Columns, columnsOf(s.sources[0], e)[0])
		return nil
	}
	text, err := inner.indexText(t, s, n, inner.indexExpression)
	if err != nil {
		return err
	}
	name, _ := inferredName(n)
	x.Expressions = append(x.Expressions, catalog.Expression{Text: text, Type: storedType(e.Type), Name: cmp.Or(name, "expr")})
	x.Columns = append(x.Columns, -len(x.Expressions))
	x.Reads = addMissing(x.Reads, columnsOf(s.sources[0], e))
	return nil
}

// addIndexCondition makes an index a partial one.
func (b *ddlBinder) addIndexCondition(t *catalog.Table, x *catalog.Index, n *pgquery.Node) error {
	inner := b.exprBinder()
	s := inner.rowScope(t)
	e, err := inner.indexCondition(s, n)
	if err != nil {
		return err
	}
	x.Condition, err = inner.indexText(t, s, n, inner.indexCondition)
	x.Reads = addMissing(x.Reads, columnsOf(s.sources[0], e))
	return err
}

// addMissing appends the elements of more that list does not have.
func addMissing(list, more []int) []int {
	for _, i := range more {
		if !slices.Contains(list, i) {
			list = append(list, i)
		}
	}
	return list
}

// sameComputed reports whether two indexes have the same expressions and conditions.
func sameComputed(a, b *catalog.Index) bool {
	same := func(a, b string) bool { return storedsql.WithoutPins(a) == storedsql.WithoutPins(b) }
	return same(a.Condition, b.Condition) && slices.EqualFunc(a.Expressions, b.Expressions, func(a, b catalog.Expression) bool { return same(a.Text, b.Text) })
}

// rebindIndexes binds the expressions and conditions of a table's indexes again after its columns have changed. rename
// returns the new name of a column.
func rebindIndexes(t *catalog.Table, rename func(name string) string) error {
	b := &ddlBinder{resolver: resolver{schema: t.Scope(), stored: true}}
	for i := range t.Indexes {
		if x := &t.Indexes[i]; x.Computes() {
			if err := b.rebindIndex(t, x, rename); err != nil {
				return err
			}
		}
	}
	return nil
}

// rebindIndex is rebindIndexes for one index. A cast to the type that its column now has becomes that column.
func (b *ddlBinder) rebindIndex(t *catalog.Table, x *catalog.Index, rename func(name string) string) error {
	next := catalog.Index{Columns: make([]int, 0, len(x.Columns)), Form: x.Form}
	for _, c := range x.Columns {
		if c >= 0 {
			next.Columns = append(next.Columns, c)
			continue
		}
		oldExpr := &x.Expressions[-c-1]
		n, err := renamedExpr(oldExpr.Text, rename)
		if err == nil {
			err = b.addIndexPart(t, &next, n, "")
		}
		if err != nil {
			return err
		}
		if part := next.Columns[len(next.Columns)-1]; part < 0 {
			next.Expressions[-part-1].Name = oldExpr.Name
		}
	}
	if x.Condition != "" {
		n, err := renamedExpr(x.Condition, rename)
		if err == nil {
			err = b.addIndexCondition(t, &next, n)
		}
		if err != nil {
			return err
		}
	}
	x.Columns, x.Expressions, x.Condition, x.Reads = next.Columns, next.Expressions, next.Condition, next.Reads
	return nil
}

// renameInIndexes replaces the name of a column in the expressions and conditions of a table's indexes.
func renameInIndexes(t *catalog.Table, from, to string) error {
	return rebindIndexes(t, renaming(from, to))
}

// renamedExpr parses an expression, and changes the names of columns in it.
func renamedExpr(text string, rename func(name string) string) (*pgquery.Node, error) {
	text, err := rewriteReferences(text, rename)
	if err != nil {
		return nil, err
	}
	return parseExpr(text)
}
