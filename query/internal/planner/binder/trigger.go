package binder

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// Event returns the event for which the change runs triggers.
func (c *Change) Event() catalog.Event {
	switch {
	case !c.Old:
		return catalog.Insert
	case !c.New:
		return catalog.Delete
	}
	return catalog.Update
}

// withTriggerInput adds the projection whose rows the BEFORE row triggers of a change get, if it has any: the old row, the proposed one
// next, and the columns of others, the other joined tables. It returns that, and the row as the triggers return it.
func (b *binder) withTriggerInput(c *Change, rel plan.Rel, old []namedColumn, next []*plan.Expr, others []*source) (plan.Rel, []*plan.Expr) {
	if RoutedFamily(c) == nil { // otherwise the rows pass their members here
		c.before = beforeRowTriggers(c)
		if len(c.before) == 0 {
			return rel, next
		}
	}
	p := keepColumns(rel, old, nil)
	var after []*plan.Expr
	for i, e := range next {
		if c.Table.Columns[i].Generated != "" { // it is computed after the triggers
			e = orNull(nil, &c.Table.Columns[i])
		}
		after = append(after, plan.ColumnRef(b.newID(), c.Table.Columns[i].Type))
		p.Columns = append(p.Columns, plan.Computed{ID: after[i].ID, Expr: e})
	}
	p.Columns, c.triggerInput = append(p.Columns, keepColumns(nil, old, others).Columns[len(old):]...), p
	return p, after
}

// beforeRowTriggers returns those that a row of a change may fire, in their order.
func beforeRowTriggers(c *Change) (list []*catalog.Trigger) {
	if c.Merges == nil {
		return c.Table.TriggersFor(c.Event(), true, true, c.Sets)
	}
	for _, e := range c.Merges {
		list = append(list, c.Table.TriggersFor(e, true, true, c.Sets)...)
	}
	slices.SortFunc(list, func(a, b *catalog.Trigger) int { return strings.Compare(a.Name, b.Name) })
	return slices.Compact(list)
}

// keepColumns returns a projection of the old row of a change and of the other tables of its statement.
func keepColumns(rel plan.Rel, old []namedColumn, others []*source) *plan.Project {
	kept := &plan.Project{Input: rel}
	projected := plan.ColumnSet(nil)
	var keep func(columns []namedColumn)
	keep = func(columns []namedColumn) {
		for _, c := range columns {
			if c.deferred != nil {
				keep(c.deferred.operands)
			} else if !projected.Has(c.id) {
				projected.Add(c.id)
				kept.Columns = append(kept.Columns, plan.Computed{ID: c.id, Expr: plan.ColumnRef(c.id, c.typ)})
			}
		}
	}
	keep(old)
	for _, src := range others {
		keep(src.columns)
	}
	return kept
}

// triggerScope returns the scope of a WHEN clause.
func (b *binder) triggerScope(t *catalog.Table) *scope {
	s := &scope{place: "WHEN"}
	for _, name := range []string{"old", "new"} {
		row := b.rowScope(t).sources[0]
		row.name = name
		s.sources = append(s.sources, row)
	}
	return s
}
