package ddl

import (
	"cmp"
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A roleChange is a statement about roles, with the transaction in which it runs.
type roleChange struct {
	change    *Change
	tx        *txn.Tx
	roles     *catalog.Roles // as the statement has changed them so far
	authority *acl.Authority
}

// roleAction returns the command of a statement about roles, and the function that runs it. The function is nil for other
// statements.
func roleAction(n *pgquery.Node) (string, func(*roleChange, context.Context) error) {
	switch {
	case n.GetCreateRoleStmt() != nil:
		return "CREATE ROLE", (*roleChange).create
	case n.GetAlterRoleStmt() != nil:
		return "ALTER ROLE", (*roleChange).alter
	case n.GetAlterRoleSetStmt() != nil && DatabaseCommand(n) == "":
		return "ALTER ROLE", (*roleChange).set
	case n.GetRenameStmt().GetRenameType() == pgquery.ObjectType_OBJECT_ROLE:
		return "ALTER ROLE", (*roleChange).rename
	case n.GetDropRoleStmt() != nil:
		return "DROP ROLE", (*roleChange).drop
	case n.GetGrantRoleStmt() != nil && n.GetGrantRoleStmt().IsGrant:
		return "GRANT ROLE", (*roleChange).grant
	case n.GetGrantRoleStmt() != nil:
		return "REVOKE ROLE", (*roleChange).grant
	case n.GetCommentStmt().GetObjtype() == pgquery.ObjectType_OBJECT_ROLE:
		return "COMMENT", (*roleChange).comment
	}
	return "", nil
}

// put writes a role that is new or has changed.
func (c *roleChange) put(role *catalog.Role) (err error) {
	c.roles, err = c.roles.Put(c.tx, role)
	return err
}

// find returns the role that a statement names, which must be built in or in c.roles. It never returns a version from the
// node's cache of roles: that may be stale, and writing it back would undo a concurrent change.
func (c *roleChange) find(r *pgquery.RoleSpec) (*catalog.Role, error) {
	role, err := c.resolve(r)
	if err != nil || role.BuiltIn() {
		return role, err
	}
	if locked := c.roles.Get(role.OID); locked != nil && (r.Rolename == "" || locked.Name == r.Rolename) {
		return locked, nil
	}
	return nil, acl.ErrNoRole(role.Name)
}

// resolve returns the role that r stands for, possibly from the node's cache.
func (c *roleChange) resolve(r *pgquery.RoleSpec) (*catalog.Role, error) {
	switch r.GetRoletype() {
	case pgquery.RoleSpecType_ROLESPEC_CURRENT_USER, pgquery.RoleSpecType_ROLESPEC_CURRENT_ROLE:
		if c.authority.Role != nil {
			return c.authority.Role, nil
		}
	case pgquery.RoleSpecType_ROLESPEC_SESSION_USER:
		if c.authority.User != nil {
			return c.authority.User, nil
		}
	case pgquery.RoleSpecType_ROLESPEC_PUBLIC:
		return nil, acl.ErrNoRole("public")
	}
	if role := c.roles.Find(r.Rolename); role != nil {
		return role, nil
	}
	return c.authority.FindRole(r.Rolename)
}

// editableCopy returns a copy of a role that can be changed, and refuses those that are built in.
func editableCopy(role *catalog.Role) (*catalog.Role, error) {
	if !role.BuiltIn() {
		return role.Copy(), nil
	}
	err := sqlstate.New(sqlstate.FeatureNotSupported, "role %q is built in and cannot be changed", role.Name)
	if role.OID == catalog.FirstRole {
		return nil, err.With("Users without a role act as this role.", "Use CREATE ROLE to create a role for the user. It takes effect at the next login.")
	}
	return nil, err
}

func errReservedRoleName(name string) error {
	return sqlstate.New(sqlstate.ReservedName, "role name %q is reserved", name).With(`Role names starting with "pg_" are reserved.`, "")
}

func errRoleExists(name string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "role %q already exists", name)
}

// ChangeRoles runs a statement for which RoleCommand is not empty in a transaction, and returns the new roles. own are the roles as the
// transaction has changed them before, nil if it has not. The caller sends the notices after the last try.
func (ch *Change) ChangeRoles(ctx context.Context, tx *txn.Tx, own *catalog.Roles) (*catalog.Roles, error) {
	ch.notices = nil
	var roles *catalog.Roles
	err := lockwait.Await(ctx, func(ctx context.Context) (err error) {
		roles, err = catalog.LockRoles(ctx, tx)
		return err
	})
	if err != nil {
		return nil, err
	}
	c := &roleChange{change: ch, tx: tx, roles: cmp.Or(own, roles)}
	if c.authority, err = ch.Host.Authority(ctx); err == nil {
		_, run := roleAction(ch.node)
		err = run(c, ctx)
	}
	return c.roles, err
}
