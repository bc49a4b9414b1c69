package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// Rows are compared by their fields (PostgreSQL's manual, "Row and Array Comparisons"). They are equal if all fields are equal, and unequal
// if any field is, whatever the nulls in the others. The first pair of fields that is unequal or has a null decides their order.

// CompareRows returns the result of a test for two rows of one length: true, false or null.
func CompareRows(test Test, left, right []value.Value) value.Value {
	hasNull := false
	for i := range left {
		if left[i].IsNull() || right[i].IsNull() {
			hasNull = true
			if test.isOrdering() {
				break
			}
		} else if order := value.Compare(left[i], right[i]); order != 0 {
			return value.NewBool(test.Holds(order))
		}
	}
	if hasNull {
		return value.Value{}
	}
	return value.NewBool(test.Holds(0))
}

func (t Test) isOrdering() bool { return t != Equal && t != NotEqual }

// rowComparison returns the expression for CompareRows. It repeats the fields, so they must not be volatile.
func rowComparison(test Test, left, right []*Expr, at int) *Expr {
	compare := func(test Test, i int) *Expr {
		return &Expr{Op: Compare, Type: Boolean, Test: test, Args: []*Expr{left[i], right[i]}, At: at}
	}
	if test.isOrdering() {
		strict, orEqual := Less, LessEqual
		if test.Holds(1) {
			strict, orEqual = Greater, GreaterEqual
		}
		e := compare(test, len(left)-1)
		for i := len(left) - 2; i >= 0; i-- {
			e = Conjunction([]*Expr{compare(orEqual, i), disjunction(compare(strict, i), e)})
		}
		return e
	}
	terms := make([]*Expr, len(left))
	for i := range terms {
		terms[i] = compare(test, i)
	}
	if test == Equal {
		return Conjunction(terms)
	}
	return disjunction(terms...)
}

// disjunction combines one or more conditions by OR.
func disjunction(list ...*Expr) *Expr {
	if len(list) == 1 {
		return list[0]
	}
	return &Expr{Op: Or, Type: Boolean, Args: list, At: list[0].At}
}

// nullTests returns IS NULL of each expression that can be null, given some columns that cannot.
func nullTests(list []*Expr, notNull ColumnSet) []*Expr {
	nullable := slices.DeleteFunc(slices.Clone(list), func(e *Expr) bool { return isNeverNull(e, notNull) })
	return MapExprs(nullable, func(e *Expr) *Expr { return &Expr{Op: IsNull, Type: Boolean, Args: []*Expr{e}} })
}

// rowIsNotFalse returns the condition that the comparison of two rows is true or null. Fields that are never null keep their plain
// equality, which a join can use as a key.
func rowIsNotFalse(test Test, left, right []*Expr, notNull ColumnSet, at int) *Expr {
	if test.isOrdering() {
		no := constantFor(&Expr{Type: Boolean}, value.NewBool(false))
		return &Expr{Op: Distinct, Type: Boolean, Args: []*Expr{rowComparison(test, left, right, at), no}, At: at}
	}
	terms := make([]*Expr, len(left))
	for i := range terms {
		terms[i] = disjunction(append(nullTests([]*Expr{left[i], right[i]}, notNull), rowComparison(test, left[i:i+1], right[i:i+1], at))...)
	}
	if test == Equal {
		return Conjunction(terms)
	}
	return disjunction(terms...)
}

// rowNullRejecting is nullRejecting for ANY.
func rowNullRejecting(e *Expr) (s ColumnSet) {
	switch e.Test {
	case Equal:
		for _, a := range e.Args {
			s.addAll(nullPropagating(a))
		}
		return s
	case NotEqual:
		return intersectAll(e.Args, nullPropagating)
	}
	return nullPropagating(e.Args[0])
}
