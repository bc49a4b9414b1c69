package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// Unnesting chooses the join that replaces a subquery; rewrite_decorrelate.go makes the subquery fit for it.
//
//   - EXISTS, IN and ANY as a conjunct of a filter become a semi join; NOT EXISTS, NOT IN and ALL become an anti join.
//     Only there do false and null mean the same.
//   - A scalar subquery becomes a left join, if it provably has at most one row per outer row. Otherwise it stays, and
//     raises its error for a second row at run time.
//   - EXISTS elsewhere becomes the scalar subquery count(*) > 0, and ANY or ALL of several columns another aggregate (rewrite_unnest_row.go).
//
// A subquery stays if a join could make it fail (rewrite_decorrelate_guards.go), or if one seek finds its value (distribute_seek.go).

// countAll is the aggregate count(*).
var countAll = function.Aggregates("count")[0]

// unnest turns correlated subqueries into joins (Neumann and Kemper, Unnesting Arbitrary Queries, 2015). Their correlated
// conditions become join conditions. Subqueries for which that is not possible stay as they are. So do uncorrelated ones,
// which run only once, except that a condition with = ANY (IN) or <> ALL becomes a semi or anti join. unnest also removes
// lateral joins where it can. ordered is true if the order of r has an effect.
func (o *optimizer) unnest(r Rel, ordered bool) Rel {
	_, isJoin := r.(*Join)
	ordered = showsInputOrder(r, ordered) || (ordered && isJoin && isList(r))
	unnestInput := func(in Rel) Rel { return o.unnest(in, ordered) }
	switch r := r.(type) {
	case *Filter:
		in, keys := unnestInput(r.Input), []Key(nil)
		if ownsSubquery(r) {
			keys, in = o.exposeOrder(in, ordered)
		}
		return o.restoreOrder(o.filterUnnested(in, Conjuncts(r.Cond)), in, keys)
	case *Project, *Aggregate, *Expand, *ProjectSet:
		if !ownsSubquery(r) {
			return rebuild(r, unnestInput, func(e *Expr) *Expr { return e })
		}
		keys, in := o.exposeOrder(unnestInput(r.Inputs()[0]), ordered)
		joined := in
		c := rebuild(r, func(old Rel) Rel { return old }, func(e *Expr) *Expr { return o.joinSubqueries(&joined, e) })
		return withInput(c, o.restoreOrder(joined, in, keys))
	case *Join:
		c := *r
		c.Left, c.Right = unnestInput(r.Left), unnestInput(r.Right)
		if c.Lateral {
			return o.unnestLateralInOrder(&c, ordered)
		}
		keys, exposed := o.exposeJoinOrder(&c, ordered && ownsSubquery(&c))
		return o.restoreOrder(o.unnestJoin(exposed), exposed.Left, keys)
	case *Sort:
		in := o.unnest(r.Input, false)
		keys := mapKeys(r.Keys, func(e *Expr) *Expr { return o.joinSubqueries(&in, e) })
		return &Sort{in, keys}
	case *Window:
		c := *r
		c.Input = unnestInput(r.Input)
		return &c
	case *Limit:
		// A correlated limit has no goal (see orderedList), so a sort below it would wait for the end of a long list.
		if !r.isBarrier() && isList(r) && generatesRows(r, o.estimator.Rows) && isCorrelated(r) {
			return r
		}
		return &Limit{unnestInput(r.Input), r.Count, r.Offset}
	case *LockRows, *WithParams:
		return withInput(r, unnestInput(r.Inputs()[0]))
	case *Set:
		c := *r
		c.Left, c.Right = unnestInput(r.Left), unnestInput(r.Right)
		return &c
	case *Recursive:
		return r.rebuild(unnestInput)
	case *With:
		return r.of(unnestInput(r.Input), unnestInput(r.Query))
	}
	return r
}

// unnestLateralInOrder is unnestLateral that keeps the order of the join.
func (o *optimizer) unnestLateralInOrder(r *Join, lists bool) Rel {
	if o.hasOrder(r, lists) && !isSorted(r.Right) { // a function of each row keeps the order without any keys
		if joined := o.unnestLateral(r); joined == Rel(r) || rowSource(joined) == rowSource(r.Left) {
			return joined
		}
	}
	keys, exposed := o.exposeJoinOrder(r, lists)
	joined := o.unnestLateral(exposed)
	if joined == Rel(exposed) {
		return r
	}
	return o.restoreOrder(joined, exposed, keys)
}

