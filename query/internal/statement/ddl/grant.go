package ddl

import (
	"context"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A grant is a bound GRANT or REVOKE of privileges.
type grant struct {
	change        *Change
	stmt          *pgquery.GrantStmt
	authority     *acl.Authority
	grantees      []uint32
	allPrivileges bool               // ALL PRIVILEGES
	privileges    catalog.Privileges // unless allPrivileges
	// columns are the privileges on columns, by the columns' names.
	columns map[string]catalog.Privileges
}

// bindGrant binds the grantees and the privileges of a GRANT or REVOKE.
func (ch *Change) bindGrant(ctx context.Context, s *pgquery.GrantStmt) (*grant, error) {
	g := &grant{change: ch, stmt: s, allPrivileges: len(s.Privileges) == 0}
	var err error
	if g.authority, err = ch.Host.Authority(ctx); err != nil {
		return nil, err
	}
	if s.Grantor != nil {
		if r, err := g.authority.ResolveRoleSpec(s.Grantor); err != nil || r != g.authority.ID() {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "grantor must be current user")
		}
	}
	for _, n := range s.Grantees {
		oid, err := g.authority.ResolveRoleSpec(n.GetRoleSpec())
		if err != nil {
			return nil, err
		}
		g.grantees = append(g.grantees, oid)
	}
	for _, n := range s.Privileges {
		p := n.GetAccessPriv()
		privileges := catalog.ParsePrivilege(p.PrivName)
		if p.PrivName == "" { // ALL (a, b)
			privileges = catalog.ColumnObject.All()
		}
		switch {
		case privileges == 0:
			return nil, sqlstate.New(sqlstate.SyntaxError, "unrecognized privilege type %q", p.PrivName)
		case len(p.Cols) == 0:
			g.privileges |= privileges
		case s.Objtype != pgquery.ObjectType_OBJECT_TABLE:
			return nil, sqlstate.New(sqlstate.InvalidGrant, "column privileges are only valid for relations")
		}
		for _, c := range p.Cols {
			if g.columns == nil {
				g.columns = map[string]catalog.Privileges{}
			}
			g.columns[c.GetString_().GetSval()] |= privileges
		}
	}
	return g, nil
}

// apply returns an object's privileges after the statement. It checks what the session may grant, and warns if that is
// less than the statement asks for.
func (g *grant) apply(o acl.Object) (*catalog.Access, error) {
	privileges := g.privileges
	if g.allPrivileges {
		privileges = o.Kind.All()
	}
	if extra := privileges &^ o.Kind.All(); extra != 0 {
		return nil, sqlstate.New(sqlstate.InvalidGrant, "invalid privilege type %s for %s", extra.Each()[0], o.Kind.Name())
	}
	grantor, options := g.grantor(o, privileges)
	if options&privileges != privileges {
		if options == 0 && g.authority.PrivilegesOn(o.Kind, o.Access) == 0 && (o.Table == nil || g.authority.PrivilegesOn(catalog.TableObject, o.Table.Access)&o.Kind.All() == 0) {
			return nil, acl.ErrNoPrivilege(o)
		}
		g.warnPartly(o, privileges&options == 0)
		if privileges &= options; privileges == 0 {
			return o.Access, nil
		}
	}
	return g.applyToGrantees(o.Kind, o.Access, grantor, privileges)
}

// applyToGrantees grants or revokes privileges in the name of grantor, for all grantees of the statement. access is that of an object,
// or default privileges.
func (g *grant) applyToGrantees(k catalog.ObjectKind, access *catalog.Access, grantor uint32, privileges catalog.Privileges) (*catalog.Access, error) {
	for _, grantee := range g.grantees {
		item := catalog.Grant{To: grantee, By: grantor, May: privileges}
		if g.stmt.GrantOption {
			item.Options = privileges
		}
		if g.stmt.IsGrant {
			if g.stmt.GrantOption && grantee == catalog.Everyone {
				return nil, sqlstate.New(sqlstate.InvalidGrant, "grant options can only be granted to roles")
			}
			access = access.Grant(k, item)
			continue
		}
		if item.Options = privileges; g.stmt.GrantOption {
			item.May = 0
		}
		next, ok := access.Revoke(k, item, g.stmt.Behavior == pgquery.DropBehavior_DROP_CASCADE, func(role uint32) map[uint32]bool {
			return g.authority.Roles.Inherited(role, g.authority.DatabaseOwner)
		})
		if !ok {
			return nil, sqlstate.New(sqlstate.DependentObjects, "dependent privileges exist").With("", "Use CASCADE to revoke them too.")
		}
		access = next
	}
	return access, nil
}

