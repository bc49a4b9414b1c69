package system

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// The OIDs after that of a created type are those of its array type, and of its labels or constraints.
const (
	arrayOffset = 1
	partsOffset = 2
)

// IsCreatedOID reports whether an OID is one of a user-defined object.
func IsCreatedOID(oid uint32) bool { return oid >= firstOID }

// typeInfoOf returns the row of pg_type for a type, nil if there is none. For a user-defined type it has no schema in its names.
func typeInfoOf(t value.Type) *typeInfo {
	if t.Definition == "" || t.Anonymous() {
		return types[TypeOID(t)]
	}
	_, name := t.Definition.Name()
	like := types[typeAnyEnum]
	switch info := cmp.Or(t.Element, t.Kind).Info(); {
	case t.OfRecords():
		like = types[typeRecord]
	case info.Category == typeinfo.String:
		like = types[typeText]
	case info.Extension != "":
		like = types[value.Bytea.Info().OID]
	}
	d := derivedType(like, t.OID, name, function.QuoteName(name))
	if t.Kind == value.Array {
		return d.arrayInfo()
	}
	return d
}

// derivedType returns a type that is stored like another one.
func derivedType(like *typeInfo, oid uint32, name, sqlName string) *typeInfo {
	return &typeInfo{oid: oid, name: name, sqlName: sqlName, size: like.size, fields: like.fields, list: oid + arrayOffset}
}

// arrayInfo returns the array type of a created type.
func (d *typeInfo) arrayInfo() *typeInfo {
	like := value.Int4
	if parseOID(d.fields[19]) == defaultCollation {
		like = value.Text
	}
	list := derivedType(types[types[like.Info().OID].list], d.list, "_"+d.name, d.sqlName+"[]")
	list.element, list.list = d.oid, 0
	return list
}

// createdInfo returns the row of pg_type for a user-defined type. Its SQL name has the schema if the search path does not find it.
func (w *pgCatalog) createdInfo(t *catalog.Type) *typeInfo {
	name := t.SQL()
	if w.isTypeVisible(t) {
		name = function.QuoteName(t.Name)
	}
	return derivedType(typeInfoOf(t.ValueType()), t.OID(), t.Name, name)
}

// isTypeVisible reports whether the unqualified name of a type resolves to it.
func (w *pgCatalog) isTypeVisible(t *catalog.Type) bool {
	return w.schema.FindType("", t.Name) == t && typesByName[t.Name] == nil
}

// createdType returns the user-defined type with an OID, or whose array type has it. It is nil if there is none.
func (w *pgCatalog) createdType(oid uint32) *catalog.Type {
	for _, o := range w.otherOwners()[schemaindex.OfOID(oid)] {
		if t, ok := o.definition.(*catalog.Type); ok && (oid == o.oid || oid == o.oid+arrayOffset) {
			return t
		}
	}
	return nil
}

// typeByOID returns a built-in or a created type, nil if there is none.
func (w *pgCatalog) typeByOID(oid uint32) *typeInfo {
	if !IsCreatedOID(oid) {
		return types[oid]
	}
	if t := w.tableOfRowType(oid); t != nil && oid&arrayOffset != 0 {
		return w.rowTypeInfo(t).arrayInfo()
	} else if t != nil {
		return w.rowTypeInfo(t)
	}
	switch t := w.createdType(oid); {
	case t == nil:
		return nil
	case t.OID() != oid:
		return w.createdInfo(t).arrayInfo()
	default:
		return w.createdInfo(t)
	}
}

// formatType implements format_type for built-in and user-defined types.
func (w *pgCatalog) formatType(oid uint32, modifier int64) string {
	if d := w.typeByOID(oid); d != nil && IsCreatedOID(oid) {
		return d.sqlName
	}
	return formatType(oid, modifier)
}

// QualifiedNameOf returns the name of a type as SQL that resolves to it under any search path.
func QualifiedNameOf(t value.Type) string {
	if t.Definition == "" || t.Anonymous() {
		return NameOf(t)
	}
	schema, _ := t.Definition.Name()
	return function.QuoteName(schema) + "." + NameOf(t)
}

const namePattern = `(?:[\pL_][\pL\d_$]*|"(?:[^"]|"")+")`

// qualifiedNames matches names with a schema, and calls. It also matches literals and other quoted names, to skip them.
var qualifiedNames = regexp.MustCompile(`'(?:[^']|'')*'|(?:::)?` + namePattern + `\.` + namePattern + `\(?|(?:::)?` + namePattern + `\(|"[^"]*"`)

