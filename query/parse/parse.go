package parse

import (
	"strings"
	"unicode/utf8"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Parse parses statements, which are separated by semicolons. Locations in the tree are byte offsets from 0.
func Parse(sql string) ([]*pgquery.RawStmt, error) {
	if len(sql) > MaxBytes {
		return nil, errTooLong(sql)
	}
	if !utf8.ValidString(sql) {
		return nil, sqlstate.New(sqlstate.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"")
	}
	if i := strings.IndexByte(sql, 0); i >= 0 {
		return nil, sqlstate.New(sqlstate.SyntaxError, "syntax error at a zero byte").At(Position(sql, i))
	}
	if exceedsMaxDepth(sql) {
		return nil, nesting.Syntax.Exceeded()
	}
	tree, err := grammar(sql)
	if err != nil {
		message, position := syntaxError(err)
		if strings.HasPrefix(message, "memory exhausted") || strings.HasSuffix(message, "recursion depth") {
			return nil, nesting.Syntax.Exceeded()
		}
		code := sqlstate.SyntaxError
		if strings.HasPrefix(message, "frame ") { // an invalid window frame
			code = sqlstate.WindowingError
		}
		return nil, sqlstate.New(code, "%s", message).At(position)
	}
	return tree.Stmts, nil
}

// Position converts a byte offset to a position in characters from 1, for errors. It returns 0 for a node
// without location.
func Position(sql string, location int) int {
	if location < 0 || location > len(sql) {
		return 0
	}
	return utf8.RuneCountInString(sql[:location]) + 1
}
