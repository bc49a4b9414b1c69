package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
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

func errNotImmutableInIndex(part string) error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "functions in index %s must be marked IMMUTABLE", part)
}