// unqualifySQL returns SQL without the schemas of the types and functions that the search path finds.
func (w *pgCatalog) unqualifySQL(sql string) string {
	if len(w.schema.Types)+len(w.schema.Functions) == 0 {
		return sql
	}
	if storedsql.OperatorsIn(sql) != nil {
		sql = storedsql.RewriteReferences(sql, func(r *storedsql.Reference) {
			if r.IsOperator && w.isOperatorVisible(*r) {
				r.Namespace = ""
			}
		})
	}
	return qualifiedNames.ReplaceAllStringFunc(sql, func(text string) string {
		if name, cast := strings.CutPrefix(text, "::"); cast {
			if t := w.schema.FindType(catalog.SplitRelationLiteral(name)); t != nil && !strings.HasSuffix(name, "(") {
				return "::" + w.createdInfo(t).sqlName
			}
		} else if name, call := strings.CutSuffix(text, "("); call && (text[0] < 'A' || text[0] > 'Z') { // capitals are syntax, as in SUBSTRING(a FROM 2)
			schema, bare := catalog.SplitRelationLiteral(name)
			if shown := w.schemaOfCall(schema, bare); shown == "" && schema != "" {
				return function.QuoteName(bare) + "("
			} else if shown != schema {
				return shown + "." + text
			}
		}
		return text
	})
}

// schemaOfCall returns the schema to show in a stored call, so that it means the same function under the search path. It is empty
// if the name suffices. The stored schema is empty for a built-in function.
func (w *pgCatalog) schemaOfCall(stored, name string) string {
	list, path := w.schema.FunctionsNamed("", name), w.schema.SearchPath()
	if stored != Catalog && !storedsql.IsOutsideCatalog(stored, name) && len(w.schema.FunctionsNamed(stored, name)) == 0 {
		stored = "" // releases up to 0.4.0 accepted a built-in function with any schema
	}
	if stored == "" && storedsql.IsOfExtension(name) { // it is older than its extension, in whose schema PostgreSQL has the function
		if e := w.schema.Extensions[extension.Providing(name)]; e != nil {
			stored = e.Namespace
		}
	}
	if len(list) == 0 {
		return stored
	}
	builtIn := w.procedures.byName[name] != nil || function.Scalars(name) != nil
	switch {
	case stored == "" && storedsql.IsOfExtension(name):
		return Catalog
	case stored == "" && builtIn && slices.ContainsFunc(list, func(f *catalog.Function) bool {
		return slices.Index(path, f.SchemaName()) < slices.Index(path, Catalog)
	}):
		return Catalog
	case builtIn && !storedsql.IsOfExtension(name), slices.ContainsFunc(list, func(f *catalog.Function) bool { return f.SchemaName() != stored || catalog.IsTemporary(stored) }):
		return stored
	}
	return ""
}

// fillCreatedTypes adds the rows of pg_type for user-defined types, and for their array types.
func fillCreatedTypes(w *pgCatalog, add func(row)) {
	for _, t := range w.types {
		d := w.createdInfo(t)
		r, list := w.typeRow(d), w.typeRow(d.arrayInfo())
		for _, r := range []row{r, list} {
			r["typnamespace"], r["typowner"], r["typispreferred"] = w.namespaces[t.SchemaName()], t.Access.OwnerID(), false
		}
		if t.Extension() != "" {
			add(r)
			add(list)
			continue
		}
		prefix := "enum"
		if of := t.Domain; of != nil {
			prefix = "domain"
			r["typtype"], r["typbasetype"], r["typtypmod"], r["typnotnull"] = "d", wholeTypeOID(w.schema.DomainOf(of.Base), of.Base), int(TypeModifier(of.Base)), of.NotNull
			if of.Base.Domain != 0 {
				r["typtypmod"] = -1
			}
			if of.Base.Collation != 0 {
				r["typcollation"] = collationC
			}
			if of.Default != "" {
				tree := w.defaultTree(of.Default, of.Base)
				r["typdefault"], r["typdefaultbin"] = w.show(tree, storedsql.Style{}), string(tree)
			}
		} else if t.Composite != nil {
			prefix = "record"
			describeComposite(r, compositeRelation(t))
		} else {
			r["typtype"], r["typoutput"], r["typsend"] = "e", w.procedures.internal["enum_out"], w.procedures.internal["enum_send"]
		}
		if t.ValueType().Kind == value.Enum {
			r["typcategory"] = "E"
		} else if t.ValueType().Kind == value.Record {
			r["typcategory"] = "C"
		}
		r["typinput"], r["typreceive"] = w.procedures.internal[prefix+"_in"], w.procedures.internal[prefix+"_recv"]
		add(r)
		add(list)
	}
}

