package catalog

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/txn"
)

// The keys of the [Roles].
const (
	rolesVersionKey = clusterKeys + "role/version"
	roleKeys        = clusterKeys + "role/id/" // by OID
)

// RolesSubject is the subject under which nodes announce changes of roles.
const RolesSubject = clusterKeys + "role/"

// FirstRole is the OID of the initial superuser of each cluster. Users without a role of their own act as this role, under their own
// name. For all others its name is FirstRoleName.
const (
	FirstRole     = 10
	FirstRoleName = "phantom"
)

// DatabaseOwner is the built-in role that represents the owner of the session's database.
const DatabaseOwner = 6171

// allRoles is the OID under which the settings for the sessions of all roles are stored, which ALTER ROLE ALL SET changes.
const allRoles = 1

// The built-in roles that may read, or write, all tables.
const (
	ReadAllData  = 6181
	WriteAllData = 6182
)

// MayCheckpoint is the built-in role that may run CHECKPOINT.
const MayCheckpoint = 4544

// builtInRoles are PostgreSQL's predefined roles, with their OIDs there.
var builtInRoles = []*Role{
	{OID: DatabaseOwner, Name: "pg_database_owner"}, {OID: ReadAllData, Name: "pg_read_all_data"}, {OID: WriteAllData, Name: "pg_write_all_data"},
	{OID: 3373, Name: "pg_monitor", MemberOf: []Membership{{Role: 3374, By: FirstRole}, {Role: 3375, By: FirstRole}, {Role: 3377, By: FirstRole}}},
	{OID: 3374, Name: "pg_read_all_settings"}, {OID: 3375, Name: "pg_read_all_stats"}, {OID: 3377, Name: "pg_stat_scan_tables"},
	{OID: 4200, Name: "pg_signal_backend"}, {OID: MayCheckpoint, Name: "pg_checkpoint"}, {OID: 4569, Name: "pg_read_server_files"},
	{OID: 4570, Name: "pg_write_server_files"}, {OID: 4571, Name: "pg_execute_server_program"},
}

// firstRoleOID is the OID of the first role that is created.
const firstRoleOID = 1 << 14

// A Role is a user or a group of users. It is never changed.
type Role struct {
	OID  uint32
	Name string
	// The attributes, as CREATE ROLE names them.
	Superuser   bool `json:",omitempty"`
	CreateRole  bool `json:",omitempty"`
	CreateDB    bool `json:",omitempty"`
	Login       bool `json:",omitempty"`
	Replication bool `json:",omitempty"`
	BypassRLS   bool `json:",omitempty"`
	// NoInherit says that the role has the privileges of others only after SET ROLE.
	NoInherit bool `json:",omitempty"`
	// Connections is how many sessions the role may have on each node. nil: any number.
	Connections *int `json:",omitempty"`
	// Secret is the SCRAM secret of its password, empty if it has none.
	Secret string `json:",omitempty"`
	// ValidUntil is when the password expires, as PostgreSQL writes a timestamp. Empty: never.
	ValidUntil string `json:",omitempty"`
	// MemberOf are the roles whose member it is.
	MemberOf []Membership `json:",omitempty"`
	// Settings are the initial settings of its sessions (ALTER ROLE SET), and Within those in a single database, by the database's ID.
	Settings map[string]string            `json:",omitempty"`
	Within   map[uint32]map[string]string `json:",omitempty"`
	Comment  string                       `json:",omitempty"`
}

// A Membership makes a role a member of another one.
type Membership struct {
	Role uint32
	// Admin says that it may make others members too.
	Admin bool `json:",omitempty"`
	By    uint32
}

// BuiltIn reports whether the role is predefined, and thus the same in each cluster.
func (r *Role) BuiltIn() bool { return r.OID < firstRoleOID }

// Copy returns a role that may be changed.
func (r *Role) Copy() *Role {
	c := *r
	c.MemberOf, c.Settings, c.Within = slices.Clone(r.MemberOf), maps.Clone(r.Settings), maps.Clone(r.Within)
	return &c
}

// Roles are all roles at one moment. They are never changed.
type Roles struct {
	// Version grows with each change. 0 means that no role was ever created.
	Version   uint64
	nextOID   uint32
	byOID     map[uint32]*Role
	byName    map[string]*Role
	firstName string // name of the first role
}

