package system

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/value"
)

// A comment is a row of pg_description.
type comment struct {
	on   address
	text string
}

// appendComment appends a comment unless it is empty.
func appendComment(list []comment, on address, text string) []comment {
	if text == "" {
		return list
	}
	return append(list, comment{on, text})
}

// tableComments returns the comments on a table and its parts. The definition caches them, because clients ask for each column.
func (w *pgCatalog) tableComments(t *table) []comment {
	return t.Derive("comments", func() any {
		list := appendComment(nil, t.columnAddress(-1), t.Comment)
		for i := range t.Columns {
			list = appendComment(list, t.columnAddress(i), t.Columns[i].Comment)
		}
		for _, x := range t.indexes {
			text, isApart := t.Comments[catalog.IndexCommentPrefix+x.name]
			if !isApart {
				text = t.Comments[x.name]
			}
			list = appendComment(list, address{"pg_class", x.oid, 0}, text)
		}
		for _, c := range w.constraintsOf(t) {
			list = appendComment(list, address{"pg_constraint", c.oid, 0}, t.Comments[c.name])
		}
		for _, p := range t.Policies() {
			list = appendComment(list, t.policyAddress(p), p.Comment)
		}
		for i := range t.Triggers {
			list = appendComment(list, address{"pg_trigger", t.triggerOID(i), 0}, t.Triggers[i].Comment)
		}
		return list
	}).([]comment)
}

// commentsIn returns the comments on the objects of a scope.
func (w *pgCatalog) commentsIn(s *scope) (list []comment) {
	if s.builtIn {
		list = appendComment(list, address{"pg_extension", plpgsqlExtension, 0}, extension.PLpgSQL.Comment)
		list = appendComment(list, address{"pg_language", languagePLpgSQL, 0}, extension.PLpgSQL.Comment)
	}
	for _, t := range s.tables {
		list = append(list, w.tableComments(t)...)
	}
	for _, name := range s.schemas {
		if n := w.schema.Namespace(name); n != nil {
			list = appendComment(list, address{"pg_namespace", w.namespaces[name], 0}, n.Comment)
		}
	}
	for _, t := range s.types {
		list = appendComment(list, address{"pg_type", t.OID(), 0}, t.Comment)
	}
	for _, e := range s.extensions {
		list = appendComment(list, extensionAddress(e), e.Comment)
	}
	for _, f := range s.routines {
		list = appendComment(list, routineAddress(f), f.Comment)
	}
	for _, o := range s.sequences {
		list = appendComment(list, address{"pg_class", o.oid, 0}, o.sequence.Comment)
	}
	return list
}

// findComment returns the comment on an object, null if there is none. An empty class matches all.
func (w *pgCatalog) findComment(on address) value.Value {
	var list []comment
	if t := w.tableByOID(on.oid); t != nil && on.class == "pg_class" {
		list = w.tableComments(t)
	} else {
		list = w.commentsIn(w.scopeOfOID(on.oid))
	}
	for _, c := range list {
		if c.on == (address{cmp.Or(on.class, c.on.class), on.oid, on.column}) {
			return value.NewText(c.text)
		}
	}
	return value.Value{}
}

// fillDescription adds the rows of pg_description.
func fillDescription(w *pgCatalog, add func(row)) {
	for _, c := range w.commentsIn(&w.scope) {
		add(row{"objoid": c.on.oid, "classoid": Find(Catalog, c.on.class).oid, "objsubid": c.on.column, "description": c.text})
	}
}

// objectComment implements obj_description. Its optional second argument is the relation that lists the object.
func objectComment(w *pgCatalog, a values) (value.Value, error) {
	on := address{oid: uint32(a[0].Int())}
	if len(a) > 1 {
		on.class = cmp.Or(a[1].Text(), "no class")
	}
	return w.findComment(on), nil
}

// columnComment implements col_description.
func columnComment(w *pgCatalog, a values) (value.Value, error) {
	return w.findComment(address{"pg_class", uint32(a[0].Int()), int(a[1].Int())}), nil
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
