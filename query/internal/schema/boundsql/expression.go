package boundsql

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/value"
)

// An Expression is a stored expression with what is needed to bind it.
type Expression struct {
	Kind catalog.PartKind
	SQL  string
	// Table or Domain is the definition that has it. A default needs neither.
	Table  *catalog.Table
	Domain *catalog.Domain
	// Type is the type to which its result is assigned, if there is one.
	Type value.Type
}

// Print returns an expression as PostgreSQL shows it: with all parentheses, the types of literals and implicit casts. The result is
// stored SQL, with pins and qualified names. In a program without the binder, it has only the parentheses.
var Print = func(_ *catalog.Schema, e Expression) string {
	return storedsql.Style{Domain: e.Domain != nil}.Reformat(e.SQL)
}

// NeedsConstraint reports whether a view or a standard body relies on a constraint of a table. In a program without the binder it is false.
var NeedsConstraint = func(_ *catalog.Schema, _ catalog.StoredSQL, _ *catalog.Table, _ string) bool { return false }

// ColumnsRead returns the columns of a table that a view or a standard body names. In a program without the binder there are none.
var ColumnsRead = func(_ *catalog.Schema, _ catalog.StoredSQL, _ *catalog.Table) []int { return nil }
