package system

import (
	"cmp"
	"maps"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/value"
)

func yesOrNo(b bool) string {
	if b {
		return "YES"
	}
	return "NO"
}

// fillInfoTables adds the rows of information_schema.tables.
func fillInfoTables(w *pgCatalog, add func(row)) {
	table := func(schema, name, kind string, insertable bool, by audience) {
		add(row{
			"table_catalog": Database, "table_schema": schema, "table_name": name, "table_type": kind, "is_insertable_into": yesOrNo(insertable),
			"is_typed": "NO", seenBy: by,
		})
	}
	for _, r := range w.systemRelations() {
		if r.view {
			table(r.Schema, r.Name, "VIEW", false, r.audience())
		} else {
			table(r.Schema, r.Name, "BASE TABLE", false, r.audience())
		}
	}
	for _, t := range w.tables {
		switch {
		case t.IsView():
			table(t.schema, t.Name, "VIEW", w.isWritable(t.Table), t.audience(anyPrivilege))
		case t.IsMaterialized(): // which the standard does not know
		case catalog.IsTemporary(t.schema):
			table(t.schema, t.Name, "LOCAL TEMPORARY", true, t.audience(anyPrivilege))
		default:
			table(t.schema, t.Name, "BASE TABLE", true, t.audience(anyPrivilege))
		}
	}
}

// fillInfoColumns adds the rows of information_schema.columns.
func fillInfoColumns(w *pgCatalog, add func(row)) {
	column := func(schema, table, name string, place int, t value.Type, notNull bool, standard any, more row) {
		r := row{
			"table_catalog": Database, "table_schema": schema, "table_name": table, "column_name": name, "ordinal_position": place, "column_default": standard,
			"is_nullable":    yesOrNo(!notNull),
			"dtd_identifier": strconv.Itoa(place), "is_self_referencing": "NO", "is_identity": "NO", "identity_cycle": "NO", "is_generated": "NEVER",
			"is_updatable": yesOrNo(Find(schema, table) == nil),
		}
		describeType(r, t)
		maps.Copy(r, more)
		add(r)
	}
	for _, r := range w.systemRelations() {
		for i, c := range r.Columns {
			column(r.Schema, r.Name, c.Name, i+1, c.Type, c.NotNull, nil, row{seenBy: r.audience()})
		}
	}
	for _, t := range w.tables {
		assignable := assignableColumns(w.schema, t.Table)
		for i := range t.Columns {
			c := &t.Columns[i]
			if c.Hidden || t.IsMaterialized() {
				continue
			}
			var standard any
			if c.Default != "" && c.Identity == "" {
				standard = w.show(w.columnTree(t, c), storedsql.Style{})
			}
			more := row{}
			maps.Copy(more, w.identityOf(t, i))
			if c.Generated != "" {
				more["is_generated"], more["generation_expression"] = "ALWAYS", w.show(w.columnTree(t, c), storedsql.Style{})
			}
			notNull := c.NotNull
			if d := w.schema.Types[c.Domain]; d != nil && !d.IsElementOf(c.Type) {
				more["domain_catalog"], more["domain_schema"], more["domain_name"], notNull = Database, d.SchemaName(), d.Name, notNull || d.Domain.NotNull
			}
			if t.IsView() {
				more["is_updatable"] = yesOrNo(assignable != nil && assignable[i])
			}
			if c.ASCIICase {
				more["collation_catalog"], more["collation_schema"], more["collation_name"] = Database, Catalog, "C"
			}
			more[seenBy] = t.columnAudience(i)
			column(t.schema, t.Name, c.Name, t.ColumnNumber(i), c.Type, notNull, standard, more)
		}
	}
}

// describeType sets the columns of the information schema that describe a type.
func describeType(r row, t value.Type) {
	d := typeInfoOf(t)
	r["data_type"], r["udt_catalog"], r["udt_schema"], r["udt_name"] = d.sqlName, Database, Catalog, d.name
	if t.Definition != "" {
		r["data_type"] = "USER-DEFINED"
		r["udt_schema"], _ = t.Definition.Name()
	}
	if d.element != 0 && d.oid != typeName && t.Kind != value.Point {
		r["data_type"] = "ARRAY"
	}
	setTypeLimits(r, t)
}

// setTypeLimits sets the precision, scale and length columns of information_schema.columns for a type.
func setTypeLimits(r row, t value.Type) {
	if t.OID != 0 {
		return
	}
	bits := map[value.Kind]int{value.Int2: 16, value.Int4: 32, value.Int8: 64, value.Float4: 24, value.Float8: 53}[t.Kind]
	switch {
	case bits > 0:
		r["numeric_precision"], r["numeric_precision_radix"] = bits, 2
		if t.Kind.Layout() != value.LayoutFloats {
			r["numeric_scale"] = 0
		}
	case t.Kind == value.Numeric:
		r["numeric_precision_radix"] = 10
		if t.Size > 0 {
			r["numeric_precision"], r["numeric_scale"] = int(t.Size), int(t.Scale)
		}
	case t.Kind.BitString() && t.Size > 0:
		r["character_maximum_length"] = int(t.Size)
	case t.Kind == value.Text && t.Size > 0:
		r["character_maximum_length"], r["character_octet_length"] = int(t.Size), 4*int(t.Size)
	case t.Kind == value.Text, t.Kind == value.Char:
		r["character_octet_length"] = 1 << 30
	case t.Kind == value.Date:
		r["datetime_precision"] = 0
	case t.Kind == value.Interval:
		r["datetime_precision"] = int(cmp.Or(t.IntervalFields().Size, value.MaxPrecision+1) - 1)
		_, fields, _ := strings.Cut(strings.ToUpper(t.String()), " ")
		r["interval_type"] = orNull(fields)
	case t.Kind.Info().HasPrecision:
		r["datetime_precision"] = 6
		if digits, ok := t.Precision(); ok {
			r["datetime_precision"] = int(digits)
		}
	}
}

// fillInfoSchemata adds the rows of information_schema.schemata.
func fillInfoSchemata(w *pgCatalog, add func(row)) {
	for _, name := range w.schemas {
		by := everyone
		if w.schema.Namespace(name) != nil {
			by = granteesOf(catalog.SchemaObject, w.schemaPrivileges(name), catalog.SchemaObject.All())
		}
		add(row{"catalog_name": Database, "schema_name": name, "schema_owner": encodeOwner(w.schemaPrivileges(name)), seenBy: by})
	}
}

// schemaPrivileges returns the owner and the privileges of a schema, nil for a system schema.
func (w *pgCatalog) schemaPrivileges(schema string) *catalog.Access {
	if n := w.schema.Namespace(schema); n != nil {
		return n.EffectiveAccess()
	}
	return nil
}
