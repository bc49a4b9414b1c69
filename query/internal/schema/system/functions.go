package system

import (
	"errors"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Functions are the functions that read the system catalog, such as pg_get_indexdef, for one schema. They
// resolve a name to the same [function.Scalar] each time, so equal calls in a plan stay equal. Only one
// goroutine may use them while a statement is planned; afterwards they are safe for concurrent use.
type Functions struct {
	schema  *catalog.Schema
	catalog *pgCatalog
	known   map[string][]*function.Scalar
}

// NewFunctions returns the catalog functions of a schema.
func NewFunctions(s *catalog.Schema) *Functions {
	return &Functions{schema: s, known: map[string][]*function.Scalar{}}
}

// IsFunction reports whether a catalog function has this name.
func IsFunction(name string) bool { return functions[name] != nil }

// Of returns the overloads of a function, nil if there are none.
func (f *Functions) Of(name string) []*function.Scalar {
	if list, ok := f.known[name]; ok {
		return list
	}
	if f.catalog == nil {
		f.catalog = pgCatalogOf(f.schema)
	}
	w := f.catalog
	var list []*function.Scalar
	for _, d := range functions[name] {
		list = append(list, function.Local(function.Scalar{
			Name: name, Args: d.args, Result: d.result.Kind, Element: d.result.Element, OID: d.result.OID, Nulls: name == "format_type",
		}, func(args []value.Value) (value.Value, error) { return d.call(w, args) }))
	}
	f.known[name] = list
	return list
}

type (
	kindList = []value.Kind
	values   = []value.Value
)

// A catalogFunction is an overload of a function that reads the system catalog.
type catalogFunction struct {
	args   kindList
	result value.Type
	call   func(w *pgCatalog, a values) (value.Value, error)
}

// The functions that convert between names and OIDs in casts to and from regproc, regclass and so on. Their
// names contain a blank, so no statement can call them.
const (
	ProcOf    = "regproc in"
	ProcName  = "regproc out"
	ClassOf   = "regclass in"
	ClassName = "regclass out"
	TypeOf    = "regtype in"
	TypeName  = "regtype out"
	SpaceOf   = "regnamespace in"
	SpaceName = "regnamespace out"
	RoleOf    = "regrole in"
	RoleName  = "regrole out"

	ProcedureOf   = "regprocedure in"
	ProcedureName = "regprocedure out"
	operatorOf    = "regoperator in"
	operatorName  = "regoperator out"
	dictionaryOf  = "regdictionary in"
	dictionaryOut = "regdictionary out"
)

// Casts has the functions that convert a name to an OID and an OID to a name, by the type of the OID.
var Casts = map[uint32][2]string{
	typeProc: {ProcOf, ProcName}, typeClass: {ClassOf, ClassName}, typeType: {TypeOf, TypeName}, typeNamespace: {SpaceOf, SpaceName}, typeRole: {RoleOf, RoleName},
	typeProcedure: {ProcedureOf, ProcedureName}, typeOperator: {operatorOf, operatorName}, typeDictionary: {dictionaryOf, dictionaryOut},
}

// The types that functions return.
var (
	truth = value.Type{Kind: value.Bool}
	text  = value.Type{Kind: value.Text}
	name  = value.Type{Kind: value.Text, OID: typeName}
	names = value.ArrayOf(name)
	long  = value.Type{Kind: value.Int8}
	oid   = value.Type{Kind: value.Int8, OID: typeOID}
)

// functions has the overloads of all catalog functions by name.
var functions = map[string][]catalogFunction{
	ProcOf: {{kindList{value.Text}, oid, oidByName(func(w *pgCatalog, name string) (uint32, error) {
		schema, bare := catalog.SplitRelationLiteral(name)
		if list := w.schema.VisibleFunctions(schema, bare); len(list) == 1 {
			return functionOID(list[0]), nil
		}
		switch of := w.procedures.byName[bare]; len(of) {
		case 0:
			return 0, sqlstate.New(sqlstate.UndefinedFunction, "function %q does not exist", name)
		case 1:
			return of[0].oid, nil
		}
		return 0, sqlstate.New(sqlstate.AmbiguousFunction, "more than one function named %q", name)
	})}},
	ProcName: {{kindList{value.Int8}, text, nameByOID(func(w *pgCatalog, oid uint32) string {
		if f := w.createdFunction(oid); f != nil {
			return w.functionName(f)
		}
		if p := w.procedures.find(oid); p != nil {
			return p.name
		}
		return ""
	})}},
	ClassOf: {{kindList{value.Text}, oid, oidByName(func(w *pgCatalog, name string) (uint32, error) {
		if strings.TrimSpace(name) == "" {
			return 0, sqlstate.New(sqlstate.InvalidName, "invalid name syntax")
		}
		if oid, ok := w.findRelation(name); ok {
			return oid, nil
		}
		return 0, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", name)
	})}},
	ClassName: {{kindList{value.Int8}, text, nameByOID(func(w *pgCatalog, oid uint32) string {
		if o := w.relationByOID(oid); o != nil {
			return w.quotedName(o)
		}
		return ""
	})}},
	TypeOf: {{kindList{value.Text}, oid, oidByName(findType)}},
	TypeName: {{kindList{value.Int8}, text, nameByOID(func(w *pgCatalog, oid uint32) string {
		if d := w.typeByOID(oid); d != nil {
			return d.sqlName
		}
		return ""
	})}},
	SpaceOf: {{kindList{value.Text}, oid, oidByName(func(w *pgCatalog, text string) (uint32, error) {
		_, name := catalog.SplitRelationLiteral(text)
		if oid := w.namespaces[name]; oid != 0 {
			return oid, nil
		}
		return 0, sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", name)
	})}},
	SpaceName: {{kindList{value.Int8}, text, nameByOID(func(w *pgCatalog, oid uint32) string {
		if name := w.namespaceName(oid); name != "" {
			return function.QuoteName(name)
		}
		return ""
	})}},
	RoleOf: {{kindList{value.Text, value.Text}, oid, func(w *pgCatalog, a values) (value.Value, error) {
		return oidByName(func(_ *pgCatalog, name string) (uint32, error) {
			_, bare := catalog.SplitRelationLiteral(name)
			if r := w.decodeRoles(a[1]).Roles.Find(bare); r != nil {
				return r.OID, nil
			}
			return 0, sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", name)
		})(w, a)
	}}},
	RoleName: {{kindList{value.Int8, value.Text}, text, func(w *pgCatalog, a values) (value.Value, error) {
		return nameByOID(func(_ *pgCatalog, oid uint32) string {
			if r := w.decodeRoles(a[1]).Roles.Get(oid); r != nil {
				return function.QuoteName(r.Name)
			}
			return ""
		})(w, a)
	}}},

	"pg_table_is_visible": {{kindList{value.Int8}, truth, func(w *pgCatalog, a values) (value.Value, error) {
		o := w.relationByOID(uint32(a[0].Int()))
		if o == nil {
			return value.Value{}, nil
		}
		return value.NewBool(isVisible(w.schema, o.schema, o.name)), nil
	}}},
	"pg_get_indexdef": {
		{kindList{value.Int8}, text, describeIndex(func(w *pgCatalog, x *index, _ values) string { return w.indexDefinition(x, false) })},
		{kindList{value.Int8, value.Int4, value.Bool}, text, describeIndex(func(w *pgCatalog, x *index, a values) string {
			n := a[1].Int()
			if n == 0 {
				return w.indexDefinition(x, a[2].Bool())
			}
			if all := x.allColumns(); n > 0 && n <= int64(len(all)) {
				return w.columnSQL(x, all[n-1], a[2].Bool())
			}
			return ""
		})},
	},
	"pg_get_constraintdef": {
		{kindList{value.Int8}, text, constraintText},
		{kindList{value.Int8, value.Bool}, text, constraintText},
	},
	"pg_get_function_result":             {{kindList{value.Int8}, text, functionResult}},
	"pg_get_function_arguments":          {{kindList{value.Int8}, text, describeFunction((*pgCatalog).parametersSQL, (*procedure).argumentTypes)}},
	"pg_get_functiondef":                 {{kindList{value.Int8}, text, describeFunction((*pgCatalog).functionDefinition, nil)}},
	"pg_get_function_identity_arguments": {{kindList{value.Int8}, text, describeFunction((*pgCatalog).identitySQL, (*procedure).argumentTypes)}},
	"format_type": {{kindList{value.Int8, value.Int4}, text, func(w *pgCatalog, a values) (value.Value, error) {
		if a[0].IsNull() {
			return value.Value{}, nil
		}
		modifier := a[1].Int()
		if a[1].IsNull() {
			modifier = -1
		} else if name, ok := unboundedTypeNames[w.formatType(uint32(a[0].Int()), modifier)]; ok {
			return value.NewText(name), nil
		}
		return value.NewText(w.formatType(uint32(a[0].Int()), modifier)), nil
	}}},
	"pg_get_expr": {
		{kindList{value.Text, value.Int8}, text, getExpr},
		{kindList{value.Text, value.Int8, value.Bool}, text, getExpr},
	},
	"pg_get_userbyid": {{kindList{value.Int8, value.Text}, name, func(w *pgCatalog, a values) (value.Value, error) {
		return value.NewText(w.decodeRoles(a[1]).Roles.NameOf(uint32(a[0].Int()))), nil
	}}},
	"pg_encoding_to_char": {{kindList{value.Int4}, name, func(_ *pgCatalog, a values) (value.Value, error) {
		if a[0].Int() == utf8 {
			return value.NewText("UTF8"), nil
		}
		return value.NewText(""), nil
	}}}, "current_schemas": {{kindList{value.Bool, value.Array}, names, func(_ *pgCatalog, a values) (value.Value, error) {
		list := a[1].Elements()
		if all := value.NewText(Catalog); a[0].Bool() && !slices.Contains(list, all) {
			return value.NewArray(append(values{all}, list...)), nil
		}
		return a[1], nil
	}}},

	"pg_is_in_recovery": constantFunction(value.NewBool(false), truth, nil),
	"pg_is_other_temp_schema": {{kindList{value.Int8}, truth, func(w *pgCatalog, a values) (value.Value, error) {
		name := w.namespaceName(uint32(a[0].Int()))
		return value.NewBool(catalog.IsTemporary(name) && name != w.schema.TemporaryNamespace()), nil
	}}},
	"pg_my_temp_schema": {{nil, oid, func(w *pgCatalog, _ values) (value.Value, error) {
		return value.NewInt(value.Int8, int64(w.namespaces[w.schema.TemporaryNamespace()])), nil
	}}},
	"pg_type_is_visible": {{kindList{value.Int8}, truth, func(w *pgCatalog, a values) (value.Value, error) {
		if of := w.tableOfRowType(uint32(a[0].Int())); of != nil {
			return value.NewBool(w.schema.Table(w.schema.Lookup("", of.Name)) == of.Table), nil
		}
		t := w.createdType(uint32(a[0].Int()))
		return value.NewBool(t == nil || w.isTypeVisible(t)), nil
	}}},
	"pg_function_is_visible": {{kindList{value.Int8}, truth, func(w *pgCatalog, a values) (value.Value, error) {
		f := w.createdFunction(uint32(a[0].Int()))
		return value.NewBool(f == nil || w.isFunctionVisible(f)), nil
	}}},
	"pg_operator_is_visible":          constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_conversion_is_visible":        constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_opclass_is_visible":           constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_opfamily_is_visible":          constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_statistics_obj_is_visible":    constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_ts_config_is_visible":         constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_ts_dict_is_visible":           constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_ts_parser_is_visible":         constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_ts_template_is_visible":       constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_collation_is_visible":         constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_relation_is_publishable":      constantFunction(value.NewBool(true), truth, kindList{value.Int8}),
	"pg_get_statisticsobjdef_columns": describeStatisticsObject(true),
	"pg_get_statisticsobjdef":         describeStatisticsObject(false),
	"pg_get_function_sqlbody":         {{kindList{value.Int8}, text, standardBodyText}},
	"pg_size_pretty":                  {{kindList{value.Int8}, text, sizePretty}, {kindList{value.Numeric}, text, sizePretty}},
	"pg_get_serial_sequence":          {{kindList{value.Text, value.Text}, text, serialSequence}},
	"pg_get_partkeydef":               describeTable(partitionKeyText),
	"pg_get_partition_constraintdef":  describeTable(partitionCondition),
	"pg_partition_root":               {{kindList{value.Int8}, value.Type{Kind: value.Int8, OID: typeClass}, partitionRoot}, {kindList{value.Text}, value.Type{Kind: value.Int8, OID: typeClass}, partitionRoot}},
	"pg_partition_tree list":          {{kindList{value.Int8}, value.ArrayOf(value.Type{Kind: value.Record}), partitionTree}},
	"pg_partition_ancestors list": {{kindList{value.Int8}, value.ArrayOf(long), func(w *pgCatalog, a values) (value.Value, error) {
		return value.NewArray(w.partitionAncestors(a[0])), nil
	}}},
	"pg_get_viewdef": {
		{kindList{value.Int8}, text, viewText}, {kindList{value.Int8, value.Bool}, text, viewText}, {kindList{value.Int8, value.Int4}, text, viewText},
		{kindList{value.Text}, text, viewText}, {kindList{value.Text, value.Bool}, text, viewText},
	},
	"pg_get_ruledef":         {{kindList{value.Int8}, text, ruleText}, {kindList{value.Int8, value.Bool}, text, ruleText}},
	"pg_get_triggerdef":      {{kindList{value.Int8}, text, triggerText}, {kindList{value.Int8, value.Bool}, text, triggerText}},
	"pg_tablespace_location": constantFunction(value.NewText(""), text, kindList{value.Int8}),
	"pg_tablespace_size":     constantFunction(value.Value{}, long, kindList{value.Int8}),
	"getdatabaseencoding":    constantFunction(value.NewText("UTF8"), name, nil),
	"obj_description":        {{kindList{value.Int8, value.Text}, text, objectComment}, {kindList{value.Int8}, text, objectComment}},
	sharedDescription:        {{kindList{value.Int8, value.Text, value.Text}, text, sharedComment}},
	"col_description":        {{kindList{value.Int8, value.Int4}, text, columnComment}},
}

// constantFunction returns overloads that return the same value for all arguments that are not null.
//
//go:noinline // a copy for each of its many calls slows the build
func constantFunction(v value.Value, t value.Type, args ...kindList) (list []catalogFunction) {
	for _, a := range args {
		list = append(list, catalogFunction{a, t, func(*pgCatalog, values) (value.Value, error) { return v, nil }})
	}
	return list
}

// sizePretty implements pg_size_pretty: it writes a size in the first unit in which it is less than 10,240.
func sizePretty(_ *pgCatalog, a values) (value.Value, error) {
	const limit = 10 << 10
	size, err := value.Cast(a[0], value.Type{Kind: value.Numeric})
	if err != nil {
		return value.Value{}, err
	}
	if !size.Finite() {
		return value.NewText(size.String() + " PB"), nil
	}
	n := new(big.Int).Set(size.Number().Trunc(0).Coefficient())
	if n.CmpAbs(big.NewInt(limit)) < 0 {
		return value.NewText(size.String() + " bytes"), nil
	}
	units := []string{"kB", "MB", "GB", "TB", "PB"}
	n.Quo(n, big.NewInt(512)) // n counts half units, so that it is rounded only once, at the end
	for ; len(units) > 1 && n.CmpAbs(big.NewInt(2*limit-1)) >= 0; units = units[1:] {
		n.Quo(n, big.NewInt(1024))
	}
	n.Add(n, big.NewInt(int64(n.Sign())))
	return value.NewText(n.Quo(n, big.NewInt(2)).String() + " " + units[0]), nil
}

// oidByName returns a function that converts a name to an OID with f. It does not call f for a number, which is the OID, or
// for "-", which is 0.
//
//go:noinline
func oidByName(f func(w *pgCatalog, name string) (uint32, error)) func(*pgCatalog, values) (value.Value, error) {
	return func(w *pgCatalog, a values) (value.Value, error) {
		name := a[0].Text()
		n, err := uint64(0), strconv.ErrSyntax
		if name != "" && name[0] >= '0' && name[0] <= '9' { // ParseUint allocates its error
			n, err = strconv.ParseUint(name, 10, 32)
		}
		if errors.Is(err, strconv.ErrRange) {
			return value.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "value %q is out of range for type oid", name)
		}
		if err == nil {
			return value.NewInt(value.Int8, int64(n)), nil
		}
		if name == "-" {
			return value.NewInt(value.Int8, 0), nil
		}
		oid, err := f(w, name)
		return value.NewInt(value.Int8, int64(oid)), err
	}
}

