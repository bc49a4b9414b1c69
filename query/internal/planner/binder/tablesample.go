package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// fromSample binds a table with TABLESAMPLE, as a filter that draws a number for each row. There are no pages to choose from, so
// SYSTEM is the same as BERNOULLI.
//
// With REPEATABLE the number is a function of the seed and the row's primary key, so the sample does not depend on the
// order in which rows are read.
func (b *binder) fromSample(s *scope, r *pgquery.RangeTableSample, locks *lockingQuery) (plan.Rel, []*source, error) {
	name, at := r.Relation.GetRangeVar(), b.positionOf(r.Location)
	rel, sources, err := b.fromTable(s, name, locks)
	if err != nil {
		return nil, nil, err
	}
	sampled := sources[0]
	switch namespace, method := parse.QualifiedName(r.Method); {
	case sampled.table == nil:
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "TABLESAMPLE clause can only be applied to tables and materialized views").At(b.positionOf(name.Location))
	case method != "bernoulli" && method != "system", namespace != "" && namespace != system.Catalog:
		return nil, nil, sqlstate.New(sqlstate.UndefinedObject, "tablesample method %s does not exist", method).At(at)
	case len(r.Args) != 1:
		return nil, nil, sqlstate.New(sqlstate.InvalidTablesampleArgument, "tablesample method %s requires 1 argument, not %d", method, len(r.Args)).At(at)
	}
	percent, err := b.sampleArgument(s, r.Args[0], value.Float4, "TABLESAMPLE")
	if err != nil {
		return nil, nil, err
	}
	double := value.Type{Kind: value.Float8}
	draw := &plan.Expr{Op: plan.Call, Type: double, Func: function.Scalars("random")[0]}
	if r.Repeatable != nil {
		seed, err := b.sampleArgument(s, r.Repeatable, value.Float8, "REPEATABLE")
		if err != nil {
			return nil, nil, err
		}
		draw = &plan.Expr{Op: plan.Call, Type: double, Func: function.Scalars(function.SampleDraw)[0], Args: []*plan.Expr{seed}}
		draw.Args = append(draw.Args, sampled.identity()...)
	}
	fraction := &plan.Expr{Op: plan.Call, Type: double, Func: function.Scalars(function.SampleFraction)[0], Args: []*plan.Expr{percent}}
	return &plan.Filter{Input: rel, Cond: &plan.Expr{Op: plan.Compare, Test: plan.Less, Type: plan.Boolean, Args: []*plan.Expr{draw, fraction}}}, sources, nil
}

// sampleArgument binds the percentage or the seed of TABLESAMPLE, which must be the same for all rows.
func (b *binder) sampleArgument(s *scope, n *pgquery.Node, kind value.Kind, clause string) (*plan.Expr, error) {
	e, err := b.expr(&scope{outer: s.outer, ctes: s.ctes, place: "functions in FROM"}, n)
	switch {
	case err != nil:
		return nil, err
	case plan.IsVolatile(e):
		return nil, b.unsupported(n, "a volatile argument of "+clause)
	case e.Kind().Number():
		return plan.Convert(e, value.Type{Kind: kind}), nil
	}
	return b.coerce(e, value.Type{Kind: kind}, "argument of "+clause)
}
