package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Unique index inference follows PostgreSQL's infer_arbiter_indexes. The arbiters of ON CONFLICT (...) are all valid
// unique indexes that have exactly the listed columns and expressions, in any order. Both sides are constant-folded before
// they are compared. A conflict target with parameters is compared for each execution, as in PostgreSQL's custom plans.

// An arbiter is the conflict target of an ON CONFLICT clause.
type arbiter struct {
	columns     []int
	expressions []*plan.Expr
	predicate   []*plan.Expr // the conjuncts of its WHERE clause
	classed     []classedPart
	at          int
	// candidates are the keys that have its columns.
	candidates []candidateKey
}

// A candidateKey is a unique key with its bound expressions and predicate.
type candidateKey struct {
	position    int // in Table.Entries
	index       *catalog.Index
	expressions []*plan.Expr
	predicate   *plan.Expr // may be nil
}

// A classedPart is a column or an expression of a conflict target with a collation or an operator class, which the index must have too.
type classedPart struct {
	column int // if expr is nil
	expr   *plan.Expr
	suffix string // as in catalog.IndexForm
}

// hasClasses reports whether an index has the collations and operator classes of the conflict target. list are its expressions.
func (a *arbiter) hasClasses(x *catalog.Index, list []*plan.Expr) bool {
	return !slices.ContainsFunc(a.classed, func(p classedPart) bool {
		exprs := list
		for i, column := range x.Columns {
			same := p.expr == nil && column == p.column
			if column < 0 {
				same, exprs = p.expr != nil && p.expr.Same(exprs[0]), exprs[1:]
			}
			if same && x.Form != nil && x.Form.Suffixes != nil && strings.Contains(x.Form.Suffixes[i], p.suffix) {
				return false
			}
		}
		return true
	})
}

// inferredKeys returns the keys that a conflict target selects, by their position in Table.Entries. If that depends on parameters, it
// returns all that it may select, and the target.
func (b *binder) inferredKeys(t *catalog.Table, infer *pgquery.InferClause) (keys []int, _ *arbiter, err error) {
	// A separate binder, as the columns are not those of the statement's plan.
	inner := &binder{resolver: resolver{schema: b.schema, sql: b.sql}, ctx: b.ctx, params: b.params, facts: b.facts, ownParams: b.ownParams}
	s := inner.rowScope(t)
	done := b.recordFor(inner)
	a, err := inner.bindConflictTarget(t, s, infer)
	done()
	if err != nil {
		return nil, nil, err
	}
	if b.names != nil { // a definition depends on the columns, and finds its keys when it runs: a dump creates them later
		b.requirePrivilege(t, catalog.MaySelect, slices.Concat(a.columns, columnsOfExpressions(s.sources[0], slices.Concat(a.expressions, a.predicate)))...)
		return nil, nil, nil
	}
	b.params, b.facts, b.ownParams = inner.params, inner.facts, inner.ownParams
	inner.params, inner.facts = nil, nil // an index has none
	if sameColumns(a.columns, t.Key) {
		a.candidates = append(a.candidates, candidateKey{index: new(catalog.Index)})
	}
	for i := range t.Indexes {
		x := &t.Indexes[i]
		if !x.Unique || x.Filling || !sameColumns(a.columns, slices.DeleteFunc(slices.Clone(x.Columns), func(c int) bool { return c < 0 })) {
			continue
		}
		list, predicate, err := inner.indexParts(s, x)
		if err != nil {
			return nil, nil, err
		}
		if predicate != nil {
			predicate = comparableForm(predicate)
		}
		a.candidates = append(a.candidates, candidateKey{i + 1, x, plan.MapExprs(list, comparableForm), predicate})
	}
	if !slices.ContainsFunc(a.expressions, containsParam) && !slices.ContainsFunc(a.predicate, containsParam) {
		keys, err = a.matchingKeys()
		return keys, nil, err
	}
	for _, c := range a.candidates {
		keys = append(keys, c.position)
	}
	return keys, new(a), nil
}

// columnsOfExpressions returns the positions of the columns of a row that some expressions read.
func columnsOfExpressions(row *source, list []*plan.Expr) (positions []int) {
	for i, c := range row.columns {
		if slices.ContainsFunc(list, func(e *plan.Expr) bool { return plan.ExprColumns(e).Has(c.id) }) {
			positions = append(positions, i)
		}
	}
	return positions
}

func comparableForm(e *plan.Expr) *plan.Expr { return plan.WithoutRelabels(plan.SimplifyExpr(e)) }

func containsParam(e *plan.Expr) (found bool) {
	e.Walk(func(e *plan.Expr) bool {
		found = found || e.Op == plan.Param
		return !found
	})
	return found
}

// matchingKeys returns the candidates that have the target's expressions. Partial indexes are among them if its predicate implies theirs.
func (a *arbiter) matchingKeys() (keys []int, err error) {
	for _, c := range a.candidates {
		implied := c.predicate == nil || plan.IsImplied(c.predicate, a.predicate)
		if implied && sameExpressions(a.expressions, c.expressions) && a.hasClasses(c.index, c.expressions) {
			keys = append(keys, c.position)
		}
	}
	if len(keys) == 0 {
		return nil, sqlstate.New(sqlstate.InvalidColumnReference, "there is no unique or exclusion constraint matching the ON CONFLICT specification").At(a.at)
	}
	return keys, nil
}

