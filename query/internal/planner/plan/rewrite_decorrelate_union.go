package plan

import "slices"

// union decorrelates a UNION ALL whose sides equate expressions of their own with the same outer ones, as they do after a condition was
// pushed into a view or into the partitions of a table. The own expressions become further columns of the union.
func (p *decorrelator) union(r *Set) (Rel, bool) {
	if r.Kind != Union {
		return nil, false
	}
	left, leftKeys, ok := p.unionSide(r.Left)
	if !ok {
		return nil, false
	}
	right, rightKeys, ok := p.unionSide(r.Right)
	if !ok || !slices.EqualFunc(leftKeys, rightKeys, (*Expr).Same) {
		return nil, false
	}
	c := &Set{Kind: Union, Left: left, Right: right, Columns: slices.Clone(r.Columns)}
	for i, key := range leftKeys {
		own := ColumnRef(p.optimizer.newID(), left.Columns[len(r.Columns)+i].Expr.Type)
		c.Columns = append(c.Columns, own.ID)
		p.conds = append(p.conds, &Expr{Op: Compare, Type: Boolean, Test: Equal, Args: []*Expr{own, key}, At: key.At})
	}
	return c, true
}

// unionSide decorrelates a side of a union. The result has the columns of the side, and then one that must equal each of the outer keys.
func (p *decorrelator) unionSide(side Rel) (_ *Project, outerKeys []*Expr, ok bool) {
	inner := &decorrelator{optimizer: p.optimizer, outer: p.outer, ignoreDuplicates: p.ignoreDuplicates, guard: p.guard, pinsConditions: p.pinsConditions}
	in, ok := inner.decorrelate(side)
	if !ok || inner.deferred != nil || inner.overNoRows != nil {
		return nil, nil, false
	}
	p.failsAlone = p.failsAlone || inner.failsAlone
	columns, own := resultColumns(side), OutputSet(in)
	for _, c := range inner.conds {
		i := ownSide(c, own, p.outer)
		if i < 0 {
			return nil, nil, false
		}
		columns, outerKeys = append(columns, c.Args[i]), append(outerKeys, c.Args[1-i])
	}
	projection := &Project{Input: in}
	for _, e := range columns {
		projection.Columns = append(projection.Columns, Computed{p.optimizer.newID(), e})
	}
	return projection, outerKeys, true
}

// hasCorrelatedUnion reports whether a set operation in a tree refers to outer columns.
func (p *decorrelator) hasCorrelatedUnion(r Rel) bool {
	if _, ok := r.(*Set); ok {
		return p.isCorrelated(r)
	}
	return slices.ContainsFunc(r.Inputs(), p.hasCorrelatedUnion)
}
