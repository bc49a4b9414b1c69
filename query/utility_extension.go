package query

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// builtInExtensions are extensions of PostgreSQL whose most used functions are built in, such as crypt and uuid_generate_v4, or whose
// views are. Applications create them before they create their tables.
var builtInExtensions = []string{"pg_stat_statements", "pgcrypto", "plpgsql", "uuid-ossp"}

// extensionCommand returns the command of the statements that dumps have about extensions and languages, and "" for others.
func extensionCommand(n *pgquery.Node) string {
	const extension, language = pgquery.ObjectType_OBJECT_EXTENSION, pgquery.ObjectType_OBJECT_LANGUAGE
	switch commented := n.GetCommentStmt().GetObjtype(); {
	case n.GetCreateExtensionStmt() != nil:
		return "CREATE EXTENSION"
	case commented == extension || commented == language:
		return "COMMENT"
	case n.GetAlterOwnerStmt().GetObjectType() == language:
		return "ALTER LANGUAGE"
	case n.GetDropStmt().GetRemoveType() == extension:
		return "DROP EXTENSION"
	}
	return ""
}

// checkExtension runs such a statement. It only checks that the name is one of builtInExtensions: there is nothing to install or to remove.
func (st *statement) checkExtension(context.Context) (*Result, error) {
	n := st.node
	if c := n.GetCreateExtensionStmt(); c != nil && !slices.Contains(builtInExtensions, c.Extname) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "extension %q is not available", c.Extname).
			With("", "The functions of pgcrypto for hashes and passwords, and those that generate UUIDs, are built in.")
	}
	names := []*pgquery.Node{n.GetCommentStmt().GetObject(), n.GetAlterOwnerStmt().GetObject()}
	if d := n.GetDropStmt(); d != nil && !d.MissingOk {
		names = d.Objects
	}
	for _, name := range names {
		if text := name.GetString_().GetSval(); name != nil && !slices.Contains(builtInExtensions, text) {
			return nil, sqlstate.New(sqlstate.UndefinedObject, "extension %q does not exist", text)
		}
	}
	return &Result{Command: extensionCommand(n)}, nil
}
