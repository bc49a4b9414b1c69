package query

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// builtInExtensions are extensions of PostgreSQL whose most used functions are always there, such as crypt and
// uuid_generate_v4, or whose views are. Programs create them before they make their tables.
var builtInExtensions = []string{"pg_stat_statements", "pgcrypto", "plpgsql", "uuid-ossp"}

// extensionStatement runs CREATE and DROP EXTENSION. They only check that the name is one of builtInExtensions: there
// is nothing to install or to remove. It returns nil for other statements.
func (s *Session) extensionStatement(_ context.Context, _ *statement, n *pgquery.Node) (*Result, error) {
	if c := n.GetCreateExtensionStmt(); c != nil {
		if !slices.Contains(builtInExtensions, c.Extname) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "extension %q is not available", c.Extname).
				With("", "The functions of pgcrypto for hashes and passwords, and those that make uuids, are built in.")
		}
		return &Result{Command: "CREATE EXTENSION"}, nil
	}
	d := n.GetDropStmt()
	if d.GetRemoveType() != pgquery.ObjectType_OBJECT_EXTENSION {
		return nil, nil
	}
	for _, o := range d.Objects {
		if name := o.GetString_().GetSval(); !d.MissingOk && !slices.Contains(builtInExtensions, name) {
			return nil, sqlstate.New(sqlstate.UndefinedObject, "extension %q does not exist", name)
		}
	}
	return &Result{Command: "DROP EXTENSION"}, nil
}
