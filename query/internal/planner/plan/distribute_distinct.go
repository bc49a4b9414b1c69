package plan

import (
	"slices"
)

// aggregateDistinct splits an aggregate with DISTINCT arguments: each bucket also groups its rows by these
// arguments, so that few rows remain for the final aggregate. It returns nil if that is not possible, or if it
// would hardly reduce the rows.
//
// For example, count(DISTINCT x) GROUP BY g becomes GROUP BY g, x in each bucket, and the original aggregate after the
// Gather. The final step keeps DISTINCT, because the same value can arrive from several buckets.
func (d *distributor) aggregateDistinct(r *Aggregate, in Rel, f fragment, aggs []Aggregation) Rel {
	args := distinctArguments(aggs)
	if args == nil {
		return nil
	}
	aggs = slices.Clone(aggs)
	inner := Aggregate{Input: in, Group: slices.Clone(r.Group)}
	projection := &Project{Input: in}
	for _, id := range in.Outputs() {
		projection.Columns = append(projection.Columns, Computed{id, ColumnRef(id, ColumnType(in, id))})
	}
	columns := make([]*Expr, len(args))
	for i, e := range args {
		if columns[i] = e; e.Op != Column {
			d.lastID++
			columns[i] = ColumnRef(d.lastID, e.Type)
			projection.Columns = append(projection.Columns, Computed{d.lastID, e})
			inner.Input = projection
		}
		if !slices.Contains(inner.Group, columns[i].ID) {
			inner.Group = append(inner.Group, columns[i].ID)
		}
	}
	// Each bucket may return every group. The extra grouping must at least halve the rows even then.
	if d.rows != nil && d.rows(&inner)*float64(2*max(f.Group.Buckets, 1)) > d.rows(r.Input) {
		return nil
	}
	parts := make([][]ID, len(aggs))
	var partial [][]ID
	for i := range aggs {
		if a := &aggs[i]; a.Distinct {
			a.Args = columns
			continue
		}
		for range aggs[i].partialColumns() {
			d.lastID++
			parts[i] = append(parts[i], d.lastID)
		}
		inner.Aggs, partial = append(inner.Aggs, aggs[i]), append(partial, parts[i])
	}
	f.Order = nil
	if len(inner.Aggs) == 0 {
		f.Input = &inner
		return &Aggregate{Input: d.gather(&f), Group: r.Group, Aggs: aggs, One: r.One}
	}
	f.Input = &Partial{inner, partial}
	return &Final{Aggregate{Input: d.gather(&f), Group: r.Group, Aggs: aggs, One: r.One}, parts}
}

// distinctArguments returns the arguments that all DISTINCT aggregates share. It returns nil if they differ, or
// if another aggregate cannot be computed from partial results. It also returns nil if a DISTINCT aggregate has FILTER or
// ORDER BY, or if its result could show which of several equal values is kept.
func distinctArguments(aggs []Aggregation) (args []*Expr) {
	for i := range aggs {
		a := &aggs[i]
		if !a.Distinct {
			if a.partialColumns() == 0 {
				return nil
			}
			continue
		}
		if a.Filter != nil || len(a.Order) > 0 || args != nil && !slices.EqualFunc(args, a.Args, (*Expr).Same) {
			return nil
		}
		// Equal values can have several representations, such as 1.0 and 1.00, and the result may show which one is kept.
		for _, e := range a.Args {
			if !e.Kind().Exact() && a.Func.Name != "count" {
				return nil
			}
		}
		args = a.Args
	}
	return args
}
