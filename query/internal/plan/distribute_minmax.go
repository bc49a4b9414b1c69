package plan

import "slices"

// maxExtremes is how many aggregates of a query can each have a search of their own.
const maxExtremes = 4

// withExtremeRows rewrites min and max of a table's columns so that they aggregate only the first row in each order. It applies if a key or
// an index has each of these orders. The scans then stop early, and their transaction does not conflict with inserts at the other end of
// the range, as in a queue. Otherwise it returns r.
func (d *distributor) withExtremeRows(r *Aggregate) *Aggregate {
	in, conds := r.Input, []*Expr(nil)
	if f, ok := in.(*Filter); ok {
		in, conds = f.Input, Conjuncts(f.Cond)
	}
	s, ok := in.(*Scan)
	if !ok || !r.One || len(r.Aggs) == 0 || len(r.Aggs) > maxExtremes || Volatile(r) {
		return r
	}
	c := *r
	for i := range r.Aggs {
		switch first := d.extremeRow(&r.Aggs[i], s, conds); {
		case first == nil:
			return r
		case i == 0:
			c.Input = first
		default: // a row that is the extreme of one aggregate cannot change another
			c.Input = &Set{Kind: Union, Left: c.Input, Right: first, Columns: s.Outputs()}
		}
	}
	return &c
}

// extremeRow returns a query for the row that determines an aggregate, nil if there is none that stops early.
func (d *distributor) extremeRow(a *Aggregation, s *Scan, conds []*Expr) Rel {
	isMax, column := a.Func.Name == "max", s.extremeColumn(a)
	if column < 0 {
		return nil
	}
	if isMax && !s.Table.Columns[column].NotNull { // keys have nulls last
		isNull := &Expr{Op: IsNull, Type: Boolean, Args: a.Args[:1]}
		conds = append(slices.Clip(conds), &Expr{Op: Not, Type: Boolean, Args: []*Expr{isNull}})
	}
	first := &Limit{Input: &Sort{addFilter(s, conds), []Key{{Expr: a.Args[0], Desc: isMax, First: isMax}}}, Count: IntegerConstant(1)}
	if s.isOrderedBy(a.Args[0].ID, conds) {
		return first
	}
	if g := d.goalOf(first); g != nil {
		if path, _ := d.goalPath(g); path != nil && path.exact {
			return first
		}
	}
	return nil
}

// extremeColumn returns the position of the table's column of which an aggregate is the min or max, -1 for other aggregates.
func (r *Scan) extremeColumn(a *Aggregation) int {
	if a.Func.Name != "min" && a.Func.Name != "max" || a.Filter != nil || a.Args[0].Op != Column {
		return -1
	}
	return slices.Index(r.Columns, a.Args[0].ID)
}

// isOrderedBy reports whether the conditions select one range of keys in each bucket, which is ordered by a column.
func (r *Scan) isOrderedBy(id ID, conds []*Expr) bool {
	used, fixed := r.prefixConditions(r.Table.Key, conds)
	isList := func(c *Expr) bool { return c.Op == Or }
	return len(used) == len(conds) && fixed < len(r.Table.Key) && r.Columns[r.Table.Key[fixed]] == id && !slices.ContainsFunc(used, isList)
}
