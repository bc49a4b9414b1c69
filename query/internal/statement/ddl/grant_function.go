package ddl

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// applyToFunctions runs GRANT and REVOKE on functions and procedures.
func (g *grant) applyToFunctions(tx *txn.Tx, schema *catalog.Schema) error {
	for _, n := range g.stmt.Objects {
		list, err := g.functions(schema, n)
		if err == nil && list == nil {
			err = g.checkFixedPrivileges(schema, catalog.FunctionObject, n)
		}
		if err != nil {
			return err
		}
		for _, f := range list {
			access, err := g.apply(acl.FunctionObject(f))
			if err == nil {
				schema, err = schema.SetFunctionAccess(tx, f, access)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// functions returns the user-defined functions that one object of the statement stands for: a name, or all of a schema. It returns
// none for a name that can only be that of a built-in function.
func (g *grant) functions(schema *catalog.Schema, n *pgquery.Node) (list []*catalog.Function, err error) {
	kind := g.stmt.Objtype
	if g.stmt.Targtype != pgquery.GrantTargetType_ACL_TARGET_ALL_IN_SCHEMA {
		f, err := g.change.findFunction(schema, kind, n.GetObjectWithArgs())
		if sqlstate.Of(err) == sqlstate.UndefinedFunction {
			return nil, nil
		}
		return []*catalog.Function{f}, err
	}
	name := n.GetString_().GetSval()
	if name == system.Catalog || name == system.Information {
		return nil, nil
	}
	namespace, err := findSchema(schema, name)
	if err != nil {
		return nil, err
	}
	for _, f := range functionsOf(schema, []*catalog.Namespace{namespace}) {
		if f.Form.IsCallable() && (kind == pgquery.ObjectType_OBJECT_ROUTINE || f.Procedure == (kind == pgquery.ObjectType_OBJECT_PROCEDURE)) {
			list = append(list, f)
		}
	}
	return list, g.authority.RequireUse(schema, name)
}
