package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// limit binds LIMIT and OFFSET for rel. Without OFFSET and locking, it puts the limit below a projection of sorted rows that calls
// functions with an effect.
//
// As in PostgreSQL, a null count means no limit and a null offset means 0. Neither can refer to the query's own columns.
func (b *binder) limit(s *scope, rel plan.Rel, q *pgquery.SelectStmt, locksRows bool) (plan.Rel, error) {
	if q.LimitCount == nil && q.LimitOffset == nil {
		return rel, nil
	}
	l := &plan.Limit{}
	for _, part := range []struct {
		n    *pgquery.Node
		name string
		to   **plan.Expr
	}{{q.LimitCount, "LIMIT", &l.Count}, {q.LimitOffset, "OFFSET", &l.Offset}} {
		if part.n == nil {
			continue
		}
		e, err := b.expr(&scope{outer: s.outer, ctes: s.ctes, place: part.name}, part.n)
		if err == nil && e.Kind().Number() && !e.Kind().CastsImplicitly(value.Int8) { // rounded, as by an assignment
			e = plan.Convert(e, value.Type{Kind: value.Int8})
		}
		if err == nil {
			e, err = b.coerce(e, value.Type{Kind: value.Int8}, "argument of "+part.name)
		}
		if err != nil {
			return nil, err
		}
		if e.Op != plan.Constant || !e.Value.IsNull() { // LIMIT ALL is a null
			*part.to = e
		}
	}
	if q.LimitOption == pgquery.LimitOption_LIMIT_OPTION_WITH_TIES && q.LimitCount != nil {
		var err error
		if rel, err = b.withTies(rel, l, q); err != nil {
			return nil, err
		}
	}
	l.Input = rel
	if p, ok := rel.(*plan.Project); ok && l.Offset == nil && !locksRows {
		if _, sorted := p.Input.(*plan.Sort); sorted && slices.ContainsFunc(p.Columns, func(c plan.Computed) bool { return plan.NeedsSessionNode(c.Expr) }) {
			l.Input = p.Input // functions with an effect are not called for the rows beyond the limit
			return &plan.Project{Input: l, Columns: p.Columns}, nil
		}
	}
	return l, nil
}

// withTies implements FETCH FIRST ... WITH TIES for the sorted rows rel: it keeps those whose rank is at most the sum of offset and
// count. It changes l to apply the offset, and the count only if that is not positive.
//
// Peers of the last row have its rank, so they pass too.
func (b *binder) withTies(rel plan.Rel, l *plan.Limit, q *pgquery.SelectStmt) (plan.Rel, error) {
	last, projected := rel.(*plan.Project)
	if projected {
		rel = last.Input
	}
	sorted, ok := rel.(*plan.Sort)
	switch {
	case q.LimitCount.GetAConst().GetIsnull():
		return nil, sqlstate.New(sqlstate.InvalidRowsInLimit, "row count cannot be null in FETCH FIRST ... WITH TIES clause")
	case !ok, l.Count == nil:
		return nil, b.unsupported(q.LimitCount, "WITH TIES for this query")
	case plan.IsVolatile(l.Count), l.Offset != nil && plan.IsVolatile(l.Offset):
		return nil, b.unsupported(q.LimitCount, "WITH TIES with a volatile count or offset")
	}
	long := value.Type{Kind: value.Int8}
	zero := &plan.Expr{Op: plan.Constant, Type: long, Value: value.NewInt(value.Int8, 0)}
	compare := func(x *plan.Expr, t plan.Test, y *plan.Expr) *plan.Expr {
		return &plan.Expr{Op: plan.Compare, Test: t, Type: plan.Boolean, Args: []*plan.Expr{x, y}}
	}
	w := &plan.Window{Input: sorted, Keys: sorted.Keys, Funcs: []plan.Windowed{{ID: b.newID(), Type: long, Name: "rank", Frame: plan.DefaultFrame}}}
	rank := plan.ColumnRef(w.Funcs[0].ID, long)
	if l.Offset != nil { // subtracted, as the sum can overflow
		skipped := &plan.Expr{Op: plan.Greatest, Type: long, Args: []*plan.Expr{l.Offset, zero}}
		rank = &plan.Expr{Op: plan.Calculate, Type: long, N: int(value.Sub), Args: []*plan.Expr{rank, skipped}}
	}
	withinCount := compare(rank, plan.LessEqual, l.Count)
	if l.Count.Op != plan.Constant { // a null is no limit
		withinCount = &plan.Expr{Op: plan.Or, Type: plan.Boolean, Args: []*plan.Expr{withinCount, {Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{l.Count}}}}
	}
	l.Count = &plan.Expr{Op: plan.Case, Type: long, Args: []*plan.Expr{compare(l.Count, plan.LessEqual, zero), l.Count, {Op: plan.Constant, Type: long}}}
	kept := &plan.Project{Input: &plan.Sort{Input: &plan.Filter{Input: w, Cond: withinCount}, Keys: sorted.Keys}}
	if projected {
		kept.Columns = last.Columns
		return kept, nil
	}
	for _, id := range sorted.Outputs() {
		kept.Columns = append(kept.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, plan.ColumnType(sorted, id))})
	}
	return kept, nil
}
