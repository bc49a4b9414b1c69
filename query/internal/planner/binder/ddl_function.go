package binder

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// BindCreateFunction binds a CREATE FUNCTION or a CREATE PROCEDURE.
//
// It does not bind a quoted body.
func BindCreateFunction(schema *catalog.Schema, sql string, s *pgquery.CreateFunctionStmt) (_ *catalog.Function, err error) {
	b := newDDLBinder(schema, sql)
	f := &catalog.Function{Volatility: "volatile", Procedure: s.IsProcedure}
	if f.Namespace, f.Name, err = newFunctionName(schema, s.Funcname); err != nil {
		return nil, err
	}
	for _, n := range s.Parameters {
		if err := b.addParameter(f, n.GetFunctionParameter()); err != nil {
			return nil, err
		}
	}
	if strings.Trim(f.Modes, string(catalog.In)) == "" {
		f.Modes = ""
	}
	if err := b.setResult(f, s.ReturnType); err != nil {
		return nil, err
	}
	if err := checkPolymorphicResult(f); err != nil {
		return nil, err
	}
	return f, b.applyFunctionOptions(f, s)
}

// newFunctionName returns the namespace of a new function, as catalog.Function has it, and its name.
func newFunctionName(schema *catalog.Schema, names []*pgquery.Node) (namespace, name string, err error) {
	namespace, name = parse.QualifiedName(names)
	switch namespace = CreationNamespace(schema, &pgquery.RangeVar{Schemaname: namespace, Relname: name}); {
	case namespace == "":
		err = sqlstate.New(sqlstate.UndefinedSchema, "no schema has been selected to create in")
	case !system.Exists(schema, namespace):
		err = sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", namespace)
	case namespace == system.Catalog || namespace == system.Information:
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for schema %s", namespace)
	case namespace == system.Public:
		namespace = ""
	}
	return namespace, name, err
}

// parameterModes has the modes other than IN.
var parameterModes = map[pgquery.FunctionParameterMode]catalog.ParameterMode{
	pgquery.FunctionParameterMode_FUNC_PARAM_OUT: catalog.Out, pgquery.FunctionParameterMode_FUNC_PARAM_INOUT: catalog.InOut,
	pgquery.FunctionParameterMode_FUNC_PARAM_VARIADIC: catalog.Variadic, pgquery.FunctionParameterMode_FUNC_PARAM_TABLE: catalog.TableColumn,
}

func errInvalidFunction(format string, args ...any) error {
	return sqlstate.New(sqlstate.InvalidFunction, format, args...)
}

// addParameter binds a parameter, checks it against those before it, and appends it to f.
//
// An input and an output parameter may share a name, as in PostgreSQL. The OUT parameters of a procedure appear in its
// CALL, so the rules for the order of inputs apply to them too.
func (b *ddlBinder) addParameter(f *catalog.Function, p *pgquery.FunctionParameter) error {
	a, err := b.parameterType(p.ArgType)
	if err != nil {
		return err
	}
	a.Name = p.Name
	mode := cmp.Or(parameterModes[p.Mode], catalog.In)
	isNamed := func(o catalog.Argument) bool { return o.Name != "" && o.Name == a.Name }
	inCall := mode.IsInput() || f.Procedure
	switch {
	case p.ArgType.Setof:
		return errInvalidFunction("functions cannot accept set arguments")
	case mode.IsInput() && slices.ContainsFunc(f.Args, isNamed), mode.IsOutput() && slices.ContainsFunc(f.Outputs, isNamed):
		return errInvalidFunction("parameter name %q used more than once", a.Name)
	case inCall && f.IsVariadic():
		return errInvalidFunction("VARIADIC parameter must be the last input parameter")
	case mode == catalog.Variadic && a.Type.Kind != value.Array && !polymorphicTypes[a.SQL].array:
		return errInvalidFunction("VARIADIC parameter must be an array")
	case p.Defexpr != nil && !mode.IsInput():
		return errInvalidFunction("only input parameters can have default values")
	case p.Defexpr == nil && inCall && f.Defaults() > 0:
		return errInvalidFunction("input parameters after one with a default value must also have defaults")
	case p.Defexpr != nil:
		if a.Default, err = b.parameterDefault(a, p.Defexpr); err != nil {
			return err
		}
	}
	if f.Modes += string(mode); mode.IsInput() {
		f.Args = append(f.Args, a)
	}
	if mode.IsOutput() {
		f.Outputs = append(f.Outputs, a)
	}
	return nil
}

