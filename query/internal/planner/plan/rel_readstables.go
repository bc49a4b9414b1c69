package plan

// ReadsTables reports whether a query or one of its subqueries reads rows from a table, a system relation, a VALUES
// list or a set-returning function. A plain SELECT without FROM does not.
func ReadsTables(r Rel) (reads bool) {
	if _, rows := r.(*ProjectSet); rows {
		return true
	} else if v, ok := r.(*Values); ok && len(v.Columns) > 0 {
		return true // the rows may be those of a system relation
	} else if !ok && len(r.Inputs()) == 0 {
		return true
	}
	for _, in := range r.Inputs() {
		reads = reads || ReadsTables(in)
	}
	var part func(e *Expr)
	part = func(e *Expr) {
		reads = reads || e.Sub != nil && ReadsTables(e.Sub)
		for _, a := range e.Args {
			part(a)
		}
	}
	EachExpr(r, part)
	return reads
}
