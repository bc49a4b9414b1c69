package plan

import "github.com/phantomdb/phantomdb/query/value"

// subquery optimizes the subquery of an expression. It replaces the expression if the result is known. ANY or ALL of one column over
// exactly one row becomes a comparison, and a scalar subquery without FROM becomes its expression. It modifies e.
func (o *optimizer) subquery(e *Expr) *Expr {
	if e.Op == Exists {
		if list, ok := e.Sub.(*Project); ok && !o.secondPass && OwnCalls(list)&ChangesSettings != 0 {
			e.Sub = list.Input // as in PostgreSQL, the select list does not run, but the functions in FROM do
		}
		in := o.existsInput(o.simplify(e.Sub))
		e.Sub = o.unnestAndPush(in, false)
		if f, ok := in.(*Filter); ok && o.locksRows && !o.secondPass {
			if o.unpushed == nil {
				o.unpushed = map[Rel]*Filter{}
			}
			o.unpushed[e.Sub] = f
		}
		if v, ok := e.Sub.(*Values); ok {
			return constantFor(e, value.NewBool(len(v.Rows) > 0))
		}
		if o.secondPass && !isUniqueOn(e.Sub, nil, false) { // a goal, now that it cannot become a join
			e.Sub = &Limit{Input: e.Sub, Count: bigintConstant(1)}
		}
		return e
	}
	e.Sub = o.unnestAndPush(o.simplifyPositional(e.Sub), false)
	// Over no rows a scalar subquery is null, ANY is false and ALL is true, even if the compared value is null.
	if isEmpty(e.Sub) {
		if e.Op == Scalar {
			return constantFor(e, value.Value{})
		}
		return constantFor(e, value.NewBool(e.Op == AllOf))
	}
	if len(e.Args) == 1 && hasExactlyOneRow(e.Sub) {
		e = &Expr{Op: Compare, Type: Boolean, Test: e.Test, Args: []*Expr{e.Args[0], {Op: Scalar, Type: ColumnType(e.Sub, e.Sub.Outputs()[0]), Sub: e.Sub, At: e.At}}, At: e.At}
		return fold(e)
	}
	if p, ok := e.Sub.(*Project); ok && e.Op == Scalar {
		if v, ok := p.Input.(*Values); ok && len(v.Rows) == 1 && len(v.Columns) == 0 && !IsVolatile(p.Columns[0].Expr) {
			return fold(markSubqueryCalls(callingOnce(p.Columns[0].Expr)))
		}
	}
	return e
}

// hasExactlyOneRow reports whether an operator is known to return one row.
func hasExactlyOneRow(r Rel) bool {
	switch r := r.(type) {
	case *Project:
		return hasExactlyOneRow(r.Input)
	case *Aggregate:
		return r.One
	case *Values:
		return len(r.Rows) == 1
	case *Shared:
		return r.exactlyOne
	}
	return false
}

// existsInput removes operators from an EXISTS subquery that do not affect whether it has a row.
func (o *optimizer) existsInput(r Rel) Rel {
	switch r := r.(type) {
	case *Project:
		if OwnCalls(r)&ChangesSettings == 0 {
			return o.existsInput(r.Input)
		}
	case *Sort:
		return o.existsInput(r.Input)
	case *Window:
		return o.existsInput(r.Input)
	case *Aggregate:
		if _, hasSets := r.Input.(*Expand); (r.One || hasSets) && HasEffect(r) { // as in PostgreSQL, it takes all rows of its input
			return r
		}
		if r.One {
			return &Values{Rows: [][]*Expr{{}}}
		}
		return o.existsInput(r.Input)
	case *Limit:
		if r.Offset == nil && r.Count.Op == Constant && r.Count.Value.Int() > 0 {
			return o.existsInput(r.Input)
		}
	}
	return r
}
