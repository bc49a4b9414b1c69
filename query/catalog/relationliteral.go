package catalog

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/txn"
)

// Stored SQL can name a relation in a string, as in nextval('tickets') or 'parts'::regclass. PostgreSQL stores the OID instead. Here the
// string has the namespace, and follows the relation to a new name.

// RelationLiteral returns the string that names a relation, by its QualifiedName, under every search path.
func RelationLiteral(qualified string) string {
	namespace, name := SplitName(qualified)
	return function.QuoteName(namespace) + "." + function.QuoteName(name)
}

// SplitRelationLiteral returns the parts of a string that names a relation or another object. The namespace is empty if it has none.
func SplitRelationLiteral(text string) (namespace, name string) {
	for text = strings.TrimSpace(text); ; {
		var part string
		if rest, quoted := strings.CutPrefix(text, `"`); quoted {
			for {
				before, after, found := strings.Cut(rest, `"`)
				part += before
				if rest = after; !found || !strings.HasPrefix(rest, `"`) {
					break
				}
				part, rest = part+`"`, rest[1:]
			}
			text = strings.TrimSpace(rest)
		} else {
			end := strings.IndexByte(text+".", '.')
			part, text = strings.ToLower(strings.TrimSpace(text[:end])), text[end:]
		}
		namespace, name = name, part
		if !strings.HasPrefix(text, ".") {
			break
		}
		text = strings.TrimSpace(text[1:])
	}
	return namespace, name
}

// literalsOf returns the strings in a syntax tree that name a relation, given by its QualifiedName.
func literalsOf(tree *pgquery.Node, qualified string) (list []*pgquery.String) {
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		if literal := storedsql.RelationLiteral(n); literal != nil {
			if namespace, name := SplitRelationLiteral(literal.Sval); QualifiedName(cmp.Or(namespace, PublicNamespace), name) == qualified {
				list = append(list, literal)
			}
		}
		return true
	})
	return list
}

// NamesRelation reports whether the SQL names a relation in a string.
func (p *StoredSQL) NamesRelation(qualified string) (found bool) {
	if _, bare := SplitName(qualified); storedsql.MayNameInString(p.Text, bare) {
		rewritePart(p.Part, p.Text, func(tree *pgquery.Node) bool {
			found = found || literalsOf(tree, qualified) != nil
			return false
		})
	}
	return found
}

// NamesRelation reports whether the SQL of a table or a view names a relation in a string.
func (t *Table) NamesRelation(qualified string) (found bool) {
	t.eachSQL(func(p Part, sql *string) { found = found || (&StoredSQL{Part: p, Text: *sql}).NamesRelation(qualified) })
	return found
}

// RenameInLiterals changes the strings in all stored SQL that name a relation, which has got another QualifiedName. For a sequence it
// also changes the items of FROM.
func (s *Schema) RenameInLiterals(tx *txn.Tx, old, name string) (next *Schema, err error) {
	_, bare := SplitName(old)
	isSequence := s.Sequence(name) != nil
	parts := slices.DeleteFunc(s.SQLMentioning(bare), func(p StoredSQL) bool { return !isSequence && !storedsql.MayNameInString(p.Text, bare) })
	return s.ReplaceSQL(tx, parts, func(p StoredSQL) string {
		replacement := RelationLiteral(name)
		if p.Kind == DefaultPart { // as in NextvalDefault
			replacement = strings.TrimPrefix(replacement, PublicNamespace+".")
		}
		return rewritePart(p.Part, p.Text, func(tree *pgquery.Node) bool {
			list := literalsOf(tree, old)
			for _, literal := range list {
				literal.Sval = replacement
			}
			return (isSequence && renameInFrom(tree, old, name)) || list != nil
		})
	})
}

// renameInFrom gives a relation another QualifiedName in the items of FROM, and reports whether there are any. Its former name becomes
// their alias, for the references to its columns.
func renameInFrom(tree *pgquery.Node, old, name string) (found bool) {
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.RangeVar); ok && r.Schemaname != "" && QualifiedName(r.Schemaname, r.Relname) == old {
			r.Alias, found = cmp.Or(r.Alias, &pgquery.Alias{Aliasname: r.Relname}), true
			r.Schemaname, r.Relname = SplitName(name)
		}
		return true
	})
	return found
}
