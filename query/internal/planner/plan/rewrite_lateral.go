package plan

import "slices"

// A lateralInliner replaces a lateral join by evaluating the right side on top of the left side.
type lateralInliner struct {
	optimizer *optimizer
	outer     ColumnSet
	// pinsConditions is that of the decorrelator.
	pinsConditions bool
}

// isCorrelated reports whether r refers to a column of the outer rows.
func (e *lateralInliner) isCorrelated(r Rel) bool {
	var s ColumnSet
	s.addRelReferences(r)
	return s.Intersects(e.outer)
}

// inline rewrites the lateral join of in with r without a lateral join: it pushes in down through r to the first
// uncorrelated operator, and cross-joins it there. On the way it drops sorts, and groups aggregates by the columns of in
// too. It reports false if that is not possible.
func (e *lateralInliner) inline(in, r Rel) (Rel, bool) {
	if v, ok := r.(*Values); ok && len(v.Rows) == 1 && len(v.Columns) == 0 {
		return in, true
	}
	if !e.isCorrelated(r) {
		return &Join{Left: in, Right: r}, true
	}
	switch r := r.(type) {
	case *Filter:
		inlined, ok := e.inline(in, r.Input)
		conds := Conjuncts(r.Cond)
		if e.pinsConditions {
			conds = pinToOuterRow(conds, e.outer)
		}
		return addFilter(inlined, conds), ok && !ContainsSubquery(r.Cond)
	case *Project:
		inlined, ok := e.inline(in, r.Input)
		c := &Project{Input: inlined, Columns: slices.Clone(r.Columns)}
		for _, id := range in.Outputs() {
			c.Columns = append(c.Columns, Computed{id, ColumnRef(id, ColumnType(in, id))})
		}
		return c, ok && !slices.ContainsFunc(r.Columns, func(c Computed) bool { return ContainsSubquery(c.Expr) })
	case *Sort:
		return e.inline(in, r.Input)
	case *Aggregate:
		r = e.optimizer.withExplicitOrder(r)
		inlined, ok := e.inline(in, r.Input)
		// A scalar aggregate returns a row for an outer row without matches, which grouping would lose.
		return &Aggregate{Input: inlined, Group: append(in.Outputs(), r.Group...), Aggs: r.Aggs}, ok && !r.One
	case *ProjectSet:
		inlined, ok := e.inline(in, r.Input)
		c := *r
		c.Input = inlined
		return &c, ok && !slices.ContainsFunc(r.Runs, func(run SetFunction) bool { return slices.ContainsFunc(run.Exprs(), ContainsSubquery) })
	case *Join:
		return e.inlineJoin(in, r)
	}
	return nil, false
}

// inlineLateral inlines the right side of a lateral join into the left side. This is how set-returning functions run for
// each row. It keeps the join if it is not an inner join, or if the right side aggregates the rows of a left row or cannot be inlined.
func (o *optimizer) inlineLateral(r *Join) Rel {
	e := lateralInliner{optimizer: o, outer: OutputSet(r.Left)}
	var aggregates func(Rel) bool
	aggregates = func(in Rel) bool {
		if _, ok := in.(*Aggregate); ok {
			return e.isCorrelated(in)
		}
		return slices.ContainsFunc(in.Inputs(), aggregates)
	}
	if r.Kind != Inner || aggregates(r.Right) {
		return r
	}
	inlined, ok := e.inline(r.Left, r.Right)
	if !ok {
		return r
	}
	if r.On != nil {
		inlined = addFilter(inlined, Conjuncts(r.On))
	}
	return inlined
}

// inlineJoin is inline for a join: it pushes in down the left side of r, and decorrelates the right side into the join
// condition. It reports false if that is not possible.
func (e *lateralInliner) inlineJoin(in Rel, r *Join) (Rel, bool) {
	c := *r
	if r.Lateral || r.Kind == Full || r.On != nil && ContainsSubquery(r.On) {
		return nil, false
	}
	// PostgreSQL runs a left join with a correlated right side for each outer row, even in EXISTS.
	isGuarded := (e.pinsConditions || (r.Kind == Left && e.isCorrelated(r.Right))) && r.On != nil && canFailByRow(r.On)
	if isGuarded && r.Kind == Inner && !e.isCorrelated(r.Left) {
		c.Left, c.Right = r.Right, r.Left
	}
	left, ok := c.Left, false
	if c.Left, ok = e.inline(in, left); !ok {
		return nil, false
	}
	// The outer rows are part of the left side now, so the join condition can refer to them.
	p := &decorrelator{optimizer: e.optimizer, outer: e.outer, pinsConditions: e.pinsConditions, ignoreDuplicates: r.Kind == Semi || r.Kind == Anti}
	if c.Right, ok = p.decorrelate(c.Right); !ok || p.overNoRows != nil || len(p.deferred) > 0 {
		return nil, false
	}
	if r.On != nil {
		p.conds = append(p.conds, Conjuncts(r.On)...)
	}
	if isGuarded {
		// Another order of the joins could test the condition before the correlation. In the fixed one, only keys keep the outer rows and a
		// pinned condition from meeting all pairs. A run for each outer row can search instead.
		var isPinned bool
		p.conds, isPinned = pinToPairs(p.conds, OutputSet(c.Right))
		if (isPinned && !hasKey(p.conds, c.Right)) || correlatesByInequality(left) {
			return nil, false
		}
		c.Left = Fence(c.Left)
	}
	if c.On = nil; len(p.conds) > 0 {
		c.On = Conjunction(p.conds)
	}
	return &c, true
}

// pinToPairs returns the conjuncts of a join, of which those that can fail for a row of the side right are tested only after those that
// cannot fail. As keys or bounds they would be computed for all its rows. It reports whether there are such conjuncts.
func pinToPairs(conds []*Expr, right ColumnSet) (_ []*Expr, isPinned bool) {
	safe, others := splitSafe(conds)
	failsForRight := func(e *Expr) bool { return canFailByRow(e) && ExprColumns(e).Intersects(right) }
	for i, c := range others {
		if len(safe) > 0 && (c.Op != Compare || slices.ContainsFunc(c.Args, failsForRight)) {
			others[i], isPinned = guard(nil).protect(safe, c), true
		}
	}
	return append(safe, others...), isPinned
}
