package storedsql

import (
	"iter"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
)

// Mentions reports whether SQL can have a name, in any case. It compares only the first word of a name that needs quotes. It does not
// allocate, so DDL can test all definitions before it parses some.
func Mentions(sql, name string) bool {
	first, _ := cutWord(name)
	for word, rest := cutWord(sql); first != "" && word != ""; word, rest = cutWord(rest) {
		if strings.EqualFold(word, first) {
			return true
		}
	}
	return first == ""
}

// Words returns the words of SQL. Ignoring case, they include the WordOf each name that it Mentions. Empty SQL has none.
func Words(sql string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest, more := sql, sql != ""; more; {
			var word string
			word, rest = cutWord(rest)
			more = yield(word) && word != "" // the last word is empty, like the word of a name without ASCII letters
		}
	}
}

// WordOf returns the word by which Mentions finds a name.
func WordOf(name string) string {
	word, _ := cutWord(name)
	return word
}

// cutWord returns the first run of ASCII letters, digits and underscores in a string, and what follows it.
func cutWord(text string) (word, rest string) {
	inWord := func(r rune) bool {
		return r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
	}
	text = strings.TrimLeftFunc(text, func(r rune) bool { return !inWord(r) })
	rest = strings.TrimLeftFunc(text, inWord)
	return text[:len(text)-len(rest)], rest
}

// RelationLiteral returns the string by which a part of a syntax tree names a relation, as in nextval('tickets') or 'parts'::regclass.
// It is nil for other parts.
func RelationLiteral(n any) *pgquery.String {
	switch n := n.(type) {
	case *pgquery.TypeCast:
		return literalOfType(n, "regclass")
	case *pgquery.FuncCall:
		if _, name := parse.QualifiedName(n.Funcname); function.TakesClass(name) && len(n.Args) > 0 {
			return n.Args[0].GetAConst().GetSval()
		}
	}
	return nil
}

// MayNameInString is a fast test for SQL that can have a RelationLiteral with a name.
func MayNameInString(sql, name string) bool {
	_, rest, found := strings.Cut(sql, "'")
	return found && Mentions(rest, name)
}

// TypeLiteral is RelationLiteral for a type, as in 'mood'::regtype.
func TypeLiteral(n any) *pgquery.String {
	if c, ok := n.(*pgquery.TypeCast); ok {
		return literalOfType(c, "regtype")
	}
	return nil
}

func literalOfType(c *pgquery.TypeCast, typeName string) *pgquery.String {
	if _, name := parse.QualifiedName(c.TypeName.Names); name != typeName || len(c.TypeName.ArrayBounds) > 0 {
		return nil
	}
	return c.Arg.GetAConst().GetSval()
}
