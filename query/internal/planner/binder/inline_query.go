package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// A stable SQL function that is one query reads what its caller reads, so it is a subquery by another name. As one, the caller's
// conditions reach its indexes, and its lookups for many rows run in batches.

// canInlineQuery reports whether the definition of a function and the place of a call let its query replace the call. The tables of a view
// are read with the privileges of its owner and those of a function with the caller's, so a view keeps its calls.
func (b *binder) canInlineQuery(c *userCall) bool {
	f := c.function
	return b.ctx != nil && b.names == nil && len(b.views) == 0 && len(b.inlined) < maxInlineDepth && !slices.Contains(b.inlined, f.Key()) &&
		f.Language == "sql" && f.Volatility != "volatile" && !f.SecurityDefiner && len(f.Settings) == 0 && f.Returns != catalog.ReturnsVoid && !f.HasDomain() &&
		!b.hasConstrainedField(c.record) &&
		!slices.ContainsFunc(f.Args, func(a catalog.Argument) bool { return a.IsPolymorphic() || system.IsRowType(a.Type) }) &&
		!slices.ContainsFunc(c.args, func(e *plan.Expr) bool { return plan.IsVolatile(e) || plan.ContainsSubquery(e) })
}

// inlineQuery returns the query of a SQL function for the arguments of a call, with the columns of the function's result. It returns nil
// if the function must be called, which then reports any error of its body, or if suits rejects the query.
func (b *binder) inlineQuery(c *userCall, suits func(plan.Rel) bool) *plan.Project {
	if !b.canInlineQuery(c) {
		return nil
	}
	f := c.function
	body := BodyOf(b.schema, f)
	list, err := parse.Parse(body)
	if err != nil || len(list) != 1 || list[0].Stmt.GetSelectStmt() == nil {
		return nil
	}
	inner, s, substitute := b.enterFunction(c)
	inner.sql = body
	rel, out, err := inner.query(s, list[0].Stmt.GetSelectStmt(), queryOptions{})
	b.nodes += inner.nodes
	if err != nil || len(out) != len(c.columns) || !inner.isSelfContained(f) || plan.Volatile(rel) || !suits(rel) {
		return nil
	}
	p := &plan.Project{Input: rel}
	for i, column := range out {
		e, err := inner.assign(plan.ColumnRef(column.id, column.typ), &catalog.Column{Type: c.columns[i].typ})
		if err != nil || column.typ.Kind == value.Record || column.hidden {
			return nil
		}
		p.Columns = append(p.Columns, plan.Computed{ID: inner.newID(), Expr: e})
	}
	p, _ = plan.Map(p, func(e *plan.Expr) *plan.Expr { return plan.RewriteDeep(e, substitute) }).(*plan.Project)
	if b.checkComplexity() != nil {
		return nil
	}
	b.lastID, b.procedures, b.namesType = inner.lastID, b.procedures || inner.procedures, b.namesType || inner.namesType
	for _, t := range inner.tables {
		if !slices.Contains(b.tables, t) {
			b.tables = append(b.tables, t)
		}
	}
	b.requireOfInlined(f, inner.needs)
	return p
}

// isSelfContained reports whether the body of a function that b has bound needs nothing that only a statement of its own can have.
func (b *binder) isSelfContained(f *catalog.Function) bool {
	return len(b.facts) == 0 && len(b.params) == len(f.Args) && b.functions == nil && !b.readsSystemTables && len(b.systemTables) == 0 &&
		!b.hasModifyingCTE && len(b.locks) == 0 && !slices.ContainsFunc(b.tables, (*catalog.Table).IsParent) && !slices.ContainsFunc(b.tables, (*catalog.Table).HasRowSecurity)
}

// inlineAggregate returns the subquery for a call of a function that aggregates rows of a table for each row of the caller. It is nil for
// other calls: a call finds one row by its key as fast as a join does.
func (b *binder) inlineAggregate(c *userCall) *plan.Expr {
	correlated := false
	for _, e := range c.args {
		e.ReferencedColumns(func(plan.ID) { correlated = true })
	}
	if !correlated || c.packed || len(c.columns) != 1 {
		return nil
	}
	p := b.inlineQuery(c, func(r plan.Rel) bool {
		for p, ok := r.(*plan.Project); ok; p, ok = r.(*plan.Project) {
			r = p.Input
		}
		a, ok := r.(*plan.Aggregate)
		return ok && len(a.Group) == 0 && cannotFail(a)
	})
	if p == nil {
		return nil
	}
	return nullIfAnyNull(&plan.Expr{Op: plan.Scalar, Type: c.columns[0].typ, Sub: p, At: c.at}, c.args, c.function.Strict)
}

// cannotFail reports whether a plan only compares and aggregates stored values. As a join, a subquery can be computed for rows that no
// call would have read.
func cannotFail(r plan.Rel) bool {
	ok := true
	plan.EachExpr(r, func(e *plan.Expr) {
		e.Walk(func(e *plan.Expr) bool {
			switch e.Op {
			case plan.Column, plan.Constant, plan.Param, plan.Now, plan.Compare, plan.And, plan.Or, plan.Not, plan.IsNull, plan.Coalesce:
			case plan.Cast:
				ok = ok && plan.WithoutWidening(e) != e
			default:
				ok = false
			}
			return ok
		})
	})
	return ok && !slices.ContainsFunc(r.Inputs(), func(in plan.Rel) bool { return !cannotFail(in) })
}
