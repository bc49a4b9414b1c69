package naive

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var null value.Value

// eval evaluates an expression for the current row, whose columns are in e.frame.
func (e *evaluator) eval(x *plan.Expr) (value.Value, error) {
	switch x.Op {
	case plan.Constant:
		return x.Value, nil
	case plan.Column:
		return e.frame[x.ID], nil
	case plan.Param:
		return e.in.Params[x.N-1], nil
	case plan.Now:
		return e.in.Now, nil
	case plan.And, plan.Or:
		return e.andOr(x)
	case plan.Case:
		return e.caseExpr(x)
	case plan.Coalesce:
		for _, a := range x.Args {
			if v, err := e.eval(a); err != nil || !v.IsNull() {
				return v, err
			}
		}
		return null, nil
	case plan.Let:
		v, err := e.eval(x.Args[0])
		if err != nil {
			return null, err
		}
		e.frame[x.ID] = v
		return e.eval(x.Args[1])
	case plan.Exists, plan.Scalar, plan.AnyOf, plan.AllOf:
		return e.subquery(x)
	}
	args := make([]value.Value, len(x.Args))
	for i, a := range x.Args {
		var err error
		if args[i], err = e.eval(a); err != nil {
			return null, err
		}
	}
	if plan.ParsesTime(x) {
		return plan.ParseAt(x, args, e.in.Now)
	}
	return x.Apply(args)
}

// andOr evaluates AND or OR. One deciding argument is enough; otherwise a null makes the result null.
func (e *evaluator) andOr(x *plan.Expr) (value.Value, error) {
	decides := x.Op == plan.Or
	open := false
	for _, a := range x.Args {
		v, err := e.eval(a)
		switch {
		case err != nil:
			return null, err
		case v.IsNull():
			open = true
		case v.Bool() == decides:
			return v, nil
		}
	}
	if open {
		return null, nil
	}
	return value.NewBool(!decides), nil
}

// caseExpr evaluates CASE: the result of the first condition that is true, or else the last argument.
func (e *evaluator) caseExpr(x *plan.Expr) (value.Value, error) {
	last := len(x.Args) - 1
	for i := 0; i < last; i += 2 {
		ok, err := e.holds(x.Args[i])
		if err != nil {
			return null, err
		}
		if ok {
			return e.eval(x.Args[i+1])
		}
	}
	return e.eval(x.Args[last])
}

// subquery evaluates EXISTS, a scalar subquery, or ANY or ALL over a subquery.
func (e *evaluator) subquery(x *plan.Expr) (value.Value, error) {
	left := make([]value.Value, len(x.Args))
	var failure error // counts only if the subquery has a row, or after an effect
	for i, a := range x.Args {
		if left[i], failure = e.eval(a); failure != nil {
			break
		}
	}
	if failure != nil && slices.ContainsFunc(x.Args, func(a *plan.Expr) bool { return plan.CallsOf(a)&plan.ChangesSession != 0 }) {
		return null, failure
	}
	list, known := e.once[x]
	if !known {
		var err error
		if list, err = e.rows(x.Sub); err != nil {
			return null, err
		}
		if plan.Volatile(x.Sub) && !e.varies(x.Sub) { // it runs once, and would have other rows the next time
			e.once[x] = list
		}
	}
	switch x.Op {
	case plan.Exists:
		return value.NewBool(len(list) > 0), nil
	case plan.Scalar:
		if len(list) > 1 {
			return null, sqlstate.New(sqlstate.CardinalityViolation, "more than one row returned by a subquery used as an expression")
		}
		if len(list) == 0 {
			return null, nil
		}
		return list[0][0], nil
	}
	if failure != nil && len(list) > 0 {
		return null, failure
	}
	decides, open := x.Op == plan.AnyOf, false
	for _, r := range list {
		switch result := plan.CompareRows(x.Test, left, r); {
		case result.IsNull():
			open = true
		case result.Bool() == decides:
			return value.NewBool(decides), nil
		}
	}
	if open {
		return null, nil
	}
	return value.NewBool(!decides), nil
}
