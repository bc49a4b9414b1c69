package acl

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// RequirePrivileges returns an error if the role lacks a privilege that a statement needs. That includes USAGE on the schema of
// an object that the statement names itself. Some privileges are needed by the owner of a view or function instead.
func (a *Authority) RequirePrivileges(schema *catalog.Schema, needs []plan.RequiredPrivilege) error {
	for _, n := range needs {
		authority := a
		if owner := n.Owner(); owner != 0 {
			authority = a.ForRole(owner)
		}
		if authority.Super {
			continue
		}
		if err := authority.RequirePrivilege(schema, n); err != nil {
			return err
		}
	}
	return nil
}

// RequirePrivilege is RequirePrivileges for one object, checked against this role even if a view's or function's owner needs it.
func (a *Authority) RequirePrivilege(schema *catalog.Schema, n plan.RequiredPrivilege) (err error) {
	var namespace string
	switch {
	case n.Function != nil: // a table has copies of the functions that it calls, whose privileges may be stale
		namespace, err = n.Function.SchemaName(), a.Require(FunctionObject(cmp.Or(schema.Functions[n.Function.Key()], n.Function)), n.May)
	case n.Sequence != nil:
		namespace, err = n.Sequence.SchemaName(), a.Require(SequenceObject(n.Sequence), n.May)
	case n.System != nil:
		namespace, err = n.System.Schema, a.Require(Object{Kind: catalog.TableObject, Name: n.System.Name}, n.May)
	default:
		if namespace = n.Table.SchemaName(); !a.hasTableOrColumnPrivileges(n) {
			err = ErrNoPrivilege(TableObject(n.Table))
		}
	}
	if n.Stored || n.View != nil && !n.Inlined {
		return err
	}
	return cmp.Or(a.RequireUse(schema, namespace), err)
}

// hasTableOrColumnPrivileges reports whether the role has the privileges that a statement needs on a table, or those on the columns that it
// names. See plan.RequiredPrivilege.
func (a *Authority) hasTableOrColumnPrivileges(n plan.RequiredPrivilege) bool {
	access := n.Table.Access
	for missing := n.May &^ a.PrivilegesOn(catalog.TableObject, access); missing != 0; missing &= missing - 1 {
		privilege, named := missing&-missing, false
		for place, privileges := range n.Columns {
			if privileges&privilege != 0 {
				if named = true; a.PrivilegesOn(catalog.ColumnObject, access.Column(place))&privilege == 0 {
					return false
				}
			}
		}
		if !named && a.privilegesOnAnyColumn(access)&privilege == 0 {
			return false
		}
	}
	return true
}

// privilegesOnAnyColumn returns the privileges that the role has on some column of a table.
func (a *Authority) privilegesOnAnyColumn(access *catalog.Access) (p catalog.Privileges) {
	if access != nil {
		for place := range access.Columns {
			p |= a.PrivilegesOn(catalog.ColumnObject, access.Column(place))
		}
	}
	return p
}

// RequiredOnColumns returns the requirement of privileges on some columns of a table.
func RequiredOnColumns(t *catalog.Table, privileges catalog.Privileges, columns []int) plan.RequiredPrivilege {
	n := plan.RequiredPrivilege{Table: t, May: privileges, Columns: map[int]catalog.Privileges{}}
	for _, place := range columns {
		n.Columns[place] = privileges
	}
	return n
}

// PrivilegesOfRefresh returns the privileges that REFRESH needs, given those of the INSERT that fills the materialized view.
func PrivilegesOfRefresh(view *catalog.Table, needs []plan.RequiredPrivilege) (list []plan.RequiredPrivilege) {
	for _, n := range needs {
		if n.Table == nil || n.Table.QualifiedName() != view.QualifiedName() {
			n.Stored = n.Stored || !n.Inlined
			list = append(list, n)
		}
	}
	return list
}

// Answer answers a question about row-level security.
func (a *Authority) Answer(q binder.Question) bool {
	if q.Role != 0 {
		a = a.ForRole(q.Role)
	}
	if q.Policy == nil {
		return !a.Super && q.Table.Restricts(a.Role, a.Has)
	}
	return slices.ContainsFunc(q.Policy.Roles, func(role uint32) bool { return role == catalog.Everyone || a.Has[role] })
}