// grantor returns the role in whose name the session grants privileges, and those that it may grant: the owner for a superuser,
// or else the role with the most of them among those whose privileges the session's role has.
func (g *grant) grantor(o acl.Object, privileges catalog.Privileges) (uint32, catalog.Privileges) {
	if g.authority.Super {
		return o.Access.OwnerID(), o.Kind.All()
	}
	grantor, best := g.authority.ID(), o.GrantOptions(g.authority.ID())
	for _, oid := range slices.Sorted(maps.Keys(g.authority.Has)) {
		if p := o.GrantOptions(oid); len((p & privileges).Each()) > len((best & privileges).Each()) {
			grantor, best = oid, p
		}
	}
	return grantor, best
}

// warnPartly adds the warning of a GRANT or REVOKE that had an effect on only some of the privileges, or on
// none.
func (g *grant) warnPartly(o acl.Object, none bool) {
	code, verb, message := sqlstate.NotGranted, "granted", "not all privileges were %s for %q"
	if !g.stmt.IsGrant {
		code, verb = sqlstate.NotRevoked, "revoked"
	}
	if none {
		message = "no privileges were %s for %q"
	}
	if !g.stmt.IsGrant {
		message = map[bool]string{true: "no privileges could be %s for %q", false: "not all privileges could be %s for %q"}[none]
	}
	if o.Table != nil {
		message = strings.Replace(message, "%q", "column %q of relation %q", 1)
		g.change.notices = append(g.change.notices, sqlstate.New(code, message, verb, o.Name, o.Table.Name))
		return
	}
	g.change.notices = append(g.change.notices, sqlstate.New(code, message, verb, o.Name))
}

