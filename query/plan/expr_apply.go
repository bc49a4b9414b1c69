package plan

import (
	"context"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Apply computes an expression from the values of its arguments. It does not support operators that evaluate
// arguments conditionally, such as AND, OR, CASE and COALESCE, nor subqueries.
func (e *Expr) Apply(args []value.Value) (value.Value, error) {
	return e.ApplyContext(context.Background(), args)
}

// ApplyContext is like Apply. A call that takes long stops when ctx ends, and returns its error.
func (e *Expr) ApplyContext(ctx context.Context, args []value.Value) (value.Value, error) {
	switch e.Op {
	case IsNull:
		return value.NewBool(args[0].IsNull()), nil
	case Distinct:
		a, b := args[0], args[1]
		return value.NewBool(a.IsNull() != b.IsNull() || !a.IsNull() && value.Compare(a, b) != 0), nil
	case Call:
		return e.Func.CallContext(ctx, args)
	case Cast:
		return value.Cast(args[0], e.Type)
	case Assign:
		return value.Assign(args[0], e.Type)
	case Greatest, Least:
		best, sign := value.Value{}, 1 // the first of equal values
		if e.Op == Least {
			sign = -1
		}
		for _, v := range args {
			if !v.IsNull() && (best.IsNull() || value.Compare(v, best)*sign > 0) {
				best = v
			}
		}
		return best, nil
	}
	for _, v := range args {
		if v.IsNull() {
			return value.Value{}, nil
		}
	}
	switch e.Op {
	case Compare:
		return value.NewBool(e.Test.Holds(value.Compare(args[0], args[1]))), nil
	case Calculate:
		return value.Calculate(value.Op(e.N), args[0], args[1])
	case Negate:
		return value.Negate(args[0])
	case Not:
		return value.NewBool(!args[0].Bool()), nil
	}
	return value.Value{}, sqlstate.New(sqlstate.InternalError, "cannot evaluate expression %v", e)
}

// ExpectedBytes estimates the memory that Apply needs to build a text, so that it can be reserved first. Functions that multiply
// their input are known by name. For others it is the size of the arguments.
func (e *Expr) ExpectedBytes(args []value.Value) int {
	var n int64
	for i := range args {
		n += int64(len(args[i].Text()))
	}
	if e.Op == Call && len(args) > 1 {
		switch e.Func.Name {
		case "repeat":
			n *= max(args[1].Int(), 0)
		case "lpad", "rpad":
			n = max(args[1].Int(), 0)
		}
	}
	return int(min(min(n, function.MaxTextBytes)+elementBytes*e.parsedElements(args), math.MaxInt32))
}

// elementBytes is the memory of an element while a text is parsed into an array or a jsonb.
const elementBytes = 100

// parsedElements estimates into how many elements Apply divides a long text.
func (e *Expr) parsedElements(args []value.Value) int64 {
	if len(args) == 0 || len(args[0].Text()) <= maxFoldedBytes || args[0].Kind() != value.Text && args[0].Kind() != value.JSON {
		return 0
	}
	switch text := args[0].Text(); {
	case e.Op == Call && e.Func.Name == "string_to_array" && len(args) > 1 && (args[1].IsNull() || args[1].Text() != ""):
		return int64(strings.Count(text, args[1].Text())) // without a delimiter each character is an element
	case (e.Op == Cast || e.Op == Assign) && (e.Type.Kind == value.JSONB || e.Type.Kind == value.Array):
		return int64(strings.Count(text, ","))
	}
	return 0
}
