package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/txn"
)

// SetTableAccess changes the owner and the privileges of a table. Unlike Alter, it does not make concurrent transactions on the
// table fail.
func (s *Schema) SetTableAccess(tx *txn.Tx, t *Table, a *Access) (next *Schema, err error) {
	next = s.nextVersion()
	c := t.Copy()
	c.Access = a
	return next, next.putTable(tx, c)
}

// SetSequenceAccess is SetTableAccess for a sequence.
func (s *Schema) SetSequenceAccess(tx *txn.Tx, q *Sequence, a *Access) (next *Schema, err error) {
	next = s.nextVersion()
	c := *q
	c.Access = a
	return next, next.putSequence(tx, &c)
}

// SetFunctionAccess is SetTableAccess for a function.
func (s *Schema) SetFunctionAccess(tx *txn.Tx, f *Function, a *Access) (next *Schema, err error) {
	next = s.nextVersion()
	c := *f
	c.Access = a
	return next, next.putFunction(tx, &c)
}

// SetNamespaceAccess is SetTableAccess for a namespace.
func (s *Schema) SetNamespaceAccess(tx *txn.Tx, n *Namespace, a *Access) (next *Schema, err error) {
	next = s.nextVersion()
	c := *n
	c.Access = a
	return next, next.putNamespace(tx, &c)
}

// EffectiveAccess returns the owner and the grants of a namespace. The initial PublicNamespace of a database belongs
// to the database's owner, and all roles have USAGE on it.
func (n *Namespace) EffectiveAccess() *Access {
	if n.Access != nil || n.Name != PublicNamespace || n.Number != 0 {
		return n.Access
	}
	return &Access{Owner: DatabaseOwner, Grants: []Grant{
		{To: DatabaseOwner, By: DatabaseOwner, May: SchemaObject.All()}, {To: Everyone, By: DatabaseOwner, May: MayUse},
	}}
}

// A DefaultAccess has the privileges on objects that a role will create. It is never changed.
type DefaultAccess struct {
	Role uint32
	Kind ObjectKind
	// Namespace limits the privileges to objects of one namespace, where Grants add to the default privileges. If it is empty,
	// Grants replace DefaultGrants.
	Namespace string `json:",omitempty"`
	Grants    []Grant
}

func (d *DefaultAccess) sameTarget(o *DefaultAccess) bool {
	return d.Role == o.Role && d.Kind == o.Kind && d.Namespace == o.Namespace
}

// DefaultAccess returns the default privileges for new objects of a role. Namespace can be empty.
func (s *Schema) DefaultAccess(role uint32, k ObjectKind, namespace string) *Access {
	of := DefaultAccess{Role: role, Kind: k, Namespace: namespace}
	for i := range s.Defaults {
		if s.Defaults[i].sameTarget(&of) {
			return &Access{Owner: role, Grants: s.Defaults[i].Grants}
		}
	}
	if namespace == "" {
		return &Access{Owner: role, Grants: DefaultGrants(k, role)}
	}
	return &Access{Owner: role, Grants: []Grant{}}
}

// InitialGrants returns the grants of default privileges before any ALTER DEFAULT PRIVILEGES.
func (s *Schema) InitialGrants(d DefaultAccess) []Grant {
	if d.Namespace != "" {
		return nil
	}
	return DefaultGrants(d.Kind, d.Role)
}

// SetDefaultAccess changes the default privileges for new objects.
func (s *Schema) SetDefaultAccess(tx *txn.Tx, d DefaultAccess) (next *Schema, err error) {
	next = s.nextVersion()
	next.Defaults = slices.DeleteFunc(slices.Clone(s.Defaults), func(o DefaultAccess) bool { return o.sameTarget(&d) })
	key := next.root.prefix + d.key()
	if slices.Equal(d.Grants, s.InitialGrants(d)) {
		return next, errors.Join(next.deleteDefinition(tx, key), next.saveVersion(tx))
	}
	next.Defaults = append(next.Defaults, d)
	b, err := json.Marshal(&d)
	return next, errors.Join(err, next.putDefinition(tx, key, b), next.saveVersion(tx))
}

// key returns the key of the default privileges in the catalog, without the prefix of the database.
func (d *DefaultAccess) key() string {
	return fmt.Sprintf("%s%08x/%c/%s", defaultObjects, d.Role, d.Kind, d.Namespace)
}

// AccessFor returns the Access of a new object: its owner, and the grants of ALTER DEFAULT PRIVILEGES.
func (s *Schema) AccessFor(owner uint32, k ObjectKind, namespace string) *Access {
	if !slices.ContainsFunc(s.Defaults, func(d DefaultAccess) bool {
		return d.Role == owner && d.Kind == k && (d.Namespace == "" || d.Namespace == namespace)
	}) {
		return OwnedBy(owner)
	}
	a := s.DefaultAccess(owner, k, "")
	for _, g := range s.DefaultAccess(owner, k, namespace).Grants {
		a = a.Grant(k, g)
	}
	list := slices.Clone(a.List(k))
	slices.SortStableFunc(list, func(a, b Grant) int { return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.By, b.By)) })
	return &Access{Owner: owner, Grants: list}
}
