package system

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
)

// Lookup returns the relation of the system catalog that a name refers to, nil if there is none. The schema may be empty: then
// the search path decides, which has pg_catalog first unless it names it elsewhere.
func Lookup(s *catalog.Schema, schema, name string) *Relation {
	if e := s.Extensions["pg_stat_statements"]; e != nil && schema == e.Namespace && strings.HasPrefix(name, e.Name) {
		schema = Catalog
	}
	if schema != "" {
		return Find(schema, name)
	}
	for _, n := range s.SearchPath() {
		if r := relations[n+"."+name]; r != nil {
			return r
		}
		if q := catalog.QualifiedName(n, name); n != Catalog && (s.Table(q) != nil || s.Sequence(q) != nil) {
			return nil
		}
	}
	return nil
}

// Exists reports whether there is a schema with a name: one of the system catalog, or one in s.
func Exists(s *catalog.Schema, schema string) bool {
	return schema == Catalog || schema == Information || s.Namespace(schema) != nil
}

// isVisible reports whether the unqualified name of a relation resolves to it.
func isVisible(s *catalog.Schema, schema, name string) bool {
	if r := Lookup(s, "", name); r != nil || Find(schema, name) != nil {
		return r != nil && r.Schema == schema
	}
	return s.Lookup("", name) == catalog.QualifiedName(schema, name)
}

// QuotedName returns the name of a relation as SQL: quoted if necessary, and with its schema if the search path does not find it.
func QuotedName(s *catalog.Schema, schema, name string) string {
	if isVisible(s, schema, name) {
		return function.QuoteName(name)
	}
	return function.QuoteName(schema) + "." + function.QuoteName(name)
}

// quotedName returns the name of a relation as SQL, with its schema only if the search path does not find it.
func (w *pgCatalog) quotedName(o *object) string { return QuotedName(w.schema, o.schema, o.name) }

// qualifiedName returns the name of a relation as SQL, always with its schema.
func (o *object) qualifiedName() string {
	return function.QuoteName(o.schema) + "." + function.QuoteName(o.name)
}
