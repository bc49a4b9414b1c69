package plan

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// An arbiter is the conflict target of an ON CONFLICT clause.
type arbiter struct {
	columns     []int
	expressions []*Expr
	given       []*Expr // the conjuncts of its WHERE clause
}

// inferredKeys returns the keys that have the columns and expressions of an ON CONFLICT clause, by their position in
// Table.Entries. Partial indexes are among them if the clause has a condition that implies theirs.
func (b *binder) inferredKeys(t *catalog.Table, infer *pgquery.InferClause) (keys []int, err error) {
	own, o := &binder{schema: b.schema, sql: b.sql}, new(optimizer) // a separate binder: b has the statement's parameters
	s := own.rowScope(t)
	a, err := own.bindConflictTarget(t, s, infer)
	if err != nil {
		return nil, err
	}
	if len(a.expressions) == 0 && sameColumns(a.columns, t.Key) {
		keys = append(keys, 0)
	}
	for i := range t.Indexes {
		x := &t.Indexes[i]
		if !x.Unique || x.Filling {
			continue
		}
		list, condition, err := own.indexParts(s, x)
		if err != nil {
			return nil, err
		}
		for i := range list {
			list[i] = withoutRelabels(o.expr(list[i]))
		}
		plain := slices.DeleteFunc(slices.Clone(x.Columns), func(c int) bool { return c < 0 })
		if sameColumns(a.columns, plain) && sameExpressions(a.expressions, list) && (condition == nil || isImplied(withoutRelabels(o.expr(condition)), a.given)) {
			keys = append(keys, i+1)
		}
	}
	if len(keys) == 0 {
		return nil, sqlstate.New(sqlstate.InvalidColumnReference, "there is no unique or exclusion constraint matching the ON CONFLICT specification").At(b.positionOf(infer.Location))
	}
	return keys, nil
}

// bindConflictTarget binds the columns, expressions and WHERE clause of a conflict target.
func (b *binder) bindConflictTarget(t *catalog.Table, s *scope, infer *pgquery.InferClause) (a arbiter, err error) {
	o := new(optimizer)
	for _, n := range infer.IndexElems {
		e := n.GetIndexElem()
		if _, err := b.indexSuffix(e); err != nil {
			return a, err
		}
		if e.Expr == nil {
			i := t.Column(e.Name)
			if i < 0 || t.Columns[i].Hidden {
				return a, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", e.Name).At(b.positionOf(infer.Location))
			}
			a.columns = append(a.columns, i)
			continue
		}
		x, err := b.indexExpression(s, e.Expr)
		if err != nil {
			return a, err
		}
		if x.Op == Column {
			a.columns = append(a.columns, columnsOf(s.sources[0], x)...)
		} else {
			a.expressions = append(a.expressions, withoutRelabels(o.expr(withoutPositions(x))))
		}
	}
	if infer.WhereClause == nil {
		return a, nil
	}
	c, err := b.indexCondition(s, infer.WhereClause)
	if err == nil {
		a.given = conjuncts(withoutRelabels(o.expr(withoutPositions(c))))
	}
	return a, err
}

// sameExpressions reports whether two lists have the same expressions in any order.
func sameExpressions(a, b []*Expr) bool {
	in := func(list []*Expr) func(*Expr) bool {
		return func(e *Expr) bool { return !slices.ContainsFunc(list, e.Same) }
	}
	return !slices.ContainsFunc(a, in(b)) && !slices.ContainsFunc(b, in(a))
}
