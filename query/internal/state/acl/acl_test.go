package acl_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The roles of the tests. alice inherits from staff, and staff from readers. bob is a member of staff without inheriting.
const (
	readers uint32 = 1<<20 + iota
	staff
	alice
	bob
	owner
	admin
)

// newRoles returns a new version of the roles, without the dropped ones.
func newRoles(dropped ...uint32) *catalog.Roles {
	return catalog.NewRoles(slices.DeleteFunc([]*catalog.Role{
		{OID: readers, Name: "readers"},
		{OID: staff, Name: "staff", MemberOf: []catalog.Membership{{Role: readers}}},
		{OID: alice, Name: "alice", MemberOf: []catalog.Membership{{Role: staff}}},
		{OID: bob, Name: "bob", MemberOf: []catalog.Membership{{Role: staff}}, NoInherit: true},
		{OID: owner, Name: "owner"},
		{OID: admin, Name: "admin", Superuser: true},
	}, func(r *catalog.Role) bool { return slices.Contains(dropped, r.OID) })...)
}

func authorityOf(login uint32) *acl.Authority {
	return (&acl.Identity{Login: login}).AuthorityFrom(acl.Source{Roles: newRoles()}, "")
}

// newTable returns a table of three columns that readers may read.
func newTable() *catalog.Table {
	return &catalog.Table{
		Name: "t", Columns: []catalog.Column{{Name: "a"}, {Name: "b"}, {Name: "c"}},
		Access: catalog.OwnedBy(owner).Grant(catalog.TableObject, catalog.Grant{To: readers, By: owner, May: catalog.MaySelect}),
	}
}

func requireAllowed(t *testing.T, allowed bool, err error, name string) {
	t.Helper()
	if allowed {
		require.NoError(t, err, name)
	} else {
		require.Equal(t, sqlstate.InsufficientPrivilege, sqlstate.Of(err), name)
	}
}

// The settings were valid when they were set. The roles may have changed since.
func TestRoleFollowsFromLoginSettingsAndCurrentRoles(t *testing.T) {
	for name, c := range map[string]struct {
		login, dropped, want uint32
		role, user           string
		reads                bool
	}{
		"inherits through two roles":       {login: alice, want: alice, reads: true},
		"NOINHERIT":                        {login: bob, want: bob},
		"NOINHERIT after SET ROLE":         {login: bob, role: "staff", want: staff, reads: true},
		"SET ROLE NONE":                    {login: bob, role: settings.NoRole, want: bob},
		"intermediate role was dropped":    {login: alice, dropped: staff, want: alice},
		"login was dropped":                {login: alice, dropped: alice, role: "staff"},
		"assumed role was dropped":         {login: alice, dropped: readers, role: "readers"},
		"no longer a member":               {login: alice, role: "owner"},
		"superuser assumes a role":         {login: admin, role: "bob", want: bob},
		"superuser becomes another user":   {login: admin, user: "alice", want: alice, reads: true},
		"session user limits SET ROLE":     {login: admin, user: "alice", role: "owner"},
		"login is no longer a superuser":   {login: alice, user: "owner"},
		"user without a role of their own": {want: catalog.FirstRole, reads: true},
	} {
		identity := acl.Identity{Login: c.login}
		a := identity.AuthorityFrom(acl.Source{Roles: newRoles(c.dropped), RoleName: c.role, SessionUserName: c.user}, "guest")
		require.Equal(t, c.want, a.ID(), name)
		requireAllowed(t, c.reads, a.Require(acl.TableObject(newTable()), catalog.MaySelect), name)
	}
}

func TestRequireNeedsAllPrivilegesAndRequireAnyOne(t *testing.T) {
	a, table := authorityOf(alice), acl.TableObject(newTable())
	requireAllowed(t, false, a.Require(table, catalog.MaySelect|catalog.MayDelete), "all")
	requireAllowed(t, true, a.RequireAny(table, catalog.MaySelect|catalog.MayDelete), "any")
	requireAllowed(t, false, a.RequireAny(table, catalog.MayInsert|catalog.MayDelete), "none")
}

