package plan

import "slices"

// An index has all its columns in ascending order, and is read forwards or backwards. For an order such as priority DESC, id it thus
// finds the right priorities, but of the last one the wrong rows. So the first n rows take three searches: for that last priority, for the
// rows before it, and for the first rows that have it.

// limitInMixedOrder returns the plan of a goal whose sort keys differ in their direction, nil if no index has them. full is the plan
// that reads all rows.
func (d *distributor) limitInMixedOrder(g *goal, full Rel) Rel {
	lead := g.keys[0]
	if !slices.ContainsFunc(g.keys, func(k Key) bool { return k.Desc != lead.Desc }) || d.rows(g.scan) < minIndexedRows {
		return nil
	}
	uniform := *g
	uniform.keys = slices.Clone(g.keys)
	for i := 1; i < len(g.keys); i++ {
		uniform.keys[i].Desc, uniform.keys[i].First = lead.Desc, lead.Desc
	}
	if path, _ := d.goalPath(&uniform); path == nil {
		return nil
	}
	first := &Limit{Input: &Sort{g.table, uniform.keys}, Count: g.count}
	lastRow := &Limit{Input: &Sort{first, []Key{{lead.Expr, !lead.Desc, !lead.First}}}, Count: IntegerConstant(1)}
	last := &Expr{Op: Scalar, Type: lead.Expr.Type, Sub: d.gatherRows(&Project{Input: lastRow, Columns: []Computed{{d.newID(), lead.Expr}}})}

	d.params++
	given := &Expr{Op: Param, Type: last.Type, N: d.params}
	before := addFilter(first, []*Expr{
		Negation(&Expr{Op: IsNull, Type: Boolean, Args: []*Expr{given}}),
		{Op: Distinct, Type: Boolean, Args: []*Expr{lead.Expr, given}},
	})
	isTie := &Expr{Op: Compare, Type: Boolean, Test: Equal, Args: []*Expr{lead.Expr, given}}
	ties := &Limit{Input: &Sort{addFilter(g.scan, append(slices.Clip(g.conds), isTie)), g.keys[1:]}, Count: g.count}
	columns := g.scan.Outputs()
	both := d.gatherRows(&Set{Kind: Union, Left: projectColumns(before, columns), Right: projectColumns(ties, columns), Columns: columns})
	d.params--

	// If the last value is null, there are no rows, although the table has some.
	prefix := &Prefix{Input: &WithParams{both, []*Expr{last}}, Count: g.count, Tried: notNullColumns(g.table).Has(lead.Expr.ID)}
	return &Attempts{Plans: []Rel{d.limitAll(g.limitOver(prefix)), full}, Count: g.limit.Count}
}

// projectColumns returns some columns of an operator, in the given order.
func projectColumns(r Rel, columns []ID) *Project {
	p := &Project{Input: r}
	for _, id := range columns {
		p.Columns = append(p.Columns, Computed{id, ColumnRef(id, ColumnType(r, id))})
	}
	return p
}
