package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
)

// minRowsPerFinestGroup is the number of rows for each combination of all grouping columns from which these combinations are few. Each
// bucket may return all of them.
const minRowsPerFinestGroup = 32

// aggregateSets computes the partial aggregates of grouping sets in the fragments. It returns nil for other aggregates, and for those that
// cannot be computed in part.
//
// The fragments group by the columns of all sets together, and only their partial results are expanded. So a row is aggregated once, and
// the coarser sets come from the finest groups (Gray et al., Data Cube, 1997). But sets such as (a), (b), (c) do not ask for these
// groups, of which there can be nearly as many as rows. Then the fragments expand the rows, and aggregate each set.
func (d *distributor) aggregateSets(r *Aggregate) Rel {
	sets, ok := r.Input.(*Expand)
	if !ok || !shortcut.PartialSets.Take(!slices.ContainsFunc(r.Aggs, needsAllRows)) {
		return nil
	}
	final := &Final{*r, d.newPartialColumns(r.Aggs)}
	partial := func(in Rel, group []ID) Rel {
		return &Partial{Aggregate{Input: in, Group: group, Aggs: r.Aggs}, final.Parts}
	}
	finest := &Aggregate{Input: sets.Input, Group: sets.finestGroup(r.Group)}
	hasFinestSet := slices.ContainsFunc(sets.Sets, func(set GroupingSet) bool { return !slices.Contains(set.HasKey, false) })
	if hasFinestSet || d.rows == nil || d.rows(finest)*minRowsPerFinestGroup <= d.rows(sets.Input) {
		final.Input = withInput(sets, d.inEachBranch(sets.Input, func(in Rel) Rel { return partial(in, finest.Group) }))
		return final
	}
	ofEachSet := func(in Rel) Rel { return partial(withInput(sets, in), r.Group) }
	final.Input = d.inEachBranch(sets.Input, ofEachSet)
	if sets.hasTotal() { // a Gather runs no fragment if its condition excludes all buckets
		final.Input = &Set{Kind: Union, Left: final.Input, Right: ofEachSet(emptyRel(sets.Input)), Columns: final.Input.Outputs()}
	}
	return final
}

// finestGroup returns the input columns that determine some grouping columns in each set.
func (r *Expand) finestGroup(group []ID) []ID {
	added := newColumnSet(r.Added())
	finest := slices.DeleteFunc(slices.Clone(group), added.Has)
	for _, k := range r.Keys {
		if !slices.Contains(finest, k.Expr.ID) {
			finest = append(finest, k.Expr.ID)
		}
	}
	return finest
}
