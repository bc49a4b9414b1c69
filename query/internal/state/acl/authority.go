package acl

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// An Authority is the role that a session acts as, with its privileges. It is valid until one of its sources changes.
type Authority struct {
	source Source

	Roles         *catalog.Roles // as the session sees them: see catalog.Roles.SeenBy
	User          *catalog.Role  // session_user; nil if it was dropped
	Role          *catalog.Role  // current_user; nil if it was dropped, or may no longer be assumed
	DatabaseOwner uint32         // the owner of the session's database
	Super         bool
	Has           map[uint32]bool       // the roles whose privileges it has
	encoded       value.Value           // the fact system.Roles; null until it is used
	others        map[uint32]*Authority // the results of ForRole
}

// A Source holds the inputs from which an authority is computed.
type Source struct {
	Roles                     *catalog.Roles
	Directory                 *catalog.Directory
	Root                      *catalog.Root
	RoleName, SessionUserName string // the settings role and session_authorization
}

// newAuthority determines the role that a session acts as. login is the role that has logged in, and name the user
// name that the client sent. A role that was dropped, or that the user may no longer assume, has no privileges.
func newAuthority(from Source, login uint32, name string) *Authority {
	a := &Authority{source: from, Roles: from.Roles, DatabaseOwner: databaseOwner(from.Directory, from.Root)}
	if login == catalog.FirstRole {
		a.Roles = a.Roles.SeenBy(name)
	}
	first := a.Roles.Get(login)
	if a.User = first; from.SessionUserName != "" && first != nil {
		if a.User = a.Roles.Find(from.SessionUserName); a.User != nil && a.User.OID != login && !first.Superuser {
			a.User = nil
		}
	}
	if a.Role = a.User; from.RoleName != "" && from.RoleName != settings.NoRole {
		if a.Role = a.Roles.Find(from.RoleName); a.User == nil || a.Role != nil && !a.Roles.Member(a.User.OID, a.Role.OID, a.DatabaseOwner) {
			a.Role = nil
		}
	}
	if a.Role != nil {
		a.Super, a.Has = a.Role.Superuser, a.Roles.Inherited(a.Role.OID, a.DatabaseOwner)
	}
	return a
}

// ForRole returns the authority of another role in the same session. It caches the result.
func (a *Authority) ForRole(role uint32) *Authority {
	if role == a.ID() {
		return a
	}
	if other := a.others[role]; other != nil {
		return other
	}
	other := &Authority{source: a.source, Roles: a.Roles, User: a.User, Role: a.Roles.Get(role), DatabaseOwner: a.DatabaseOwner}
	if other.Role != nil {
		other.Super, other.Has = other.Role.Superuser, a.Roles.Inherited(role, a.DatabaseOwner)
	}
	if a.others == nil {
		a.others = map[uint32]*Authority{}
	}
	a.others[role] = other
	return other
}

// in returns the authority that a session's own one becomes in a security context.
func (a *Authority) in(c SecurityContext) *Authority {
	if c.role == 0 {
		return a
	}
	return a.ForRole(c.role)
}

// ID returns the OID of the role, 0 if there is none any more.
func (a *Authority) ID() uint32 {
	if a.Role == nil {
		return 0
	}
	return a.Role.OID
}

// Owns reports whether the role is a superuser or has the privileges of the role owner.
func (a *Authority) Owns(owner uint32) bool { return a.Super || a.Has[owner] }

// FindRole returns the role with a name, or an error that suggests a similar one.
func (a *Authority) FindRole(name string) (*catalog.Role, error) {
	if role := a.Roles.Find(name); role != nil {
		return role, nil
	}
	err := sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", name)
	if a.User != nil && a.User.OID == catalog.FirstRole && a.Roles.Version == 0 {
		return nil, err.With("", "The cluster has no roles yet: every user is a superuser. Use CREATE ROLE to create a role.")
	}
	return nil, err.SuggestName(name, a.Roles.Names())
}

// NewOwner resolves the role of OWNER TO, and checks that the current role is a member of it.
func (a *Authority) NewOwner(r *pgquery.RoleSpec) (_ uint32, err error) {
	role := a.Role
	switch r.Roletype {
	case pgquery.RoleSpecType_ROLESPEC_CSTRING:
		role, err = a.FindRole(r.Rolename)
	case pgquery.RoleSpecType_ROLESPEC_SESSION_USER:
		role = a.User
	}
	switch {
	case err != nil:
		return 0, err
	case role == nil:
		return 0, ErrNoRole(r.Rolename)
	case a.Role == nil || !a.Roles.Member(a.Role.OID, role.OID, a.DatabaseOwner):
		return 0, Denied("must be member of role %q", role.Name)
	}
	return role.OID, nil
}

// CheckRoleSetting returns an error unless a session that has logged in as loginRole may assign the role named text to the setting name, which
// is role or session_authorization.
func (a *Authority) CheckRoleSetting(loginRole uint32, name, text string) error {
	login := a.Roles.Get(loginRole)
	if text == settings.NoRole && name == settings.Role {
		return nil
	}
	role := a.Roles.Find(text)
	switch {
	case role == nil:
		return sqlstate.New(sqlstate.InvalidParameterValue, "role %q does not exist", text).SuggestName(text, a.Roles.Names())
	case name == settings.SessionAuthorization && (login == nil || role.OID != login.OID && !login.Superuser):
		return Denied("permission denied to set session authorization %q", text)
	case name == settings.Role && (a.User == nil || !a.Roles.Member(a.User.OID, role.OID, a.DatabaseOwner)):
		return Denied("permission denied to set role %q", text)
	}
	return nil
}

// EncodeOnce returns the encoding of the role's view of the system relations, which does not change while the authority is valid.
func (a *Authority) EncodeOnce(view *system.View) value.Value {
	if a.encoded.IsNull() {
		a.encoded = view.Encode()
	}
	return a.encoded
}

// VersionOfRoles returns the roles from which the authority was computed, as all sessions see them.
func (a *Authority) VersionOfRoles() *catalog.Roles { return a.source.Roles }

// databaseOwner returns the OID of the role that owns a database.
func databaseOwner(dir *catalog.Directory, root *catalog.Root) uint32 {
	if dir != nil {
		for _, db := range dir.Databases {
			if db.ID == root.ID() {
				return db.Access.OwnerID()
			}
		}
	}
	return catalog.FirstRole
}

// Denied returns an error with the code insufficient_privilege.
func Denied(format string, args ...any) error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, format, args...)
}

// ErrNoRole returns the error for a role that does not exist.
func ErrNoRole(name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", name)
}

// MayCreateRoles reports whether the session's role may manage ordinary roles.
func (a *Authority) MayCreateRoles() bool { return a.Super || a.Role != nil && a.Role.CreateRole }

// ResolveRoleSpec returns the OID of a role that a statement names, catalog.Everyone for PUBLIC.
func (a *Authority) ResolveRoleSpec(r *pgquery.RoleSpec) (uint32, error) {
	role := a.Role
	var err error
	switch r.Roletype {
	case pgquery.RoleSpecType_ROLESPEC_PUBLIC:
		return catalog.Everyone, nil
	case pgquery.RoleSpecType_ROLESPEC_CSTRING:
		role, err = a.FindRole(r.Rolename)
	case pgquery.RoleSpecType_ROLESPEC_SESSION_USER:
		role = a.User
	}
	if err == nil && role == nil {
		err = ErrNoRole(r.Rolename)
	}
	if err != nil {
		return 0, err
	}
	return role.OID, nil
}
