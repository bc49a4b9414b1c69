package ddl

import (
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// grant runs GRANT and REVOKE of roles.
func (c *roleChange) grant(context.Context) error {
	s := c.change.node.GetGrantRoleStmt()
	admin := false
	for _, n := range s.Opt {
		d := n.GetDefElem()
		if d.Defname != "admin" {
			return sqlstate.New(sqlstate.FeatureNotSupported, "option %s of a membership is not supported", strings.ToUpper(d.Defname))
		}
		admin = !s.IsGrant || d.Arg == nil || d.Arg.GetBoolean().GetBoolval()
	}
	if s.Grantor != nil {
		if grantor, err := c.find(s.Grantor); err != nil || grantor.OID != c.authority.ID() {
			return sqlstate.New(sqlstate.FeatureNotSupported, "grantor must be current user")
		}
	}
	for _, n := range s.GrantedRoles {
		grantees, err := c.findAll(s.GranteeRoles)
		if err != nil {
			return err
		}
		groupSpec := &pgquery.RoleSpec{Roletype: pgquery.RoleSpecType_ROLESPEC_CSTRING, Rolename: n.GetAccessPriv().GetPrivName()}
		if s.IsGrant {
			err = c.addMembers(groupSpec, grantees, admin)
		} else {
			err = c.removeMembers(groupSpec, grantees, admin)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findGroup returns the role whose members are about to change, and checks that the session may change them.
func (c *roleChange) findGroup(groupSpec *pgquery.RoleSpec) (*catalog.Role, error) {
	role, err := c.find(groupSpec)
	switch {
	case err != nil:
		return nil, err
	case role.OID == catalog.DatabaseOwner:
		return nil, sqlstate.New(sqlstate.InvalidGrant, "role %q cannot have explicit members", role.Name)
	case role.Superuser && !c.authority.Super:
		return nil, acl.Denied("must be superuser to alter superusers")
	case !c.authority.MayCreateRoles() && !c.administers(role):
		return nil, acl.Denied("must have admin option on role %q", role.Name)
	}
	return role, nil
}

// administers reports whether the session's role has the admin option of a role.
func (c *roleChange) administers(role *catalog.Role) bool {
	for oid := range c.authority.Has {
		if r := c.roles.Get(oid); r != nil && slices.ContainsFunc(r.MemberOf, func(m catalog.Membership) bool { return m.Role == role.OID && m.Admin }) {
			return true
		}
	}
	return false
}

// addMembers makes the roles in list members of the role groupSpec, with the admin option if admin is set. It checks the session's
// permission, and refuses a cycle.
func (c *roleChange) addMembers(groupSpec *pgquery.RoleSpec, list []*catalog.Role, admin bool) error {
	group, err := c.findGroup(groupSpec)
	if err != nil {
		return err
	}
	for _, m := range list {
		m = c.roles.Get(m.OID)
		if c.roles.IsIn(group.OID, m.OID) {
			return sqlstate.New(sqlstate.InvalidGrant, "role %q is a member of role %q", group.Name, m.Name)
		}
		role, err := editableCopy(m)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(role.MemberOf, func(o catalog.Membership) bool { return o.Role == group.OID })
		switch {
		case i < 0:
			role.MemberOf = append(role.MemberOf, catalog.Membership{Role: group.OID, Admin: admin, By: c.authority.ID()})
		case role.MemberOf[i].Admin || !admin:
			c.change.notices = append(c.change.notices, sqlstate.New(sqlstate.Success, "role %q is already a member of role %q", role.Name, group.Name))
			continue
		default:
			role.MemberOf[i].Admin = true
		}
		if err := c.put(role); err != nil {
			return err
		}
	}
	return nil
}

// removeMembers removes the roles in list from the role groupSpec. With admin it only revokes their admin option.
func (c *roleChange) removeMembers(groupSpec *pgquery.RoleSpec, list []*catalog.Role, admin bool) error {
	group, err := c.findGroup(groupSpec)
	if err != nil {
		return err
	}
	for _, m := range list {
		role := c.roles.Get(m.OID).Copy()
		i := slices.IndexFunc(role.MemberOf, func(o catalog.Membership) bool { return o.Role == group.OID })
		if i < 0 {
			c.change.notices = append(c.change.notices, sqlstate.New(sqlstate.Warning, "role %q is not a member of role %q", role.Name, group.Name))
			continue
		}
		if role, err = editableCopy(role); err != nil {
			return err
		}
		if role.MemberOf[i].Admin = false; !admin {
			role.MemberOf = slices.Delete(role.MemberOf, i, i+1)
		}
		if err := c.put(role); err != nil {
			return err
		}
	}
	return nil
}
