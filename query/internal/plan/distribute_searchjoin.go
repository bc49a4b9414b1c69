package plan

import "slices"

// joinBySearch plans a join without an equality as a search of one side's index for each row of the other, as for column = ANY (array) or
// an OR of equalities. Any other method would compare all pairs of rows. It returns nil for other joins.
func (d *distributor) joinBySearch(r *Join) Rel {
	if r.On == nil || r.Kind == Full || d.rows == nil || !mayListValues(r.On) {
		return nil
	}
	conds, left, right := Conjuncts(r.On), OutputSet(r.Left), OutputSet(r.Right)
	if slices.ContainsFunc(conds, func(c *Expr) bool { return ownSide(c, left, right) >= 0 }) || ContainsSubquery(r.On) || Volatile(r) {
		return nil
	}
	search := d.searchForOuterRow(r.Right, conds)
	exists := &Expr{Op: Exists, Type: Boolean, Sub: search}
	switch {
	case search != nil && r.Kind == Semi:
		return &Filter{d.gatherRows(r.Left), exists}
	case search != nil && r.Kind == Anti:
		return &Filter{d.gatherRows(r.Left), Negation(exists)}
	case search != nil:
		return &Join{Kind: r.Kind, Left: d.gatherRows(r.Left), Right: search, Lateral: true}
	case r.Kind != Inner:
		return nil
	}
	if search = d.searchForOuterRow(r.Left, conds); search == nil {
		return nil
	}
	inOrder := projectColumns(r, r.Outputs())
	inOrder.Input = &Join{Left: d.gatherRows(r.Right), Right: search, Lateral: true}
	return inOrder
}

// mayListValues reports whether a condition has a conjunct that is an OR, or a call such as = ANY.
func mayListValues(c *Expr) bool {
	return c.Op == Or || c.Op == Call || c.Op == And && slices.ContainsFunc(c.Args, mayListValues)
}

// searchForOuterRow returns the query for the rows of a side that satisfy conditions with an outer row. It is nil unless the side reads
// one table, and an index serves them.
func (d *distributor) searchForOuterRow(side Rel, conds []*Expr) Rel {
	if table, _ := tableBelow(side); table == nil {
		return nil
	}
	return d.perOuterRow(push(d.ctx, addFilter(side, conds), nil, nil))
}
