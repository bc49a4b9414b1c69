package query

import (
	"context"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/plan"
)

// A permission records the last role that was allowed to run a plan. As the privileges on tables are part of the schema
// that the plan is for, only the roles can change. So a cached plan is checked again if another role runs it, or roles
// have changed.
type permission struct {
	roles *catalog.Roles
	role  uint32
	owner uint32 // of the database
}

// permitted is the latest permission of a plan.
type permitted struct{ atomic.Pointer[permission] }

// permit returns an error if the session's role lacks a privilege that a plan needs. It caches a success in the plan.
// Trusted statements and the actions of foreign keys are not checked.
func (st *statement) permit(ctx context.Context, c *compiled) error {
	if st.trusted || st.foreign != nil { // an action of a foreign key, which its table's owner has allowed
		return nil
	}
	a, err := st.authority(ctx)
	if err != nil || a.super && !c.readsViews {
		return err
	}
	last := c.permitted.Load()
	if last != nil && *last == (permission{a.source.roles, a.id(), a.owner}) {
		return nil
	}
	for _, f := range c.facts {
		if f.ReadsSecrets() {
			return denied("permission denied for table %s", f.Relation())
		}
	}
	if err := a.requirePrivileges(c.schema, c.needs); err != nil {
		return err
	}
	c.permitted.Store(&permission{a.source.roles, a.id(), a.owner})
	return nil
}

// requirePrivileges returns an error if the role lacks a privilege that a statement needs. That includes USAGE on the
// object's schema. For an object that a view reads, it checks the view's owner instead, except with security_invoker.
func (a *authority) requirePrivileges(schema *catalog.Schema, needs []plan.RequiredPrivilege) error {
	for _, n := range needs {
		var err error
		by := a
		if n.View != nil && !n.View.View.Invoker {
			by = a.forRole(n.View.Access.OwnerID())
		}
		if by.super {
			continue
		}
		if n.Function != nil {
			err = by.requireUse(schema, n.Function.SchemaName())
		} else if n.Table == nil {
			if err = by.requireUse(schema, n.Sequence.SchemaName()); err == nil {
				err = by.require(sequenceObject(n.Sequence), n.May)
			}
		} else if err = by.requireUse(schema, n.Table.SchemaName()); err == nil && !by.hasTableOrColumnPrivileges(n) {
			err = errNoPrivilege(tableObject(n.Table))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hasTableOrColumnPrivileges reports whether the role has the privileges that a statement needs on a table, or those on the columns that it
// names. See plan.RequiredPrivilege.
func (a *authority) hasTableOrColumnPrivileges(n plan.RequiredPrivilege) bool {
	of := n.Table.Access
	for missing := n.May &^ a.privilegesOn(catalog.TableObject, of); missing != 0; missing &= missing - 1 {
		one, named := missing&-missing, false
		for place, may := range n.Columns {
			if may&one != 0 {
				if named = true; a.privilegesOn(catalog.ColumnObject, of.Column(place))&one == 0 {
					return false
				}
			}
		}
		if !named && a.privilegesOnAnyColumn(of)&one == 0 {
			return false
		}
	}
	return true
}

// privilegesOnAnyColumn returns the privileges that the role has on some column of a table.
func (a *authority) privilegesOnAnyColumn(of *catalog.Access) (p catalog.Privileges) {
	if of != nil {
		for place := range of.Columns {
			p |= a.privilegesOn(catalog.ColumnObject, of.Column(place))
		}
	}
	return p
}

// requiredOnColumns returns the requirement of privileges on some columns of a table.
func requiredOnColumns(t *catalog.Table, may catalog.Privileges, columns []int) plan.RequiredPrivilege {
	n := plan.RequiredPrivilege{Table: t, May: may, Columns: map[int]catalog.Privileges{}}
	for _, place := range columns {
		n.Columns[place] = may
	}
	return n
}
