package system

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// eachComment calls visit for all comments: with the OID of the system relation that lists the object, that of the object, and
// the number of the column, 0 for whole objects.
func (w *pgCatalog) eachComment(visit func(class, object uint32, column int, text string)) {
	class, constraints := Find(Catalog, "pg_class").oid, Find(Catalog, "pg_constraint").oid
	add := func(class, object uint32, column int, text string) {
		if text != "" {
			visit(class, object, column, text)
		}
	}
	for _, t := range w.tables {
		add(class, t.oid, 0, t.Comment)
		for i := range t.Columns {
			add(class, t.oid, i+1, t.Columns[i].Comment)
		}
		for _, name := range slices.Sorted(maps.Keys(t.Comments)) {
			for _, x := range t.indexes {
				if x.name == name {
					add(class, x.oid, 0, t.Comments[name])
					if x.constraint {
						add(constraints, x.oid, 0, t.Comments[name])
					}
				}
			}
		}
	}
	for _, n := range w.schema.AllNamespaces() {
		add(Find(Catalog, "pg_namespace").oid, w.namespaces[n.Name], 0, n.Comment)
	}
	for _, t := range w.schema.AllTypes() {
		add(Find(Catalog, "pg_type").oid, t.OID(), 0, t.Comment)
	}
	for _, o := range w.sequences {
		add(class, o.oid, 0, o.sequence.Comment)
	}
}

// fillDescription adds the rows of pg_description.
func fillDescription(w *pgCatalog, add func(row)) {
	w.eachComment(func(class, object uint32, column int, text string) {
		add(row{"objoid": object, "classoid": class, "objsubid": column, "description": text})
	})
}

// description returns the comment on an object or a column.
func (w *pgCatalog) description(object uint32, column int) (found value.Value) {
	w.eachComment(func(_, oid uint32, number int, text string) {
		if oid == object && number == column {
			found = value.NewText(text)
		}
	})
	return found
}
