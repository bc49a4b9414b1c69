package storedsql

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
)

var extensionFunctions = []string{
	"crypt", "digest", "gen_random_bytes", "gen_salt", "hmac", "uuid_generate_v4", "pg_stat_statements", "pg_stat_statements_info", function.ResetStatements,
}

// IsOfExtension reports whether PostgreSQL has a built-in function of ours only in an extension. Applications that do not create the
// extension can use the name for their own functions.
func IsOfExtension(name string) bool { return slices.Contains(extensionFunctions, name) }

// IsOutsideCatalog reports whether PostgreSQL can have a built-in function in a schema that is not pg_catalog. An extension can be in any.
func IsOutsideCatalog(namespace, name string) bool {
	switch namespace {
	case "", "pg_catalog":
		return false
	case "information_schema":
		return strings.HasPrefix(name, "_pg_")
	}
	return IsOfExtension(name) || name == "gen_random_uuid" // which pgcrypto has too
}
