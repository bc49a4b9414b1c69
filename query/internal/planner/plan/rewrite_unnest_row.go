package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// resultColumns returns references to the outputs of a subquery.
func resultColumns(sub Rel) (list []*Expr) {
	for _, id := range sub.Outputs() {
		list = append(list, ColumnRef(id, ColumnType(sub, id)))
	}
	return list
}

// allRowsToAntiJoin is allToAntiJoin for rows of several fields. It reports false if the join would have to test all pairs for nulls. The
// subquery then stays, and the executor answers it with hash tables.
//
// A null does not reject all rows here: (1, null) is unequal to (2, 2).
func (p *decorrelator) allRowsToAntiJoin(in, right Rel, c *Expr, x, y []*Expr) (Rel, bool) {
	notNull := unionOf(notNullColumns(in), notNullColumns(right))
	nulls := nullTests(x, notNull)
	switch {
	case len(nulls)+len(nullTests(y, notNull)) == 0:
		return newJoin(Anti, in, right, p.withTest(rowComparison(c.Test.Not(), x, y, c.At))), true
	case len(p.conds) > 0:
		return newJoin(Anti, in, right, p.withTest(rowIsNotFalse(c.Test.Not(), x, y, notNull, c.At))), true
	case len(nullTests(y, notNull)) > 0: // a search for nulls reads the whole subquery, as the hash tables do
		return nil, false
	case isCorrelated(c.Sub) || hasLimit(right) || !p.optimizer.chargeCopyBudget(right):
		return nil, false
	}
	// The join decides the rows without nulls, and can look them up. Only a row with a null makes the subquery run.
	withNulls := *c
	withNulls.Args = x
	test := disjunction(Conjunction(MapExprs(nulls, Negation)), &withNulls)
	return addFilter(newJoin(Anti, in, right, []*Expr{rowComparison(Equal, x, y, c.At)}), []*Expr{test}), true
}

// joinQuantifiedRows is joinScalar for ANY or ALL of several columns. It returns nil if the subquery must stay.
//
// ANY is the greatest result of the comparisons in the order false, null, true, and false without a row. ALL is NOT ANY of the negated test.
// The left operands become part of the aggregate's argument, so they are computed only for the matches of rows that pass the guard.
func (o *optimizer) joinQuantifiedRows(in *Rel, e *Expr, g guard) *Expr {
	const ranksFalse, ranksNull, ranksTrue = 0, 1, 2
	if len(e.Args) == 1 || slices.ContainsFunc(e.Args, ContainsSubquery) || !isCorrelated(e.Sub) {
		return nil
	}
	test := e.Test
	if e.Op == AllOf {
		test = test.Not()
	}
	passes, integer := rowComparison(test, e.Args, resultColumns(e.Sub), e.At), value.Type{Kind: value.Int4}
	rank := &Expr{Op: Case, Type: integer, Args: []*Expr{
		passes, IntegerConstant(ranksTrue), Negation(passes), IntegerConstant(ranksFalse), IntegerConstant(ranksNull),
	}}
	overloads := function.Aggregates("max")
	i := slices.IndexFunc(overloads, func(f *function.Aggregate) bool { return f.Args[0] == integer.Kind })
	greatest := o.joinScalar(in, &Aggregate{Input: e.Sub, Aggs: []Aggregation{{ID: o.newID(), Func: overloads[i], Args: []*Expr{rank}}}, One: true}, integer, g)
	if greatest == nil {
		return nil
	}
	ranks := func(n int) *Expr {
		return &Expr{Op: Compare, Type: Boolean, Test: Equal, Args: []*Expr{greatest, IntegerConstant(n)}, At: e.At}
	}
	return &Expr{Op: Case, Type: Boolean, At: e.At, Args: []*Expr{
		ranks(ranksTrue), constantFor(e, value.NewBool(e.Op == AnyOf)), ranks(ranksNull), constantFor(e, value.Value{}), constantFor(e, value.NewBool(e.Op == AllOf)),
	}}
}
