package system

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/value"
)

// describeObject implements pg_describe_object for the objects that pg_depend has. It returns null for others.
func describeObject(w *pgCatalog, a values) (value.Value, error) {
	class := w.relationByOID(uint32(a[0].Int()))
	if class == nil || class.schema != Catalog {
		return value.Value{}, nil
	}
	return toValue(orNull(w.describe(address{class.name, uint32(a[1].Int()), int(a[2].Int())})), value.Text), nil
}

// describe returns the kind and the name of an object, empty if there is none.
func (w *pgCatalog) describe(a address) string {
	named := func(kind, name string) string {
		if name == "" {
			return ""
		}
		return kind + " " + name
	}
	switch a.class {
	case "pg_class":
		return w.describeRelation(a.oid, a.column)
	case "pg_namespace":
		return named("schema", w.namespaceName(a.oid))
	case "pg_proc":
		return named("function", w.signature(a.oid))
	case "pg_operator":
		return named("operator", w.signature(a.oid))
	case "pg_cast":
		if f := w.createdFunction(a.oid); f != nil && f.Form == routine.Cast {
			return "cast from " + w.formatType(w.parameterOID(f.Args[0]), -1) + " to " + w.formatType(w.parameterOID(f.Args[1]), -1)
		}
	case "pg_type":
		if d := w.typeByOID(a.oid); d != nil {
			return "type " + d.sqlName
		}
	case "pg_language":
		for _, l := range languages {
			if uint32(l.oid) == a.oid {
				return "language " + l.name
			}
		}
	case "pg_extension":
		if a.oid == plpgsqlExtension {
			return "extension plpgsql"
		}
		if list := w.scopeOfOID(a.oid).extensions; len(list) > 0 {
			return "extension " + list[0].Name
		}
	case "pg_constraint":
		if c := w.findConstraint(a.oid); c != nil {
			return "constraint " + c.name + " on " + w.describeRelation(c.of.oid, 0)
		}
		name := ""
		w.scopeOfOID(a.oid).eachDomainCheck(func(_ *catalog.Type, c *catalog.Check, oid uint32) {
			if oid == a.oid {
				name = c.Name
			}
		})
		return named("constraint", name)
	}
	return w.describeTablePart(a)
}

// describeTablePart is describe for a default, a trigger or the rule of a view.
func (w *pgCatalog) describeTablePart(a address) string {
	for _, t := range w.scopeOfOID(a.oid).tables {
		if a.class == "pg_rewrite" && t.View != nil && a.oid == t.ruleOID() {
			return "rule _RETURN on " + w.describeRelation(t.oid, 0)
		}
		if i := int64(a.oid) - int64(t.triggerOID(0)); a.class == "pg_trigger" && i >= 0 && i < int64(len(t.Triggers)) {
			return "trigger " + t.Triggers[i].Name + " on " + w.describeRelation(t.oid, 0)
		}
		if i := int64(a.oid) - int64(t.defaultOID(0)); a.class == "pg_attrdef" && i >= 0 && i < int64(len(t.Columns)) && hasDefault(&t.Columns[i]) {
			return "default value for " + w.describeRelation(t.oid, t.ColumnNumber(int(i)))
		}
	}
	return ""
}

// describeRelation is describe for a relation, or for its column with a number from 1.
func (w *pgCatalog) describeRelation(oid uint32, column int) string {
	o := w.relationByOID(oid)
	if o == nil {
		return ""
	}
	kind, t := "table", o.asTable()
	switch of := Find(o.schema, o.name); {
	case o.index != nil:
		kind = "index"
	case o.sequence != nil:
		kind = "sequence"
	case t != nil && t.IsView(), of != nil && of.view:
		kind = "view"
	case t != nil && t.IsMaterialized():
		kind = "materialized view"
	}
	switch {
	case column == 0:
		return kind + " " + w.quotedName(o)
	case t != nil && t.ColumnByNumber(column) >= 0:
		return "column " + t.Columns[t.ColumnByNumber(column)].Name + " of " + kind + " " + w.quotedName(o)
	}
	return ""
}