// parameterDefault checks the default of a parameter, and returns it as SQL.
func (b *ddlBinder) parameterDefault(a catalog.Argument, n *pgquery.Node) (string, error) {
	if a.IsPolymorphic() {
		return "", b.unsupported(n, "DEFAULT of a polymorphic parameter")
	}
	return b.checkDefault(&catalog.Column{Name: a.Name, Type: a.Type}, n)
}

// HasArgumentTypes reports whether the input parameters of a function have the types of a list, as DROP FUNCTION has it.
func HasArgumentTypes(schema *catalog.Schema, sql string, f *catalog.Function, types []*pgquery.Node) (bool, error) {
	b, same := newDDLBinder(schema, sql), len(types) == len(f.Args)
	for i, n := range types {
		a, err := b.parameterType(n.GetTypeName())
		if err != nil {
			return false, err
		}
		same = same && a.SQL == f.Args[i].SQL
	}
	return same, nil
}

// parameterType resolves the type of a parameter or a result, which has no modifiers. It returns a parameter without a name.
//
// PostgreSQL discards them as well: f(varchar(10)) and f(varchar) are the same function.
func (b *ddlBinder) parameterType(n *pgquery.TypeName) (a catalog.Argument, err error) {
	_, name := parse.QualifiedName(n.Names)
	switch _, polymorphic := polymorphicTypes[name]; {
	case n.PctType:
		a.Type, err = b.typeOfColumn(n.Names)
	case polymorphic && len(n.ArrayBounds) == 0:
		return catalog.Argument{SQL: name}, nil
	default:
		a.Type, err = b.wholeTypeName(&pgquery.TypeName{Names: n.Names, Typmods: n.Typmods, ArrayBounds: n.ArrayBounds, Location: n.Location}) // without SETOF
	}
	a.Type = signatureType(a.Type)
	a.SQL = system.QualifiedNameOf(a.Type)
	if d := b.schema.DomainOf(a.Type); d != nil {
		a.Type, a.SQL = domainType(d, d.IsElementOf(a.Type)), DomainSQL(d, a.Type)
	}
	return a, err
}

// signatureType returns a type as the catalog has it for a parameter or a result. Its SQL identifies the function, and no release
// has told an array of varchar from one of text.
func signatureType(t value.Type) value.Type {
	if t.Domain != 0 {
		return t
	}
	if t = storedChar(withoutModifiers(t)); t.Kind == value.Array {
		t.Scale = 0
	}
	return t
}

// declaredType returns the type of the values of a parameter or a result that is declared as t. Only a domain keeps its length.
func declaredType(t value.Type) value.Type {
	if t.Domain != 0 {
		return t
	}
	return withoutModifiers(t)
}

// typeOfColumn resolves table.column%TYPE.
func (b *resolver) typeOfColumn(names []*pgquery.Node) (value.Type, error) {
	_, column := parse.QualifiedName(names)
	if len(names) == 1 {
		return value.Type{}, sqlstate.New(sqlstate.SyntaxError, "improper %%TYPE reference (too few dotted names): %s", column)
	}
	namespace, name := parse.QualifiedName(names[:len(names)-1])
	t, err := b.relation(&pgquery.RangeVar{Schemaname: namespace, Relname: name, Location: -1})
	if err != nil {
		return value.Type{}, err
	}
	i, err := tableColumn(t, column, 0)
	if err != nil {
		return value.Type{}, err
	}
	return b.columnType(&t.Columns[i]), nil
}

// setResult sets the result of f from its RETURNS clause, which may be nil, and from its output parameters.
//
// As in PostgreSQL, one OUT parameter makes its type the result, and several make it record. RETURNS is then optional, but
// must agree.
func (b *ddlBinder) setResult(f *catalog.Function, n *pgquery.TypeName) error {
	implied := catalog.Argument{SQL: catalog.ReturnsRecord}
	switch {
	case len(f.Outputs) == 0 && f.Procedure:
		implied.SQL = catalog.ReturnsVoid
	case len(f.Outputs) == 0 && n == nil:
		return errInvalidFunction("function result type must be specified")
	case len(f.Outputs) == 1 && !f.Procedure:
		implied = f.Outputs[0]
	}
	result := implied
	if f.Set = n.GetSetof(); n != nil {
		var err error
		if result, err = b.resultType(n); err != nil {
			return err
		}
	}
	if len(f.Outputs) > 0 && result.SQL != implied.SQL {
		return errInvalidFunction("function result type must be %s because of OUT parameters", implied.SQL)
	}
	if f.Result = result.Type; f.Result.Kind == value.Null {
		f.Returns, f.Result.Kind = result.SQL, value.Text
	}
	return nil
}

