package binder

import (
	"github.com/phantomdb/phantomdb/query/catalog"
)

// A ddlBinder binds one DDL statement to new catalog definitions. It has no scopes, parameters or column IDs: see exprBinder.
type ddlBinder struct {
	resolver
	// sequences are those of new serial and identity columns.
	sequences []ColumnSequence
	// generations are those of new generated columns.
	generations []generation
	// alterState is nil unless the statement runs commands of ALTER TABLE.
	*alterState
}

func newDDLBinder(schema *catalog.Schema, sql string) *ddlBinder {
	return &ddlBinder{resolver: resolver{schema: schema, sql: sql}}
}

// exprBinder returns a new binder for an expression of the statement, so that what one expression uses does not count against
// another. Ask the same binder for the expression's storedSQL: it has recorded the calls and the literals.
func (b *ddlBinder) exprBinder() *binder {
	return &binder{resolver: resolver{schema: b.schema, sql: b.sql, bytes: b.bytes, runes: b.runes, stored: b.stored}}
}
