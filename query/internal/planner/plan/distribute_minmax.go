package plan

import "slices"

// maxExtremes is how many aggregates of a query can each have a search of their own.
const maxExtremes = 4

// withExtremeRows rewrites min and max of one group so that they aggregate only the first row in each order. It applies if a key or an index
// has each of these orders. The scans then stop early, and their transaction does not conflict with inserts at the other end of the range, as
// in a queue. Otherwise it returns r.
func (d *distributor) withExtremeRows(r *Aggregate) *Aggregate {
	varies := func(id ID) bool { return !hasOneValue(ColumnRef(id, ColumnType(r.Input, id)), r.Input) }
	if r.One && len(r.Aggs) == 0 || !r.hasOnlyExtremes() || slices.ContainsFunc(r.Group, varies) || Volatile(r) {
		return r
	}
	defer d.guessRows()()
	c, aggs := *r, r.Aggs
	if len(aggs) == 0 {
		aggs = []Aggregation{{testsExistence: true}}
	}
	for i := range aggs {
		first := d.extremeRow(&aggs[i], r)
		switch p, _ := d.seekPlan(first); {
		case p == nil:
			return r
		case i == 0:
			c.Input = first
		default: // a row that is the extreme of one aggregate cannot change another
			c.Input = &Set{Kind: Union, Left: c.Input, Right: first, Columns: r.Input.Outputs()}
		}
	}
	return &c
}

// hasOnlyExtremes reports whether one row of a group determines each aggregate, and these are few.
func (r *Aggregate) hasOnlyExtremes() bool {
	return len(r.Aggs) <= maxExtremes && !slices.ContainsFunc(r.Aggs, func(a Aggregation) bool {
		return a.Filter != nil || !a.testsExistence && (a.Func.Name != "min" && a.Func.Name != "max" || ContainsSubquery(a.Args[0]))
	})
}

// hasOneValue reports whether a condition gives an expression the same value in all rows of an operator.
func hasOneValue(e *Expr, r Rel) bool {
	switch r := r.(type) {
	case *Filter:
		return slices.ContainsFunc(Conjuncts(r.Cond), func(c *Expr) bool {
			fixes := func(i int) bool {
				return isSameOperand(sortOperand(c.Args[i]), sortOperand(e)) && IsKeyValue(c.Args[1-i])
			}
			return c.Op == Compare && c.Test == Equal && (fixes(0) || fixes(1))
		}) || hasOneValue(e, r.Input)
	case *Project:
		i := slices.IndexFunc(r.Columns, func(c Computed) bool { return e.Op == Column && c.ID == e.ID })
		return i >= 0 && hasOneValue(r.Columns[i].Expr, r.Input)
	case *Join:
		return r.Kind != Full && hasOneValue(e, r.Left) || r.Kind == Inner && !r.Lateral && hasOneValue(e, r.Right)
	}
	return false
}

// extremeOrder returns the order whose first row determines an aggregate that hasOnlyExtremes accepts.
func (a *Aggregation) extremeOrder() []Key {
	if a.testsExistence {
		return nil
	}
	return []Key{{Expr: a.Args[0], Desc: a.Func.Name == "max"}}
}

// extremeRow returns a query for the row that determines an aggregate of r.
func (d *distributor) extremeRow(a *Aggregation, r *Aggregate) *Limit {
	in, keys := r.Input, a.extremeOrder()
	if keys == nil {
		return &Limit{Input: in, Count: bigintConstant(1)}
	}
	// Stored keys have nulls last. A group that has only nulls still needs its row.
	switch k := &keys[0]; {
	case !k.Desc:
	case isNeverNull(k.Expr, notNullColumns(in)):
		k.First = true
	case r.One:
		in, k.First = push(d.ctx, in, []*Expr{Negation(&Expr{Op: IsNull, Type: Boolean, Args: a.Args[:1]})}, nil), true
	}
	return &Limit{Input: &Sort{in, keys}, Count: bigintConstant(1)}
}

// seekPlan returns the plan by which a limit reads only the first rows of its tables, and its goal. The plan is nil if there is none.
func (d *distributor) seekPlan(r *Limit) (*orderedPlan, goal) {
	if r.Count == nil || !IsKeyValue(r.Count) || r.Offset != nil && !IsKeyValue(r.Offset) || ReadsWorkingTable(r) {
		return nil, goal{}
	}
	g := d.goalOf(r.Input, rowsToRead(r.Count, r.Offset))
	p := d.ordered(r.Input, g)
	// A top-N sort by the primary key stops its scan too.
	if p != nil && d.mayPlanGoals() && (p.path != nil && p.path.isPrimaryKey() && p.path.exact && !p.guesses || d.pays(p, r.Input, g)) {
		return p, g
	}
	return nil, g
}
