package ddl

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
)

// Only the tests call the hooks in this file. They import package query, which Go would compile again if this package had a test file of
// its own.

// ReadersOf returns the stored queries that read a relation.
func ReadersOf(schema *catalog.Schema, relation string) []catalog.StoredSQL {
	return readersOf(schema, relation, -1)
}

// FindRole returns the role that a statement changes, which has locked some roles.
func FindRole(a *acl.Authority, locked *catalog.Roles, spec *pgquery.RoleSpec) (*catalog.Role, error) {
	return (&roleChange{authority: a, roles: locked}).find(spec)
}
