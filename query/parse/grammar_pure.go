//go:build !cgo

package parse

import (
	"errors"

	tree "github.com/pganalyze/pg_query_go/v6"
	pgquery "github.com/wasilibs/go-pgquery"
	"github.com/wasilibs/go-pgquery/parser"
)

// grammar parses SQL with PostgreSQL's parser compiled to WebAssembly. JSON is the faster way to get the tree
// out of it; statements that parseJSON does not know are parsed again.
func grammar(sql string) (*tree.ParseResult, error) {
	text, err := pgquery.ParseToJSON(sql)
	if err != nil {
		return nil, err
	}
	if t := parseJSON(text); t != nil {
		return t, nil
	}
	return pgquery.Parse(sql)
}

// deparse returns a syntax tree as SQL.
func deparse(t *tree.ParseResult) (string, error) { return pgquery.Deparse(t) }

// syntaxError returns the message of the parser's error, and its position in characters from 1.
func syntaxError(err error) (message string, position int) {
	var e *parser.Error
	if errors.As(err, &e) {
		return e.Message, e.Cursorpos
	}
	return err.Error(), 0
}