// SeenBy returns the roles as seen by a user without a role of their own: the first role has the user's name.
func (r *Roles) SeenBy(user string) *Roles {
	c := *r
	c.firstName = user
	return &c
}

// first returns the initial superuser (see FirstRole), under the name that SeenBy has set unless another role has it.
func (r *Roles) first() *Role {
	if r.firstName == "" || r.firstName == FirstRoleName || r.byName[r.firstName] != nil {
		return firstRole
	}
	renamed := *firstRole
	renamed.Name = r.firstName
	return &renamed
}

var firstRole = &Role{OID: FirstRole, Name: FirstRoleName, Superuser: true, CreateRole: true, CreateDB: true, Login: true, Replication: true, BypassRLS: true}

// Get returns the role with an OID, nil if there is none.
func (r *Roles) Get(oid uint32) *Role {
	if oid == FirstRole {
		return r.first()
	}
	return r.byOID[oid]
}

// Find returns the role with a name, nil if there is none.
func (r *Roles) Find(name string) *Role {
	if role := r.byName[name]; role != nil {
		return role
	}
	if first := r.first(); name == first.Name || name == FirstRoleName {
		return first
	}
	return nil
}

// NameOf returns the name of a role, and a text with its OID if there is none.
func (r *Roles) NameOf(oid uint32) string {
	if role := r.Get(oid); role != nil {
		return role.Name
	}
	return fmt.Sprintf("unknown (OID=%d)", oid)
}

// ForAll returns a role that only has settings: those with which the sessions of all roles begin.
func (r *Roles) ForAll() *Role {
	if role := r.byOID[allRoles]; role != nil {
		return role
	}
	return &Role{OID: allRoles}
}

// All returns all roles in the order of their OIDs.
func (r *Roles) All() []*Role {
	list := slices.DeleteFunc(append(slices.Collect(maps.Values(r.byOID)), r.first()), func(role *Role) bool { return role.OID == allRoles })
	slices.SortFunc(list, func(a, b *Role) int { return int(a.OID) - int(b.OID) })
	return list
}

// Created returns the roles that are not built in, in the order of their OIDs.
func (r *Roles) Created() []*Role {
	return slices.DeleteFunc(r.All(), (*Role).BuiltIn)
}

// Names returns the names of all roles.
func (r *Roles) Names() []string {
	return append(slices.Collect(maps.Keys(r.byName)), r.first().Name)
}

// NewRoles returns the built-in roles together with others.
func NewRoles(others ...*Role) *Roles {
	r := &Roles{nextOID: firstRoleOID, byOID: map[uint32]*Role{}, byName: map[string]*Role{}}
	for _, role := range slices.Concat(builtInRoles, others) {
		r.add(role)
	}
	return r
}

// add indexes a role by OID and by name, in memory only. The entry for allRoles gets no name.
func (r *Roles) add(role *Role) {
	if r.byOID[role.OID] = role; role.OID != allRoles {
		r.byName[role.Name] = role
	}
}

// LoadRoles returns the roles that a transaction sees. known is an earlier result or nil. It is returned if nothing has changed
// since.
func LoadRoles(ctx context.Context, tx *txn.Tx, known *Roles) (*Roles, error) {
	b, there, err := tx.Get(ctx, rolesVersionKey)
	switch {
	case err != nil:
		return nil, err
	case !there && known != nil && known.Version == 0:
		return known, nil
	case !there:
		return NewRoles(), nil
	case len(b) != 12:
		return nil, fmt.Errorf("catalog: version of the roles %x, expected 12 bytes", b)
	}
	version := binary.BigEndian.Uint64(b)
	if known != nil && known.Version == version {
		return known, nil
	}
	rows, err := tx.Scan(ctx, roleKeys, roleKeys+"\xff", 0)
	if err != nil {
		return nil, err
	}
	list, err := parseRoles(rows)
	if err != nil {
		return nil, err
	}
	r := NewRoles(list...)
	r.Version, r.nextOID = version, binary.BigEndian.Uint32(b[8:])
	return r, nil
}

// parseRoles decodes a role from the JSON in each catalog row.
func parseRoles(rows []txn.Row) (list []*Role, err error) {
	for _, row := range rows {
		role := new(Role)
		if err := json.Unmarshal(row.Value, role); err != nil {
			return nil, fmt.Errorf("catalog: role at %q: %w", row.Key, err)
		}
		list = append(list, role)
	}
	return list, nil
}