// unnestJoin removes the subqueries in the condition of an inner or left join, where that is possible.
func (o *optimizer) unnestJoin(r *Join) Rel {
	if (r.Kind != Inner && r.Kind != Left) || r.On == nil || !ContainsSubquery(r.On) {
		return r
	}
	if r.Kind == Left {
		return o.unnestLeftJoin(r)
	}
	c := *r
	c.On = nil
	return o.filterUnnested(&c, Conjuncts(r.On))
}

// mayAddJoin counts a subquery that is about to become a join, and reports whether the plan has room for it. A flat list of
// subqueries becomes a chain of joins, over which all later passes recurse. The others remain subqueries.
func (o *optimizer) mayAddJoin() bool {
	o.subqueryJoins++
	return o.subqueryJoins <= nesting.Joins.Levels
}

// filterUnnested filters in by conditions, and turns the subqueries in these into joins where that is possible.
func (o *optimizer) filterUnnested(in Rel, conds []*Expr) Rel {
	var simple, withSubqueries []*Expr
	for _, c := range conds {
		if ContainsSubquery(c) {
			withSubqueries = append(withSubqueries, c)
		} else {
			simple = append(simple, c)
		}
	}
	r := addFilter(in, simple)
	for _, c := range withSubqueries {
		interrupt.Check(o.ctx)
		if next, ok := o.subqueryToSemiJoin(r, c); ok {
			r = next
			continue
		}
		c = o.joinSubqueries(&r, c)
		r = addFilter(r, Conjuncts(c))
	}
	return r
}

// needsOuterRow reports whether a subquery must run only when a row asks for it. The side of a join runs in any case, and could be the
// first to read shared rows that have an effect.
func needsOuterRow(e *Expr) bool { return IsVolatile(e) || CallsOf(e)&ChangesSession != 0 }

// subqueryToSemiJoin replaces a condition that is a subquery, such as EXISTS or IN, by a semi join or an anti join.
// It reports false if that is not possible.
func (o *optimizer) subqueryToSemiJoin(in Rel, c *Expr) (Rel, bool) {
	kind := Semi
	if c.Op == Not && c.Args[0].Op == Exists {
		kind, c = Anti, c.Args[0]
	}
	if c.Sub == nil || c.Op == Scalar || (needsOuterRow(c) && !slices.Contains(o.joinable, c.Sub)) {
		return nil, false
	}
	// Columns of queries further out count as outer columns as well.
	p := &decorrelator{optimizer: o, outer: unionOf(OutputSet(in), OuterColumns(c.Sub)), outerRows: in, ignoreDuplicates: true}
	p.domain, p.pinsConditions = in, c.Op != Exists
	equal := c.Op == AnyOf && c.Test == Equal || c.Op == AllOf && c.Test == NotEqual
	if !equal && !p.isCorrelated(c.Sub) {
		return nil, false // an uncorrelated subquery runs once, and there is no join key
	}
	if !o.mayAddJoin() {
		return nil, false
	}
	x := MapExprs(c.Args, func(a *Expr) *Expr { return o.joinSubqueries(&in, a) })
	if slices.ContainsFunc(x, ContainsSubquery) {
		return nil, false
	}
	sub, _ := o.copyWithNewIDs(c.Sub)
	right, ok := p.decorrelate(sub)
	if !ok || p.overNoRows != nil {
		return nil, false
	}
	if c.Op == Exists {
		return newJoin(kind, in, right, p.conds), true
	}
	y := MapExprs(resultColumns(sub)[:len(x)], func(e *Expr) *Expr { return Substitute(e, p.deferred) })
	if c.Op == AnyOf {
		return newJoin(Semi, in, right, p.withTest(rowComparison(c.Test, x, y, c.At))), true
	}
	if in, x, ok = p.guardOperands(in, right, c, x); !ok {
		return nil, false
	}
	if len(x) > 1 {
		return p.allRowsToAntiJoin(in, right, c, x, y)
	}
	return p.allToAntiJoin(in, right, c, x[0], y[0])
}

// guardOperands keeps the left operands x of an uncorrelated ALL, if they can fail, from the rows of in if the subquery has no row. It
// returns the left side and the operands for the join with right, and reports false if the subquery must stay.
func (p *decorrelator) guardOperands(in, right Rel, c *Expr, x []*Expr) (Rel, []*Expr, bool) {
	if len(p.conds) > 0 || !slices.ContainsFunc(x, p.canFail) {
		return in, x, true
	}
	guarded, operands := projectColumns(in, in.Outputs()), slices.Clone(x)
	for i, operand := range x {
		if !p.canFail(operand) {
			continue
		}
		if hasLimit(right) || !p.optimizer.chargeCopyBudget(right) {
			return nil, nil, false
		}
		hasRow := &Expr{Op: Exists, Type: Boolean, At: c.At}
		hasRow.Sub, _ = p.optimizer.copyWithNewIDs(right)
		operands[i] = ColumnRef(p.optimizer.newID(), operand.Type)
		guarded.Columns = append(guarded.Columns, Computed{operands[i].ID, Conditional(hasRow, operand)})
	}
	return guarded, operands, true
}

