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
	if x.Op != plan.Exists {
		need[x.Sub.Outputs()[0]] = true
	}
	operand, ok := c.assignments(x.Args)
	rows := c.rel(x.Sub, need)
	if rows == nil || !ok || c.effects > effects {
		return nil
	}
	// The flag of the state says that there was a row, and the result is in a slot.
	state, result, enough, k := c.addState(), c.addSlots(1), new(enoughRows), kindOf(x.Type)
	empty, column := value.NewBool(x.Op == plan.AllOf), -1
	if x.Op != plan.Exists {
		column = c.slotOf[x.Sub.Outputs()[0]]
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
			r.slots[result], r.states[state].flag = asKind(r.slots[column], k), true
			return nil
		}
	default: // one row can decide; otherwise a null makes the result null
		decides := x.Op == plan.AnyOf
		rows.emit = func(r *rowRun) error {
			switch left, v := r.slots[operand[0].slot], r.slots[column]; {
			case left.IsNull() || v.IsNull():
				r.slots[result] = value.Value{}
			case x.Test.Holds(value.Compare(left, v)) == decides:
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
		err := r.assign(operand)
		if err == nil {
			err = enough.consume(r, rows)
		}
		r.states[known].flag = isFixed
		return r.slots[result], err
	}
}

func errSeveralRows() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "more than one row returned by a subquery used as an expression")
}
