package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
)

// aggregateUnion computes partial aggregates in each branch of a UNION ALL, so that the rows of partitions stay on their nodes. It returns
// nil for other inputs, and for aggregates that fragments cannot compute in part.
func (d *distributor) aggregateUnion(r *Aggregate) Rel {
	needsAllRows := func(a Aggregation) bool {
		return a.partialColumns() == 0 || needsSession(a.Filter) || slices.ContainsFunc(a.Args, needsSession)
	}
	if !isProjectedUnion(r.Input) || !shortcut.PartialUnion.Take(!slices.ContainsFunc(r.Aggs, needsAllRows)) {
		return nil
	}
	final := &Final{*r, d.newPartialColumns(r.Aggs)}
	final.Input = mapBranches(r.Input, func(branch Rel) Rel {
		part := Partial(*final)
		part.Input = branch
		d.markReduced(branch)
		in, s := d.distribute(branch)
		if s != nil {
			f := *s
			part.Input, f.Input, f.Order = s.Input, &part, nil
			return d.gather(&f)
		}
		part.Input = in
		return &part
	})
	return final
}

// needsSession reports whether only the client's node can compute an expression, which may be nil.
func needsSession(e *Expr) (needs bool) {
	if e != nil {
		e.Walk(func(x *Expr) bool {
			needs = needs || x.Sub != nil || (x.Op == Call && (x.Func.Local || x.Func.Session || x.Func.Volatile))
			return !needs
		})
	}
	return needs
}

// isProjectedUnion reports whether r is a UNION ALL below projections that fragments can compute.
func isProjectedUnion(r Rel) bool {
	if p, ok := r.(*Project); ok {
		return isProjectedUnion(p.Input) && !slices.ContainsFunc(p.Columns, func(c Computed) bool { return needsSession(c.Expr) })
	}
	s, ok := r.(*Set)
	return ok && s.Kind == Union
}

// mapBranches returns the union of the results of fn for each branch of r. A branch has the columns of r.
func mapBranches(r Rel, fn func(branch Rel) Rel) Rel {
	if !isProjectedUnion(r) {
		return fn(r)
	}
	below := func(in Rel, columns []Computed) Rel {
		return mapBranches(in, func(branch Rel) Rel { return fn(&Project{Input: branch, Columns: columns}) })
	}
	if p, ok := r.(*Project); ok {
		return below(p.Input, p.Columns)
	}
	sides, ids := r.Inputs(), r.Outputs()
	for i, side := range sides {
		columns := make([]Computed, len(ids))
		for j, own := range side.Outputs() {
			columns[j] = Computed{ID: ids[j], Expr: ColumnRef(own, ColumnType(side, own))}
		}
		sides[i] = below(side, columns)
	}
	return &Set{Kind: Union, Left: sides[0], Right: sides[1], Columns: sides[0].Outputs()}
}
