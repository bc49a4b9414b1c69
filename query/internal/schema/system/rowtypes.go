package system

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// RowType returns the composite type that has the name and the visible columns of a table or a view.
func RowType(t *catalog.Table) value.Type {
	var fields []value.Field
	for _, c := range t.Columns {
		if c.ASCIICase {
			c.Type.Collation = asciiCollation
		}
		if !c.Hidden {
			fields = append(fields, value.Field{Name: c.Name, Type: c.Type, Domain: c.Domain})
		}
	}
	return value.RecordType(rowTypeOffset+tableOID(t), t.SchemaName(), t.Name, fields)
}

// asciiCollation is plan.ImplicitC. That package imports this one.
const asciiCollation value.Collation = 1

// IsRowType reports whether a type is one that RowType returns, or an array of one.
func IsRowType(t value.Type) bool { return t.OfRecords() && t.OID >= rowTypeOffset }

// rowTypeInfo returns the row of pg_type for the row type of a table. Its SQL name has the schema if the search path does not find it.
func (w *pgCatalog) rowTypeInfo(t *table) *typeInfo {
	name := w.quotedName(&t.object)
	if typesByName[t.Name] != nil {
		name = function.QuoteName(t.schema) + "." + function.QuoteName(t.Name)
	}
	return derivedType(types[typeRecord], rowTypeOffset+t.oid, t.Name, name)
}

// tableOfRowType returns the table whose row type, or the array of it, has an OID. It is nil if there is none.
func (w *pgCatalog) tableOfRowType(oid uint32) *table {
	if oid < rowTypeOffset {
		return nil
	}
	return w.tableByOID((oid - rowTypeOffset) &^ arrayOffset)
}

// rowTypeNamed returns the row type of the table with a name, nil if there is none. The schema may be empty.
func (w *pgCatalog) rowTypeNamed(schema, name string) *typeInfo {
	if t := w.schema.Table(w.schema.Lookup(schema, name)); t != nil {
		return w.typeByOID(rowTypeOffset + tableOID(t))
	}
	return nil
}

// describeComposite sets the columns in which a composite type differs from record, from which its row r of pg_type is derived. relation
// is the OID that has its fields in pg_attribute.
func describeComposite(r row, relation uint32) {
	r["typtype"], r["typcategory"], r["typrelid"] = "c", "C", relation
}

// fillRowTypes adds the rows of pg_type for the row types of tables and views, and for their array types.
func fillRowTypes(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		d := w.rowTypeInfo(t)
		r, list := w.typeRow(d), w.typeRow(d.arrayInfo())
		describeComposite(r, t.oid)
		for _, r := range []row{r, list} {
			r["typnamespace"], r["typowner"] = w.namespaces[t.schema], t.Access.OwnerID()
			add(r)
		}
	}
}

// compositeRelation returns the OID of a composite type's row in pg_class.
func compositeRelation(t *catalog.Type) uint32 { return t.OID() + partsOffset }

// eachComposite calls visit for all types that CREATE TYPE ... AS has made.
func (w *pgCatalog) eachComposite(visit func(t *catalog.Type)) {
	for _, t := range w.types {
		if t.Composite != nil {
			visit(t)
		}
	}
}

// fillCompositeClasses adds the rows of pg_class for composite types.
func fillCompositeClasses(w *pgCatalog, add func(row)) {
	w.eachComposite(func(t *catalog.Type) {
		add(row{
			"oid": compositeRelation(t), "relname": t.Name, "relnamespace": w.namespaces[t.SchemaName()], "relowner": t.Access.OwnerID(), "reltype": t.OID(),
			"relkind": "c", "relnatts": len(t.Composite.Fields), "relpersistence": "p", "relispopulated": true, "relreplident": "n",
		})
	})
}

// fillCompositeDepend adds the rows of pg_depend by which the relation of a composite type belongs to it, and its fields need their types.
func fillCompositeDepend(w *pgCatalog, add func(row)) {
	class, typeClass := Find(Catalog, "pg_class").oid, Find(Catalog, "pg_type").oid
	w.eachComposite(func(t *catalog.Type) {
		add(row{"classid": class, "objid": compositeRelation(t), "refclassid": typeClass, "refobjid": t.OID(), "deptype": "i"})
		for i, f := range t.Composite.Fields {
			if oid := w.columnTypeOID(&catalog.Column{Type: f.Type, Domain: f.Domain}); IsCreatedOID(oid) {
				add(row{"classid": class, "objid": compositeRelation(t), "objsubid": i + 1, "refclassid": typeClass, "refobjid": oid, "deptype": "n"})
			}
		}
	})
}
