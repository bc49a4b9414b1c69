package system

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// parameterOID returns the OID of a parameter's type.
func (w *pgCatalog) parameterOID(a catalog.Argument) uint32 {
	if a.IsPolymorphic() {
		return typesByName[a.SQL].oid
	}
	return wholeTypeOID(w.schema.DomainOf(a.Type), a.Type)
}

// resultOID returns the OID of a function's result type.
func (w *pgCatalog) resultOID(f *catalog.Function) uint32 {
	if f.Returns != "" {
		return typesByName[f.Returns].oid
	}
	return wholeTypeOID(w.schema.DomainOf(f.Result), f.Result)
}

// resultTypeSQL returns what follows RETURNS in the definition of a function.
func (w *pgCatalog) resultTypeSQL(f *catalog.Function) string {
	columns := slices.DeleteFunc(f.Parameters(), func(p catalog.Parameter) bool { return p.Mode != catalog.TableColumn })
	text := w.formatType(w.resultOID(f), -1)
	switch {
	case len(columns) > 0:
		return "TABLE(" + w.parameterList(f, columns, false) + ")"
	case f.Set:
		return "SETOF " + text
	}
	return text
}

// declaredParameters returns the parameters in the parentheses after a function's name.
func declaredParameters(f *catalog.Function) []catalog.Parameter {
	return slices.DeleteFunc(f.Parameters(), func(p catalog.Parameter) bool { return p.Mode == catalog.TableColumn })
}

// parametersSQL implements pg_get_function_arguments.
func (w *pgCatalog) parametersSQL(f *catalog.Function) string {
	return w.parameterList(f, declaredParameters(f), true)
}

// identitySQL implements pg_get_function_identity_arguments.
func (w *pgCatalog) identitySQL(f *catalog.Function) string {
	return w.parameterList(f, declaredParameters(f), false)
}

// modeKeywords are the modes of parameters in SQL.
var modeKeywords = map[catalog.ParameterMode]string{catalog.In: "IN", catalog.Out: "OUT", catalog.InOut: "INOUT", catalog.Variadic: "VARIADIC"}

// parameterList returns some parameters of f as SQL.
func (w *pgCatalog) parameterList(f *catalog.Function, params []catalog.Parameter, withDefaults bool) string {
	list := make([]string, len(params))
	for i, p := range params {
		if keyword := modeKeywords[p.Mode]; keyword != "" && (p.Mode != catalog.In || f.Procedure) {
			list[i] = keyword + " "
		}
		if p.Name != "" {
			list[i] += function.QuoteName(p.Name) + " "
		}
		if list[i] += w.formatType(w.parameterOID(p.Argument), -1); withDefaults && p.Default != "" {
			list[i] += " DEFAULT " + w.parameterDefault(p.Argument)
		}
	}
	return strings.Join(list, ", ")
}

// parameterDefault returns the default of a parameter as PostgreSQL shows it, "" if there is none.
func (w *pgCatalog) parameterDefault(a catalog.Argument) string {
	if strings.EqualFold(a.Default, "null") {
		return "NULL::" + w.formatType(w.parameterOID(a), -1)
	}
	return w.show(w.defaultTree(a.Default, a.Type), storedsql.Style{})
}

// describeParameters adds the columns about the parameters of f to its row of pg_proc.
func (w *pgCatalog) describeParameters(r row, f *catalog.Function) {
	r["pronargs"], r["pronargdefaults"] = len(f.Args), f.Defaults()
	r["proargtypes"] = joinInts(len(f.Args), func(i int) int { return int(w.parameterOID(f.Args[i])) })
	var names, modes, oids []value.Value
	var defaults []string
	for _, p := range f.Parameters() {
		names, modes = append(names, value.NewText(p.Name)), append(modes, value.NewText(string(p.Mode)))
		oids = append(oids, value.NewInt(value.Int8, int64(w.parameterOID(p.Argument))))
		if p.Default != "" {
			defaults = append(defaults, string(w.defaultTree(p.Default, p.Type)))
		}
		if p.Mode == catalog.Variadic && p.IsPolymorphic() {
			r["provariadic"] = typesByName[cmp.Or(map[string]string{"anyarray": "anyelement"}[p.SQL], "anycompatible")].oid
		} else if p.Mode == catalog.Variadic {
			r["provariadic"] = TypeOID(p.Type.ElementType())
		}
	}
	if slices.ContainsFunc(names, func(name value.Value) bool { return name.Text() != "" }) {
		r["proargnames"] = value.NewArray(names)
	}
	if f.Modes != "" {
		r["proargmodes"], r["proallargtypes"] = value.NewArray(modes), value.NewArray(oids)
	}
	r["proargdefaults"] = orNull(strings.Join(defaults, ", "))
}

// fillSignatureDepend adds the rows of pg_depend from functions to the user-defined types of their parameters and results, and
// to the tables of row types. pg_dump then creates these first.
func fillSignatureDepend(w *pgCatalog, add func(row)) {
	for _, f := range w.routines {
		self, oids := routineAddress(f), []uint32{w.resultOID(f)}
		types := []value.Type{f.Result}
		for _, p := range slices.Concat(f.Args, f.Outputs, f.States) {
			oids, types = append(oids, w.parameterOID(p)), append(types, p.Type)
		}
		for _, t := range types {
			if of := TableOfRowType(w.schema, t); of != nil {
				add(dependency(self, address{"pg_class", tableOID(of), 0}, dependsNormally))
			}
		}
		slices.Sort(oids)
		for _, oid := range slices.Compact(oids) {
			if IsCreatedOID(oid) {
				add(dependency(self, address{"pg_type", oid, 0}, dependsNormally))
			}
		}
	}
}

// TableOfRowType returns the table or the view whose row type is t or the element type of t. It returns nil if there is none.
func TableOfRowType(s *catalog.Schema, t value.Type) *catalog.Table {
	if IsRowType(t) {
		for of := range s.TablesWith(schemaindex.OfOID(t.OID)) {
			if rowTypeOffset+tableOID(of) == t.OID {
				return of
			}
		}
	}
	return nil
}
