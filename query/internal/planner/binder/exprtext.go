package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/parse"
)

// deparse converts an expression back to SQL.
func deparse(n *pgquery.Node) (string, error) { return parse.Expression(n) }

// exprPrefix makes a statement of an expression. The locations in a result of parseExpr count it.
const exprPrefix = "select "

// parseExpr parses an expression. The empty string is NULL.
func parseExpr(text string) (*pgquery.Node, error) {
	if text == "" {
		text = "null"
	}
	list, err := parse.Parse(exprPrefix + text)
	if err != nil {
		return nil, err
	}
	return list[0].Stmt.GetSelectStmt().TargetList[0].GetResTarget().Val, nil
}
