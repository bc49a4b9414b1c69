package exec

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// subquery compiles EXISTS, ANY, ALL or a scalar subquery. It runs for each row, unless it has one result for the statement.
func (c *rowCompiler) subquery(x *plan.Expr) rowExpr {
	if c.lazy || plan.CallsVolatileFunction(x.Sub) || (plan.Volatile(x.Sub) && !slices.Contains(c.runOnce, x.Sub)) {
		return nil
	}
	need, effects := needs{}, c.effects
	var outputs []plan.ID
	if x.Op != plan.Exists {
		outputs = x.Sub.Outputs()[:max(len(x.Args), 1)]
	}
	for _, id := range outputs {
		need[id] = true
	}
	operand, ok := c.assignments(x.Args)
	rows := c.rel(x.Sub, need)
	if rows == nil || !ok || c.effects > effects {
		return nil
	}
	// The flag of the state says that there was a row, and the result is in a slot.
	state, result, enough, k := c.addState(), c.addSlots(1), new(enoughRows), kindOf(x.Type)
	empty, columns := value.NewBool(x.Op == plan.AllOf), make([]int, len(outputs))
	for i, id := range outputs {
		columns[i] = c.slotOf[id]
	}
	switch x.Op {
	case plan.Exists:
		rows.emit = func(r *rowRun) error {
			r.slots[result] = value.NewBool(true)
			return enough
		}
	case plan.Scalar:
		empty = value.Value{}
		rows.emit = func(r *rowRun) error {
			if r.states[state].flag {
				return errSeveralRows()
			}
			r.slots[result], r.states[state].flag = asKind(r.slots[columns[0]], k), true
			return nil
		}
	default: // one row can decide; otherwise a null makes the result null
		decides, scratch := x.Op == plan.AnyOf, c.addSlots(len(columns))
		rows.emit = func(r *rowRun) error {
			left, right := r.slots[operand[0].slot:][:len(columns)], r.slots[scratch:][:len(columns)]
			for i, slot := range columns {
				right[i] = r.slots[slot]
			}
			switch passes := plan.CompareRows(x.Test, left, right); {
			case passes.IsNull():
				r.slots[result] = value.Value{}
			case passes.Bool() == decides:
				r.slots[result] = value.NewBool(decides)
				return enough
			}
			return nil
		}
	}
	isFixed, known := len(c.ownParams) == 0 && plan.IsStatementConstant(x), c.addState()
	return func(r *rowRun) (value.Value, error) {
		if r.states[known].flag {
			return r.slots[result], nil
		}
		r.slots[result], r.states[state].flag = empty, false
		failure := r.assign(operand)
		if failure != nil {
			if !keepsOperandError(failure, x) {
				return value.Value{}, failure
			}
			clear(r.slots[operand[0].slot:][:len(operand)])
		}
		err := enough.consume(r, rows)
		if err == nil && r.slots[result].IsNull() {
			err = failure
		}
		r.states[known].flag = isFixed && err == nil
		return r.slots[result], err
	}
}

func errSeveralRows() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "more than one row returned by a subquery used as an expression")
}
