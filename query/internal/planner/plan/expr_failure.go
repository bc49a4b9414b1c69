package plan

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// What can fail or has an effect meets no more rows than the text of its statement gives it. Queries keep a cast or a division away from
// bad rows by CASE, by the correlation of a subquery, or by LIMIT. SQL promises little here, but applications rely on what PostgreSQL does.
//
// This file says what can fail: every function, cast, operator, aggregate and scalar subquery, unless it has an entry here. A value beyond the
// limits of the implementation, such as a text of 1 GB or a numeric of 131,072 digits, counts as a lack of memory. rewrite_guards.go has the
// means by which rewrites obey the rule.
//
// As in PostgreSQL, a conjunct of WHERE or ON moves down to the table that it tests, even if it can fail.

// A risk says whether an expression can fail or have an effect.
type risk byte

// The risks, in ascending order. An expression has the highest risk of its parts.
const (
	neverFails risk = iota
	// failsForAll fails for every row or for none, as 1 / $1 does. PostgreSQL's planner evaluates such parts, so only a guard that
	// needs no row either protects them.
	failsForAll
	failsByRow
)

// CanFail reports whether an expression can fail or have an effect.
func CanFail(e *Expr) bool { return riskOf(e) > neverFails }

// canFailByRow reports whether it matters for which rows an expression is evaluated.
func canFailByRow(e *Expr) bool { return riskOf(e) == failsByRow }

func riskOf(e *Expr) risk {
	r, _ := assessRisk(e)
	return r
}

// assessRisk returns the risk of an expression, and whether its value can differ between rows.
func assessRisk(e *Expr) (r risk, varies bool) {
	switch {
	case e.Op == Column:
		return neverFails, true
	case e.Op == Call && e.Func.Volatile, e.Sub != nil && subqueryCanFail(e):
		return failsByRow, true
	}
	varies = e.Sub != nil
	for i, a := range e.Args {
		ofArgument, argumentVaries := assessRisk(a)
		r, varies = max(r, ofArgument), varies || argumentVaries
		switch {
		case !canReject(e, i):
		case argumentVaries:
			r = failsByRow
		default:
			r = max(r, failsForAll)
		}
	}
	if e.Op == Call && len(e.Args) == 0 && !acceptsAll(e) {
		r = failsForAll
	}
	return r, varies
}

func subqueryCanFail(e *Expr) bool {
	return riskBelow(e.Sub) > neverFails || (e.Op == Scalar && !isUniqueOn(e.Sub, nil, false))
}

// canReject reports whether the value of an argument can make the top of an expression fail.
func canReject(e *Expr, argument int) bool {
	switch e.Op {
	case Compare, Distinct, And, Or, Not, IsNull, Case, Coalesce, Greatest, Least, Let, AnyOf, AllOf:
		return false
	case Negate:
		return e.Kind().Integer() || !e.Kind().Number()
	case Calculate:
		return !isSafeArithmetic(e)
	case Cast, Assign:
		return !isSafeConversion(e)
	case Call:
		return !acceptsAll(e) && rejectsArgument(e, argument)
	}
	return true
}

// isSafeArithmetic reports whether a calculation can neither overflow nor divide by zero.
func isSafeArithmetic(e *Expr) bool {
	isNumeric := e.Kind() == value.Numeric
	if op := value.Op(e.N); op != value.Div && op != value.Mod {
		return isNumeric && (op == value.Add || op == value.Sub || op == value.Mul)
	}
	divisor := e.Args[1]
	if divisor.Op != Constant || divisor.Value.IsNull() || (!isNumeric && !e.Kind().Integer()) {
		return false
	}
	zero, err := value.Cast(value.NewInt(value.Int4, 0), value.Type{Kind: divisor.Kind()})
	return err == nil && value.Compare(divisor.Value, zero) > 0
}

// isSafeConversion reports whether each value of the operand of a Cast or an Assign has one in its type.
func isSafeConversion(e *Expr) bool {
	from, to := e.Args[0].Kind(), e.Kind()
	switch {
	case to == value.Text || to == value.Char:
		return e.Op == Cast || e.Type.Size == 0 // a cast truncates
	case e.Type.Size != 0:
		return false
	case from.Integer():
		return to.Number() && from.CastsImplicitly(to)
	}
	return (from == to && (to.Number() || to.Day())) || (from == value.Float4 && to == value.Float8)
}

// totalFunctions accept all arguments. A list of kinds restricts the entry to calls whose first argument has one of them.
// TestWhatCannotFailAcceptsAllValues checks the entries of this file.
var totalFunctions = func() map[string][]value.Kind {
	all := map[string][]value.Kind{
		"length": {value.Text, value.Char}, "abs": {value.Numeric, value.Float4, value.Float8},
		"||": {value.Text, value.Bytea}, "&": {value.Int2, value.Int4, value.Int8}, "|": {value.Int2, value.Int4, value.Int8},
		"->": {value.JSONB}, "->>": {value.JSONB}, "#>": {value.JSONB}, "#>>": {value.JSONB},
		"@@": {value.TSVector, value.TSQuery},
	}
	for _, name := range []string{
		"lower", "upper", "initcap", "btrim", "ltrim", "rtrim", "left", "right", "reverse", "replace", "translate", "strpos", "starts_with",
		"md5", "octet_length", "concat", "concat_ws", "text with blanks", "floor", "ceil", "sign", "isfinite", "isempty", "num_nulls", "num_nonnulls",
		"?", "?|", "?&", "@>", "<@", "&&", "json_typeof", "jsonb_typeof", "to_json", "json_build_array", "cardinality", "array_length",
		function.ItemAsJSON, function.RecordOf, function.FieldOf,
	} {
		all[name] = nil
	}
	for test := Equal; test <= GreaterEqual; test++ {
		all[function.AnyTest(test.String(), false)], all[function.AnyTest(test.String(), true)] = nil, nil
	}
	return all
}()