// allToAntiJoin replaces a comparison with ALL by an anti join. A match is a row for which the comparison is false or
// null. x and y are the compared expressions. Without other join conditions, it tests for nulls by EXISTS over
// copies of right, and reports false if right cannot be copied.
//
// NOT IN is <> ALL. Unlike with NOT EXISTS, a null on either side of a comparison rejects the row.
func (p *decorrelator) allToAntiJoin(in, right Rel, c, x, y *Expr) (Rel, bool) {
	o := p.optimizer
	cond := &Expr{Op: Compare, Type: Boolean, Test: c.Test.Not(), Args: []*Expr{x, y}, At: c.At}
	notNull := unionOf(notNullColumns(in), notNullColumns(right))
	var nulls []*Expr
	for _, e := range []*Expr{x, y} {
		if !isNeverNull(e, notNull) {
			nulls = append(nulls, &Expr{Op: IsNull, Type: Boolean, Args: []*Expr{e}})
		}
	}
	switch {
	case len(nulls) == 0:
		return newJoin(Anti, in, right, p.withTest(cond)), true
	case len(p.conds) > 0:
		or := &Expr{Op: Or, Type: Boolean, Args: append(nulls, cond), At: c.At}
		return newJoin(Anti, in, right, p.withTest(or)), true
	case hasLimit(right) || !o.chargeCopyBudget(right):
		return nil, false // a second evaluation could return other rows
	}
	// Without other join conditions, nulls are tested separately, so that the join keeps its equality. No row passes
	// if the subquery returns a null, or if x is null and the subquery has a row.
	for _, null := range nulls {
		exists := &Expr{Op: Exists, Type: Boolean, At: c.At}
		if null.Args[0] == y {
			exists.Sub, _ = o.copyWithNewIDs(addFilter(right, []*Expr{null}))
			in = addFilter(in, []*Expr{Negation(exists)})
			continue
		}
		exists.Sub, _ = o.copyWithNewIDs(right)
		in = addFilter(in, []*Expr{{Op: Or, Type: Boolean, Args: []*Expr{Negation(null), Negation(exists)}, At: c.At}})
	}
	return newJoin(Anti, in, right, []*Expr{cond}), true
}

// hasLimit reports whether an operator tree contains a limit, so that two evaluations can return different rows.
func hasLimit(r Rel) bool {
	_, ok := r.(*Limit)
	return ok || slices.ContainsFunc(r.Inputs(), hasLimit)
}

// newJoin joins two operators by conditions.
func newJoin(kind JoinKind, left, right Rel, conds []*Expr) Rel {
	j := &Join{Kind: kind, Left: left, Right: right}
	if len(conds) > 0 {
		j.On = Conjunction(conds)
	}
	return j
}

// joinSubqueries joins the correlated scalar and EXISTS subqueries of an expression to *in where that is possible. It
// returns the expression with columns of the join in their place.
func (o *optimizer) joinSubqueries(in *Rel, e *Expr) *Expr {
	if !ContainsSubquery(e) {
		return e
	}
	return mapGuardedSubqueries(e, nil, map[ID]*Expr{}, func(e *Expr, g guard) *Expr {
		if needsOuterRow(e) {
			return e
		}
		switch e.Op {
		case Scalar:
			if n := o.joinScalar(in, e.Sub, e.Type, g); n != nil {
				return n
			}
		case AnyOf, AllOf:
			if n := o.joinQuantifiedRows(in, e, g); n != nil {
				return n
			}
		case Exists:
			// EXISTS is count(*) > 0.
			count := &Aggregate{Input: e.Sub, Aggs: []Aggregation{{ID: o.newID(), Func: countAll, testsExistence: true}}, One: true}
			if n := o.joinScalar(in, count, value.Type{Kind: value.Int8}, g); n != nil {
				zero := &Expr{Op: Constant, Type: n.Type, Value: value.NewInt(value.Int8, 0)}
				return &Expr{Op: Compare, Type: Boolean, Test: Greater, Args: []*Expr{n, zero}, At: e.At}
			}
		}
		return e
	})
}