// LockRoles returns the latest roles, and makes other transactions that change them wait until tx has ended.
func LockRoles(ctx context.Context, tx *txn.Tx) (*Roles, error) {
	if _, err := tx.Lock(ctx, []string{rolesVersionKey}, txn.LockOptions{}); err != nil {
		return nil, err
	}
	return LoadRoles(ctx, tx, nil)
}

// nextVersion returns a copy with the next version number, and stores that number.
func (r *Roles) nextVersion(tx *txn.Tx) (*Roles, error) {
	next := &Roles{Version: r.Version + 1, nextOID: r.nextOID, byOID: maps.Clone(r.byOID), byName: maps.Clone(r.byName), firstName: r.firstName}
	return next, next.saveVersion(tx)
}

// saveVersion writes the version number and the next OID in tx.
func (r *Roles) saveVersion(tx *txn.Tx) error {
	return tx.Put(rolesVersionKey, binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, r.Version), r.nextOID))
}

func roleKey(oid uint32) string { return fmt.Sprintf("%s%08x", roleKeys, oid) }

// Put creates a role, which gets the next OID if it has none, or replaces the one with its OID.
func (r *Roles) Put(tx *txn.Tx, role *Role) (*Roles, error) {
	next, err := r.nextVersion(tx)
	if err != nil {
		return nil, err
	}
	if role.OID == 0 {
		role.OID = next.nextOID
		next.nextOID++
		err = next.saveVersion(tx)
	}
	if old := next.byOID[role.OID]; old != nil {
		delete(next.byName, old.Name)
	}
	next.add(role)
	b, e := json.Marshal(role)
	return next, errors.Join(err, e, tx.Put(roleKey(role.OID), b))
}

// Drop removes a role, and its memberships.
func (r *Roles) Drop(tx *txn.Tx, role *Role) (next *Roles, err error) {
	next = r
	for _, m := range r.Created() {
		if !slices.ContainsFunc(m.MemberOf, func(x Membership) bool { return x.Role == role.OID }) {
			continue
		}
		c := m.Copy()
		c.MemberOf = slices.DeleteFunc(c.MemberOf, func(x Membership) bool { return x.Role == role.OID })
		if next, err = next.Put(tx, c); err != nil {
			return nil, err
		}
	}
	if next, err = next.nextVersion(tx); err != nil {
		return nil, err
	}
	delete(next.byOID, role.OID)
	delete(next.byName, role.Name)
	return next, tx.Delete(roleKey(role.OID))
}

// memberships returns a role and all roles of which it is a direct or indirect member. With inherit it stops at
// NOINHERIT roles. owner is the owner of the session's database, a member of DatabaseOwner.
func (r *Roles) memberships(oid, owner uint32, inherit bool) map[uint32]bool {
	all := map[uint32]bool{}
	var add func(oid uint32)
	add = func(oid uint32) {
		role := r.Get(oid)
		if all[oid] || role == nil {
			return
		}
		all[oid] = true
		if inherit && role.NoInherit {
			return
		}
		for _, m := range role.MemberOf {
			add(m.Role)
		}
		if oid == owner {
			add(DatabaseOwner)
		}
	}
	add(oid)
	return all
}

// Inherited returns the roles whose privileges a role has, itself among them. owner is the owner of the session's
// database.
func (r *Roles) Inherited(oid, owner uint32) map[uint32]bool { return r.memberships(oid, owner, true) }

// IsIn reports whether role oid is a direct or indirect member of the second role, or is that role.
func (r *Roles) IsIn(oid, of uint32) bool { return r.memberships(oid, 0, false)[of] }

// Member reports whether role oid is, or is a member of, the second role. Unlike for IsIn, a superuser is a member of
// all roles, and owner, who owns the session's database, is a member of DatabaseOwner.
func (r *Roles) Member(oid, of, owner uint32) bool {
	if role := r.Get(oid); role == nil || role.Superuser {
		return role != nil
	}
	return r.memberships(oid, owner, false)[of]
}

// roles returns the roles in a backup.
func (b Backup) roles() (*Roles, error) {
	list, err := parseRoles(b.rowsWithPrefix(roleKeys))
	return NewRoles(list...), err
}

// IsReserved reports whether a role name is reserved, so that CREATE ROLE must refuse it.
func IsReserved(name string) bool {
	return strings.HasPrefix(name, "pg_") || name == "public" || name == "none"
}
