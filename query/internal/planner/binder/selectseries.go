package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The set-returning functions of a SELECT run after grouping and window functions. As in PostgreSQL, those that GROUP BY refers to run
// before the grouping instead.

// addGroupedSeries adds the operators for the set-returning functions that GROUP BY refers to, and takes them out of c.series.
func (c *selectClauses) addGroupedSeries(b *binder) error {
	g, all := c.groups, c.series.series
	if all == nil || !g.grouped {
		return nil
	}
	var needed plan.ColumnSet
	for _, e := range g.groupBy {
		e.ReferencedColumns(needed.Add)
	}
	early, late := &plan.ProjectSet{}, &plan.ProjectSet{Number: all.Number}
	for _, call := range slices.Backward(seriesCalls(all.Runs)) { // a call follows those in its arguments
		if !slices.ContainsFunc(call, func(run plan.SetFunction) bool { return needed.Has(run.ID) }) {
			late.Runs = slices.Concat(call, late.Runs)
			continue
		}
		for _, e := range call[0].Exprs() {
			if err := g.refuseInGroupBy(e); err != nil {
				return err
			}
			e.ReferencedColumns(needed.Add)
		}
		early.Runs = slices.Concat(call, early.Runs)
	}
	if early.Runs == nil {
		return nil
	}
	if early.Number = b.newID(); needed.Has(all.Number) {
		early.Number, late.Number = late.Number, early.Number
	}
	if c.series.series = late; late.Runs == nil {
		c.series.series = nil
	}
	c.rel, g.generated = b.addProjectSets(c.rel, early), plan.GeneratedColumns(early)
	return nil
}

// refuseEarlySeries returns an error if an aggregate or a window needs a value of a set-returning function that runs after it.
// It also refuses these functions with DISTINCT ON, unless a sort key refers to one.
func (c *selectClauses) refuseEarlySeries() error {
	if c.series.series == nil && c.groups.generated == nil {
		return nil
	}
	aggregated := plan.OuterColumns(&plan.Aggregate{Input: &plan.Values{}, Aggs: c.groups.aggs})
	needed := aggregated.Intersects(c.groups.generated)
	if c.series.series != nil {
		generated := plan.GeneratedColumns(c.series.series)
		if c.distinctOn > 0 && !slices.ContainsFunc(c.keys, func(k plan.Key) bool { return plan.ExprColumns(k.Expr).Intersects(generated) }) { // PostgreSQL would run them last
			return sqlstate.New(sqlstate.FeatureNotSupported, "set-returning functions are not supported with DISTINCT ON, unless it or ORDER BY refers to them")
		}
		needed = needed || aggregated.Intersects(generated)
		c.groups.windows.rewrite(func(e *plan.Expr) *plan.Expr {
			needed = needed || plan.ExprColumns(e).Intersects(generated)
			return e
		})
	}
	if needed {
		return sqlstate.New(sqlstate.FeatureNotSupported, "set-returning functions are not supported in aggregates and windows")
	}
	return nil
}

// addProjectSets returns in with the operators for some set-returning functions, which may be nil. A function with the values of
// others as arguments runs in an operator above theirs.
func (b *binder) addProjectSets(in plan.Rel, rest *plan.ProjectSet) plan.Rel {
	for rest != nil {
		generated, now, later := plan.GeneratedColumns(rest), &plan.ProjectSet{Input: in, Number: rest.Number}, &plan.ProjectSet{}
		stage := now
		for _, run := range rest.Runs {
			if slices.ContainsFunc(run.Exprs(), func(e *plan.Expr) bool { return plan.ExprColumns(e).Intersects(generated) }) {
				stage = later
			} else if run.Field == 0 { // the further columns of a call stay with its first
				stage = now
			}
			stage.Runs = append(stage.Runs, run)
		}
		if in, rest = now, nil; len(later.Runs) > 0 {
			rest, later.Number = later, b.newID()
		}
	}
	return in
}

// seriesCalls divides the columns of a ProjectSet by the calls that return them.
func seriesCalls(runs []plan.SetFunction) (calls [][]plan.SetFunction) {
	for _, run := range runs {
		if run.Field == 0 {
			calls = append(calls, nil)
		}
		calls[len(calls)-1] = append(calls[len(calls)-1], run)
	}
	return calls
}
