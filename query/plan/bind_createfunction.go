package plan

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindCreateFunction binds a CREATE FUNCTION.
func BindCreateFunction(schema *catalog.Schema, sql string, s *pgquery.CreateFunctionStmt) (*catalog.Function, error) {
	b := &binder{schema: schema, sql: sql}
	unsupported := func(what string) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported", what)
	}
	f := &catalog.Function{Volatility: "volatile"}
	switch {
	case s.IsProcedure:
		return nil, unsupported("CREATE PROCEDURE")
	case s.SqlBody != nil:
		return nil, unsupported("a function body that is not a string literal")
	case s.ReturnType == nil:
		return nil, unsupported("a function without RETURNS")
	case s.ReturnType.Setof:
		return nil, unsupported("a function that returns rows")
	}
	r := &pgquery.RangeVar{Relname: s.Funcname[len(s.Funcname)-1].GetString_().GetSval()}
	if len(s.Funcname) > 1 {
		r.Schemaname = s.Funcname[len(s.Funcname)-2].GetString_().GetSval()
	}
	f.Name, f.Namespace = r.Relname, creationNamespace(schema, r)
	switch {
	case f.Namespace == "":
		return nil, sqlstate.New(sqlstate.UndefinedSchema, "no schema has been selected to create in")
	case !system.Exists(schema, f.Namespace):
		return nil, sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", f.Namespace)
	case f.Namespace == system.Catalog || f.Namespace == system.Information:
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for schema %s", f.Namespace)
	case f.Namespace == system.Public:
		f.Namespace = ""
	}
	for _, n := range s.Parameters {
		p := n.GetFunctionParameter()
		if p.Defexpr != nil || p.Mode != pgquery.FunctionParameterMode_FUNC_PARAM_IN && p.Mode != pgquery.FunctionParameterMode_FUNC_PARAM_DEFAULT {
			return nil, unsupported("a parameter with DEFAULT, OUT or VARIADIC")
		}
		t, err := b.functionType(p.ArgType)
		if err != nil {
			return nil, err
		}
		f.Args = append(f.Args, catalog.Argument{Name: p.Name, Type: t, SQL: system.QualifiedNameOf(t)})
	}
	switch name := s.ReturnType.Names[len(s.ReturnType.Names)-1].GetString_().GetSval(); name {
	case catalog.ReturnsTrigger, catalog.ReturnsVoid:
		f.Returns = name
		f.Result, _ = system.Type(name)
		f.Result.Kind = value.Text
	default:
		var err error
		if f.Result, err = b.functionType(s.ReturnType); err != nil {
			return nil, err
		}
	}
	return f, b.applyFunctionOptions(f, s.Options)
}

// functionType resolves the type of a parameter or a result, which has no modifiers.
func (b *binder) functionType(n *pgquery.TypeName) (value.Type, error) {
	if n.PctType {
		return value.Type{}, b.unsupported(n, "%TYPE")
	}
	list, err := BindTypesIn(b.schema, b.sql, []*pgquery.Node{{Node: &pgquery.Node_TypeName{TypeName: n}}})
	if err != nil {
		return value.Type{}, err
	}
	return list[0], nil
}

// applyFunctionOptions sets the language, body, volatility and strictness of f from the options of CREATE FUNCTION, and
// checks them.
func (b *binder) applyFunctionOptions(f *catalog.Function, list []*pgquery.Node) error {
	for _, n := range list {
		switch d := n.GetDefElem(); d.Defname {
		case "language":
			f.Language = strings.ToLower(d.Arg.GetString_().GetSval())
		case "as":
			f.Body = d.Arg.GetList().GetItems()[0].GetString_().GetSval()
		case "volatility":
			f.Volatility = d.Arg.GetString_().GetSval()
		case "strict":
			f.Strict = d.Arg.GetBoolean().GetBoolval()
		case "security":
			if d.Arg.GetBoolean().GetBoolval() {
				return sqlstate.New(sqlstate.FeatureNotSupported, "SECURITY DEFINER is not supported")
			}
		case "parallel", "cost", "leakproof", "support", "rows": // for PostgreSQL's planner
		default:
			return sqlstate.New(sqlstate.FeatureNotSupported, "%s of CREATE FUNCTION is not supported", strings.ToUpper(d.Defname))
		}
	}
	switch {
	case f.Language == "":
		return sqlstate.New(sqlstate.InvalidFunction, "no language specified")
	case f.Language != "sql" && f.Language != "plpgsql":
		return sqlstate.New(sqlstate.UndefinedObject, "language %q does not exist", f.Language)
	case !slices.ContainsFunc(list, func(n *pgquery.Node) bool { return n.GetDefElem().Defname == "as" }):
		return sqlstate.New(sqlstate.InvalidFunction, "no function body specified")
	case f.Language == "sql" && f.Returns == catalog.ReturnsTrigger:
		return sqlstate.New(sqlstate.InvalidFunction, "SQL functions cannot return type trigger")
	}
	return nil
}