// nameByOID returns a function that converts an OID to a name with f. It writes 0 as "-", and an object without a name as
// its OID.
//
//go:noinline
func nameByOID(f func(w *pgCatalog, oid uint32) string) func(*pgCatalog, values) (value.Value, error) {
	return func(w *pgCatalog, a values) (value.Value, error) {
		oid := uint32(a[0].Int())
		name := f(w, oid)
		switch {
		case oid == 0:
			name = "-"
		case name == "":
			name = strconv.FormatUint(uint64(oid), 10)
		}
		return value.NewText(name), nil
	}
}

// describeBuiltIn returns a catalog function that looks up a built-in function by OID and returns f's text for it, or
// null for an unknown OID.
func describeBuiltIn(f func(p *procedure) string) func(*pgCatalog, values) (value.Value, error) {
	return func(w *pgCatalog, a values) (value.Value, error) {
		if p := w.procedures.find(uint32(a[0].Int())); p != nil {
			return value.NewText(f(p)), nil
		}
		return value.Value{}, nil
	}
}

// constraintText implements pg_get_constraintdef.
func constraintText(w *pgCatalog, a values) (value.Value, error) {
	if c := w.findConstraint(uint32(a[0].Int())); c != nil {
		return value.NewText(w.constraintDefinition(c, len(a) > 1 && a[1].Bool())), nil
	}
	return w.domainConstraintText(uint32(a[0].Int()), len(a) > 1 && a[1].Bool()), nil
}

// describeIndex returns a catalog function that looks up an index by OID and returns f's text for it, or null for an
// unknown OID.
func describeIndex(f func(w *pgCatalog, x *index, a values) string) func(*pgCatalog, values) (value.Value, error) {
	return func(w *pgCatalog, a values) (value.Value, error) {
		if o := w.relationByOID(uint32(a[0].Int())); o != nil && o.index != nil {
			return value.NewText(f(w, o.index, a)), nil
		}
		return value.Value{}, nil
	}
}
