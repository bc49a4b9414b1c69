package acl

import (
	"cmp"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// PrivilegesOn returns the privileges of the session's role on an object.
func (a *Authority) PrivilegesOn(k catalog.ObjectKind, access *catalog.Access) catalog.Privileges {
	if a.Super {
		return k.All()
	}
	return access.EffectivePrivileges(k, a.Has)
}

// An Object is something with an owner and privileges: a table, a column, a sequence, a function, a type, a schema or a
// database.
type Object struct {
	Kind   catalog.ObjectKind
	Name   string
	Access *catalog.Access
	Table  *catalog.Table // of a column, nil for others
	called string         // what messages call it, empty for the name of kind
}

// GrantOptions returns the privileges on the object that a role may grant. Those on a table count for its columns.
func (o Object) GrantOptions(role uint32) catalog.Privileges {
	roles := map[uint32]bool{role: true}
	p := o.Access.Options(o.Kind, roles)
	if o.Table != nil {
		p |= o.Table.Access.Options(catalog.TableObject, roles) & o.Kind.All()
	}
	return p
}

// describeKind returns the object's kind as messages name it, such as "view".
func (o Object) describeKind() string { return cmp.Or(o.called, o.Kind.Name()) }

// TableObject returns a table or a view as an object of privileges.
func TableObject(t *catalog.Table) Object {
	return Object{Kind: catalog.TableObject, Name: t.Name, Access: t.Access, called: t.Kind()}
}

// ColumnObject returns a column of a table as an object of privileges. access is that of the table.
func ColumnObject(t *catalog.Table, place int, access *catalog.Access) Object {
	return Object{Kind: catalog.ColumnObject, Name: t.Columns[place].Name, Access: access.Column(place), Table: t}
}

// SequenceObject returns a sequence as an object of privileges.
func SequenceObject(q *catalog.Sequence) Object {
	return Object{Kind: catalog.SequenceObject, Name: q.Name, Access: q.Access}
}

// NamespaceObject returns an SQL schema as an object of privileges.
func NamespaceObject(n *catalog.Namespace) Object {
	return Object{Kind: catalog.SchemaObject, Name: n.Name, Access: n.EffectiveAccess()}
}

// DatabaseObject returns a database as an object of privileges.
func DatabaseObject(d *catalog.Database) Object {
	return Object{Kind: catalog.DatabaseObject, Name: d.Name, Access: d.Access}
}

// FunctionObject returns a function as an object of privileges.
func FunctionObject(f *catalog.Function) Object {
	return Object{Kind: catalog.FunctionObject, Name: f.Name, Access: f.Access, called: f.Kind()}
}

// TypeObject returns a type as an object of privileges.
func TypeObject(t *catalog.Type) Object {
	return Object{Kind: catalog.TypeObject, Name: t.Name, Access: t.Access}
}

// Require returns an error unless the role has all the given privileges on an object.
func (a *Authority) Require(o Object, privileges catalog.Privileges) error {
	if a.PrivilegesOn(o.Kind, o.Access)&privileges == privileges {
		return nil
	}
	return ErrNoPrivilege(o)
}

// RequireAny is like Require, but one of the privileges is enough.
func (a *Authority) RequireAny(o Object, anyOf catalog.Privileges) error {
	if a.PrivilegesOn(o.Kind, o.Access)&anyOf != 0 {
		return nil
	}
	return ErrNoPrivilege(o)
}

// ErrNoPrivilege returns PostgreSQL's "permission denied" error for an object.
func ErrNoPrivilege(o Object) error {
	if o.Table != nil {
		return Denied("permission denied for column %q of relation %q", o.Name, o.Table.Name)
	}
	return Denied("permission denied for %s %s", o.describeKind(), o.Name)
}

// RequireOwner returns an error unless the role has the rights of the object's owner.
func (a *Authority) RequireOwner(o Object) error {
	if a.Owns(o.Access.OwnerID()) {
		return nil
	}
	return Denied("must be owner of %s %s", o.describeKind(), o.Name)
}

// RequireUse returns an error if the role may not use the objects of a schema.
func (a *Authority) RequireUse(schema *catalog.Schema, namespace string) error {
	if a.Super || namespace == schema.TemporaryNamespace() {
		return nil
	}
	if n := schema.Namespace(namespace); n != nil {
		return a.Require(NamespaceObject(n), catalog.MayUse)
	}
	return nil // a system schema, which all roles may use
}

// RequireCreate returns an error if the role may not create objects in a schema.
func (a *Authority) RequireCreate(schema *catalog.Schema, namespace string) error {
	if namespace == schema.TemporaryNamespace() {
		return nil
	}
	if n := schema.Namespace(namespace); n != nil {
		return a.Require(NamespaceObject(n), catalog.MayCreate)
	}
	return nil // the schema does not exist, which the statement reports
}
