package query

import (
	"cmp"
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// privilegesOn returns the privileges of the session's role on an object.
func (a *authority) privilegesOn(k catalog.ObjectKind, access *catalog.Access) catalog.Privileges {
	if a.super {
		return k.All()
	}
	return access.EffectivePrivileges(k, a.has)
}

// An object is something with an owner and privileges: a table, a column, a sequence, a function, a type, a schema or a
// database.
type object struct {
	kind   catalog.ObjectKind
	name   string
	access *catalog.Access
	in     *catalog.Table // of a column, nil for others
	called string         // what messages call it, empty for the name of kind
}

func tableObject(t *catalog.Table) object {
	return object{kind: catalog.TableObject, name: t.Name, access: t.Access, called: t.Kind()}
}

// columnObject returns a column of a table as an object of privileges. access is that of the table.
func columnObject(t *catalog.Table, place int, access *catalog.Access) object {
	return object{kind: catalog.ColumnObject, name: t.Columns[place].Name, access: access.Column(place), in: t}
}

func sequenceObject(q *catalog.Sequence) object {
	return object{kind: catalog.SequenceObject, name: q.Name, access: q.Access}
}

func namespaceObject(n *catalog.Namespace) object {
	return object{kind: catalog.SchemaObject, name: n.Name, access: n.EffectiveAccess()}
}

func databaseObject(d *catalog.Database) object {
	return object{kind: catalog.DatabaseObject, name: d.Name, access: d.Access}
}

// grantOptions returns the privileges on the object that a role may grant. Those on a table count for its columns.
func (o object) grantOptions(role uint32) catalog.Privileges {
	is := map[uint32]bool{role: true}
	p := o.access.Options(o.kind, is)
	if o.in != nil {
		p |= o.in.Access.Options(catalog.TableObject, is) & o.kind.All()
	}
	return p
}

// require returns an error unless the role has all of some privileges on an object.
func (a *authority) require(o object, all catalog.Privileges) error {
	if a.privilegesOn(o.kind, o.access)&all == all {
		return nil
	}
	return errNoPrivilege(o)
}

// requireAny is require for one of several privileges.
func (a *authority) requireAny(o object, one catalog.Privileges) error {
	if a.privilegesOn(o.kind, o.access)&one != 0 {
		return nil
	}
	return errNoPrivilege(o)
}

// kindName returns what messages call the object, such as "view".
func (o object) kindName() string { return cmp.Or(o.called, o.kind.Name()) }

func errNoPrivilege(o object) error {
	if o.in != nil {
		return denied("permission denied for column %q of relation %q", o.name, o.in.Name)
	}
	return denied("permission denied for %s %s", o.kindName(), o.name)
}

// requireOwner returns an error unless the role has the rights of the object's owner.
func (a *authority) requireOwner(o object) error {
	if a.owns(o.access.OwnerID()) {
		return nil
	}
	return denied("must be owner of %s %s", o.kindName(), o.name)
}

// requireUse returns an error if the role may not use the objects of a schema.
func (a *authority) requireUse(schema *catalog.Schema, namespace string) error {
	if a.super || namespace == schema.TemporaryNamespace() {
		return nil
	}
	if n := schema.Namespace(namespace); n != nil {
		return a.require(namespaceObject(n), catalog.MayUse)
	}
	return nil // of the system catalog
}

// requireCreate returns an error if the role may not create objects in a schema.
func (a *authority) requireCreate(schema *catalog.Schema, namespace string) error {
	if namespace == schema.TemporaryNamespace() {
		return nil
	}
	if n := schema.Namespace(namespace); n != nil {
		return a.require(namespaceObject(n), catalog.MayCreate)
	}
	return nil // there is none, which is another error
}

// requireSuperuser returns an error unless the session's role is a superuser.
func (s *Session) requireSuperuser(ctx context.Context, what string) error {
	a, err := s.authority(ctx)
	if err == nil && !a.super {
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to %s", what)
	}
	return err
}

// permitCheckpoint checks whether the session may run CHECKPOINT.
func (s *Session) permitCheckpoint(ctx context.Context) error {
	a, err := s.authority(ctx)
	if err == nil && !a.super && !a.has[catalog.MayCheckpoint] {
		err = denied("must be superuser or have privileges of pg_checkpoint to do CHECKPOINT")
	}
	return err
}
