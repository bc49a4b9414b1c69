package acl

import (
	"cmp"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
)

// A SecurityContext makes a part of a statement run as the owner of an object: a SECURITY DEFINER function, the action of a
// foreign key, the query of a materialized view, or the elements of CREATE SCHEMA. current_user and all privileges are then the
// owner's; session_user and the setting role stay. Plans need no invalidation, as each use checks them against the current role.
//
// The zero value is the context of a client's statement.
type SecurityContext struct {
	role uint32
	// restricted is true if the owner's code runs without the client having called it, so that it must not affect the session.
	restricted bool
}

// SwitchRole makes the session run as a role, and returns the previous context. Use it as in
//
//	defer i.SwitchContext(i.SwitchRole(owner))
func (i *Identity) SwitchRole(role uint32) SecurityContext {
	return i.SwitchContext(SecurityContext{role, i.security.restricted})
}

// SwitchContext sets the session's security context, and returns the previous one.
func (i *Identity) SwitchContext(next SecurityContext) SecurityContext {
	outer := i.security
	i.security = next
	if i.ofClient != nil {
		i.effective = i.ofClient.in(next)
	}
	return outer
}

// RefuseRoleChange returns an error if a setting would leave the security context.
func (i *Identity) RefuseRoleChange(name string) error {
	switch {
	case i.security.role == 0 || !settings.IsRoleSetting(name):
		return nil
	case i.security.restricted:
		return Denied("cannot set parameter %q within security-restricted operation", name)
	}
	return Denied("cannot set parameter %q within security-definer function", name)
}

// PermitSetting returns an error unless a role may set or reset a setting, whose name is in lower case. All sources of values call it. a is
// nil in a cluster without roles.
func PermitSetting(a *Authority, name string, l settings.Lifetime) error {
	if a == nil || a.Super || !settings.NeedsSuperuser(name, l) {
		return nil
	}
	return Denied("permission denied to set parameter %q", name)
}

// An Identity determines the role as which a session acts. The zero value is that of a session without a role.
type Identity struct {
	// Login is the OID of the role that has logged in, 0 for a user without one.
	Login    uint32
	security SecurityContext
	// ofClient holds the privileges of the client's statements, and effective those in the security context. Both are nil until the first
	// call of AuthorityFrom.
	ofClient, effective *Authority
}

// AuthorityFrom returns the authority in the current security context. It is computed again only if its source has changed. user is
// the name that the client has sent.
func (i *Identity) AuthorityFrom(source Source, user string) *Authority {
	if i.ofClient == nil || i.ofClient.source != source {
		i.ofClient = newAuthority(source, i.LoginRole(), user)
		i.effective = i.ofClient.in(i.security)
	}
	return i.effective
}

// LastAuthority returns the last result of AuthorityFrom, in the current security context. It is nil before the first one.
func (i *Identity) LastAuthority() *Authority { return i.effective }

// LoginRole returns the OID of the role that has logged in. A user without a role acts as the first one.
func (i *Identity) LoginRole() uint32 { return cmp.Or(i.Login, catalog.FirstRole) }

// Context returns the security context.
func (i *Identity) Context() SecurityContext { return i.security }

// ContextRole returns the OID of the role of the security context, 0 in a client's statement.
func (i *Identity) ContextRole() uint32 { return i.security.role }

// SwitchRestricted is SwitchRole for code that the client has not called: see SecurityContext.restricted.
func (i *Identity) SwitchRestricted(role uint32) SecurityContext {
	return i.SwitchContext(SecurityContext{role, true})
}
