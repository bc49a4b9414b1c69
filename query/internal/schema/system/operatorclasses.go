package system

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// firstClassOID begins the OIDs of the built-in operator classes on whose numbers no client relies.
const firstClassOID = 10200

// fillAccessMethod adds the rows of pg_am.
func fillAccessMethod(w *pgCatalog, add func(row)) {
	add(row{"oid": heapOID, "amname": "heap", "amhandler": w.procedures.internal["heap_tableam_handler"], "amtype": "t"})
	for _, m := range opclass.Methods {
		add(row{"oid": m.OID, "amname": m.Name, "amhandler": w.procedures.internal[m.Handler], "amtype": "i"})
	}
}

// FindsClass reports whether a schema has an operator class in a namespace, or without one in its search path.
func FindsClass(s *catalog.Schema, namespace string, c *opclass.Class) bool {
	own := classNamespace(s, c)
	if namespace != "" {
		return namespace == own
	}
	return own == Catalog || slices.Contains(s.SearchPath(), own)
}

// classNamespace returns the schema of an operator class, empty if its extension is not installed.
func classNamespace(s *catalog.Schema, c *opclass.Class) string {
	if c.Extension == "" {
		return Catalog
	}
	if e := s.Extensions[c.Extension]; e != nil {
		return e.Namespace
	}
	return ""
}

// classOID returns the OID of an installed operator class, 0 for nil.
func (w *pgCatalog) classOID(c *opclass.Class) uint32 {
	position := uint32(slices.Index(opclass.All(), c))
	switch {
	case c == nil:
		return 0
	case c.Extension != "":
		return extensionAddress(w.schema.Extensions[c.Extension]).oid + 1 + position
	case c.Method == opclass.BTree && c.IsDefault && c.Kind.Info().Class != 0:
		return uint32(c.Kind.Info().Class)
	}
	return firstClassOID + position
}

// class returns the operator class of a part of the key.
func (x *index) class(part int) *opclass.Class {
	return opclass.Find(x.stored.Method(), x.stored.DeclaredClass(part), x.typeOf(x.columns[part]))
}

// partSuffix returns what follows a part of the key in SQL.
func (w *pgCatalog) partSuffix(x *index, part int) string {
	if x.form().Suffixes == nil {
		return ""
	}
	suffix := x.form().Suffixes[part]
	if c := x.class(part); c != nil && !FindsClass(w.schema, "", c) {
		return strings.Replace(suffix, c.Name, function.QuoteName(classNamespace(w.schema, c))+"."+c.Name, 1)
	}
	return suffix
}

// fillOperatorClass adds the rows of pg_opclass.
func fillOperatorClass(w *pgCatalog, add func(row)) {
	for _, c := range opclass.All() {
		namespace := classNamespace(w.schema, c)
		if namespace == "" {
			continue
		}
		r := row{
			"oid": w.classOID(c), "opcmethod": opclass.FindMethod(c.Method).OID, "opcname": c.Name, "opcnamespace": w.namespaces[namespace], "opcowner": ownerOID,
			"opcintype": c.Kind.Info().OID, "opcdefault": c.IsDefault,
		}
		r["opcfamily"] = familyOID(c)
		if c.Kind.Info().Extension != "" {
			r["opcintype"] = w.schema.FindType(namespace, c.Kind.Info().Name).OID()
		}
		add(r)
	}
}

// familyOID returns the OID of the family of a class. Apart from those of B-trees, each class has its own, in pg_catalog.
func familyOID(c *opclass.Class) int {
	if c.Method == opclass.BTree && c.Kind.Info().Family != 0 {
		return c.Kind.Info().Family
	}
	return firstClassOID + slices.Index(opclass.All(), c)
}

// fillOperatorFamily adds the rows of pg_opfamily. A family with one class has its name.
func fillOperatorFamily(w *pgCatalog, add func(row)) {
	for _, c := range opclass.All() {
		if oid := familyOID(c); oid >= firstClassOID && classNamespace(w.schema, c) != "" {
			add(row{"oid": oid, "opfmethod": opclass.FindMethod(c.Method).OID, "opfname": c.Name, "opfnamespace": namespaces[Catalog], "opfowner": ownerOID})
		}
	}
	names := map[int]string{434: "datetime_ops", 1970: "float_ops", 1974: "network_ops", 1976: "integer_ops"}
	for k := range value.Kinds() {
		if family := k.Info().Family; family != 0 {
			names[family] = cmp.Or(names[family], cmp.Or(k.Info().Name, k.String())+"_ops")
		}
	}
	for _, oid := range slices.Sorted(maps.Keys(names)) {
		add(row{"oid": oid, "opfmethod": opclass.FindMethod(opclass.BTree).OID, "opfname": names[oid], "opfnamespace": namespaces[Catalog], "opfowner": ownerOID})
	}
}
