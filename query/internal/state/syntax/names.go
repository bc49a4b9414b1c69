package syntax

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// QuotedTable returns the name of a table as SQL, whatever the search path is.
func QuotedTable(t *catalog.Table) string { return QuoteName(t.SchemaName()) + "." + QuoteName(t.Name) }

// QuoteName returns a name as a quoted SQL identifier. It always adds the quotes.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// RelationName returns the qualified name of the relation that a name refers to.
func RelationName(schema *catalog.Schema, r *pgquery.RangeVar) string {
	return schema.Lookup(r.GetSchemaname(), r.GetRelname())
}
