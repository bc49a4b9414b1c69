package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A KeyBound compares a column of a table with a value that is known before the table is read.
type KeyBound struct {
	Test  Test // with the column on its left
	Value *Expr
	// InArray says that the column equals an element of Value.
	InArray bool
	// Nulls says that null is a value like any other, and the greatest, as in keys. Otherwise no row matches a null.
	Nulls bool
	// N is the position of Value in KeyRanges.Values.
	N int

	cond     *Expr // the condition that implies it
	serial   int   // in the order in which a derivation has found them
	numbered bool  // N is set
}

// A Restriction is what conditions say of one column: it equals one of Points, unless that is nil, and it is within all Limits.
type Restriction struct{ Points, Limits []*KeyBound }

// isSingle reports whether the column has one value.
func (r *Restriction) isSingle() bool { return len(r.Points) == 1 && !r.Points[0].InArray }

// EqualTo returns the only value of the column, nil if it can have several or be null.
func (r *Restriction) EqualTo() *Expr {
	if !r.isSingle() || r.Points[0].Nulls {
		return nil
	}
	return r.Points[0].Value
}

// values estimates the number of Points, with the elements of arrays.
func (r *Restriction) values() (n int) {
	for _, b := range r.Points {
		if n++; b.InArray {
			n += defaultElements - 1
		}
	}
	return n
}

// RestrictionOf returns the position of the column of a table that a condition restricts by itself, -1 if there is none. isValue reports
// whether an expression is known before the table is read.
func RestrictionOf(s *Scan, c *Expr, isValue func(*Expr) bool) (column int, _ Restriction) {
	return (&boundFinder{scan: s, isValue: isValue}).restriction(c)
}

// A boundFinder recognizes the conditions that restrict one column.
type boundFinder struct {
	scan    *Scan
	key     []int // the columns of interest; nil: all
	isValue func(*Expr) bool
	found   int // the number of bounds so far
}

// restriction implements RestrictionOf.
func (f *boundFinder) restriction(c *Expr) (column int, r Restriction) {
	switch c.Op {
	case Compare:
		return f.comparison(c, c, KeyBound{Test: c.Test})
	case Column:
		return f.truth(c, c, true)
	case IsNull:
		return f.nullTest(c, c, Equal)
	case Not:
		switch a := c.Args[0]; a.Op {
		case Column:
			return f.truth(c, a, false)
		case IsNull:
			return f.nullTest(c, a, Less)
		case Distinct:
			return f.comparison(c, a, KeyBound{Nulls: true})
		}
	case Or:
		return f.valueList(c)
	case Call:
		return f.call(c)
	}
	return -1, r
}

// column returns the position of the column that an expression has unchanged, -1 if there is none of interest.
func (f *boundFinder) column(e *Expr) int {
	for e.Op == Cast && (isRelabel(e) || WithoutWidening(e) != e) {
		e = e.Args[0]
	}
	if e.Op != Column || e.ID == 0 {
		return -1
	}
	column := slices.Index(f.scan.Columns, e.ID)
	if f.key != nil && !slices.Contains(f.key, column) {
		return -1
	}
	return column
}

func (f *boundFinder) typeOf(column int) value.Type { return f.scan.Table.Columns[column].Type }

// newBound returns a list with a copy of b that the condition c implies.
func (f *boundFinder) newBound(c *Expr, b KeyBound) []*KeyBound {
	f.found++
	b.cond, b.serial = c, f.found
	return listOf(b)
}

// listOf returns a list with one bound, in one allocation.
func listOf(b KeyBound) []*KeyBound {
	both := &struct {
		bound KeyBound
		list  [1]*KeyBound
	}{bound: b}
	both.list[0] = &both.bound
	return both.list[:]
}

// only returns the restriction by one bound.
func (f *boundFinder) only(c *Expr, b KeyBound) Restriction {
	if b.Test == Equal {
		return Restriction{Points: f.newBound(c, b)}
	}
	return Restriction{Limits: f.newBound(c, b)}
}

