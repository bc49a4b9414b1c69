package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// All collations here order by bytes. They differ only in which letters upper and lower change.

// hasASCIICase reports whether only ASCII letters have a case in a collation.
func hasASCIICase(c *pgquery.CollateClause) bool {
	_, name := parse.QualifiedName(c.Collname)
	return name != "default"
}

// usesASCIICase reports whether a string has such a collation, by a COLLATE clause or from a column. n is the syntax of e. A clause does not
// count in the definition of a table, whose stored index entries may have been computed without it.
func (b *binder) usesASCIICase(s *scope, n *pgquery.Node, e *plan.Expr) (ascii bool) {
	if c := n.GetCollateClause(); c != nil && !s.ofTable {
		return hasASCIICase(c)
	}
	e.Walk(func(e *plan.Expr) bool {
		if e.Op == plan.Column {
			column := columnAt(b.tables, s.origin(e))
			ascii = ascii || column != nil && column.ASCIICase ||
				s.ofTable && slices.ContainsFunc(s.sources[0].columns, func(c namedColumn) bool { return c.id == e.ID && c.asciiCase })
		}
		return e.Kind() == value.Text
	})
	return ascii
}

// changeASCIICase binds upper or lower for such a string.
func (b *binder) changeASCIICase(name string, e *plan.Expr, at int) (*plan.Expr, error) {
	const letters = "abcdefghijklmnopqrstuvwxyz"
	from, to := letters, strings.ToUpper(letters)
	if name == "lower" {
		from, to = to, from
	}
	return b.callFunction("translate", []*plan.Expr{e, plan.TextConstant(from), plan.TextConstant(to)}, at)
}