// joinScalar joins a scalar subquery to an operator by a left join, and returns the expression that replaces it. It
// updates *in. If no rule decorrelates the subquery, it tries aggregateAfterJoin, and then a copy of the outer rows
// (joinDomain). It returns nil if the subquery is uncorrelated, cannot be decorrelated, or may have several rows.
func (o *optimizer) joinScalar(in *Rel, sub Rel, t value.Type, g guard) *Expr {
	interrupt.Check(o.ctx)
	start := decorrelator{optimizer: o, outer: unionOf(OutputSet(*in), OuterColumns(sub)), pinsConditions: true}
	if !start.isCorrelated(sub) || o.seeksNeighbor(*in, sub) {
		return nil
	}
	canFail := riskBelow(sub) >= g.threshold()
	if (canFail && !g.allowsJoin(sub)) || !o.mayAddJoin() {
		return nil
	}
	p := new(start)
	if canFail {
		p.guard = g
		// Few outer rows are better joined first than read twice. A copy of correlated ones would keep the query around them from being joined.
		if !isSingleRow(*in) && o.estimator.Rows(*in) > fewMatches && !isCorrelated(*in) {
			p.domain = *in
		}
	}
	start.guard = p.guard
	sub, _ = o.copyWithNewIDs(sub)
	right, ok := p.decorrelate(sub)
	if !ok {
		if v := o.aggregateAfterJoin(in, sub, t, start.guard); v != nil {
			return v
		}
		p = new(start)
		p.outerRows, p.domain = *in, *in
		if canFail {
			p.outerRows = g.rowsOf(*in)
		}
		right, ok = p.decorrelate(sub)
	}
	if !ok || !p.hasAtMostOneMatch(right) {
		return nil
	}
	v, ok := p.joinedValue(right, sub.Outputs()[0], t)
	if !ok {
		return nil
	}
	if p.failsAlone { // a condition on the value must not make the join an inner one, which could read that side first
		v = &Expr{Op: Case, Type: t, Args: []*Expr{{Op: IsNull, Type: Boolean, Args: []*Expr{v}}, {Op: Constant, Type: t}, v}}
	}
	*in = newJoin(Left, *in, right, p.conds)
	return v
}

// aggregateAfterJoin left-joins the input of an aggregate subquery to *in, and then groups the result by the outer
// rows. Any join condition is possible, but the outer rows must be unique. It returns the subquery's value, or nil if
// that fails.
//
// This is the outer join method of Ganski and Wong, Optimization of Nested SQL Queries Revisited, 1987.
func (o *optimizer) aggregateAfterJoin(in *Rel, sub Rel, t value.Type, subqueryGuard guard) *Expr {
	v := ColumnRef(sub.Outputs()[0], t)
	if p, ok := sub.(*Project); ok {
		v, sub = p.Columns[0].Expr, p.Input
	}
	if f, ok := sub.(*Filter); ok {
		v, sub = Conditional(f.Cond, v), f.Input
	}
	a, ok := sub.(*Aggregate)
	group := (*in).Outputs()
	if !ok || !a.One || ContainsSubquery(v) || !isUniqueOn(*in, newColumnSet(group), true) {
		return nil
	}
	a = o.withExplicitOrder(a)
	p := &decorrelator{optimizer: o, outer: newColumnSet(group), guard: subqueryGuard, pinsConditions: true}
	right, ok := p.decorrelate(a.Input)
	if !ok || p.overNoRows != nil {
		return nil
	}
	// The left join returns a row of nulls for an outer row without a match, which the aggregates must not count.
	mark := o.newID()
	marked := &Project{Input: right, Columns: []Computed{{mark, constantFor(&Expr{Type: Boolean}, value.NewBool(true))}}}
	for _, id := range right.Outputs() {
		marked.Columns = append(marked.Columns, Computed{id, ColumnRef(id, ColumnType(right, id))})
	}
	own := OutputSet(right)
	if len(subqueryGuard) > 0 {
		p.conds = append(p.conds, subqueryGuard.protect(nil, constantFor(&Expr{Type: Boolean}, value.NewBool(true))))
	}
	c := &Aggregate{Input: newJoin(Left, *in, marked, p.conds), Group: group, Aggs: slices.Clone(a.Aggs)}
	for i := range c.Aggs {
		g := &c.Aggs[i]
		g.Args = MapExprs(g.Args, func(e *Expr) *Expr { return Substitute(e, p.deferred) })
		g.Order = mapKeys(g.Order, func(e *Expr) *Expr { return Substitute(e, p.deferred) })
		if g.Filter != nil {
			g.Filter = Substitute(g.Filter, p.deferred)
		}
		ignoresNulls := slices.ContainsFunc(g.Args, func(e *Expr) bool { return nullPropagating(e).Intersects(own) })
		EachExpr(&Aggregate{Aggs: c.Aggs[i : i+1]}, func(e *Expr) { ignoresNulls = ignoresNulls && (!CanFail(e) || passesNulls(e, own)) })
		if ignoresNulls {
			continue
		}
		counts := ColumnRef(mark, Boolean)
		if g.Filter != nil {
			counts = Conditional(counts, g.Filter)
		}
		g.Filter = counts
	}
	*in = c
	return v
}

