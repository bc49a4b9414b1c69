package binder

import (
	"slices"
	"unicode/utf8"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A resolver is what queries and DDL share. It looks up the names of relations, types and collations, records what it has
// found, and gives errors their position in the SQL text. It binds no expression.
type resolver struct {
	schema *catalog.Schema
	sql    string
	// bytes is the location of the last call of positionOf, and runes the number of characters before it.
	bytes, runes int
	// stored is true while the binder is in stored SQL, whose calls do not depend on the search path.
	stored bool
	// template is the innermost one that is being bound; may be nil.
	template *template
	// views are the views whose queries are being bound, the innermost last.
	views []*catalog.Table

	// tables are the tables that the statement refers to.
	tables []*catalog.Table
	// needs are the privileges that the statement needs.
	needs []plan.RequiredPrivilege
	// namesRowType is true if the statement uses the name of a table as a type.
	namesRowType bool
	// namesType is true if the statement names a user-defined type. Without tables, its plan then counts as one that shows the schema.
	namesType bool
	// names records how the names in the statement were resolved. It is nil if that is not needed.
	names *resolvedNames
}

// positionOf converts a byte location of the syntax tree to a character position from 1, like parse.Position. It
// counts from the last location, which is usually close.
func (b *resolver) positionOf(location int32) int {
	n := int(location)
	switch {
	case n < 0 || n > len(b.sql) || len(b.views) > 0 || b.template != nil: // these are not a part of the statement
		return 0
	case n < b.bytes:
		b.runes -= utf8.RuneCountInString(b.sql[n:b.bytes])
	default:
		b.runes += utf8.RuneCountInString(b.sql[b.bytes:n])
	}
	b.bytes = n
	return b.runes + 1
}

// unsupported returns the error for a feature that is not supported, with the position of n.
func (b *resolver) unsupported(n any, what string) error {
	at := 0
	if node, ok := n.(*pgquery.Node); ok { // a wrapper, which has no location
		m := node.ProtoReflect()
		if f := m.WhichOneof(m.Descriptor().Oneofs().Get(0)); f != nil {
			n = m.Get(f).Message().Interface()
		}
	}
	if l, ok := n.(interface{ GetLocation() int32 }); ok {
		at = b.positionOf(l.GetLocation())
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported", what).At(at)
}

// isStored reports whether a node is in stored SQL. There a name without a schema is that of a built-in function, whatever the path is.
func (b *resolver) isStored(location int32) bool {
	return b.stored || len(b.views) > 0 || location == storedCall || b.inStandardBody()
}

// inStandardBody reports whether the statement is one of a body with RETURN or BEGIN ATOMIC that is being called.
func (b *resolver) inStandardBody() bool {
	_, visibility := b.schema.Body()
	return visibility != nil && visibility.IsStored
}

// enterStored sets b.stored until leave is called.
func (b *resolver) enterStored() (leave func()) {
	outer := b.stored
	b.stored = true
	return func() { b.stored = outer }
}

// Table finds a table by its name.
func Table(schema *catalog.Schema, sql string, r *pgquery.RangeVar) (*catalog.Table, error) {
	return (&resolver{schema: schema, sql: sql}).table(r)
}

// table finds a table by its name, like relation. It returns an error for a view.
func (b *resolver) table(r *pgquery.RangeVar) (*catalog.Table, error) {
	t, err := b.relation(r)
	if err == nil && t.View != nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", t.Name).With("It is a "+t.Kind()+".", "").At(b.positionOf(r.Location))
	}
	return t, err
}

// Relation finds a table or a view by its name.
func Relation(schema *catalog.Schema, sql string, r *pgquery.RangeVar) (*catalog.Table, error) {
	return (&resolver{schema: schema, sql: sql}).relation(r)
}

// relation finds a table or a view by its name, and adds it to the statement's tables. It returns an error for a system
// relation.
func (b *resolver) relation(r *pgquery.RangeVar) (*catalog.Table, error) {
	at := b.positionOf(r.Location)
	if systemRelation := b.systemTable(r); systemRelation != nil {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", systemRelation.Name).At(at)
	}
	name := relationName(b.schema, r)
	if t := b.schema.Table(name); t != nil {
		if catalog.IsTemporary(t.Namespace) && t.Namespace != b.schema.TemporaryNamespace() {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot access temporary tables of other sessions").At(at)
		}
		if !slices.Contains(b.tables, t) {
			b.tables = append(b.tables, t)
		}
		return t, nil
	}
	if b.schema.IsNameTaken(name) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", r.Relname).At(at)
	}
	if r.Schemaname != "" {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", r.Schemaname+"."+r.Relname).At(at)
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", r.Relname).SuggestName(r.Relname, b.schema.Names(false)).At(at)
}
