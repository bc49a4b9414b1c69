package catalog

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// withRolesOf returns the backup with owners and grantees mapped to the roles with the same names in this cluster, because the OIDs of
// roles differ between clusters. For missing roles, see Access.withRolesOf.
func (b Backup) withRolesOf(ctx context.Context, tx *txn.Tx) (Backup, error) {
	from, to, err := b.rolesAndThoseOf(ctx, tx)
	if err != nil {
		return nil, err
	}
	next := slices.Clone(b)
	for i, r := range b {
		_, rest := splitRootKey(r.Key)
		if strings.HasPrefix(rest, defaultObjects) {
			next[i].Value, err = defaultWithRolesOf(r.Value, from, to)
		} else if bytes.Contains(r.Value, []byte(`"Access":`)) || bytes.Contains(r.Value, []byte(`"Policies":`)) {
			next[i].Value, err = objectWithRolesOf(&r, rest, from, to)
		}
		if err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(next, func(r txn.Row) bool { return r.Value == nil }), nil
}

// rolesAndThoseOf returns the roles of the backup, and those of this cluster.
func (b Backup) rolesAndThoseOf(ctx context.Context, tx *txn.Tx) (from, to *Roles, err error) {
	if from, err = b.roles(); err == nil {
		to, err = LoadRoles(ctx, tx, nil)
	}
	return from, to, err
}

// mapRoles gives a table, which must be a copy, the roles of this cluster for those of a backup. A restrictive policy for a missing role
// applies to everyone: the members of that role may exist here, and must not see more than they did.
func (t *Table) mapRoles(from, to *Roles) {
	t.Access = t.Access.withRolesOf(from, to)
	if t.Security == nil {
		return
	}
	security, find := t.EditSecurity(), roleMapping(from, to)
	for i, p := range security.Policies {
		for _, role := range p.Roles {
			if _, exists := find(role); !exists && p.Restrictive {
				security.Policies[i].Roles = []uint32{Everyone}
			}
		}
	}
	security.MapRoles(find)
}

// objectWithRolesOf returns the record of a catalog object with its Access mapped from the roles of the backup to those
// of this cluster. rest is the key without the prefix of its root.
func objectWithRolesOf(r *txn.Row, rest string, from, to *Roles) ([]byte, error) {
	switch {
	case isTableKey(rest):
		t, err := parseTable(r)
		if err != nil {
			return nil, err
		}
		t.mapRoles(from, to)
		return json.Marshal(t)
	case strings.HasPrefix(rest, sequenceObjects):
		q, err := parseSequence(r)
		if err != nil {
			return nil, err
		}
		q.Access = q.Access.withRolesOf(from, to)
		return json.Marshal(q)
	case strings.HasPrefix(rest, functionObjects):
		f, err := parseFunction(r)
		if err != nil {
			return nil, err
		}
		f.Access = f.Access.withRolesOf(from, to)
		return json.Marshal(f)
	case strings.HasPrefix(rest, extensionObjects):
		e, err := parseExtension(r)
		if err != nil {
			return nil, err
		}
		e.Access = e.Access.withRolesOf(from, to)
		return json.Marshal(e)
	case strings.HasPrefix(rest, typeObjects):
		t, err := parseType(r)
		if err != nil {
			return nil, err
		}
		t.Access = t.Access.withRolesOf(from, to)
		return json.Marshal(t)
	case strings.HasPrefix(rest, schemaObjects):
		var n Namespace
		err := json.Unmarshal(r.Value, &n)
		n.Access = n.Access.withRolesOf(from, to)
		b, e := json.Marshal(&n)
		return b, errors.Join(err, e)
	case strings.HasPrefix(r.Key, namesKeys):
		var d Database
		err := json.Unmarshal(r.Value, &d)
		d.Access = d.Access.withRolesOf(from, to)
		b, e := json.Marshal(&d)
		return b, errors.Join(err, e)
	}
	return r.Value, nil
}

// defaultWithRolesOf maps the roles in a stored DefaultAccess from those of the backup to those of this cluster. It
// returns nil if this cluster lacks the role whose defaults they are.
func defaultWithRolesOf(record []byte, from, to *Roles) ([]byte, error) {
	var d DefaultAccess
	if err := json.Unmarshal(record, &d); err != nil {
		return nil, err
	}
	a := (&Access{Owner: d.Role, Grants: d.Grants}).withRolesOf(from, to)
	if a.Owner == Everyone {
		return nil, nil
	}
	d.Role, d.Grants = a.Owner, a.Grants
	return json.Marshal(&d)
}

// A missing owner is replaced by FirstRole, a superuser. That is harmless for data. But an object that acts as its owner would let
// the author of its SQL act as a superuser, so its restore is refused.

// requireOwnersOfDatabase is requireOwners for all objects of a database in the backup.
func (b Backup) requireOwnersOfDatabase(ctx context.Context, tx *txn.Tx, name string) error {
	db, err := b.database(name)
	if err != nil {
		return err
	}
	tables, err := b.tables(db.Root())
	if err != nil {
		return err
	}
	objects := map[uint32]string{}
	for _, t := range tables {
		if t.actsAsOwner() {
			objects[t.Access.OwnerID()] = t.Kind() + " " + t.Name
		}
	}
	for _, row := range b.rowsWithPrefix(db.Root().prefix + functionObjects) {
		f, err := parseFunction(&row)
		if err != nil {
			return err
		}
		if f.SecurityDefiner {
			objects[f.Access.OwnerID()] = f.Kind() + " " + f.Name
		}
	}
	return b.requireOwners(ctx, tx, objects)
}

// requireOwnerOfTable is requireOwners for a table that is restored by itself, and still has the Access of the backup.
func (b Backup) requireOwnerOfTable(ctx context.Context, tx *txn.Tx, t *Table) error {
	if !t.actsAsOwner() {
		return nil
	}
	return b.requireOwners(ctx, tx, map[uint32]string{t.Access.OwnerID(): t.Kind() + " " + t.Name})
}

// actsAsOwner reports whether a view reads as its owner, or the actions of a table's foreign keys run triggers or defaults.
func (t *Table) actsAsOwner() bool {
	if t.View != nil {
		return !t.View.Invoker
	}
	return slices.ContainsFunc(t.ForeignKeys, func(k ForeignKey) bool {
		return k.OnDelete == SetDefault || k.OnUpdate == SetDefault || len(t.Triggers) > 0 && max(k.OnDelete, k.OnUpdate) >= Cascade
	})
}

// requireOwners returns an error that names the owners which this cluster lacks, except superusers. objects describes one object
// of each owner, by the owner's OID in the backup.
func (b Backup) requireOwners(ctx context.Context, tx *txn.Tx, objects map[uint32]string) error {
	from, to, err := b.rolesAndThoseOf(ctx, tx)
	if err != nil {
		return err
	}
	var missing []string
	for _, oid := range slices.Sorted(maps.Keys(objects)) {
		if role := from.Get(oid); role != nil && !role.Superuser && to.Find(role.Name) == nil {
			missing = append(missing, role.Name+" (owner of "+objects[oid]+")")
		}
	}
	if missing == nil {
		return nil
	}
	return sqlstate.New(sqlstate.UndefinedObject, "roles of the backup do not exist: %s", strings.Join(missing, ", ")).
		With("These objects act with the privileges of their owners.", "Create the roles, and restore again.")
}

// A roleSet has the OIDs of the roles that some objects of a backup name.
type roleSet map[uint32]bool

// add adds the roles of an object. Both arguments may be nil.
func (s roleSet) add(a *Access, security *RowSecurity) {
	if a != nil {
		s[a.OwnerID()] = true
		s.addGrants(a.Grants)
		for _, grants := range a.Columns {
			s.addGrants(grants)
		}
	}
	for i := 0; security != nil && i < len(security.Policies); i++ {
		for _, role := range security.Policies[i].Roles {
			s[role] = true
		}
	}
}

func (s roleSet) addGrants(list []Grant) {
	for _, g := range list {
		s[g.To], s[g.By] = true, true
	}
}

// RequireRolesOfDatabase returns an error if this cluster lacks a role that a database of the backup names.
func (b Backup) RequireRolesOfDatabase(ctx context.Context, tx *txn.Tx, name string) error {
	db, err := b.database(name)
	if err != nil {
		return err
	}
	named := roleSet{}
	named.add(db.Access, nil)
	for _, row := range slices.Concat(b.rowsWithPrefix(db.Root().tablesPrefix()), b.rowsWithPrefix(db.Root().prefix+objectKeys)) {
		var object struct { // the fields of any kind of object that name roles
			Access   *Access
			Security *RowSecurity
			Role     uint32
			Grants   []Grant
		}
		if err := json.Unmarshal(row.Value, &object); err != nil {
			return fmt.Errorf("catalog: object at %q: %w", row.Key, err)
		}
		named[object.Role] = true
		named.add(object.Access, object.Security)
		named.addGrants(object.Grants)
	}
	roles, err := b.roles()
	if err != nil {
		return err
	}
	for _, role := range roles.Created() {
		named[role.OID] = named[role.OID] || len(role.Within[db.ID]) > 0
	}
	return b.requireRoles(ctx, tx, named)
}

// requireRoles returns an error that names the roles which this cluster lacks. The first superuser stands in for a missing one.
func (b Backup) requireRoles(ctx context.Context, tx *txn.Tx, named roleSet) error {
	from, to, err := b.rolesAndThoseOf(ctx, tx)
	if err != nil {
		return err
	}
	var missing []string
	for _, role := range from.Created() {
		if named[role.OID] && !role.Superuser && to.Find(role.Name) == nil {
			missing = append(missing, role.Name)
		}
	}
	if missing == nil {
		return nil
	}
	return sqlstate.New(sqlstate.UndefinedObject, "roles of the backup do not exist: %s", strings.Join(missing, ", ")).
		With("They own objects, or have privileges, policies or settings.", "Create the roles and restore again, or do without them by --bare.")
}

// RestoreRoleSettings gives roles the settings in the database with an ID that they had in a database of the backup.
func (b Backup) RestoreRoleSettings(ctx context.Context, tx *txn.Tx, name string, id uint32) error {
	db, err := b.database(name)
	if err != nil {
		return err
	}
	from, to, err := b.rolesAndThoseOf(ctx, tx)
	if err != nil {
		return err
	}
	for _, old := range from.Created() {
		role := to.Find(old.Name)
		if role == nil || len(old.Within[db.ID]) == 0 {
			continue
		}
		next := role.Copy()
		next.Within = map[uint32]map[string]string{id: old.Within[db.ID]}
		maps.Copy(next.Within, role.Within)
		if to, err = to.Put(tx, next); err != nil {
			return err
		}
	}
	return nil
}

// roleMapping returns a function that finds the role of this cluster for one of a backup, by its name.
func roleMapping(from, to *Roles) func(oid uint32) (uint32, bool) {
	return func(oid uint32) (uint32, bool) {
		role := from.Get(oid)
		if oid == Everyone || role == nil {
			return Everyone, oid == Everyone
		}
		if role.BuiltIn() {
			return oid, true
		}
		if role = to.Find(role.Name); role == nil {
			return Everyone, false
		}
		return role.OID, true
	}
}
