package query

import (
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/scram"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// create runs CREATE ROLE, USER and GROUP.
func (c *roleChange) create(context.Context) error {
	s := c.node.GetCreateRoleStmt()
	role := &catalog.Role{Name: s.Role, Login: s.StmtType == pgquery.RoleStmtType_ROLESTMT_USER}
	options, err := roleOptions(s.Options)
	if err != nil {
		return err
	}
	if err := c.applyOptions(role, options); err != nil {
		return err
	}
	switch {
	case role.Superuser && !c.by.super:
		return denied("must be superuser to create superusers")
	case role.Replication && !c.by.super:
		return denied("must be superuser to create replication users")
	case role.BypassRLS && !c.by.super:
		return denied("must be superuser to create bypassrls users")
	case !c.by.mayCreateRoles():
		return denied("permission denied to create role")
	case catalog.IsReserved(s.Role):
		return errReserved(s.Role)
	case c.isNameTaken(s.Role):
		return errRoleExists(s.Role)
	}
	if err := c.put(role); err != nil {
		return err
	}
	for _, n := range options["addroleto"].GetList().GetItems() {
		if err := c.addMembers(n.GetRoleSpec(), []*catalog.Role{role}, false); err != nil {
			return err
		}
		role = c.roles.Get(role.OID)
	}
	self := &pgquery.RoleSpec{Roletype: pgquery.RoleSpecType_ROLESPEC_CSTRING, Rolename: role.Name}
	for _, option := range []string{"rolemembers", "adminmembers"} {
		list, err := c.findAll(options[option].GetList().GetItems())
		if err == nil && len(list) > 0 {
			err = c.addMembers(self, list, option == "adminmembers")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isNameTaken reports whether a role with this name exists. The name of the session's user is free while that user has no role.
func (c *roleChange) isNameTaken(name string) bool {
	role := c.roles.Find(name)
	return role != nil && (role.OID != catalog.FirstRole || name == catalog.FirstRoleName)
}

// roleOptions returns the options of CREATE and ALTER ROLE by their names.
func roleOptions(list []*pgquery.Node) (map[string]*pgquery.Node, error) {
	all := map[string]*pgquery.Node{}
	for _, n := range list {
		d := n.GetDefElem()
		if _, twice := all[d.Defname]; twice {
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
		}
		all[d.Defname] = d.Arg
	}
	return all, nil
}

// applyOptions applies options to role, which must be a private copy.
func (c *roleChange) applyOptions(role *catalog.Role, options map[string]*pgquery.Node) error {
	flags := map[string]*bool{
		"superuser": &role.Superuser, "createrole": &role.CreateRole, "createdb": &role.CreateDB, "canlogin": &role.Login,
		"isreplication": &role.Replication, "bypassrls": &role.BypassRLS,
	}
	for name, arg := range options {
		if flag := flags[name]; flag != nil {
			*flag = arg.GetBoolean().GetBoolval()
			continue
		}
		var err error
		switch name {
		case "inherit":
			role.NoInherit = !arg.GetBoolean().GetBoolval()
		case "password":
			role.Secret, err = c.secretOf(arg)
		case "connectionlimit":
			n := int(arg.GetInteger().GetIval())
			if role.Connections = &n; n == -1 {
				role.Connections = nil
			}
			if n < -1 {
				err = sqlstate.New(sqlstate.InvalidParameterValue, "invalid connection limit: %d", n)
			}
		case "validUntil":
			role.ValidUntil, err = parseValidUntil(arg.GetString_().GetSval())
		case "sysid":
			c.notices = append(c.notices, sqlstate.New(sqlstate.Success, "SYSID can no longer be specified"))
		case "addroleto", "rolemembers", "adminmembers":
		default:
			err = sqlstate.New(sqlstate.FeatureNotSupported, "option %s of a role is not supported", strings.ToUpper(name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// secretOf returns the SCRAM secret to store for a password. The password may be a secret already, as in the output of
// pg_dumpall. No error contains it.
func (c *roleChange) secretOf(arg *pgquery.Node) (string, error) {
	password := arg.GetString_().GetSval()
	if arg == nil {
		return "", nil // PASSWORD NULL
	}
	if s, err := scram.Parse(password); err == nil {
		return s.String(), nil
	}
	if len(password) == 35 && strings.HasPrefix(password, "md5") && strings.Trim(password[3:], "0123456789abcdef") == "" {
		return "", sqlstate.New(sqlstate.FeatureNotSupported, "MD5 secrets are not supported").With("", "Set the password again, or give a SCRAM-SHA-256 secret.")
	}
	s, err := scram.New(password)
	if err != nil {
		return "", err
	}
	if s.Fits("") {
		c.notices = append(c.notices, sqlstate.New(sqlstate.Success, "empty string is not a valid password, clearing password"))
		return "", nil
	}
	return s.String(), nil
}

const forever = "infinity"

// parseValidUntil validates and normalizes the time of VALID UNTIL.
func parseValidUntil(text string) (string, error) {
	if strings.EqualFold(strings.TrimSpace(text), forever) {
		return forever, nil
	}
	at, err := value.Parse(text, value.Type{Kind: value.TimestampTZ})
	return at.String(), err
}

// alter runs ALTER ROLE, and ALTER GROUP ... ADD and DROP USER.
func (c *roleChange) alter(context.Context) error {
	s := c.node.GetAlterRoleStmt()
	old, err := c.find(s.Role)
	if err != nil {
		return err
	}
	options, err := roleOptions(s.Options)
	if err != nil {
		return err
	}
	if err := c.checkAlter(old, options); err != nil {
		return err
	}
	if n, ok := options["rolemembers"]; ok {
		list, err := c.findAll(n.GetList().GetItems())
		switch {
		case err != nil:
			return err
		case s.Action < 0:
			return c.removeMembers(s.Role, list, false)
		}
		return c.addMembers(s.Role, list, false)
	}
	role, err := editableCopy(old)
	if err != nil {
		return err
	}
	if err := c.applyOptions(role, options); err != nil {
		return err
	}
	return c.put(role)
}

// checkAlter checks whether the session's role may change these options of a role.
func (c *roleChange) checkAlter(role *catalog.Role, options map[string]*pgquery.Node) error {
	has := func(name string) bool {
		_, ok := options[name]
		return ok
	}
	switch {
	case c.by.super:
		return nil
	case role.Superuser || has("superuser"):
		return denied("must be superuser to alter superuser roles or change superuser attribute")
	case role.Replication || has("isreplication"):
		return denied("must be superuser to alter replication roles or change replication attribute")
	case has("bypassrls"):
		return denied("must be superuser to change bypassrls attribute")
	case c.by.mayCreateRoles(), role.OID == c.by.id() && len(options) == 1 && has("password"):
		return nil
	}
	return denied("permission denied")
}

// findAll returns the roles of a list.
func (c *roleChange) findAll(list []*pgquery.Node) (roles []*catalog.Role, err error) {
	for _, n := range list {
		role, err := c.find(n.GetRoleSpec())
		if err != nil {
			return nil, err
		}
		roles = append(roles, role)
	}
	return roles, nil
}

// grant runs GRANT and REVOKE of roles.
func (c *roleChange) grant(context.Context) error {
	s := c.node.GetGrantRoleStmt()
	admin := false
	for _, n := range s.Opt {
		d := n.GetDefElem()
		if d.Defname != "admin" {
			return sqlstate.New(sqlstate.FeatureNotSupported, "option %s of a membership is not supported", strings.ToUpper(d.Defname))
		}
		admin = !s.IsGrant || d.Arg == nil || d.Arg.GetBoolean().GetBoolval()
	}
	if s.Grantor != nil {
		if by, err := c.find(s.Grantor); err != nil || by.OID != c.by.id() {
			return sqlstate.New(sqlstate.FeatureNotSupported, "grantor must be current user")
		}
	}
	for _, n := range s.GrantedRoles {
		grantees, err := c.findAll(s.GranteeRoles)
		if err != nil {
			return err
		}
		of := &pgquery.RoleSpec{Roletype: pgquery.RoleSpecType_ROLESPEC_CSTRING, Rolename: n.GetAccessPriv().GetPrivName()}
		if s.IsGrant {
			err = c.addMembers(of, grantees, admin)
		} else {
			err = c.removeMembers(of, grantees, admin)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findGroup returns the role whose members are about to change, and checks that the session may change them.
func (c *roleChange) findGroup(of *pgquery.RoleSpec) (*catalog.Role, error) {
	role, err := c.find(of)
	switch {
	case err != nil:
		return nil, err
	case role.OID == catalog.DatabaseOwner:
		return nil, sqlstate.New(sqlstate.InvalidGrant, "role %q cannot have explicit members", role.Name)
	case role.Superuser && !c.by.super:
		return nil, denied("must be superuser to alter superusers")
	case !c.by.mayCreateRoles() && !c.administers(role):
		return nil, denied("must have admin option on role %q", role.Name)
	}
	return role, nil
}

// administers reports whether the session's role has the admin option of a role.
func (c *roleChange) administers(role *catalog.Role) bool {
	for oid := range c.by.has {
		if r := c.roles.Get(oid); r != nil && slices.ContainsFunc(r.MemberOf, func(m catalog.Membership) bool { return m.Role == role.OID && m.Admin }) {
			return true
		}
	}
	return false
}

// addMembers makes the roles in list members of the role of, with the admin option if admin is set. It checks the
// session's permission, and refuses a cycle.
func (c *roleChange) addMembers(of *pgquery.RoleSpec, list []*catalog.Role, admin bool) error {
	group, err := c.findGroup(of)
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
			role.MemberOf = append(role.MemberOf, catalog.Membership{Role: group.OID, Admin: admin, By: c.by.id()})
		case role.MemberOf[i].Admin || !admin:
			c.notices = append(c.notices, sqlstate.New(sqlstate.Success, "role %q is already a member of role %q", role.Name, group.Name))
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

// removeMembers removes the roles in list from the role of. With admin it only revokes their admin option.
func (c *roleChange) removeMembers(of *pgquery.RoleSpec, list []*catalog.Role, admin bool) error {
	group, err := c.findGroup(of)
	if err != nil {
		return err
	}
	for _, m := range list {
		role := c.roles.Get(m.OID).Copy()
		i := slices.IndexFunc(role.MemberOf, func(o catalog.Membership) bool { return o.Role == group.OID })
		if i < 0 {
			c.notices = append(c.notices, sqlstate.New(sqlstate.Warning, "role %q is not a member of role %q", role.Name, group.Name))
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
