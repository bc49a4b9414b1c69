package ddl

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// refuseDependents returns an error if a role that is about to be dropped owns an object of any database, or has a privilege
// on one.
func (c *roleChange) refuseDependents(ctx context.Context, role *catalog.Role) error {
	if err := catalogcache.ExcludeUsersOfRole(ctx, c.tx, role); err != nil {
		return err
	}
	dir, err := catalog.LoadDirectory(ctx, c.tx, nil)
	if err != nil {
		return err
	}
	// No DDL can name the role from here on, so other DDL must not make the commit fail.
	return c.tx.ReadUnvalidated(func() error { return c.refuseDependentsIn(ctx, dir, role) })
}

func (c *roleChange) refuseDependentsIn(ctx context.Context, dir *catalog.Directory, role *catalog.Role) error {
	var list []string
	add := func(o acl.Object, location string) {
		switch {
		case !o.Access.RefersTo(role.OID):
		case o.Access.OwnerID() == role.OID:
			list = append(list, "owner of "+o.Kind.Name()+" "+o.Name+location)
		default:
			list = append(list, "privileges for "+o.Kind.Name()+" "+o.Name+location)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(dir.Databases)) {
		db := dir.Databases[name]
		add(acl.DatabaseObject(db), "")
		schema, err := c.schemaOf(ctx, db.Root())
		if err != nil {
			return err
		}
		location := " in database " + name
		if found, err := c.hasTemporary(ctx, db.Root(), schema, role.OID); err != nil {
			return err
		} else if found {
			list = append(list, "temporary objects of another session"+location)
		}
		for _, t := range schema.TablesByName(nil) {
			add(acl.TableObject(t), location)
			if hasPolicyFor(t, role.OID) {
				list = append(list, "target of a policy on table "+t.Name+location)
			}
		}
		for _, q := range sequenceNames(schema) {
			add(acl.SequenceObject(schema.Sequence(q)), location)
		}
		for _, f := range slices.Sorted(maps.Keys(schema.Functions)) {
			add(acl.FunctionObject(schema.Functions[f]), location)
		}
		for _, e := range schema.AllExtensions() {
			if e.Access.OwnerID() == role.OID {
				list = append(list, "owner of extension "+e.Name+location)
			}
		}
		for _, t := range schema.AllTypes() {
			add(acl.TypeObject(t), location)
		}
		for _, n := range slices.Sorted(maps.Keys(schema.Namespaces)) {
			add(acl.NamespaceObject(schema.Namespaces[n]), location)
		}
		for _, d := range schema.Defaults {
			if (&catalog.Access{Owner: d.Role, Grants: d.Grants}).RefersTo(role.OID) {
				list = append(list, "default privileges for new objects"+location)
			}
		}
	}
	if len(list) == 0 {
		return nil
	}
	return sqlstate.New(sqlstate.DependentObjects, "role %q cannot be dropped because some objects depend on it", role.Name).
		With(strings.Join(list[:min(len(list), maxDependents)], "\n"), "Run REASSIGN OWNED and then DROP OWNED in each of the databases.")
}

// schemaOf returns the schema of a database, with the changes that the session's transaction has made.
func (c *roleChange) schemaOf(ctx context.Context, root *catalog.Root) (*catalog.Schema, error) {
	if c.change.DB.Root().ID() == root.ID() {
		return c.change.Host.SchemaFor(ctx, c.tx)
	}
	return root.Load(ctx, c.tx, nil)
}

// hasTemporary reports whether a temporary object that the schema of a database lacks names a role.
func (c *roleChange) hasTemporary(ctx context.Context, root *catalog.Root, schema *catalog.Schema, role uint32) (bool, error) {
	tokens, err := root.PrivateTokens(ctx, c.tx)
	if err != nil {
		return false, err
	}
	for _, n := range schema.Namespaces {
		tokens = slices.DeleteFunc(tokens, func(token int64) bool { return token == n.Temporary })
	}
	for _, token := range tokens {
		edits, err := root.PrivateEdits(ctx, c.tx, token)
		if err != nil {
			return false, err
		}
		if roles, err := catalogcache.RolesIn(edits); err != nil || slices.Contains(roles, role) {
			return err == nil, err
		}
	}
	return false, nil
}

// maxDependents is how many objects an error lists.
const maxDependents = 100
