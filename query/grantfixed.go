package query

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
)

// All roles may use all functions, types and languages, both built-in and user-defined. So GRANT on them has nothing
// to do, as in PostgreSQL, and only a REVOKE from PUBLIC would have an effect, which is refused.

// fixedPrivilegeKinds are the kinds of objects whose privileges are fixed.
var fixedPrivilegeKinds = map[pgquery.ObjectType]catalog.ObjectKind{
	pgquery.ObjectType_OBJECT_FUNCTION: catalog.FunctionObject, pgquery.ObjectType_OBJECT_PROCEDURE: catalog.FunctionObject,
	pgquery.ObjectType_OBJECT_ROUTINE: catalog.FunctionObject, pgquery.ObjectType_OBJECT_TYPE: catalog.TypeObject,
	pgquery.ObjectType_OBJECT_DOMAIN: catalog.TypeObject, pgquery.ObjectType_OBJECT_LANGUAGE: catalog.TypeObject,
}

// checkFixedPrivileges runs GRANT and REVOKE on functions, types and languages. It checks that they exist, stores nothing,
// and refuses a REVOKE from PUBLIC.
func (g *grant) checkFixedPrivileges(schema *catalog.Schema, k catalog.ObjectKind) error {
	for _, n := range g.stmt.Objects {
		name := ""
		var err error
		if g.stmt.Targtype == pgquery.GrantTargetType_ACL_TARGET_ALL_IN_SCHEMA {
			if name = n.GetString_().GetSval(); !system.Exists(schema, name) {
				err = sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", name)
			} else if name != system.Catalog && !hasFunctionsIn(schema, name) {
				continue
			}
		} else {
			name, err = g.resolveFixedPrivilegeObject(schema, n)
		}
		if err != nil {
			return err
		}
		access, err := g.apply(object{kind: k, name: name})
		if err != nil {
			return err
		}
		if access.PrivilegesOf(k, nil) != k.All() {
			return sqlstate.New(sqlstate.FeatureNotSupported, "revoking the use of functions and types from PUBLIC is not supported")
		}
	}
	return nil
}

// hasFunctionsIn reports whether a namespace has a user-defined function.
func hasFunctionsIn(schema *catalog.Schema, namespace string) bool {
	for _, f := range schema.Functions {
		if f.SchemaName() == namespace {
			return true
		}
	}
	return false
}

// resolveFixedPrivilegeObject returns the name of a function, a type or a language that the statement names, or an error if it
// does not exist.
func (g *grant) resolveFixedPrivilegeObject(schema *catalog.Schema, n *pgquery.Node) (string, error) {
	items := n.GetList().GetItems()
	switch g.stmt.Objtype {
	case pgquery.ObjectType_OBJECT_LANGUAGE:
		name := n.GetString_().GetSval()
		if !slices.Contains([]string{"sql", "plpgsql"}, name) {
			return "", sqlstate.New(sqlstate.UndefinedObject, "language %q does not exist", name)
		}
		return name, nil
	case pgquery.ObjectType_OBJECT_TYPE, pgquery.ObjectType_OBJECT_DOMAIN:
		_, name := parse.QualifiedName(items)
		if t := schema.FindType(parse.QualifiedName(items)); t != nil && (t.Domain != nil || g.stmt.Objtype == pgquery.ObjectType_OBJECT_TYPE) {
			return name, nil
		}
		t := &pgquery.TypeName{Names: items, Location: -1}
		_, err := plan.BindTypesIn(schema, g.sql, []*pgquery.Node{{Node: &pgquery.Node_TypeName{TypeName: t}}})
		if err == nil && g.stmt.Objtype == pgquery.ObjectType_OBJECT_DOMAIN {
			err = sqlstate.New(sqlstate.WrongObjectType, "%q is not a domain", name)
		}
		return name, err
	}
	f := n.GetObjectWithArgs()
	_, name := parse.QualifiedName(f.Objname)
	if f.ArgsUnspecified {
		return name, system.CheckFunction(schema, name, nil)
	}
	types := make([]string, len(f.Objargs))
	for i, a := range f.Objargs {
		t := a.GetTypeName()
		_, types[i] = parse.QualifiedName(t.Names)
		types[i] += strings.Repeat("[]", len(t.ArrayBounds))
	}
	return name, system.CheckFunction(schema, name, types)
}
