package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
)

// The binder checks no privileges. It records what a statement needs in Query.Needs, and the session checks that list when
// it runs the plan. So a cached plan does not depend on the role.

// requirePrivilege records that the statement needs privileges on a table, or on the given columns of it. Tables stay
// in the order in which the statement names them.
func (b *resolver) requirePrivilege(t *catalog.Table, privileges catalog.Privileges, columns ...int) {
	i := slices.IndexFunc(b.needs, func(n plan.RequiredPrivilege) bool { return n.Table != nil && n.Table.ID == t.ID && n.View == nil })
	if i < 0 {
		i = len(b.needs)
		b.needs = append(b.needs, plan.RequiredPrivilege{Table: t})
	}
	b.needs[i].May |= privileges
	for _, position := range columns {
		if b.needs[i].Columns == nil {
			b.needs[i].Columns = map[int]catalog.Privileges{}
		}
		b.needs[i].Columns[position] |= privileges
	}
}

// requireSelect records that the statement needs SELECT on a column that it refers to. So a statement that changes a
// table needs SELECT only if it reads a column.
func (b *binder) requireSelect(c *namedColumn) {
	b.readsTarget = b.readsTarget || c.isTarget
	for _, n := range b.needs {
		if n.Table != nil && n.View == nil && c.from.Table == system.PlaceOf(n.Table, 0).Table {
			b.requirePrivilege(n.Table, catalog.MaySelect, n.Table.ColumnByNumber(int(c.from.Column)))
			return
		}
	}
}

// requiredPrivileges returns the recorded privileges, without those whose condition does not hold.
func (b *binder) requiredPrivileges() []plan.RequiredPrivilege {
	if b.inStandardBody() {
		markStoredNeeds(b.needs)
	}
	unneeded := func(n plan.RequiredPrivilege) bool {
		view := plan.ConditionsOf(&n).IfRead
		return view != nil && !slices.ContainsFunc(b.needs, func(o plan.RequiredPrivilege) bool { return o.Table == view && o.May&catalog.MaySelect != 0 })
	}
	if slices.ContainsFunc(b.needs, unneeded) {
		return slices.DeleteFunc(slices.Clone(b.needs), unneeded)
	}
	return b.needs
}

// markStoredNeeds notes that the needs of a standard body come without USAGE on their schemas, which its creator had.
func markStoredNeeds(needs []plan.RequiredPrivilege) {
	for i := range needs {
		needs[i].Stored = needs[i].Stored || !needs[i].Inlined
	}
}
