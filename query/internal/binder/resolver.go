package binder

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
)

// A resolver is what queries and DDL share. It looks up the names of relations, types and collations, records what it has
// found, and gives errors their position in the SQL text. It binds no expression.
type resolver struct {
	schema *catalog.Schema
	sql    string
	// bytes is the location of the last call of positionOf, and runes the number of characters before it.
	bytes, runes int
	// stored is true while the binder is in stored SQL, whose calls do not depend on the search path.
	stored bool
	// views are the views whose queries are being bound, the innermost last.
	views []*catalog.Table

	// tables are the tables that the statement refers to.
	tables []*catalog.Table
	// needs are the privileges that the statement needs.
	needs []plan.RequiredPrivilege
	// namesRowType is true if the statement uses the name of a table as a type.
	namesRowType bool
	// namesType is true if the statement names a user-defined type. Without tables, its plan then counts as one that shows the schema.
	namesType bool
	// names records how the names in the statement were resolved. It is nil if that is not needed.
	names *resolvedNames
}
