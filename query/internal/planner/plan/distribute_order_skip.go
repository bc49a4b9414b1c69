package plan

import "slices"

// DISTINCT, DISTINCT ON and a single min or max need one row of each group. If groups are large, Pages seek from one to the next: a skip
// scan, which MySQL calls a loose index scan.

// orderedDistinct is ordered for an aggregate, by a skip scan.
func (d *distributor) orderedDistinct(r *Aggregate, g goal) *orderedPlan {
	if len(r.Aggs) > 1 || !r.hasOnlyExtremes() {
		return nil
	}
	keys := columnKeys(leadingKeys(g.keys, newColumnSet(r.Group)))
	desc := len(keys) > 0 && keys[0].Desc
	for _, id := range r.Group {
		if !slices.ContainsFunc(keys, func(k Key) bool { return k.Expr.ID == id }) {
			keys = append(slices.Clip(keys), Key{ColumnRef(id, ColumnType(r.Input, id)), desc, desc})
		}
	}
	lead := len(keys)
	if len(r.Aggs) == 1 {
		keys = slices.Concat(keys, r.Aggs[0].extremeOrder())
	}
	return d.skipScan(r, r.Input, keys, lead, g, func(in Rel) Rel { return withInput(r, in) })
}

// orderedDistinctOn is ordered for a filter that passes the first row of each partition of a window, by a skip scan.
func (d *distributor) orderedDistinctOn(r *Filter, g goal) *orderedPlan {
	w, ok := r.Input.(*Window)
	if !ok || len(w.Funcs) != 1 || !w.isRanking() || w.Funcs[0].Name != rowNumber {
		return nil
	}
	sort, ok := w.Input.(*Sort)
	number, bound := upperBound(r.Cond)
	if !ok || number != w.Funcs[0].ID || bound.Op != Constant || bound.Value.Int() != 1 || len(sort.Keys) < len(w.By) {
		return nil
	}
	by := columnKeys(sort.Keys[:len(w.By)])
	var columns ColumnSet
	for _, k := range by {
		columns.Add(k.Expr.ID)
	}
	if partitioning := w.partitionColumns(); len(by) < len(w.By) || slices.ContainsFunc(w.By, func(e *Expr) bool { return e.Op != Column }) ||
		!columns.isSubsetOf(partitioning) || !partitioning.isSubsetOf(columns) {
		return nil
	}
	return d.skipScan(r, sort.Input, sort.Keys, len(w.By), g, func(in Rel) Rel { return withInput(r, withInput(w, withInput(sort, in))) })
}

// skipScan is ordered for an operator r that needs only one of the rows of a table that agree in the first lead of some keys: the first in
// their order. over returns r for another input.
func (d *distributor) skipScan(r, table Rel, keys []Key, lead int, g goal, over func(in Rel) Rel) (best *orderedPlan) {
	var conds []*Expr
	s, ok := table.(*Scan)
	if f, filtered := table.(*Filter); filtered {
		s, ok = f.Input.(*Scan)
		conds = Conjuncts(f.Cond)
	}
	if !ok || g.count == nil || commonKeys(g.keys, keys) < min(len(g.keys), lead) || slices.ContainsFunc(conds, isTestedPerRow) {
		return nil
	}
	below := g
	below.keys, below.limit = keys, nil
	for _, path := range d.orderPaths(d.newFilteredTable(table, s, conds)) {
		groups, m := path.match(keys[:lead], false), path.match(keys, true)
		n := len(groups.positions)
		if path.residual != nil || n == 0 || groups.unique || groups.sorted < lead || m.sorted < len(keys) || m.turn > 0 && m.turn != m.positions[n] {
			continue
		}
		p := d.pagedPlan(path, m, below)
		pages, seeks := p.pages[0], min(p.rows, d.rows(r))
		if pages.Skips = true; m.turn == 0 {
			pages.Lead = groups.positions[n-1] + 1
		} else {
			seeks *= 2
		}
		p.startup, p.guesses = seeks*(costSeek*float64(path.bucketsPerSeek())+costPage), false
		if !d.options.Local && seeks > 1 {
			p.startup += (seeks - 1) * costRoundTrip
		}
		wanted := keys[:min(len(g.keys), lead)]
		p.order, p.sorted, p.tieRows = p.order[:len(path.match(wanted, false).positions)], len(g.keys), d.rowsPerValue(r, wanted)
		p.unique = len(p.order) == n
		p.body, p.oneToOne = over(p.body), false
		best = d.cheaperPlan(best, p, g)
	}
	return best
}
