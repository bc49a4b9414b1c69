package ddl

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/acl"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// refuseDependents returns an error if a role that is about to be dropped owns an object of any database, or has a privilege
// on one.
func (c *roleChange) refuseDependents(ctx context.Context, role *catalog.Role) error {
	dir, err := catalog.LoadDirectory(ctx, c.tx, nil)
	if err != nil {
		return err
	}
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
		schema, err := db.Root().Load(ctx, c.tx, nil)
		if err != nil {
			return err
		}
		location := " in database " + name
		for _, t := range schema.TablesByName(nil) {
			add(acl.TableObject(t), location)
		}
		for _, q := range sequenceNames(schema) {
			add(acl.SequenceObject(schema.Sequence(q)), location)
		}
		for _, f := range slices.Sorted(maps.Keys(schema.Functions)) {
			add(acl.FunctionObject(schema.Functions[f]), location)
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

// maxDependents is how many objects an error lists.
const maxDependents = 100