// joinedValue returns the value of a subquery's column after the left join. For an outer row without a match that
// is the subquery's value over no rows, such as 0 for count. It reports false if no column identifies such rows.
func (p *decorrelator) joinedValue(right Rel, id ID, t value.Type) (*Expr, bool) {
	v, defaultValue := ColumnRef(id, t), &Expr{Op: Constant, Type: t}
	if n := p.overNoRows[id]; n != nil {
		defaultValue = n
	}
	own := OutputSet(right)
	if deferred := p.deferred[id]; deferred != nil {
		v = p.pin(deferred) // or a condition on the value could take it below the join
		if IsNullConstant(defaultValue) && passesNulls(deferred, own) {
			return v, true
		}
	} else if IsNullConstant(defaultValue) {
		return v, true
	}
	notNull := notNullColumns(right)
	if isNeverNull(v, notNull) && p.deferred[id] == nil {
		return &Expr{Op: Coalesce, Type: t, Args: []*Expr{v, defaultValue}}, true
	}
	// The value can be null for a match too, so COALESCE cannot tell. A column that is never null in a match can.
	for _, c := range p.conds {
		notNull = unionOf(notNull, nullRejecting(c))
	}
	for _, mark := range right.Outputs() {
		if notNull.Has(mark) {
			missing := &Expr{Op: IsNull, Type: Boolean, Args: []*Expr{ColumnRef(mark, ColumnType(right, mark))}}
			return &Expr{Op: Case, Type: t, Args: []*Expr{missing, defaultValue, v}}, true
		}
	}
	return nil, false
}

// unnestLateral turns a lateral join into an ordinary join, or else inlines its right side. It returns r if neither is
// possible.
func (o *optimizer) unnestLateral(r *Join) Rel {
	if r.Sequenced || Volatile(r.Right) || CallsBelow(r.Right)&ChangesSession != 0 {
		return r
	}
	start := decorrelator{optimizer: o, outer: OutputSet(r.Left), domain: r.Left, pinsConditions: true}
	p := new(start)
	right, ok := p.decorrelate(r.Right)
	if (!ok || !hasKey(p.conds, right)) && RowsCanFail(r.Right) { // PostgreSQL's plain join is better than a run or a test for each pair
		start.pinsConditions = false
		p = new(start)
		right, ok = p.decorrelate(r.Right)
	}
	if !ok || (p.overNoRows != nil && r.Kind != Inner && r.On != nil) {
		return o.inlineLateral(r)
	}
	var on []*Expr
	if r.On != nil {
		on = Conjuncts(r.On)
	}
	if p.overNoRows == nil && len(p.deferred) == 0 {
		return newJoin(r.Kind, r.Left, right, append(p.conds, on...))
	}
	// The value of some columns is computed after the join, so the join needs other column IDs.
	p = new(start)
	sub, mapping := o.copyWithNewIDs(r.Right)
	if right, ok = p.decorrelate(sub); !ok { // the budget for copies is spent
		return r
	}
	kind := r.Kind
	if p.overNoRows != nil {
		kind = Left // the aggregate returns a row for each left row
	}
	projection := &Project{}
	for _, id := range r.Left.Outputs() {
		projection.Columns = append(projection.Columns, Computed{id, ColumnRef(id, ColumnType(r.Left, id))})
	}
	substitution := map[ID]*Expr{}
	for _, id := range r.Right.Outputs() {
		v := ColumnRef(mapping[id], ColumnType(r.Right, id))
		if kind != Inner {
			if v, ok = p.joinedValue(right, v.ID, v.Type); !ok {
				return r
			}
		} else if deferred := p.deferred[v.ID]; deferred != nil {
			v = p.pin(deferred)
		}
		projection.Columns = append(projection.Columns, Computed{id, v})
		substitution[id] = v
	}
	on = slices.Clone(on)
	for i := range on {
		on[i] = Substitute(on[i], substitution)
	}
	if p.overNoRows != nil {
		projection.Input = addFilter(newJoin(kind, r.Left, right, p.conds), on)
	} else {
		projection.Input = newJoin(kind, r.Left, right, append(p.conds, on...))
	}
	return projection
}