// grantIn runs GRANT and REVOKE of privileges on the objects of a database.
func (ch *Change) grantIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetGrantStmt()
	ch.notices = nil
	g, err := ch.bindGrant(ctx, s)
	if err != nil {
		return err
	}
	if s.Objtype == pgquery.ObjectType_OBJECT_SCHEMA && s.Targtype == pgquery.GrantTargetType_ACL_TARGET_OBJECT {
		for _, n := range s.Objects {
			namespace, err := findSchema(schema, n.GetString_().GetSval())
			if err != nil {
				return err
			}
			access, err := g.apply(acl.NamespaceObject(namespace))
			if err == nil {
				schema, err = schema.SetNamespaceAccess(tx, namespace, access)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	if isRoutine(s.Objtype) {
		return g.applyToFunctions(tx, schema)
	}
	if hasFixedPrivileges(s.Objtype) {
		return g.checkFixedPrivileges(schema, catalog.TypeObject, s.Objects...)
	}
	tables, sequences, err := g.relations(schema)
	if err != nil {
		return err
	}
	for _, t := range tables {
		access, err := g.applyToTable(t)
		if err == nil {
			schema, err = schema.SetTableAccess(tx, t, access)
		}
		if err != nil {
			return err
		}
	}
	for _, q := range sequences {
		access, err := g.apply(acl.SequenceObject(q))
		if err == nil {
			schema, err = schema.SetSequenceAccess(tx, q, access)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// applyToTable returns the access to a table after the statement. A REVOKE on the table also revokes the privileges on columns.
func (g *grant) applyToTable(t *catalog.Table) (access *catalog.Access, err error) {
	access = t.Access
	if g.allPrivileges || g.privileges != 0 {
		if access, err = g.apply(acl.TableObject(t)); err != nil {
			return nil, err
		}
	}
	columns := map[int]catalog.Privileges{}
	for _, name := range slices.Sorted(maps.Keys(g.columns)) {
		i := t.Column(name)
		if i < 0 || t.Columns[i].Hidden {
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", name, t.Name)
		}
		columns[i] = g.columns[name]
	}
	privileges := g.privileges
	if g.allPrivileges {
		privileges = catalog.TableObject.All()
	}
	if !g.stmt.IsGrant && access != nil {
		for place := range access.Columns {
			columns[place] |= privileges & catalog.ColumnObject.All()
		}
	}
	for _, place := range slices.Sorted(maps.Keys(columns)) {
		if columns[place] == 0 {
			continue
		}
		columnGrant := *g
		columnGrant.allPrivileges, columnGrant.privileges = false, columns[place]
		next, err := columnGrant.apply(acl.ColumnObject(t, place, access))
		if err != nil {
			return nil, err
		}
		access = access.WithColumn(place, next.Grants)
	}
	return access, nil
}

// relations returns the tables and the sequences of the statement, and expands ALL IN SCHEMA. It fails if the role may not
// use their schemas.
func (g *grant) relations(schema *catalog.Schema) (tables []*catalog.Table, sequences []*catalog.Sequence, err error) {
	s := g.stmt
	if s.Objtype != pgquery.ObjectType_OBJECT_TABLE && s.Objtype != pgquery.ObjectType_OBJECT_SEQUENCE {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "privileges on %s are not supported", strings.ToLower(objectName(s.Objtype)))
	}
	ofTables := s.Objtype == pgquery.ObjectType_OBJECT_TABLE
	for _, n := range s.Objects {
		if s.Targtype == pgquery.GrantTargetType_ACL_TARGET_ALL_IN_SCHEMA {
			namespace, err := findSchema(schema, n.GetString_().GetSval())
			if err == nil {
				err = g.authority.RequireUse(schema, namespace.Name)
			}
			if err != nil {
				return nil, nil, err
			}
			if t, q := relationsOf(schema, namespace.Name); ofTables {
				tables = append(tables, t...)
			} else {
				sequences = append(sequences, q...)
			}
			continue
		}
		r := n.GetRangeVar()
		name := syntax.RelationName(schema, r)
		namespace, _ := catalog.SplitName(name)
		if err := g.authority.RequireUse(schema, namespace); err != nil {
			return nil, nil, err
		}
		if q := schema.Sequence(name); q != nil {
			sequences = append(sequences, q)
			continue
		}
		t, err := binder.Relation(schema, g.change.sql, r)
		if err != nil {
			return nil, nil, err
		}
		if !ofTables {
			return nil, nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a sequence", t.Name)
		}
		tables = append(tables, t)
	}
	return tables, sequences, nil
}

// grantOnDatabases runs GRANT and REVOKE on databases.
func (ch *Change) grantOnDatabases(ctx context.Context) error {
	g, err := ch.bindGrant(ctx, ch.node.GetGrantStmt())
	if err != nil {
		return err
	}
	ch.notices = nil
	for _, n := range g.stmt.Objects {
		earlier := ch.notices
		err := ch.alterDatabase(ctx, n.GetString_().GetSval(), func(db *catalog.Database) (err error) {
			ch.notices = earlier // without those of an attempt that is retried
			db.Access, err = g.apply(acl.DatabaseObject(db))
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// defaultKinds are the kinds of ALTER DEFAULT PRIVILEGES.
var defaultKinds = map[pgquery.ObjectType]catalog.ObjectKind{
	pgquery.ObjectType_OBJECT_TABLE: catalog.TableObject, pgquery.ObjectType_OBJECT_SEQUENCE: catalog.SequenceObject,
	pgquery.ObjectType_OBJECT_SCHEMA: catalog.SchemaObject, pgquery.ObjectType_OBJECT_FUNCTION: catalog.FunctionObject, pgquery.ObjectType_OBJECT_TYPE: catalog.TypeObject,
}

// alterDefaultPrivilegesIn runs ALTER DEFAULT PRIVILEGES.
func (ch *Change) alterDefaultPrivilegesIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetAlterDefaultPrivilegesStmt()
	g, err := ch.bindGrant(ctx, s.Action)
	if err != nil {
		return err
	}
	k, known := defaultKinds[s.Action.Objtype]
	roles, namespaces := []uint32{g.authority.ID()}, []string{""}
	for _, n := range s.Options {
		list := n.GetDefElem().Arg.GetList().GetItems()
		if n.GetDefElem().Defname == "schemas" {
			namespaces = nil
			for _, n := range list {
				namespace, err := findSchema(schema, n.GetString_().GetSval())
				if err != nil {
					return err
				}
				namespaces = append(namespaces, namespace.Name)
			}
			continue
		}
		roles = nil
		for _, n := range list {
			oid, err := g.authority.ResolveRoleSpec(n.GetRoleSpec())
			if err != nil {
				return err
			}
			if !g.authority.Owns(oid) {
				return acl.Denied("permission denied to change default privileges")
			}
			roles = append(roles, oid)
		}
	}
	privileges := g.privileges
	if g.allPrivileges {
		privileges = k.All()
	}
	switch {
	case g.columns != nil:
		return sqlstate.New(sqlstate.InvalidGrant, "default privileges cannot be set for columns")
	case !known:
		return sqlstate.New(sqlstate.FeatureNotSupported, "default privileges on anything but tables, sequences, schemas, functions and types are not supported")
	case privileges&^k.All() != 0:
		return sqlstate.New(sqlstate.InvalidGrant, "invalid privilege type %s for %s", (privileges &^ k.All()).Each()[0], k.Name())
	case k == catalog.SchemaObject && !slices.Equal(namespaces, []string{""}):
		return sqlstate.New(sqlstate.InvalidGrant, "cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS")
	}
	for _, role := range roles {
		for _, namespace := range namespaces {
			access, err := g.applyToGrantees(k, schema.DefaultAccess(role, k, namespace), role, privileges)
			if err == nil && k == catalog.TypeObject && namespace == "" && access.PrivilegesOf(k, nil) != k.All() {
				err = errFixedPrivileges()
			}
			if err == nil {
				schema, err = schema.SetDefaultAccess(tx, catalog.DefaultAccess{Role: role, Kind: k, Namespace: namespace, Grants: access.Grants})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
