package plan

import "slices"

// maxExtremes is how many aggregates of a query can each have a search of their own.
const maxExtremes = 4

// withExtremeRows rewrites min and max so that they aggregate only the first row in each order. It applies if a key or an index has each of
// these orders. The scans then stop early, and their transaction does not conflict with inserts at the other end of the range, as in a
// queue. Otherwise it returns r.
func (d *distributor) withExtremeRows(r *Aggregate) *Aggregate {
	if !r.One || len(r.Aggs) == 0 || len(r.Aggs) > maxExtremes || slices.ContainsFunc(r.Aggs, func(a Aggregation) bool { return !a.isExtreme() }) || Volatile(r) {
		return r
	}
	defer d.guessRows()()
	c := *r
	for i := range r.Aggs {
		switch first := d.extremeRow(&r.Aggs[i], r.Input); {
		case first == nil:
			return r
		case i == 0:
			c.Input = first
		default: // a row that is the extreme of one aggregate cannot change another
			c.Input = &Set{Kind: Union, Left: c.Input, Right: first, Columns: r.Input.Outputs()}
		}
	}
	return &c
}

// isExtreme reports whether an aggregate is a plain min or max.
func (a *Aggregation) isExtreme() bool {
	return (a.Func.Name == "min" || a.Func.Name == "max") && a.Filter == nil && !ContainsSubquery(a.Args[0])
}

// extremeRow returns a query for the row of in that determines an aggregate, nil if there is none that stops early.
func (d *distributor) extremeRow(a *Aggregation, in Rel) Rel {
	isMax := a.Func.Name == "max"
	if isMax && !isNeverNull(a.Args[0], notNullColumns(in)) { // keys have nulls last
		in = push(d.ctx, in, []*Expr{Negation(&Expr{Op: IsNull, Type: Boolean, Args: a.Args[:1]})}, nil)
	}
	first := &Limit{Input: &Sort{in, []Key{{Expr: a.Args[0], Desc: isMax, First: isMax}}}, Count: bigintConstant(1)}
	if !d.seeks(first, func(*orderedPlan) bool { return true }) {
		return nil
	}
	return first
}

// seeks reports whether a limit reads only the first rows of a table, by a plan that passes a test.
func (d *distributor) seeks(r *Limit, test func(*orderedPlan) bool) bool {
	if r.Count == nil || !isKeyValue(r.Count) || r.Offset != nil && !isKeyValue(r.Offset) || ReadsWorkingTable(r) {
		return false
	}
	g := d.goalOf(r.Input, rowsToRead(r.Count, r.Offset))
	p := d.ordered(r.Input, g)
	// A top-N sort by the primary key stops its scan too.
	return p != nil && test(p) && (p.path != nil && p.path.isPrimaryKey() && p.path.exact && !p.guesses || d.pays(p, r.Input, g))
}

// extremeColumn returns the position of the table's column of which an aggregate is the min or max, -1 for other aggregates.
func (r *Scan) extremeColumn(a *Aggregation) int {
	if !a.isExtreme() || a.Args[0].Op != Column {
		return -1
	}
	return slices.Index(r.Columns, a.Args[0].ID)
}
