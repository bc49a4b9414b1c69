package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// checkBuiltInSchema returns an error if a name that means no user-defined object has a schema in which no built-in one is. kind is the
// kind of the object, and undefined the code if the schema exists.
//
// Releases up to 0.4.0 ignored the schema, so stored SQL can have any. So can the functions that a table's definition calls. Those are
// bound in its catalog.Table.Scope, which has neither a version nor namespaces.
func (b *resolver) checkBuiltInSchema(kind string, names []*pgquery.Node, location int32, undefined sqlstate.Code) error {
	namespace, name := parse.QualifiedName(names)
	switch {
	case namespace == "", namespace == system.Catalog, b.isStored(location):
		return nil
	case b.schema.Version == 0 && len(b.schema.Functions) > 0:
		return nil
	case !system.Exists(b.schema, namespace) && namespace != "pg_temp":
		return sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", namespace).At(b.positionOf(location))
	case storedsql.IsOutsideCatalog(namespace, name), namespace == system.Information && kind == "type":
		return nil
	}
	return sqlstate.New(undefined, "%s %s.%s does not exist", kind, namespace, name).At(b.positionOf(location))
}

// checkCallSchema is checkBuiltInSchema for a call, which may be nil.
func (b *binder) checkCallSchema(f *pgquery.FuncCall) error {
	return b.checkBuiltInSchema("function", f.GetFuncname(), f.GetLocation(), sqlstate.UndefinedFunction)
}
