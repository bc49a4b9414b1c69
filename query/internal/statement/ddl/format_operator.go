package ddl

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/parse"
)

// requireOperatorFormat refuses a stored query that applies an operator to the rows of a subquery, unless that is a built-in comparison.
// Nodes of format 5 would ignore the pin of a created one.
func (ch *Change) requireOperatorFormat(query string) error {
	if ch.Runner.SupportsFormat(meta.FormatSubqueryOperators) {
		return nil
	}
	statements, err := parse.Parse(query)
	if err != nil {
		return err
	}
	parse.Walk(statements[0].Stmt.ProtoReflect(), func(n any) bool {
		if l, ok := n.(*pgquery.SubLink); ok && l.OperName != nil {
			if r := storedsql.OperatorNamed(l.OperName); r.Pin != 0 || !slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, r.Name) {
				err = runner.ErrBeforeUpgrade("operator "+r.Name+" with a subquery in a definition is", "Nodes of the old version cannot apply it.")
			}
		}
		return err == nil
	})
	return err
}
