package ddl

import (
	"cmp"
	"context"
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// newAccess returns the owner and the default privileges of an object that the session creates. If the current role has just been
// dropped, the owner is the role that has logged in: no owner would mean catalog.FirstRole, as whom a view or function would run.
func (ch *Change) newAccess(schema *catalog.Schema, k catalog.ObjectKind, namespace string) *catalog.Access {
	if ch.Identity.LastAuthority() == nil { // a restore, for example
		return nil
	}
	return schema.AccessFor(cmp.Or(ch.Identity.LastAuthority().ID(), ch.Identity.Login, catalog.FirstRole), k, namespace)
}

// ownerToRole returns the role of ALTER TABLE, INDEX or SEQUENCE ... OWNER TO. It is nil for other statements.
func ownerToRole(n *pgquery.Node) *pgquery.RoleSpec {
	list := n.GetAlterTableStmt().GetCmds()
	if len(list) != 1 || list[0].GetAlterTableCmd().Subtype != pgquery.AlterTableType_AT_ChangeOwner {
		return nil
	}
	return list[0].GetAlterTableCmd().Newowner
}

// changeOwnerIn runs ALTER TABLE, INDEX or SEQUENCE ... OWNER TO. The sequences of a table's columns get the same owner. For
// an index it only warns.
func (ch *Change) changeOwnerIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetAlterTableStmt()
	ch.notices = nil
	owner, err := ch.newOwner(ctx, ownerToRole(ch.node))
	if err != nil {
		return err
	}
	name := syntax.RelationName(schema, s.Relation)
	t, q := schema.Table(name), schema.Sequence(name)
	if err := ch.checkNewOwner(schema, owner, name); err != nil {
		return err
	}
	if q != nil {
		if ownerTable, _ := schema.OwnerOf(q); ownerTable != nil && q.Access.OwnerID() != owner {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot change owner of sequence %q", q.Name).
				With("Sequence \""+q.Name+"\" is linked to table \""+ownerTable.Name+"\".", "")
		}
		_, err := schema.SetSequenceAccess(tx, q, q.Access.WithOwner(owner))
		return err
	}
	if t == nil && schema.IsNameTaken(name) {
		ch.notices = append(ch.notices, sqlstate.New(sqlstate.Warning, "cannot change owner of index %q", s.Relation.Relname).With("", "Change the ownership of the index's table instead."))
		return nil
	}
	if t == nil {
		if _, err = binder.Relation(schema, ch.sql, s.Relation); s.MissingOk && sqlstate.Of(err) == sqlstate.UndefinedTable {
			ch.noticeSkipped("relation %q does not exist", s.Relation.Relname)
			return nil
		}
		return err
	}
	_, err = changeTableOwner(tx, schema, t, owner)
	return err
}

// checkNewOwner returns an error if the new owner of a relation may not create objects in its schema. A superuser's
// statement skips the check.
func (ch *Change) checkNewOwner(schema *catalog.Schema, owner uint32, relation string) error {
	a := ch.Identity.LastAuthority()
	if a == nil || a.Super {
		return nil
	}
	namespace, _ := catalog.SplitName(relation)
	return a.ForRole(owner).RequireCreate(schema, namespace)
}

// changeTableOwner gives a table and the sequences of its columns to a role.
func changeTableOwner(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, owner uint32) (*catalog.Schema, error) {
	schema, err := schema.SetTableAccess(tx, t, t.Access.WithOwner(owner))
	for _, o := range t.Sequences {
		if q := schema.SequenceByID(o.Sequence); err == nil && q != nil {
			schema, err = schema.SetSequenceAccess(tx, q, q.Access.WithOwner(owner))
		}
	}
	return schema, err
}

// changeOwnedIn runs REASSIGN OWNED and DROP OWNED on the objects of the session's database. DROP OWNED also revokes the roles'
// privileges there.
func (ch *Change) changeOwnedIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	ch.notices = nil
	list, newOwner, err := ch.ownedRoles(ctx)
	if err == nil && ch.Host.Tx() != nil {
		err = ch.refuseOwnedDatabases(ctx, list, newOwner)
	}
	for i := 0; err == nil && i < len(list); i++ {
		if newOwner == 0 {
			schema, err = ch.dropOwned(ctx, tx, schema, list[i])
		} else {
			schema, err = reassignOwned(tx, schema, list[i], newOwner)
		}
	}
	return err
}

// ownedRoles returns the roles that REASSIGN OWNED or DROP OWNED names, and the new owner, 0 for DROP OWNED. It returns an
// error if the session may not change the objects of one of the roles.
func (ch *Change) ownedRoles(ctx context.Context) (from []uint32, newOwner uint32, err error) {
	a, err := ch.Host.Authority(ctx)
	if err != nil {
		return nil, 0, err
	}
	list := ch.node.GetDropOwnedStmt().GetRoles()
	if s := ch.node.GetReassignOwnedStmt(); s != nil {
		list = s.Roles
		if newOwner, err = ch.newOwner(ctx, s.Newrole); err != nil {
			return nil, 0, err
		}
	}
	for _, n := range list {
		role, err := a.ResolveRoleSpec(n.GetRoleSpec())
		switch {
		case err != nil:
			return nil, 0, err
		case !a.Owns(role):
			return nil, 0, acl.Denied("permission denied to change the objects of role %q", a.Roles.NameOf(role))
		case role == catalog.FirstRole:
			return nil, 0, sqlstate.New(sqlstate.DependentObjects, "cannot change the objects of role %s because they are required by the database system", a.Roles.NameOf(role))
		}
		from = append(from, role)
	}
	return from, newOwner, nil
}

