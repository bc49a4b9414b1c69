package binder

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// typeKeywords are the names of types that the grammar translates, and that typeNames therefore lacks.
var typeKeywords = []string{"bigint", "boolean", "char", "character", "decimal", "float", "int", "integer", "real", "smallint"}

// foreignTypes has the counterparts of the types of other databases.
var foreignTypes = map[string]string{
	"blob": "bytea", "varbinary": "bytea", "datetime": "timestamp", "double": "double precision", "longtext": "text", "string": "text", "clob": "text",
	"number": "numeric", "nvarchar": "varchar", "varchar2": "varchar", "tinyint": "smallint", "long": "bigint",
}

// suggestType adds a hint with the types that an unknown name may have meant. A type of PostgreSQL is not misspelt.
func (b *resolver) suggestType(err *sqlstate.Error, name string) *sqlstate.Error {
	if system.IsTypeName(name) {
		return err
	}
	if other, ok := foreignTypes[name]; ok {
		return err.SuggestName(other, []string{other})
	}
	names := slices.Concat(slices.Collect(maps.Keys(typeNames)), slices.Collect(maps.Keys(serialTypes)), typeKeywords)
	for _, t := range b.schema.AllTypes() {
		names = append(names, t.SchemaName()+"."+t.Name)
	}
	return err.SuggestName(name, names)
}
