package plan

import "math/bits"

// ReferencedColumns calls visit for each column that the expression refers to. For subqueries it includes references to
// their own columns.
func (e *Expr) ReferencedColumns(visit func(ID)) { ExprColumns(e).Each(visit) }

// ReferencedColumns returns the columns that an operator and all operators below it refer to.
func ReferencedColumns(r Rel) (list []ID) {
	var s ColumnSet
	s.addRelReferences(r)
	s.Each(func(id ID) { list = append(list, id) })
	return list
}

// Correlated reports whether a query refers to columns of an outer one.
func Correlated(r Rel) bool { return isCorrelated(r) }

// Each calls visit for each column of the set, in ascending order.
func (s ColumnSet) Each(visit func(ID)) {
	for w, word := range s {
		for ; word != 0; word &= word - 1 {
			visit(ID(w<<6 + bits.TrailingZeros64(word)))
		}
	}
}

// ExprSize returns the number of parts of an expression with its subqueries. It stops counting beyond limit.
func ExprSize(e *Expr, limit int) int {
	n := 1
	part := func(e *Expr) {
		if n <= limit {
			n += ExprSize(e, limit-n)
		}
	}
	for _, a := range e.Args {
		part(a)
	}
	var rel func(r Rel)
	rel = func(r Rel) {
		EachExpr(r, part)
		for _, in := range r.Inputs() {
			rel(in)
		}
	}
	if e.Sub != nil {
		rel(e.Sub)
	}
	return n
}