// resultType resolves the type of RETURNS. A pseudo-type only has its SQL.
func (b *ddlBinder) resultType(n *pgquery.TypeName) (catalog.Argument, error) {
	if _, name := parse.QualifiedName(n.Names); len(n.ArrayBounds) == 0 && !n.PctType &&
		(name == catalog.ReturnsTrigger || name == catalog.ReturnsVoid || name == catalog.ReturnsRecord) {
		return catalog.Argument{SQL: name}, nil
	}
	return b.parameterType(n)
}

// BindAlterFunction returns a copy of f with the options of ALTER FUNCTION, except SET and RESET.
func BindAlterFunction(sql string, f *catalog.Function, actions []*pgquery.Node) (*catalog.Function, error) {
	next := *f
	_, err := (&ddlBinder{resolver: resolver{sql: sql}}).applyEachOption(&next, actions)
	return &next, err
}

// applyEachOption applies options to f, and returns their names. It leaves SET and RESET to the session, which knows the settings.
func (b *ddlBinder) applyEachOption(f *catalog.Function, list []*pgquery.Node) (seen map[string]bool, err error) {
	seen = map[string]bool{}
	for _, n := range list {
		d := n.GetDefElem()
		switch {
		case d.Defname == "set":
			continue
		case seen[d.Defname]:
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options").At(b.positionOf(d.Location))
		case f.Procedure && !slices.Contains([]string{"language", "as", "security"}, d.Defname):
			return nil, errInvalidFunction("invalid attribute in procedure definition")
		case d.Defname == "rows" && !f.Set:
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "ROWS is not applicable when function does not return a set")
		}
		if err := applyFunctionOption(f, d); err != nil {
			return nil, err
		}
		seen[d.Defname] = true
	}
	return seen, nil
}

// applyFunctionOptions applies the options of CREATE FUNCTION to f, and checks them.
func (b *ddlBinder) applyFunctionOptions(f *catalog.Function, s *pgquery.CreateFunctionStmt) error {
	seen, err := b.applyEachOption(f, s.Options)
	if err != nil {
		return err
	}
	if s.SqlBody != nil {
		f.Language = cmp.Or(f.Language, "sql")
	}
	switch {
	case f.Language == "":
		return errInvalidFunction("no language specified")
	case f.Language != "sql" && f.Language != "plpgsql":
		return sqlstate.New(sqlstate.UndefinedObject, "language %q does not exist", f.Language)
	case seen["as"] && s.SqlBody != nil:
		return errInvalidFunction("duplicate function body specified")
	case !seen["as"] && s.SqlBody == nil:
		return errInvalidFunction("no function body specified")
	case slices.ContainsFunc(s.Options, hasSeveralBodies):
		return errInvalidFunction("only one AS item needed for language %q", f.Language)
	case f.Language == "sql" && slices.ContainsFunc(f.Args, func(a catalog.Argument) bool { return a.Type.Anonymous() }):
		return errInvalidFunction("SQL functions cannot have arguments of type record")
	case f.Language == "sql" && f.Returns == catalog.ReturnsTrigger:
		return errInvalidFunction("SQL functions cannot return type trigger")
	case f.Returns == catalog.ReturnsTrigger && (len(f.Args) > 0 || f.Set):
		return errInvalidFunction("trigger functions cannot have declared arguments or return a set")
	case s.SqlBody != nil:
		return b.setStandardBody(f, s.SqlBody)
	case looksStandard(f):
		f.Options = append(f.Options, routine.Clause{Name: routine.Quoted})
	}
	return nil
}

func hasSeveralBodies(option *pgquery.Node) bool {
	return option.GetDefElem().Defname == "as" && len(option.GetDefElem().Arg.GetList().GetItems()) > 1
}

// applyFunctionOption sets one option of f.
func applyFunctionOption(f *catalog.Function, d *pgquery.DefElem) error {
	switch d.Defname {
	case "language":
		f.Language = strings.ToLower(d.Arg.GetString_().GetSval())
	case "as":
		f.Body = d.Arg.GetList().GetItems()[0].GetString_().GetSval()
	case "volatility":
		f.Volatility = d.Arg.GetString_().GetSval()
	case "strict":
		f.Strict = d.Arg.GetBoolean().GetBoolval()
	case "security":
		f.SecurityDefiner = d.Arg.GetBoolean().GetBoolval()
	case routine.Leakproof:
		f.Options = f.Options.Without(routine.Leakproof)
		if d.Arg.GetBoolean().GetBoolval() {
			f.Options = append(f.Options, routine.Clause{Name: routine.Leakproof})
		}
	case "parallel", "cost", "support", "rows": // for PostgreSQL's planner
	default:
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s of CREATE FUNCTION is not supported", strings.ToUpper(d.Defname))
	}
	return nil
}