// reassignOwned gives all objects of a role to another role.
func reassignOwned(tx *txn.Tx, schema *catalog.Schema, from, newOwner uint32) (next *catalog.Schema, err error) {
	return changeAccess(tx, schema, func(a *catalog.Access) *catalog.Access {
		if a.OwnerID() != from {
			return a
		}
		return a.WithOwner(newOwner)
	})
}

// changeAccess applies change to the owner and privileges of all objects of a database.
func changeAccess(tx *txn.Tx, schema *catalog.Schema, change func(a *catalog.Access) *catalog.Access) (*catalog.Schema, error) {
	var err error
	for t := range schema.AllTables() {
		if next := change(t.Access); err == nil && next != t.Access {
			schema, err = schema.SetTableAccess(tx, t, next)
		}
	}
	for q := range schema.AllSequences() {
		if next := change(q.Access); err == nil && next != q.Access {
			schema, err = schema.SetSequenceAccess(tx, q, next)
		}
	}
	for _, f := range schema.Functions {
		if next := change(f.Access); err == nil && next != f.Access {
			schema, err = schema.SetFunctionAccess(tx, f, next)
		}
	}
	if err != nil {
		return nil, err
	}
	for _, e := range schema.AllExtensions() {
		given := *e
		given.Access = change(e.Access)
		if given.Access == e.Access {
			continue
		}
		if schema, err = schema.AlterExtension(tx, given); err != nil {
			return nil, err
		}
	}
	for _, t := range schema.AllTypes() {
		if next := change(t.Access); err == nil && next != t.Access {
			t = schema.Types[t.QualifiedName()]
			given := t.Copy()
			given.Access = next
			schema, err = schema.AlterType(tx, t, given)
		}
	}
	for _, n := range schema.Namespaces {
		if next := change(n.Access); err == nil && next != n.Access {
			schema, err = schema.SetNamespaceAccess(tx, n, next)
		}
	}
	return schema, err
}

// dropOwned drops all objects of a role, and revokes its privileges.
func (ch *Change) dropOwned(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, role uint32) (*catalog.Schema, error) {
	for _, d := range schema.Defaults {
		switch a := (&catalog.Access{Owner: d.Role, Grants: d.Grants}); {
		case d.Role == role:
			d.Grants = schema.InitialGrants(d)
		case a.RefersTo(role):
			d.Grants = a.WithoutRole(role).Grants
		default:
			continue
		}
		var err error
		if schema, err = schema.SetDefaultAccess(tx, d); err != nil {
			return nil, err
		}
	}
	r := newDropSet(ctx, ch.node.GetDropOwnedStmt().Behavior == pgquery.DropBehavior_DROP_CASCADE)
	types := slices.DeleteFunc(schema.AllTypes(), func(t *catalog.Type) bool { return t.Access.OwnerID() != role })
	functions := slices.DeleteFunc(slices.Collect(maps.Values(schema.Functions)), func(f *catalog.Function) bool { return f.Access.OwnerID() != role })
	r.add(types, functions)
	schema, err := ch.dropOwnedRelations(tx, schema, role, r)
	if err == nil {
		schema, err = dropRoleFromPolicies(tx, schema, role)
	}
	if err != nil {
		return nil, err
	}
	schema, err = ch.dropTypesAndFunctions(tx, schema, types, functions, r)
	if err != nil {
		return nil, err
	}
	for _, e := range schema.AllExtensions() {
		if e.Access.OwnerID() != role {
			continue
		}
		if schema, err = ch.dropExtension(tx, schema, e, r); err != nil {
			return nil, err
		}
	}
	for _, n := range schema.Namespaces {
		if n.Access.OwnerID() != role {
			continue
		}
		if t, q := relationsOf(schema, n.Name); len(t)+len(q)+len(typesOf(schema, n))+len(extensionsOf(schema, n)) > 0 {
			return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop schema %s because other objects depend on it", n.Name)
		}
		if schema, err = schema.DropNamespace(tx, n); err != nil {
			return nil, err
		}
	}
	return changeAccess(tx, schema, func(a *catalog.Access) *catalog.Access {
		if !a.RefersTo(role) {
			return a
		}
		return a.WithoutRole(role)
	})
}

// dropOwnedRelations drops the tables and views of a role, and those of its sequences that belong to no column.
func (ch *Change) dropOwnedRelations(tx *txn.Tx, schema *catalog.Schema, role uint32, r *dropSet) (*catalog.Schema, error) {
	var names []string
	for t := range schema.AllTables() {
		if name := t.QualifiedName(); t.Access.OwnerID() == role {
			names, r.names[name] = append(names, name), true
		}
	}
	for q := range schema.AllSequences() {
		name := q.QualifiedName()
		if ownerTable, _ := schema.OwnerOf(q); q.Access.OwnerID() == role && ownerTable == nil {
			names, r.names[name] = append(names, name), true
		}
	}
	for _, name := range names {
		next, err := ch.dropNamed(tx, schema, name, r)
		if err != nil {
			return nil, err
		}
		if next != nil {
			schema = next
		}
	}
	return schema, nil
}

// newOwner resolves the role of OWNER TO: see acl.Authority.NewOwner.
func (ch *Change) newOwner(ctx context.Context, r *pgquery.RoleSpec) (uint32, error) {
	a, err := ch.Host.Authority(ctx)
	if err != nil {
		return 0, err
	}
	return a.NewOwner(r)
}