// isBuiltIn reports whether a call is one of package function. Others can have the same names.
func isBuiltIn(call *Expr) bool {
	return call.Func.User == nil && !call.Func.Local && !call.Func.Session
}

// acceptsAll reports whether no arguments make a call fail.
func acceptsAll(call *Expr) bool {
	if !isBuiltIn(call) {
		return false
	}
	switch call.Func.Name {
	case function.ArrayOf: // only arrays of arrays must have equal dimensions
		return len(call.Args) == 0 || call.Args[0].Kind() != value.Array
	case function.ItemAsJSONB, "to_jsonb": // json can have \u0000, also within an array or a record
		return !call.Args[0].Type.Contains(func(k value.Kind) bool { return k == value.JSON })
	}
	kinds, isListed := totalFunctions[call.Func.Name]
	return isListed && (kinds == nil || slices.Contains(kinds, call.Args[0].Kind()))
}

// rejectsArgument is canReject for a call that can fail. Some functions only check a pattern or a key.
func rejectsArgument(call *Expr, argument int) bool {
	if !isBuiltIn(call) {
		return true
	}
	switch a := call.Args[argument]; call.Func.Name {
	case "like", "ilike":
		isValid := len(call.Args) == 2 && a.Op == Constant && !strings.HasSuffix(a.Value.Text(), `\`)
		return argument > 0 && !isValid
	case "~", "~*", "!~", "!~*":
		return argument > 0 || a.Kind() != value.Text
	case "json_build_object":
		return argument%2 == 0
	}
	return true
}

// aggregateCanFail reports whether an aggregate function can fail for some values of its arguments.
func aggregateCanFail(f *function.Aggregate, args []*Expr) bool {
	if f.User != nil {
		return true
	}
	switch f.Name {
	case "count", "min", "max", "bool_and", "bool_or", "any value", "string_agg", "json_agg", "jsonb_agg", function.RowsAsJSON:
		return false
	case "sum", "avg":
		return !f.Args[0].Integer() && f.Args[0] != value.Numeric
	case "array_agg":
		return args[0].Op != Call || args[0].Func.Name != function.ArrayOf || !acceptsAll(args[0])
	}
	return true
}

// ownRisk returns the risk of an operator without its inputs.
func ownRisk(r Rel) (highest risk) {
	if operatorCanFail(r) {
		return failsByRow
	}
	EachExpr(r, func(e *Expr) { highest = max(highest, riskOf(e)) })
	return highest
}

// operatorCanFail reports whether an operator can fail although none of its expressions does.
func operatorCanFail(r Rel) bool {
	switch r := r.(type) {
	case *Aggregate:
		return slices.ContainsFunc(r.Aggs, func(a Aggregation) bool { return aggregateCanFail(a.Func, a.Args) })
	case *Window:
		return slices.ContainsFunc(r.Funcs, func(f Windowed) bool {
			hasOffset := f.Frame.Start.By != nil || f.Frame.End.By != nil
			return hasOffset || (f.Agg == nil && len(f.Args) > 0) || (f.Agg != nil && aggregateCanFail(f.Agg, f.Args))
		})
	case *ProjectSet: // a series can also be too long to end
		return slices.ContainsFunc(r.Runs, func(f SetFunction) bool { return f.List == nil || f.List.Kind() != value.Array })
	case *Limit: // a negative count
		return (r.Count != nil && !isRowIndependent(r.Count)) || (r.Offset != nil && !isRowIndependent(r.Offset))
	case *Shared: // any reader can be the first
		return r.canFail
	case *LockRows: // a lock is an effect
		return true
	case *Recursive: // it need not end
		return true
	}
	return false
}

// RowsCanFail reports whether it can fail to read a plan to its end.
func RowsCanFail(r Rel) bool { return riskBelow(r) > neverFails }

// riskBelow returns the risk of an operator with its inputs.
func riskBelow(r Rel) risk {
	highest := ownRisk(r)
	for _, in := range r.Inputs() {
		if highest < failsByRow {
			highest = max(highest, riskBelow(in))
		}
	}
	return highest
}

// passesNulls reports whether an expression is null, and cannot fail, if all of some columns are null. It can then be computed above the
// outer join that pads these columns.
func passesNulls(e *Expr, padded ColumnSet) bool {
	passes := nullPropagating(e).Intersects(padded)
	e.Walk(func(e *Expr) bool {
		if !passes || !canFailByRow(e) {
			return false
		}
		for i := range e.Args {
			passes = passes && (!canReject(e, i) || nullPropagating(e).Intersects(padded))
		}
		passes = passes && e.Sub == nil && len(e.Args) > 0
		return passes
	})
	return passes
}
