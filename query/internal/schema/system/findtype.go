package system

import (
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// aliases maps SQL names of types to the names that the grammar uses.
var aliases = map[string]string{
	"int": "int4", "decimal": "numeric", "float": "float8", "char": "bpchar",
}

// arraySuffix matches the part of a type's name that makes it an array, and typeModifiers a length or a precision.
var (
	arraySuffix   = regexp.MustCompile(`(?i)(\s*\[\s*\d*\s*\])+$|\s+array$`)
	typeModifiers = regexp.MustCompile(`\s*\([\d\s,]*\)`)
)

// findType returns the OID of a type. It accepts the type's catalog name, its SQL name and its aliases, with a length or
// a precision, and arrays of them.
func findType(w *pgCatalog, name string) (uint32, error) {
	if d := w.typeNamed(name); d != nil {
		return d.oid, nil
	}
	element := arraySuffix.ReplaceAllString(strings.TrimSpace(name), "")
	d := w.typeNamed(strings.Join(strings.Fields(typeModifiers.ReplaceAllString(element, "")), " "))
	if d != nil && element != strings.TrimSpace(name) {
		d = w.typeByOID(d.list)
	}
	if d == nil {
		return 0, sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", name)
	}
	return d.oid, nil
}

// typeNamed returns a type by one of its names, nil if there is none.
func (w *pgCatalog) typeNamed(name string) *typeInfo {
	schema, bare := catalog.SplitRelationLiteral(name)
	if t := w.schema.FindType(schema, bare); t != nil && (schema != "" || typesByName[bare] == nil) {
		return w.createdInfo(t)
	}
	if t := w.schema.FindType(schema, strings.TrimPrefix(bare, "_")); t != nil && typesByName[bare] == nil {
		return w.createdInfo(t).arrayInfo()
	}
	for _, n := range []string{aliases[strings.ToLower(name)], name, bare, strings.ToLower(name), aliases[bare]} {
		if d := typesByName[n]; d != nil {
			return d
		}
	}
	return w.rowTypeNamed(schema, bare)
}
