package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A correlated LIMIT asks for the first rows of each group, such as the latest order of each customer. To search an index for each outer
// row costs seeks in all buckets. If the groups are small, it is cheaper to join with all their rows, in batches, and to number these.

// maxRankedRows is up to how many rows a group may have on average for that.
const maxRankedRows = 64

// firstRowsOfGroups decorrelates a limit above a filtered table, as row_number() <= count over the columns that the conditions equate with
// outer rows. It reports false without statistics, or if the groups are large.
func (p *decorrelator) firstRowsOfGroups(r *Limit) (Rel, bool) {
	if c, ok := r.Input.(*Project); ok {
		return p.project(&Project{Input: &Limit{Input: c.Input, Count: r.Count}, Columns: c.Columns})
	}
	sort, _ := r.Input.(*Sort)
	if sort == nil || len(p.conds) > 0 || slices.ContainsFunc(sort.Keys, func(k Key) bool { return k.Expr.Op != Column || p.outer.Has(k.Expr.ID) }) {
		return nil, false
	}
	if Volatile(sort) || !p.mayRank(sort.Input) {
		return nil, false
	}
	defer func(ignores bool) { p.ignoreDuplicates = ignores }(p.ignoreDuplicates)
	p.ignoreDuplicates = false // they count towards the limit
	in, ok := p.decorrelateGroups(sort.Input, false)
	if !ok || len(p.deferred) > 0 {
		return nil, false
	}
	groups := new(Aggregate)
	if groups.Input, ok = p.groupBy(in, &groups.Group); !ok || len(groups.Group) == 0 {
		return nil, false
	}
	if p.optimizer.estimator.Rows(in) > maxRankedRows*p.optimizer.estimator.Rows(groups) {
		return nil, false
	}
	number := ColumnRef(p.optimizer.newID(), value.Type{Kind: value.Int8})
	w := &Window{Keys: sort.Keys, Funcs: []Windowed{{ID: number.ID, Type: number.Type, Name: rowNumber, Frame: DefaultFrame}}}
	var keys []Key
	for _, id := range groups.Group {
		column := ColumnRef(id, ColumnType(groups.Input, id))
		w.By, keys = append(w.By, column), append(keys, Key{Expr: column})
	}
	w.Input = &Sort{groups.Input, append(keys, sort.Keys...)}
	return &Filter{w, &Expr{Op: Compare, Type: Boolean, Test: LessEqual, Args: []*Expr{number, r.Count}}}, true
}

// mayRank reports whether r reads a table with statistics, or filters shared rows, which have no index to search instead.
func (p *decorrelator) mayRank(r Rel) bool {
	if f, ok := r.(*Filter); ok && !ContainsSubquery(f.Cond) {
		if s, ok := f.Input.(*Shared); ok {
			return !s.hasEffect
		}
	}
	s := scanBelow(r)
	return s != nil && p.optimizer.estimator.input.Tables[s.Table.ID] != nil
}

// scanBelow returns the scan below a chain of groupings, windows, filters and projections without subqueries, nil if there is none.
func scanBelow(r Rel) *Scan {
	hasSubquery := false
	EachExpr(r, func(e *Expr) { hasSubquery = hasSubquery || ContainsSubquery(e) })
	switch r := r.(type) {
	case *Scan:
		return r
	case *Filter, *Project, *Aggregate, *Sort, *Window:
		if !hasSubquery {
			return scanBelow(r.Inputs()[0])
		}
	}
	return nil
}

const rowNumber = "row_number"

// firstRowKey returns the partitioning columns of a window if a filter passes only its rows with the number 1.
func (r *Filter) firstRowKey() (key ColumnSet, ok bool) {
	w, ok := r.Input.(*Window)
	if !ok || slices.ContainsFunc(w.By, func(e *Expr) bool { return e.Op != Column }) {
		return nil, false
	}
	for _, e := range w.By {
		key.Add(e.ID)
	}
	return key, slices.ContainsFunc(Conjuncts(r.Cond), func(c *Expr) bool {
		return c.Op == Compare && c.Test == LessEqual && c.Args[0].Op == Column && c.Args[1].Op == Constant && c.Args[1].Value.Int() == 1 &&
			slices.ContainsFunc(w.Funcs, func(f Windowed) bool { return f.ID == c.Args[0].ID && f.Name == rowNumber })
	})
}