// fillEnum adds the rows of pg_enum.
func fillEnum(w *pgCatalog, add func(row)) {
	for _, t := range w.types {
		for _, l := range t.Labels {
			add(row{"oid": t.OID() + partsOffset + l.ID, "enumtypid": t.OID(), "enumsortorder": value.NewFloatOf(value.Float4, float64(l.Order)), "enumlabel": l.Value().Label()})
		}
	}
}

// eachDomainCheck calls visit for the constraints of all domains, with their OIDs.
func (s *scope) eachDomainCheck(visit func(t *catalog.Type, c *catalog.Check, oid uint32)) {
	for _, t := range s.types {
		for i := 0; t.Domain != nil && i < len(t.Domain.Checks); i++ {
			visit(t, &t.Domain.Checks[i], t.OID()+partsOffset+uint32(t.Domain.Checks[i].ID))
		}
	}
}

// fillDomainConstraints adds the rows of pg_constraint for the CHECK constraints of domains.
func fillDomainConstraints(w *pgCatalog, add func(row)) {
	w.eachDomainCheck(func(t *catalog.Type, c *catalog.Check, oid uint32) {
		add(row{
			"oid": oid, "conname": c.Name, "connamespace": w.namespaces[t.SchemaName()], "contype": "c", "convalidated": !c.Unvalidated, "contypid": t.OID(),
			"confupdtype": " ", "confdeltype": " ", "confmatchtype": " ", "conislocal": true, "conbin": string(w.domainTree(t, c)),
		})
	})
}

// domainConstraintText returns the definition of the domain's CHECK constraint with the OID of, as
// pg_get_constraintdef shows it. It is null if there is none.
func (w *pgCatalog) domainConstraintText(of uint32, pretty bool) (text value.Value) {
	w.scopeOfOID(of).eachDomainCheck(func(t *catalog.Type, c *catalog.Check, oid uint32) {
		if oid == of {
			text = value.NewText(w.checkDefinition(w.domainTree(t, c), c, storedsql.Style{Pretty: pretty, Domain: true}))
		}
	})
	return text
}

// fillInfoDomains adds the rows of information_schema.domains.
func fillInfoDomains(w *pgCatalog, add func(row)) {
	for _, t := range w.types {
		if t.Domain == nil {
			continue
		}
		r := row{"domain_catalog": Database, "domain_schema": t.SchemaName(), "domain_name": t.Name, "dtd_identifier": "1", seenBy: everyone}
		if t.Domain.Default != "" {
			r["domain_default"] = w.show(w.defaultTree(t.Domain.Default, t.Domain.Base), storedsql.Style{})
		}
		describeType(r, t.Domain.Base)
		add(r)
	}
}

// fillTypeDepend adds the rows of pg_depend for array types, domains, and columns of user-defined types. pg_dump orders
// objects by them.
func fillTypeDepend(w *pgCatalog, add func(row)) {
	class, typeClass := Find(Catalog, "pg_class").oid, Find(Catalog, "pg_type").oid
	fillCompositeDepend(w, add)
	for _, t := range w.types {
		add(row{"classid": typeClass, "objid": t.OID() + arrayOffset, "refclassid": typeClass, "refobjid": t.OID(), "deptype": "i"})
		needs := w.schema.DomainDependencies(t)
		for _, o := range needs.Types {
			add(row{"classid": typeClass, "objid": t.OID(), "refclassid": typeClass, "refobjid": o.OID(), "deptype": "n"})
		}
		for _, f := range needs.Functions {
			add(row{"classid": typeClass, "objid": t.OID(), "refclassid": Find(Catalog, routineAddress(f).class).oid, "refobjid": functionOID(f), "deptype": "n"})
		}
	}
	for _, t := range w.tables {
		for i := range t.Columns {
			if oid := w.columnTypeOID(&t.Columns[i]); IsCreatedOID(oid) && !t.Columns[i].Dropped() {
				add(row{"classid": class, "objid": t.oid, "objsubid": t.ColumnNumber(i), "refclassid": typeClass, "refobjid": oid, "deptype": "n"})
			}
		}
	}
}

// columnTypeOID returns the OID of a column's domain or type.
func (w *pgCatalog) columnTypeOID(c *catalog.Column) uint32 {
	return wholeTypeOID(w.schema.Types[c.Domain], c.Type)
}

// wholeTypeOID returns the OID of a type with its domain, which may be nil.
func wholeTypeOID(domain *catalog.Type, t value.Type) uint32 {
	switch {
	case domain == nil:
		return TypeOID(t)
	case domain.IsElementOf(t):
		return domain.OID() + 1
	}
	return domain.OID()
}
