package catalog

import (
	"cmp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/function"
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
	var parts []string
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
		parts = append(parts, part)
		if !strings.HasPrefix(text, ".") {
			break
		}
		text = strings.TrimSpace(text[1:])
	}
	if len(parts) > 1 {
		namespace = parts[len(parts)-2]
	}
	return namespace, parts[len(parts)-1]
}

// relationLiteral returns the string by which a part of a syntax tree names a relation, nil if it does not.
func relationLiteral(n any) *pgquery.String {
	switch n := n.(type) {
	case *pgquery.TypeCast:
		if _, name := parse.QualifiedName(n.TypeName.Names); name == "regclass" && len(n.TypeName.ArrayBounds) == 0 {
			return n.Arg.GetAConst().GetSval()
		}
	case *pgquery.FuncCall:
		if _, name := parse.QualifiedName(n.Funcname); function.TakesClass(name) && len(n.Args) > 0 {
			return n.Args[0].GetAConst().GetSval()
		}
	}
	return nil
}

// withRelationLiterals returns a table whose strings that name a relation, by its QualifiedName, are replaced by another text. It is nil if
// there are none.
func (t *Table) withRelationLiterals(qualified, replacement string) *Table {
	_, bare := SplitName(qualified)
	word, found := strings.ToLower(bare[:strings.IndexAny(bare+`"`, `"'\`)]), false
	next := t.withExpressions(func(p Part, sql string) string {
		if !strings.Contains(sql, "'") || !strings.Contains(strings.ToLower(sql), word) {
			return sql
		}
		return p.rewrite(sql, func(tree *pgquery.Node) (changed bool) {
			parse.Walk(tree.ProtoReflect(), func(n any) bool {
				if literal := relationLiteral(n); literal != nil {
					if namespace, name := SplitRelationLiteral(literal.Sval); QualifiedName(cmp.Or(namespace, PublicNamespace), name) == qualified {
						literal.Sval, changed, found = replacement, true, true
					}
				}
				return true
			})
			return changed
		})
	})
	if !found {
		return nil
	}
	return next
}

// NamesRelation reports whether the SQL of a table or a view names a relation in a string.
func (t *Table) NamesRelation(qualified string) bool {
	return t.withRelationLiterals(qualified, "") != nil
}

// RenameInLiterals changes the strings in all stored SQL that name a relation, which has got another QualifiedName.
func (s *Schema) RenameInLiterals(tx *txn.Tx, old, name string) (next *Schema, err error) {
	next = s
	for _, was := range s.TablesByName(nil) {
		if t := was.withRelationLiterals(old, RelationLiteral(name)); t != nil && err == nil && old != name {
			next, err = next.Alter(tx, was, t)
		}
	}
	return next, err
}
