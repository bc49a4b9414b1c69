package system

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// toRole is to_regrole, which needs the fact Roles.
const toRole = "to_regrole"

// lookups has the functions that find an object like a cast does, but return null if there is none.
var lookups = map[string]struct {
	cast   string
	result uint32
}{
	"to_regproc": {ProcOf, typeProc}, "to_regprocedure": {ProcedureOf, typeProcedure}, "to_regclass": {ClassOf, typeClass},
	"to_regtype": {TypeOf, typeType}, "to_regnamespace": {SpaceOf, typeNamespace}, toRole: {RoleOf, typeRole},
}

// init registers the casts between regprocedure and text, and the functions of lookups, such as to_regclass.
func init() {
	functions[ProcedureOf] = []catalogFunction{{kindList{value.Text}, oid, oidByName((*pgCatalog).findProcedure)}}
	functions[ProcedureName] = []catalogFunction{{kindList{value.Int8}, text, nameByOID((*pgCatalog).signature)}}
	functions[operatorOf] = []catalogFunction{{kindList{value.Text}, oid, oidByName((*pgCatalog).findOperator)}}
	functions[operatorName] = functions[ProcedureName]
	functions[dictionaryOf] = []catalogFunction{{kindList{value.Text}, oid, oidByName(findDictionary)}}
	functions[dictionaryOut] = []catalogFunction{{kindList{value.Int8}, text, nameByOID(dictionaryName)}}
	for name, l := range lookups {
		cast := functions[l.cast][0]
		functions[name] = []catalogFunction{{cast.args, value.Type{Kind: value.Int8, OID: l.result}, cast.orNull}}
	}
}

// signature returns a function as a regprocedure: its name and its argument types. It is empty if there is none with the OID.
func (w *pgCatalog) signature(oid uint32) string {
	if f := w.createdFunction(oid); f != nil {
		list := make([]string, len(f.Args))
		for i, a := range f.Args {
			list[i] = w.formatType(w.parameterOID(a), -1)
		}
		if f.Form == routine.Operator && len(list) == 1 {
			list = []string{"NONE", list[0]}
		}
		return w.functionName(f) + "(" + strings.Join(list, ",") + ")"
	}
	if p := w.procedures.find(oid); p != nil {
		return p.name + "(" + strings.ReplaceAll(p.argumentTypes(), ", ", ",") + ")"
	}
	return ""
}

// orNull calls f, a cast from a name to an OID, and returns null instead of an error if there is no such object. It
// also returns null for a number or "-", which the cast accepts.
func (f *catalogFunction) orNull(w *pgCatalog, a values) (value.Value, error) {
	if name := a[0].Text(); name == "-" || name != "" && strings.Trim(name, "0123456789") == "" {
		return value.Value{}, nil
	}
	v, err := f.call(w, a)
	missing := []sqlstate.Code{sqlstate.UndefinedTable, sqlstate.UndefinedObject, sqlstate.UndefinedFunction, sqlstate.UndefinedSchema, sqlstate.AmbiguousFunction}
	if err != nil && slices.Contains(missing, sqlstate.Of(err)) {
		return value.Value{}, nil
	}
	return v, err
}

// CheckFunction returns an error unless a function has this name and these argument types. With nil types the name must
// be unique.
func CheckFunction(s *catalog.Schema, name string, types []string) error {
	w := pgCatalogOf(s)
	if types != nil {
		text := name + "(" + strings.Join(types, ", ") + ")"
		if _, err := w.findProcedure(text); sqlstate.Of(err) == sqlstate.UndefinedFunction {
			return sqlstate.New(sqlstate.UndefinedFunction, "function %s does not exist", text)
		} else if err != nil {
			return err
		}
		return nil
	}
	if len(w.schema.VisibleFunctions("", name)) == 1 {
		return nil
	}
	switch len(w.procedures.byName[name]) {
	case 0:
		return sqlstate.New(sqlstate.UndefinedFunction, "could not find a function named %q", name)
	case 1:
		return nil
	}
	return sqlstate.New(sqlstate.AmbiguousFunction, "function name %q is not unique", name).With("", "Specify the argument list to select the function unambiguously.")
}

// findProcedure returns the OID of a function by its name and argument types, such as int4in(cstring).
func (w *pgCatalog) findProcedure(text string) (uint32, error) {
	name, typeNames, err := splitSignature(text)
	if err != nil {
		return 0, err
	}
	args := make([]uint32, len(typeNames))
	for i, n := range typeNames {
		if args[i], err = findType(w, n); err != nil {
			return 0, err
		}
	}
	schema, bare := catalog.SplitRelationLiteral(name)
	for _, p := range w.procedures.byName[bare] {
		if slices.Equal(p.args, args) && (schema == "" || schema == Catalog) {
			return p.oid, nil
		}
	}
	for _, f := range w.schema.VisibleFunctions(schema, bare) {
		if slices.EqualFunc(f.Args, args, func(a catalog.Argument, oid uint32) bool { return w.parameterOID(a) == oid }) {
			return functionOID(f), nil
		}
	}
	return 0, sqlstate.New(sqlstate.UndefinedFunction, "function %q does not exist", text)
}

// findOperator returns the OID of a created operator by its symbol and its operands, such as %(text,text).
func (w *pgCatalog) findOperator(text string) (uint32, error) {
	oid, err := w.findProcedure(strings.NewReplacer("(NONE,", "(", "(none,", "(").Replace(text))
	if sqlstate.Of(err) == sqlstate.UndefinedFunction {
		err = sqlstate.New(sqlstate.FeatureNotSupported, "operator %s is not in pg_operator, which lacks the built-in operators", text)
	}
	return oid, err
}

// splitSignature splits a text such as f(numeric(10,2), "a,b") into the name and the argument types.
func splitSignature(text string) (name string, types []string, err error) {
	depth, start, quoted := 0, 0, false
	for i, c := range text {
		switch {
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '(':
			if depth++; depth == 1 {
				name, start = text[:i], i+1
			}
		case c == ')' && depth > 1:
			depth--
		case (c == ',' || c == ')') && depth == 1:
			if t := strings.TrimSpace(text[start:i]); t != "" {
				types = append(types, t)
			} else if c == ',' || types != nil {
				return "", nil, sqlstate.New(sqlstate.InvalidText, "expected a type name")
			}
			if start = i + 1; c == ')' && strings.TrimSpace(text[start:]) == "" {
				return name, types, nil
			}
			if c == ')' {
				return "", nil, sqlstate.New(sqlstate.InvalidText, "expected a right parenthesis")
			}
		}
	}
	if depth == 0 {
		return "", nil, sqlstate.New(sqlstate.InvalidText, "expected a left parenthesis")
	}
	return "", nil, sqlstate.New(sqlstate.InvalidText, "expected a right parenthesis")
}
