package ddl_test

import (
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/statement/ddl"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A statement changes the locked version of a role. The node's cached one may lack a concurrent change.
func TestRoleChangeIgnoresStaleCache(t *testing.T) {
	cached, locked := &catalog.Role{OID: 1 << 30, Name: "app", Superuser: true}, &catalog.Role{OID: 1 << 30, Name: "app"}
	authority := &acl.Authority{Roles: catalog.NewRoles(cached), User: cached, Role: cached}
	for _, spec := range []*pgquery.RoleSpec{
		{Roletype: pgquery.RoleSpecType_ROLESPEC_CURRENT_USER},
		{Roletype: pgquery.RoleSpecType_ROLESPEC_SESSION_USER},
		{Roletype: pgquery.RoleSpecType_ROLESPEC_CSTRING, Rolename: "app"},
	} {
		found, err := ddl.FindRole(authority, catalog.NewRoles(locked), spec)
		require.NoError(t, err)
		require.Same(t, locked, found)

		_, err = ddl.FindRole(authority, catalog.NewRoles(), spec) // it was dropped
		require.Equal(t, sqlstate.UndefinedObject, sqlstate.Of(err))
	}
}