// ArbiterKeys returns the keys of t, a table into which an upsert writes, that an execution with some parameters checks.
func ArbiterKeys(c *Change, t *catalog.Table, params []value.Value) (own []int, err error) {
	keys, err := c.Conflict.keysFor(params)
	switch {
	case c.family == nil || err != nil:
		return keys, err
	case c.Conflict.isForAll:
		return uniqueKeys(t), nil
	}
	parent, indexes := c.family.Parent, inheritance.Indexes(t)
	for _, k := range keys {
		key := inheritance.PrimaryKey(parent)
		if k > 0 {
			key = parent.Indexes[k-1]
		}
		// An equal index finds the same conflicts as the one that is attached.
		i := slices.IndexFunc(indexes, func(x catalog.Index) bool { return inheritance.SameIndex(parent, t, key, x) })
		if i < 0 {
			return new(arbiter).matchingKeys()
		}
		id := indexes[i].ID
		own = append(own, 1+slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.ID == id }))
	}
	return own, nil
}

// keysFor returns those of c.Keys that some parameters select.
func (c *Conflict) keysFor(params []value.Value) ([]int, error) {
	if c.target == nil {
		return c.Keys, nil
	}
	withParams := func(e *plan.Expr) *plan.Expr { return plan.WithoutRelabels(plan.SimplifyWithParams(e, params)) }
	a := *c.target
	a.expressions = plan.MapExprs(a.expressions, withParams)
	if len(a.predicate) > 0 {
		a.predicate = plan.Conjuncts(withParams(plan.Conjunction(a.predicate)))
	}
	a.classed = slices.Clone(a.classed)
	for i, p := range a.classed {
		if p.expr != nil {
			a.classed[i].expr = withParams(p.expr)
		}
	}
	return a.matchingKeys()
}

// bindConflictTarget binds the columns, expressions and WHERE clause of a conflict target.
func (b *binder) bindConflictTarget(t *catalog.Table, s *scope, infer *pgquery.InferClause) (a arbiter, err error) {
	a.at = b.positionOf(infer.Location)
	for _, n := range infer.IndexElems {
		p, err := b.conflictTargetPart(t, s, n.GetIndexElem(), a.at)
		switch {
		case err != nil:
			return a, err
		case p.expr == nil:
			a.columns = append(a.columns, p.column)
		default:
			a.expressions = append(a.expressions, p.expr)
		}
		if p.suffix != "" {
			a.classed = append(a.classed, p)
		}
	}
	if infer.WhereClause == nil {
		return a, nil
	}
	s.place = indexConditionPlace
	c, err := b.condition(s, infer.WhereClause, "WHERE")
	if err != nil {
		return a, err
	}
	if plan.ContainsSubquery(c) {
		return a, b.refuseInIndex(c, "predicate")
	}
	a.predicate = plan.Conjuncts(comparableForm(withoutPositions(c)))
	return a, nil
}

// conflictTargetPart binds a column or an expression of a conflict target.
func (b *binder) conflictTargetPart(t *catalog.Table, s *scope, e *pgquery.IndexElem, at int) (p classedPart, err error) {
	if e.Ordering > pgquery.SortByDir_SORTBY_DEFAULT || e.NullsOrdering > pgquery.SortByNulls_SORTBY_NULLS_DEFAULT {
		return p, sqlstate.New(sqlstate.InvalidColumnReference, "ASC/DESC and NULLS FIRST/LAST are not allowed in ON CONFLICT clause").At(at)
	}
	var typ value.Type // of which a default class then is the default
	if _, name := parse.QualifiedName(e.Opclass); name != "" && opclass.Named(opclass.BTree, name) != nil {
		typ.Kind = opclass.Named(opclass.BTree, name).Kind
	}
	if p.suffix, err = b.indexSuffix(opclass.BTree, e, typ); err != nil {
		return p, err
	}
	if e.Expr == nil {
		if p.column = t.Column(e.Name); p.column < 0 || t.Columns[p.column].Hidden {
			return p, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", e.Name).At(at)
		}
		return p, nil
	}
	s.place = indexExpressionPlace
	x, err := b.expr(s, e.Expr)
	if err != nil {
		return p, err
	}
	if plan.ContainsSubquery(x) {
		return p, b.refuseInIndex(x, "expression")
	}
	if x.Op == plan.Column {
		p.column = columnsOf(s.sources[0], x)[0]
	} else {
		p.expr = comparableForm(withoutPositions(b.unknownAsText(x)))
	}
	return p, nil
}

// sameExpressions reports whether two lists have the same expressions in any order.
func sameExpressions(a, b []*plan.Expr) bool {
	in := func(list []*plan.Expr) func(*plan.Expr) bool {
		return func(e *plan.Expr) bool { return !slices.ContainsFunc(list, e.Same) }
	}
	return !slices.ContainsFunc(a, in(b)) && !slices.ContainsFunc(b, in(a))
}
