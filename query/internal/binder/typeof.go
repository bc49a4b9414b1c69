package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// typeOf binds pg_typeof(n).
//
// The result follows from the argument's type, so the argument is not evaluated.
func (b *binder) typeOf(s *scope, n *pgquery.Node, at int) (*plan.Expr, error) {
	e, err := b.expr(s, n)
	if err != nil {
		return nil, err
	}
	name := "unknown"
	if d := b.domainOfValue(s, n); d != nil {
		name = d.SQL()
	} else if !isUntyped(e) {
		name = system.QualifiedNameOf(e.Type)
	}
	regtype, _ := system.Type("regtype")
	return b.castRegType(&plan.Expr{Op: plan.Constant, Value: value.NewText(name), At: at}, regtype, at)
}

// domainOfValue returns the domain of an expression that is a cast, a column of a table, or a choice between such values of
// one domain. It returns nil for others. It reads the syntax tree because a bound expression only has the base type.
func (b *binder) domainOfValue(s *scope, n *pgquery.Node) *catalog.Type {
	var choices []*pgquery.Node
	switch x := n.GetNode().(type) {
	case *pgquery.Node_TypeCast:
		return b.domainOf(x.TypeCast.TypeName)
	case *pgquery.Node_ColumnRef:
		if e, err := b.reference(s, x.ColumnRef); err == nil {
			return b.domainAt(s.origin(e))
		}
	case *pgquery.Node_CoalesceExpr:
		choices = x.CoalesceExpr.Args
	case *pgquery.Node_MinMaxExpr:
		choices = x.MinMaxExpr.Args
	case *pgquery.Node_CaseExpr:
		choices = append(choices, x.CaseExpr.Defresult)
		for _, w := range x.CaseExpr.Args {
			choices = append(choices, w.GetCaseWhen().Result)
		}
	}
	if len(choices) == 0 {
		return nil
	}
	d := b.domainOfValue(s, choices[0])
	if d == nil || slices.ContainsFunc(choices[1:], func(n *pgquery.Node) bool { return b.domainOfValue(s, n) != d }) {
		return nil
	}
	return d
}

// domainAt returns the domain of a column of one of the statement's tables, nil if it has none.
func (b *binder) domainAt(p system.Place) *catalog.Type {
	if c := columnAt(b.tables, p); c != nil {
		return b.schema.Types[c.Domain]
	}
	return nil
}

// columnAt returns a column of one of some tables, nil if there is none at that place.
func columnAt(tables []*catalog.Table, p system.Place) *catalog.Column {
	for _, t := range tables {
		for i := range t.Columns {
			if system.PlaceOf(t, i) == p {
				return &t.Columns[i]
			}
		}
	}
	return nil
}
