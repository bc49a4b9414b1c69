package ddl

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// All roles may use all built-in functions, and all types and languages. So GRANT on them has nothing to do, as in PostgreSQL, and
// only a REVOKE from PUBLIC would have an effect, which is refused.

// hasFixedPrivileges reports whether a kind of object is a type or a language.
func hasFixedPrivileges(kind pgquery.ObjectType) bool {
	return kind == pgquery.ObjectType_OBJECT_TYPE || kind == pgquery.ObjectType_OBJECT_DOMAIN || kind == pgquery.ObjectType_OBJECT_LANGUAGE
}

// checkFixedPrivileges runs GRANT and REVOKE on built-in functions, types and languages. It checks that they exist, stores nothing,
// and refuses a REVOKE from PUBLIC.
func (g *grant) checkFixedPrivileges(schema *catalog.Schema, k catalog.ObjectKind, objects ...*pgquery.Node) (err error) {
	for _, n := range objects {
		name := n.GetString_().GetSval()
		if g.stmt.Targtype != pgquery.GrantTargetType_ACL_TARGET_ALL_IN_SCHEMA {
			if name, err = g.resolveFixedPrivilegeObject(schema, n); err != nil {
				return err
			}
		} else if name != system.Catalog {
			continue
		}
		access, err := g.apply(acl.Object{Kind: k, Name: name})
		if err != nil {
			return err
		}
		if access.PrivilegesOf(k, nil) != k.All() {
			return errFixedPrivileges()
		}
	}
	return nil
}

func errFixedPrivileges() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "revoking the use of built-in functions, types and languages from PUBLIC is not supported")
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
		_, err := binder.BindTypesIn(schema, g.change.sql, []*pgquery.Node{{Node: &pgquery.Node_TypeName{TypeName: t}}})
		if err == nil && g.stmt.Objtype == pgquery.ObjectType_OBJECT_DOMAIN {
			err = sqlstate.New(sqlstate.WrongObjectType, "%q is not a domain", name)
		}
		return name, err
	}
	f := n.GetObjectWithArgs()
	namespace, name := parse.QualifiedName(f.Objname)
	if namespace != "" && namespace != system.Catalog {
		return "", sqlstate.New(sqlstate.UndefinedFunction, "function %s.%s does not exist", namespace, name)
	}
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
