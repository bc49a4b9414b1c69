package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
)

// aggregateUnion computes partial aggregates in each branch of a UNION ALL, so that the rows of partitions stay on their nodes. It returns
// nil for other inputs, and for aggregates that fragments cannot compute in part.
func (d *distributor) aggregateUnion(r *Aggregate) Rel {
	if !isProjectedUnion(r.Input) || !shortcut.PartialUnion.Take(!slices.ContainsFunc(r.Aggs, needsAllRows)) {
		return nil
	}
	final := &Final{*r, d.newPartialColumns(r.Aggs)}
	final.Input = d.inEachBranch(r.Input, func(in Rel) Rel {
		part := Partial(*final)
		part.Input = in
		return &part
	})
	return final
}

// needsAllRows reports whether fragments cannot compute an aggregate in part.
func needsAllRows(a Aggregation) bool {
	return a.partialColumns() == 0 || needsSession(a.Filter) || slices.ContainsFunc(a.Args, needsSession)
}

// inEachBranch distributes r, and gathers the results of the operators that reduce puts above any part of its rows: each branch of a UNION
// ALL, and each bucket of a fragment.
func (d *distributor) inEachBranch(r Rel, reduce func(in Rel) Rel) Rel {
	return mapBranches(r, func(branch Rel) Rel {
		d.markReduced(branch)
		in, s := d.distribute(branch)
		if s == nil {
			return reduce(in)
		}
		f := *s
		f.Input, f.Order = reduce(s.Input), nil
		return d.gather(&f)
	})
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
