package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/plan"
)

// in binds IN with a list of expressions.
//
// IN with a subquery is another node of the syntax tree: see binder.subquery.
func (b *binder) in(s *scope, x *pgquery.A_Expr, negative bool) (*plan.Expr, error) {
	left, err := b.expr(s, x.Lexpr)
	if err != nil {
		return nil, err
	}
	list := []*plan.Expr{left}
	for _, n := range x.Rexpr.GetList().GetItems() {
		e, err := b.expr(s, n)
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	if err := b.countCopies(left, len(list)-2); err != nil {
		return nil, err
	}
	return b.computeOnce(left, func(left *plan.Expr) (*plan.Expr, error) {
		list[0] = left
		return b.inList(s, x, list, negative)
	})
}

// inList binds list[0] IN (list[1:]) as an OR of equalities, or with negative as NOT IN. It may convert the elements
// of list in place.
//
// This follows PostgreSQL's transformAExprIn. The OR gives SQL's nulls for free: without a match, a null in the list makes
// IN null, so NOT IN is never true.
func (b *binder) inList(s *scope, x *pgquery.A_Expr, list []*plan.Expr, negative bool) (*plan.Expr, error) {
	left, result := list[0], &plan.Expr{Op: plan.Or, Type: plan.Boolean, At: b.positionOf(x.Location)}
	// Elements that do not depend on the row are converted to a common type if there is one. The others are compared
	// in their own types.
	constants, positions := []*plan.Expr{left}, []int(nil)
	for i, e := range list {
		if i > 0 && !s.dependsOnRow(e) {
			constants, positions = append(constants, e), append(positions, i)
		}
	}
	literals := left.Type.Fixed && !slices.ContainsFunc(constants[1:], func(e *plan.Expr) bool { return !isUntyped(e) }) // each takes the form of the char(n)
	if _, err := commonKind(constants, "IN"); err == nil && len(positions) > 1 && !literals {
		if _, err := b.unify(constants, "IN"); err != nil {
			return nil, err
		}
		for i, at := range positions {
			list[at] = constants[i+1]
		}
	}
	for _, e := range list[1:] {
		equality, err := b.applyTest(s, x, "=", left, e)
		if err != nil {
			return nil, err
		}
		result.Args = append(result.Args, equality)
	}
	if len(result.Args) == 1 {
		result = result.Args[0]
	}
	if negative {
		result = plan.Negation(result)
	}
	return result, nil
}

// dependsOnRow reports whether an expression refers to a column of the query itself.
func (s *scope) dependsOnRow(e *plan.Expr) (varies bool) {
	if e.Op == plan.Constant {
		return false
	}
	e.ReferencedColumns(func(id plan.ID) {
		for _, src := range s.sources {
			varies = varies || slices.ContainsFunc(src.columns, func(c namedColumn) bool { return c.id == id })
		}
	})
	return varies
}

// between binds BETWEEN and BETWEEN SYMMETRIC.
//
// As in PostgreSQL, x BETWEEN a AND b is x >= a AND x <= b, so a volatile x is evaluated twice.
func (b *binder) between(s *scope, x *pgquery.A_Expr) (*plan.Expr, error) {
	at := b.positionOf(x.Location)
	e, err := b.expr(s, x.Lexpr)
	if err != nil {
		return nil, err
	}
	symmetric := x.Kind == pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM || x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM
	copies := 1 // additional copies of e in the plan
	if symmetric {
		copies = 3
	}
	if err := b.countCopies(e, copies); err != nil {
		return nil, err
	}
	ends := make([]*plan.Expr, 2)
	for i, n := range x.Rexpr.GetList().GetItems() {
		if ends[i], err = b.expr(s, n); err != nil {
			return nil, err
		}
		if err := b.countCopies(ends[i], copies/2); err != nil {
			return nil, err
		}
	}
	inRange := func(low, high *plan.Expr) (*plan.Expr, error) {
		l, err := b.applyTest(s, x, ">=", e, low)
		if err != nil {
			return nil, err
		}
		h, err := b.applyTest(s, x, "<=", e, high)
		if err != nil {
			return nil, err
		}
		return &plan.Expr{Op: plan.And, Type: plan.Boolean, Args: []*plan.Expr{l, h}, At: at}, nil
	}
	out, err := inRange(ends[0], ends[1])
	if err != nil {
		return nil, err
	}
	if symmetric {
		other, err := inRange(ends[1], ends[0])
		if err != nil {
			return nil, err
		}
		out = &plan.Expr{Op: plan.Or, Type: plan.Boolean, Args: []*plan.Expr{out, other}, At: at}
	}
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN || x.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM {
		out = plan.Negation(out)
	}
	return out, nil
}
