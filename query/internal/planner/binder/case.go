package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
)

// caseExpr binds both forms of CASE.
//
// CASE x WHEN a ... becomes CASE WHEN x = a ..., so a null x matches no branch. As in PostgreSQL, an x of unknown type is
// text, and set-returning functions are not allowed: they would run whichever branch is taken.
func (b *binder) caseExpr(s *scope, c *pgquery.CaseExpr) (*plan.Expr, error) {
	defer s.forbidSeries()()
	o := b.newOperation(s, c, nil, c.Location)
	if c.Arg == nil {
		return o.caseBranches(c, nil)
	}
	operand, err := o.operand(c.Arg)
	if b.withoutOperands(); err != nil {
		return nil, err
	}
	operand = b.unknownAsText(operand)
	if err := b.countCopies(operand, len(c.Args)-1); err != nil {
		return nil, err
	}
	e, err := b.computeOnce(operand, func(operand *plan.Expr) (*plan.Expr, error) { return o.caseBranches(c, operand) })
	o.refuseVolatileCopy(operand)
	return e, err
}

// caseBranches binds the branches of a CASE. operand is the value that they are compared with, nil if they have conditions.
func (o *operation) caseBranches(c *pgquery.CaseExpr, operand *plan.Expr) (*plan.Expr, error) {
	b, s, at := o.binder, o.scope, o.at
	var conds, results []*plan.Expr
	for _, n := range c.Args {
		w := n.GetCaseWhen()
		var cond *plan.Expr
		var err error
		outer := b.withoutOperands()
		if operand == nil {
			cond, err = b.condition(s, w.Expr, "CASE/WHEN")
		} else if cond, err = o.operand(w.Expr); err == nil {
			o.at = b.positionOf(w.Location)
			cond, err = o.test("=", operand, cond)
		}
		if b.restoreOperands(outer); err != nil {
			return nil, err
		}
		result, err := b.wholeExpr(s, w.Result)
		if err != nil {
			return nil, err
		}
		conds, results = append(conds, cond), append(results, result)
	}
	last := &plan.Expr{Op: plan.Constant}
	if c.Defresult != nil {
		var err error
		if last, err = b.wholeExpr(s, c.Defresult); err != nil {
			return nil, err
		}
	}
	place := 0 // as in PostgreSQL, ELSE has the first say in the type
	if b.formerTypes {
		place = len(results)
	}
	results = slices.Insert(results, place, last)
	t, err := b.unify(results, "CASE")
	if err != nil {
		return nil, err
	}
	last, results = results[place], slices.Concat(results[:place], results[place+1:])
	e := &plan.Expr{Op: plan.Case, Type: t, At: at}
	for i := range conds {
		e.Args = append(e.Args, conds[i], results[i])
	}
	e.Args = append(e.Args, last)
	return e, nil
}

// coalesce binds COALESCE, GREATEST and LEAST.
func (b *binder) coalesce(s *scope, op plan.Op, list []*pgquery.Node, name string, location int32) (*plan.Expr, error) {
	if op == plan.Coalesce {
		defer s.forbidSeries()()
	}
	args := make([]*plan.Expr, len(list))
	for i, n := range list {
		var err error
		if args[i], err = b.wholeExpr(s, n); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(args, isArray) {
		args = plan.MapExprs(args, b.asArray)
	}
	t, err := b.unify(args, name)
	if err == nil && op != plan.Coalesce {
		err = checkComparableFields(&plan.Expr{Op: plan.Column, Type: t, At: b.positionOf(location)})
	}
	return &plan.Expr{Op: op, Type: t, Args: args, At: b.positionOf(location)}, err
}
