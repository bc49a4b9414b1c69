package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// typeOf binds pg_typeof(n).
//
// The result follows from the argument's type, so the argument is not evaluated.
func (b *binder) typeOf(s *scope, n *pgquery.Node, at int) (*plan.Expr, error) {
	e, err := b.wholeExpr(s, n)
	if err != nil {
		return nil, err
	}
	name := "unknown"
	if d := b.schema.DomainOf(e.Type); d != nil {
		name = DomainSQL(d, e.Type)
	} else if !isUntyped(e) {
		name = system.QualifiedNameOf(e.Type)
	}
	regtype, _ := system.Type("regtype")
	return b.castRegType(&plan.Expr{Op: plan.Constant, Value: value.NewText(name), At: at}, regtype, at)
}
