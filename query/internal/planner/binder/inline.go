package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
)

// maxInlineDepth bounds how deep inlined functions call each other.
const maxInlineDepth = 8

// inline returns the body of a SQL function with args substituted, to replace its call. Any node can then
// compute it without a session, so constraints and indexes can call it. It returns nil if the body is not one immutable
// expression, or if an argument is volatile or has a subquery. in is the scope of the call.
func (b *binder) inline(c *userCall, in *scope) *plan.Expr {
	f, args := c.function, c.args
	body, stored := b.inlineBody(f), slices.Contains(storedPlaces, in.place)
	if stored && !in.ofTable && f.Volatility != "immutable" {
		return nil
	}
	// The body may use a parameter any number of times, so substitution would repeat or drop the evaluation of an
	// argument.
	if body == nil || !stored && !f.SetsOnlyPath() || len(b.inlined) >= maxInlineDepth || slices.Contains(b.inlined, f.Key()) || slices.ContainsFunc(args, plan.IsVolatile) || slices.ContainsFunc(args, plan.ContainsSubquery) {
		return nil
	}
	inner, s, substitute := b.enterFunction(c)
	if stored || len(f.Settings) > 0 {
		inner.schema = ScopeOfBody(b.schema.WithSearchPath(f.InlinePath(), ""), f)
	}
	if stored {
		s.place, s.ofTable, s.formerTypes = constraintPlace, in.ofTable, in.formerTypes
	}
	e, err := inner.expr(s, body)
	b.nodes += inner.nodes // functions that call each other several times grow exponentially
	if err == nil {
		inner.schema, _ = inner.schema.Body() // the cast to the result is no part of the body
		e, err = inner.assign(e, &catalog.Column{Type: declaredType(f.Result)})
	}
	if err != nil || !inner.isSelfContained(f) || plan.VolatilityOf(e) != plan.ImmutableClass {
		return nil // the call reports an error of the body
	}
	if e = e.Rewrite(substitute); b.checkComplexity() != nil {
		return nil
	}
	b.lastID, b.procedures = inner.lastID, b.procedures || inner.procedures
	b.requireOfInlined(f, inner.needs)
	return nullIfAnyNull(e, args, f.Strict)
}

// enterFunction returns a binder and a scope for the body of a function. substitute then puts the arguments of a call in the place of the
// parameters, and removes positions, which refer to the body.
func (b *binder) enterFunction(c *userCall) (inner *binder, s *scope, substitute func(*plan.Expr) *plan.Expr) {
	f, args := c.function, c.args
	inner = &binder{resolver: resolver{schema: ScopeOfBody(b.schema, f)}, ctx: b.ctx, lastID: b.lastID, formerBody: b.formerBody, inlined: append(slices.Clip(b.inlined), f.Key())}
	s = &scope{sources: []*source{{name: f.Name}}, place: "functions"}
	byName := map[plan.ID]*plan.Expr{}
	for i, a := range f.Args {
		id, t := inner.newID(), plan.Collated(declaredType(a.Type), c.collation)
		byName[id], inner.params = args[i], append(inner.params, t)
		s.sources[0].columns = append(s.sources[0].columns, namedColumn{name: a.Name, id: id, typ: t})
	}
	return inner, s, func(e *plan.Expr) *plan.Expr {
		var arg *plan.Expr
		switch {
		case e.Op == plan.Param:
			arg = args[e.N-1]
		case e.Op == plan.Column && byName[e.ID] != nil:
			arg = byName[e.ID]
		case e.At == 0:
			return e
		default:
			e.At = 0 // the node is new, and a copy would hide its operands from Rewrite
			return e
		}
		b.nodes += plan.ExprSize(arg, b.maxNodes())
		return arg
	}
}

// inlineBody returns the expression that a SQL function selects, nil if it is another function or does more.
func (b *binder) inlineBody(f *catalog.Function) *pgquery.Node {
	if f.Language != "sql" || f.Returns != "" || system.IsRowType(f.Result) || f.HasDomain() ||
		slices.ContainsFunc(f.Args, func(a catalog.Argument) bool { return a.IsPolymorphic() || system.IsRowType(a.Type) }) {
		return nil
	}
	list, err := parse.Parse(BodyOf(b.schema, f))
	if err != nil || len(list) != 1 {
		return nil
	}
	return SoleExpression(list[0].Stmt)
}

// SoleExpression returns the expression of a SELECT that has one and no other clause, nil for other statements.
func SoleExpression(n *pgquery.Node) *pgquery.Node {
	s := n.GetSelectStmt()
	if len(s.GetTargetList()) != 1 { // also VALUES and set operations
		return nil
	}
	// Not by proto.Equal: its work depends on a hash of the binary, and so would the budgets.
	items := len(s.DistinctClause) + len(s.FromClause) + len(s.GroupClause) + len(s.WindowClause) + len(s.SortClause) + len(s.LockingClause)
	if items > 0 || s.IntoClause != nil || s.WithClause != nil || cmp.Or(s.WhereClause, s.HavingClause, s.LimitOffset, s.LimitCount) != nil {
		return nil
	}
	return s.TargetList[0].GetResTarget().Val
}

// nullIfAnyNull makes the body of a strict function null if an argument is.
//
// PostgreSQL does not call a STRICT function for a null argument, whereas its body alone might return something else.
func nullIfAnyNull(body *plan.Expr, args []*plan.Expr, strict bool) *plan.Expr {
	if !strict || len(args) == 0 {
		return body
	}
	e := &plan.Expr{Op: plan.Case, Type: body.Type}
	for _, a := range args {
		e.Args = append(e.Args, &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{a}}, &plan.Expr{Op: plan.Constant, Type: body.Type})
	}
	e.Args = append(e.Args, body)
	return e
}
