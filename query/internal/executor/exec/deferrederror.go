package exec

import (
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The executor computes some values before it knows whether a row needs them: the parameters of a fragment, the bounds of a key, the build
// side of a join, the left operands of ANY and ALL, and a condition for all rows of a batch. An error there waits until a row uses the value.

// isDataError reports whether an error may wait for a row. It must not after an effect, because only the failure of the statement undoes that.
func isDataError(err error) bool {
	e, hasCode := errors.AsType[*sqlstate.Error](err)
	if !hasCode || len(e.Code) < 2 || e.Code == sqlstate.LockNotAvailable {
		return false
	}
	// A function can raise any code. These classes tell of the server or the transaction, and not of the data.
	return !slices.Contains([]sqlstate.Code{"08", "25", "40", "53", "57", "58", "72", "XX"}, e.Code[:2])
}

// keepsError reports whether the error of a further parameter waits for a row. isGiven is true for the parameter of a fragment. Others
// are search values.
func keepsError(err error, x *plan.Expr, isGiven bool) bool {
	return (isGiven || !plan.FailsWithoutRow(x)) && isDataError(err) && plan.CallsOf(x)&plan.ChangesSession == 0
}

// keepsOperandError reports whether the error of a left operand of ANY or ALL waits for a row of the subquery. Nulls then stand in for the
// operands: the result for them is null exactly if the subquery has a row.
func keepsOperandError(err error, x *plan.Expr) bool {
	hasEffect := func(operand *plan.Expr) bool { return plan.CallsOf(operand)&plan.ChangesSession != 0 }
	return isDataError(err) && !slices.ContainsFunc(x.Args, hasEffect)
}

// dropGiven removes the parameters that an outer Gather has computed.
func (in *Input) dropGiven() {
	n := len(in.Params) - int(in.given)
	in.Params, in.given = in.Params[:n:n], 0
	in.failures = slices.Clip(in.failures[:min(n, len(in.failures))])
}

// computeParams replaces the parameters that an outer Gather has computed by the values of list, which is compiled from exprs.
func (in *Input) computeParams(r *run, list []expr, exprs []*plan.Expr, areGiven bool) error {
	in.dropGiven()
	for i, e := range list {
		v, err := e.eval(r, &oneRow, batch.All(1))
		switch {
		case err == nil:
			in.Params = append(in.Params, v.Value(0))
		case keepsError(err, exprs[i], areGiven):
			in.failures = append(batch.Resize(in.failures, len(in.Params)), err)
			in.Params = append(in.Params, value.Value{})
		default:
			return err
		}
	}
	if areGiven {
		in.given = int32(len(list))
	}
	return nil
}

// param returns the value of the parameter with the number n, or the error of its computation.
func (in *Input) param(n int) (value.Value, error) {
	if n <= len(in.failures) && in.failures[n-1] != nil {
		return value.Value{}, in.failures[n-1]
	}
	return in.Params[n-1], nil
}

// guardsKeys reports whether one of some conjuncts needs no row, and precedes another. It may keep a bound of a key from failing, as in
// $1 <> 0 AND id = 10 / $1.
func guardsKeys(conds []*plan.Expr, needsNoRow func(*plan.Expr) bool) bool {
	return len(conds) > 1 && slices.ContainsFunc(conds[:len(conds)-1], needsNoRow)
}

// matchesBeforeError tests the rows of a batch one by one. It returns those that match before the first error, and that error.
func matchesBeforeError(cond predicate, r *run, b *batch.Batch) ([]int32, error) {
	rows := b.SelectedRows()
	var matches []int32
	for i := range rows {
		match, err := cond(r, b, rows[i:i+1])
		if err != nil {
			return matches, err
		}
		matches = append(matches, match...)
	}
	return matches, nil
}

// isEmpty reports whether a cursor ends without a row or an error. It consumes the cursor.
func isEmpty(next cursor) bool {
	for {
		b, err := next()
		if b == nil || err != nil {
			return err == nil
		}
		if b.Len() > 0 {
			return false
		}
	}
}
