package ddl

import (
	"context"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/scram"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// create runs CREATE ROLE, USER and GROUP.
func (c *roleChange) create(context.Context) error {
	s := c.change.node.GetCreateRoleStmt()
	role := &catalog.Role{Name: s.Role, Login: s.StmtType == pgquery.RoleStmtType_ROLESTMT_USER}
	options, err := roleOptions(s.Options)
	if err != nil {
		return err
	}
	if err := c.applyOptions(role, options); err != nil {
		return err
	}
	switch {
	case role.Superuser && !c.authority.Super:
		return acl.Denied("must be superuser to create superusers")
	case role.Replication && !c.authority.Super:
		return acl.Denied("must be superuser to create replication users")
	case role.BypassRLS && !c.authority.Super:
		return acl.Denied("must be superuser to create bypassrls users")
	case !c.authority.MayCreateRoles():
		return acl.Denied("permission denied to create role")
	case catalog.IsReserved(s.Role):
		return errReservedRoleName(s.Role)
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
	options := map[string]*pgquery.Node{}
	for _, n := range list {
		d := n.GetDefElem()
		if _, twice := options[d.Defname]; twice {
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
		}
		options[d.Defname] = d.Arg
	}
	return options, nil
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
			role.ValidUntil, err = parseValidUntil(arg.GetString_().GetSval(), c.change.locale())
		case "sysid":
			c.change.notices = append(c.change.notices, sqlstate.New(sqlstate.Success, "SYSID can no longer be specified"))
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
// pg_dumpall. No error contains it. The secret is empty for NULL and for an empty password. An MD5 secret is refused.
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
		c.change.notices = append(c.change.notices, sqlstate.New(sqlstate.Success, "empty string is not a valid password, clearing password"))
		return "", nil
	}
	return s.String(), nil
}

// parseValidUntil validates and normalizes the time of VALID UNTIL.
func parseValidUntil(text string, locale value.Locale) (string, error) {
	if strings.EqualFold(strings.TrimSpace(text), acl.Forever) {
		return acl.Forever, nil
	}
	expiry, err := value.ParseIn(text, value.Type{Kind: value.TimestampTZ}, locale)
	return expiry.String(), err
}

// alter runs ALTER ROLE, and ALTER GROUP ... ADD and DROP USER.
func (c *roleChange) alter(context.Context) error {
	s := c.change.node.GetAlterRoleStmt()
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
	case c.authority.Super:
		return nil
	case role.Superuser || has("superuser"):
		return acl.Denied("must be superuser to alter superuser roles or change superuser attribute")
	case role.Replication || has("isreplication"):
		return acl.Denied("must be superuser to alter replication roles or change replication attribute")
	case has("bypassrls"):
		return acl.Denied("must be superuser to change bypassrls attribute")
	case c.authority.MayCreateRoles(), role.OID == c.authority.ID() && len(options) == 1 && has("password"):
		return nil
	}
	return acl.Denied("permission denied")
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

// drop runs DROP ROLE.
func (c *roleChange) drop(ctx context.Context) error {
	s := c.change.node.GetDropRoleStmt()
	if !c.authority.MayCreateRoles() {
		return acl.Denied("permission denied to drop role")
	}
	for _, n := range s.Roles {
		r := n.GetRoleSpec()
		if r.Roletype != pgquery.RoleSpecType_ROLESPEC_CSTRING {
			return sqlstate.New(sqlstate.InvalidParameterValue, "cannot use special role specifier in DROP ROLE")
		}
		role := c.roles.Find(r.Rolename)
		switch {
		case role == nil && s.MissingOk:
			c.change.noticeSkipped("role %q does not exist", r.Rolename)
			continue
		case role == nil:
			return acl.ErrNoRole(r.Rolename)
		case role.OID == c.authority.ID():
			return sqlstate.New(sqlstate.ObjectInUse, "current user cannot be dropped")
		case c.authority.User != nil && role.OID == c.authority.User.OID:
			return sqlstate.New(sqlstate.ObjectInUse, "session user cannot be dropped")
		case role.Superuser && !c.authority.Super:
			return acl.Denied("must be superuser to drop superusers")
		}
		if err := c.refuseListed(role); err != nil {
			return err
		}
		if role.BuiltIn() {
			return sqlstate.New(sqlstate.DependentObjects, "cannot drop role %s because it is required by the database system", role.Name)
		}
		if err := c.refuseDependents(ctx, role); err != nil {
			return err
		}
		next, err := c.roles.Drop(c.tx, role)
		if err != nil {
			return err
		}
		c.roles = next
	}
	return nil
}

// rename runs ALTER ROLE ... RENAME TO.
func (c *roleChange) rename(context.Context) error {
	s := c.change.node.GetRenameStmt()
	old := c.roles.Find(s.Subname)
	switch {
	case old == nil:
		return acl.ErrNoRole(s.Subname)
	case c.authority.User != nil && old.OID == c.authority.User.OID:
		return sqlstate.New(sqlstate.FeatureNotSupported, "session user cannot be renamed")
	case old.OID == c.authority.ID():
		return sqlstate.New(sqlstate.FeatureNotSupported, "current user cannot be renamed")
	case catalog.IsReserved(s.Newname):
		return errReservedRoleName(s.Newname)
	case c.roles.Find(s.Newname) != nil:
		return errRoleExists(s.Newname)
	case old.Superuser && !c.authority.Super:
		return acl.Denied("must be superuser to rename superusers")
	case !c.authority.MayCreateRoles():
		return acl.Denied("permission denied to rename role")
	}
	role, err := editableCopy(old)
	if err == nil {
		err = c.refuseListed(old)
	}
	if err != nil {
		return err
	}
	role.Name = s.Newname
	return c.put(role)
}

// comment runs COMMENT ON ROLE.
func (c *roleChange) comment(context.Context) error {
	s := c.change.node.GetCommentStmt()
	old := c.roles.Find(s.Object.GetString_().GetSval())
	switch {
	case old == nil:
		return acl.ErrNoRole(s.Object.GetString_().GetSval())
	case old.Superuser && !c.authority.Super:
		return acl.Denied("must be superuser to comment on superuser roles")
	case !c.authority.MayCreateRoles():
		return acl.Denied("must have CREATEROLE privilege")
	}
	role, err := editableCopy(old)
	if err != nil {
		return err
	}
	role.Comment = s.Comment
	return c.put(role)
}

// set runs ALTER ROLE ... SET, which changes the settings that sessions of the role begin with.
func (c *roleChange) set(ctx context.Context) error {
	s := c.change.node.GetAlterRoleSetStmt()
	if s.Role == nil {
		if !c.authority.Super {
			return acl.Denied("must be superuser to alter settings globally")
		}
		role := c.roles.ForAll().Copy()
		var err error
		if role.Settings, err = c.change.changedDefaults(role.Settings, s.Setstmt); err != nil {
			return err
		}
		return c.put(role)
	}
	old, err := c.find(s.Role)
	switch {
	case err != nil:
		return err
	case old.Superuser && !c.authority.Super:
		return acl.Denied("must be superuser to alter superusers")
	case !c.authority.MayCreateRoles() && old.OID != c.authority.ID():
		return acl.Denied("permission denied")
	}
	role, err := editableCopy(old)
	if err != nil {
		return err
	}
	if s.Database == "" {
		if role.Settings, err = c.change.changedDefaults(role.Settings, s.Setstmt); err != nil {
			return err
		}
		return c.put(role)
	}
	dir, err := catalog.LoadDirectory(ctx, c.tx, nil)
	if err != nil {
		return err
	}
	db := dir.Databases[s.Database]
	if db == nil {
		return catalogcache.ErrNoDatabase(s.Database, dir)
	}
	if role.Within == nil {
		role.Within = map[uint32]map[string]string{}
	}
	if role.Within[db.ID], err = c.change.changedDefaults(role.Within[db.ID], s.Setstmt); err != nil {
		return err
	}
	return c.put(role)
}

// refuseListed returns an error if a role that is about to be dropped or renamed has a user of its name in the node's
// file of users. That user could log in as a later role of the name, and is a superuser on nodes up to 0.6.0.
func (c *roleChange) refuseListed(role *catalog.Role) error {
	if !c.change.Host.IsListedUser(role.Name) {
		return nil
	}
	return sqlstate.New(sqlstate.DependentObjects, "role %q cannot be dropped or renamed while the --users file lists a user with this name", role.Name).
		With("The password in the file would be valid for a later role with this name.", "Remove the user from the file on all nodes, and send them SIGHUP. ALTER ROLE ... NOLOGIN keeps the user out at once.")
}
