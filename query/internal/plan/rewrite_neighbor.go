package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// The costs of doing without seeks, in the unit of costSeek: to bring a row of the table into memory, and to test it with an outer row.
const costKeep, costPair = 5, 0.15

// seeksPay reports whether it costs less to seek in each bucket of a table for each outer row than to test its rows in memory. A nil
// outer counts as one row.
func seeksPay(outer Rel, s *Scan, rows func(Rel) float64) bool {
	n, all := 1.0, rows(s)
	if outer != nil {
		n = rows(outer)
	}
	return all >= minIndexedRows && n*float64(s.Table.Group.Buckets*costSeek) < all*(costKeep+n*costPair)
}

// seeksNeighbor reports whether a subquery asks for the least or greatest value of a large table beyond one of the outer row, and a key
// or an index has these in order. One seek answers it, where a join would pair each outer row with half of the table. A
// range with two bounds is left to a band join.
func (o *optimizer) seeksNeighbor(outer, sub Rel) bool {
	if p, ok := sub.(*Project); ok {
		sub = p.Input
	}
	a, ok := sub.(*Aggregate)
	if !ok || !a.One || len(a.Aggs) != 1 {
		return false
	}
	f, ok := a.Input.(*Filter)
	if !ok {
		return false
	}
	s, ok := f.Input.(*Scan)
	if !ok {
		return false
	}
	column := s.extremeColumn(&a.Aggs[0])
	leads := func(x catalog.Index) bool { return !x.Filling && !x.Computes() && x.Columns[0] == column }
	c := f.Cond
	if column < 0 || s.Table.Key[0] != column && !slices.ContainsFunc(s.Table.Indexes, leads) || c.Op != Compare || c.Test == Equal || c.Test == NotEqual {
		return false
	}
	at := slices.IndexFunc(c.Args, func(e *Expr) bool { return e.Op == Column && e.ID == s.Columns[column] })
	return at >= 0 && !ExprColumns(c.Args[1-at]).Intersects(OutputSet(s)) && seeksPay(outer, s, o.estimator.Rows)
}

// correlatesByInequality reports whether a subquery has a condition on outer columns that is no equality.
func correlatesByInequality(sub Rel) bool {
	outer := OuterColumns(sub)
	var has func(Rel) bool
	has = func(r Rel) bool {
		f, ok := r.(*Filter)
		return ok && slices.ContainsFunc(Conjuncts(f.Cond), func(c *Expr) bool {
			return ExprColumns(c).Intersects(outer) && ownSide(c, OutputSet(f), outer) < 0
		}) || slices.ContainsFunc(r.Inputs(), has)
	}
	return has(sub)
}