func TestEachPrivilegeIsNeededOnTableOrOnAllItsColumns(t *testing.T) {
	const read, write = catalog.MaySelect, catalog.MayUpdate
	table := newTable()
	table.Access = table.Access.
		WithColumn(0, []catalog.Grant{{To: staff, By: owner, May: write}, {To: bob, By: owner, May: read}}).
		WithColumn(1, []catalog.Grant{{To: bob, By: owner, May: write}})
	type columns = map[int]catalog.Privileges
	for name, c := range map[string]struct {
		role    uint32
		needs   catalog.Privileges
		columns columns
		allowed bool
	}{
		"table and inherited column grant": {alice, read | write, columns{0: write, 2: read}, true},
		"one of two columns":               {alice, write, columns{0: write, 1: write}, false},
		"a privilege for each column":      {bob, read | write, columns{0: read, 1: write}, true},
		"privileges swapped":               {bob, read | write, columns{0: write, 1: read}, false},
		"no column named":                  {bob, read, nil, true},
		"no column has the privilege":      {bob, read | catalog.MayInsert, columns{0: read}, false},
	} {
		needs := []plan.RequiredPrivilege{{Table: table, May: c.needs, Columns: c.columns}}
		requireAllowed(t, c.allowed, authorityOf(c.role).RequirePrivileges(&catalog.Schema{}, needs), name)
	}
}

func TestViewUsesPrivilegesOfItsOwner(t *testing.T) {
	for name, c := range map[string]struct {
		user, viewOwner  uint32
		invoker, allowed bool
	}{
		"owner may read":            {bob, alice, false, true},
		"only the user may read":    {alice, bob, false, false},
		"superuser is no exception": {admin, bob, false, false},
		"owner was dropped":         {alice, admin + 1, false, false},
		"security_invoker":          {bob, alice, true, false},
	} {
		view := &catalog.Table{Name: "v", View: &catalog.View{Invoker: c.invoker}, Access: catalog.OwnedBy(c.viewOwner)}
		needs := []plan.RequiredPrivilege{{Table: newTable(), May: catalog.MaySelect, View: view}}
		requireAllowed(t, c.allowed, authorityOf(c.user).RequirePrivileges(&catalog.Schema{}, needs), name)
	}
}

func TestSecurityContextsNestAndSurviveChangeOfRoles(t *testing.T) {
	identity, source := acl.Identity{Login: alice}, acl.Source{Roles: newRoles()}
	client := identity.AuthorityFrom(source, "")
	require.Same(t, client, identity.AuthorityFrom(source, ""), "an unchanged source is not computed again")

	outer := identity.SwitchRole(owner)
	inner := identity.SwitchRestricted(admin)
	require.True(t, identity.LastAuthority().Super)
	require.Equal(t, alice, identity.LastAuthority().User.OID, "session_user stays")
	requireAllowed(t, false, identity.RefuseRoleChange(settings.SessionAuthorization), "restricted")

	identity.SwitchContext(inner)
	require.False(t, identity.LastAuthority().Super)
	require.Equal(t, owner, identity.AuthorityFrom(acl.Source{Roles: newRoles()}, "").ID())
	require.Zero(t, identity.AuthorityFrom(acl.Source{Roles: newRoles(owner)}, "").ID(), "a dropped definer does not fall back to the caller")
	requireAllowed(t, false, identity.RefuseRoleChange(settings.Role), "definer")
	requireAllowed(t, true, identity.RefuseRoleChange(settings.SearchPath), "another setting")

	identity.SwitchContext(outer)
	require.Equal(t, alice, identity.LastAuthority().ID())
	requireAllowed(t, true, identity.RefuseRoleChange(settings.Role), "client")
}

func TestRefusedLoginDoesNotCountTowardsLimit(t *testing.T) {
	var logins acl.Logins
	role := &catalog.Role{OID: alice, Connections: new(1)}
	require.True(t, logins.TryAdd(role))
	require.False(t, logins.TryAdd(role))
	require.True(t, logins.TryAdd(&catalog.Role{OID: bob, Connections: new(1)}))
	require.True(t, logins.TryAdd(&catalog.Role{OID: admin, Connections: new(0), Superuser: true}))
	logins.Remove(alice)
	require.True(t, logins.TryAdd(role))
}