// comparison recognizes a column and a value as the two operands of x, which is c or its operand.
func (f *boundFinder) comparison(c, x *Expr, b KeyBound) (column int, r Restriction) {
	if b.Test == NotEqual {
		return -1, r
	}
	for i, a := range x.Args {
		b.Value = x.Args[1-i]
		if column = f.column(a); column >= 0 && SameKeyKind(b.Value.Kind(), f.typeOf(column).Kind) && f.isValue(b.Value) {
			return column, f.only(c, b)
		}
		b.Test = b.Test.Mirror()
	}
	return -1, r
}

// truth takes a boolean column for its comparison with a constant.
func (f *boundFinder) truth(c, x *Expr, is bool) (column int, r Restriction) {
	if column = f.column(x); column >= 0 {
		r = f.only(c, KeyBound{Value: constantFor(x, value.NewBool(is))})
	}
	return column, r
}

// nullTest recognizes the operand of x, an IS NULL. test is Less for its negation.
func (f *boundFinder) nullTest(c, x *Expr, test Test) (column int, r Restriction) {
	if column = f.column(x.Args[0]); column < 0 || (test == Less && f.scan.isNeverNull(column)) {
		return -1, r
	}
	return column, f.only(c, KeyBound{Test: test, Value: &Expr{Op: Constant, Type: f.typeOf(column)}, Nulls: true})
}

// valueList recognizes an OR that lists the values of one column, as IN does.
func (f *boundFinder) valueList(c *Expr) (column int, r Restriction) {
	for i, a := range c.Args {
		at, part := f.restriction(a)
		if part.Points == nil || i > 0 && at != column {
			return -1, Restriction{}
		}
		column, r.Points = at, append(r.Points, part.Points...)
	}
	for _, b := range r.Points {
		b.cond = c
	}
	return column, r
}

// anyEqual is the name of the function for = ANY of an array.
var anyEqual = function.AnyTest("=", false)

// call recognizes = ANY of an array, and the patterns that begin with a prefix.
func (f *boundFinder) call(c *Expr) (column int, r Restriction) {
	if c.Func.Name != anyEqual && !isPrefixMatch(c) {
		return -1, r
	}
	if column = f.column(c.Args[0]); column < 0 || slices.ContainsFunc(c.Args[1:], func(a *Expr) bool { return !f.isValue(a) }) {
		return -1, r
	}
	if c.Func.Name == anyEqual {
		if array := c.Args[1]; array.Kind() == value.Array && SameKeyKind(array.Type.Element, f.typeOf(column).Kind) {
			return column, f.only(c, KeyBound{Value: array, InArray: true})
		}
		return -1, r
	}
	start, end := prefixRange(c)
	if start == nil || f.typeOf(column).Fixed {
		return -1, r
	}
	r.Limits = append(f.newBound(c, KeyBound{Test: GreaterEqual, Value: start}), f.newBound(c, KeyBound{Test: Less, Value: end})...)
	return column, r
}

// IsKeyValue reports whether any node can compute an expression before it reads rows, as with now() - interval '1 day'.
func IsKeyValue(e *Expr) bool {
	if e.Op == Column || e.Sub != nil || e.Op == Call && (e.Func.Volatile || e.Func.Local || e.Func.Session) {
		return false
	}
	return !slices.ContainsFunc(e.Args, func(a *Expr) bool { return !IsKeyValue(a) })
}

// valuesOf returns the test whether a join can compute an expression for a row with some columns. For nil it is IsKeyValue.
func valuesOf(outer ColumnSet) func(*Expr) bool {
	if outer == nil {
		return IsKeyValue
	}
	return func(e *Expr) bool { return !ContainsSubquery(e) && !IsVolatile(e) && ExprColumns(e).isSubsetOf(outer) }
}

// SameKeyKind reports whether keys encode the values of two kinds alike, as they do integers of all sizes.
func SameKeyKind(a, b value.Kind) bool { return a == b || a.Integer() && b.Integer() }

// WithoutWidening returns the operand of a cast of an integer to a wider one, and otherwise e.
func WithoutWidening(e *Expr) *Expr {
	if e.Op == Cast && e.Kind().Integer() && e.Args[0].Kind().Integer() && e.Args[0].Kind().CastsImplicitly(e.Kind()) {
		return e.Args[0]
	}
	return e
}
