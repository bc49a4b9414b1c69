package system

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A comment is a row of pg_description.
type comment struct {
	on   address
	text string
}

// allComments returns the comments of a database by the OID of their object.
func (w *pgCatalog) allComments() map[uint32][]comment {
	all := map[uint32][]comment{}
	add := func(class string, oid uint32, column int, text string) {
		if text != "" {
			all[oid] = append(all[oid], comment{address{class, oid, column}, text})
		}
	}
	for _, t := range w.tables {
		add("pg_class", t.oid, 0, t.Comment)
		for i := range t.Columns {
			if text := t.Columns[i].Comment; text != "" {
				add("pg_class", t.oid, t.ColumnNumber(i), text)
			}
		}
		for _, x := range t.indexes {
			add("pg_class", x.oid, 0, t.Comments[x.name])
		}
		for i := range t.Triggers {
			add("pg_trigger", t.triggerOID(i), 0, t.Triggers[i].Comment)
		}
	}
	w.eachConstraint(func(c *constraint) { add("pg_constraint", c.oid, 0, c.of.Comments[c.name]) })
	for _, n := range w.schema.AllNamespaces() {
		add("pg_namespace", w.namespaces[n.Name], 0, n.Comment)
	}
	for _, t := range w.schema.AllTypes() {
		add("pg_type", t.OID(), 0, t.Comment)
	}
	for _, f := range w.schema.Functions {
		add("pg_proc", functionOID(f), 0, f.Comment)
	}
	for _, o := range w.sequences {
		add("pg_class", o.oid, 0, o.sequence.Comment)
	}
	add("pg_language", languagePLpgSQL, 0, extensions[0].comment)
	add("pg_extension", plpgsqlExtension, 0, extensions[0].comment)
	return all
}

// fillDescription adds the rows of pg_description.
func fillDescription(w *pgCatalog, add func(row)) {
	all := w.comments()
	for _, oid := range slices.Sorted(maps.Keys(all)) {
		for _, c := range all[oid] {
			add(row{"objoid": oid, "classoid": Find(Catalog, c.on.class).oid, "objsubid": c.on.column, "description": c.text})
		}
	}
}

// objectComment implements obj_description. Its optional second argument is the relation that lists the object.
func objectComment(w *pgCatalog, a values) (value.Value, error) {
	for _, c := range w.comments()[uint32(a[0].Int())] {
		if c.on.column == 0 && (len(a) == 1 || c.on.class == a[1].Text()) {
			return value.NewText(c.text), nil
		}
	}
	return value.Value{}, nil
}

// columnComment implements col_description.
func columnComment(w *pgCatalog, a values) (value.Value, error) {
	for _, c := range w.comments()[uint32(a[0].Int())] {
		if c.on.class == "pg_class" && int64(c.on.column) == a[1].Int() {
			return value.NewText(c.text), nil
		}
	}
	return value.Value{}, nil
}

// sharedDescription is the function that returns the comment on a role or a database. It needs the fact Roles.
const sharedDescription = "shobj_description"

// sharedComments returns the comments on roles and databases.
func (v *View) sharedComments() (list []comment) {
	for _, r := range v.Roles.Created() {
		list = append(list, comment{address{"pg_authid", r.OID, 0}, r.Comment})
	}
	if v.Databases != nil {
		for _, d := range v.Databases.Databases {
			list = append(list, comment{address{"pg_database", DatabaseOID(d), 0}, d.Comment})
		}
	}
	return slices.DeleteFunc(list, func(c comment) bool { return c.text == "" })
}

// fillSharedDescription adds the rows of pg_shdescription.
func (v *View) fillSharedDescription(add func(row)) {
	for _, c := range v.sharedComments() {
		add(row{"objoid": c.on.oid, "classoid": Find(Catalog, c.on.class).oid, "description": c.text})
	}
}

// sharedComment implements shobj_description: the comment on a role or a database, null if there is none.
func sharedComment(w *pgCatalog, a values) (value.Value, error) {
	for _, c := range w.decodeRoles(a[2]).sharedComments() {
		if c.on == (address{a[1].Text(), uint32(a[0].Int()), 0}) {
			return value.NewText(c.text), nil
		}
	}
	return value.Value{}, nil
}
