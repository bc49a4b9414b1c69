package plan

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
)

// maxPushedExprNodes bounds the size of conditions that grow when they are pushed through projections.
const maxPushedExprNodes = 200

// PushDown pushes conditions down: into join conditions, to one side of a join, and below projections and
// aggregates. It turns outer joins into inner ones if conditions above reject their null rows. The result of the
// query is the same, but it may report another one of several errors.
func PushDown(r Rel) Rel { return push(context.Background(), r, nil, nil) }

// push returns r filtered by conds, with each condition as far down as it can go. Operators above discard rows with a null
// in one of the columns nullRejected, so the result may omit such rows.
func push(ctx context.Context, r Rel, conds []*Expr, nullRejected ColumnSet) Rel {
	interrupt.Check(ctx)
	switch r := r.(type) {
	case *Filter:
		volatile, movable := splitVolatile(Conjuncts(r.Cond))
		return addFilter(push(ctx, r.Input, append(slices.Clip(movable), conds...), nullRejected), volatile)
	case *Project:
		below, above := r.splitPushable(conds)
		for _, c := range r.Columns {
			if nullRejected.Has(c.ID) {
				nullRejected = unionOf(nullRejected, nullPropagating(c.Expr))
			}
		}
		return addFilter(&Project{push(ctx, r.Input, below, nullRejected), r.Columns}, above)
	case *Join:
		return r.push(ctx, conds, nullRejected)
	case *Aggregate:
		if sets, ok := r.Input.(*Expand); ok {
			return r.pushThroughSets(ctx, sets, conds)
		}
		// Conditions on grouping columns can be tested before grouping. A scalar aggregate returns a row even for no
		// input, so nothing passes it.
		var aggregated ColumnSet
		for i := range r.Aggs {
			aggregated.Add(r.Aggs[i].ID)
		}
		var below []*Expr
		if r.One {
			nullRejected = nil
		} else {
			below, conds = splitConditions(conds, func(refs ColumnSet) bool { return !refs.Intersects(aggregated) })
		}
		return addFilter(&Aggregate{push(ctx, r.Input, below, nullRejected), r.Group, r.Aggs, r.One}, conds)
	case *Expand: // in EXISTS, which needs no aggregate
		return addFilter(withInput(r, push(ctx, r.Input, nil, nil)), conds)
	case *Sort:
		return &Sort{push(ctx, r.Input, conds, nullRejected), r.Keys}
	case *Window:
		return r.push(ctx, conds, nullRejected)
	case *ProjectSet:
		return r.push(ctx, conds, nullRejected)
	case *Limit:
		return r.push(ctx, conds)
	case *LockRows:
		return r.push(ctx, conds)
	case *WithParams:
		return &WithParams{push(ctx, r.Input, conds, nullRejected), r.Values}
	case *Set:
		return r.push(ctx, conds)
	case *With:
		return r.of(push(ctx, r.Input, conds, nullRejected), push(ctx, r.Query, nil, nil))
	case *Recursive: // a condition on the result does not hold for the rows that lead to it
		return addFilter(r.rebuild(func(in Rel) Rel { return push(ctx, in, nil, nil) }), conds)
	}
	return addFilter(r, conds)
}

func unionOf(s, more ColumnSet) ColumnSet {
	s = slices.Clone(s)
	s.addAll(more)
	return s
}

// push pushes the conditions above a join and its own to the sides that they refer to, as far as its kind allows. It
// adds implied conditions, and reduces an outer join whose null rows they reject. nullRejected is as for the function push.
//
// A condition that refers to one side can move there as follows:
//
//   - Inner join: from above or from ON, to either side.
//   - Semi join: from above to the left; from ON to either side.
//   - Left and anti join: from above only to the left, because a filter below the right side would turn matches into
//     unmatched rows. From ON only to the right, because left rows that fail it are still returned.
//   - Full join: not at all.
func (r *Join) push(ctx context.Context, conds []*Expr, nullRejected ColumnSet) Rel {
	nullRejected = slices.Clone(nullRejected)
	for _, c := range conds {
		nullRejected.addAll(nullRejecting(c))
	}
	c := r.reduceOuterJoin(nullRejected)
	if c.Kind == Full {
		c.Left, c.Right = push(ctx, c.Left, nil, nil), push(ctx, c.Right, nil, nil)
		return addFilter(c, conds)
	}
	leftColumns, rightColumns := OutputSet(c.Left), OutputSet(c.Right)
	notRight := func(refs ColumnSet) bool { return !refs.Intersects(rightColumns) }
	notLeft := func(refs ColumnSet) bool { return !refs.Intersects(leftColumns) }
	var on, left, right []*Expr
	var volatile []*Expr
	if c.On != nil {
		volatile, on = splitVolatile(Conjuncts(c.On))
	}
	if c.Kind == Inner {
		if !c.Lateral {
			safe, others := splitSafe(on) // those from below may guard the others
			c.Left, c.Right = pullUpConditions(c.Left, &safe), pullUpConditions(c.Right, &safe)
			on = slices.Concat(safe, others)
		}
		on, conds = append(on, conds...), nil
		on = append(on, impliedConditions(ctx, on, equalitiesBelow(c.Right, equalitiesBelow(c.Left, nil)))...)
		on = append(on, impliedByDisjunction(on, leftColumns, rightColumns)...)
	} else {
		left, conds = splitConditions(conds, notRight)
	}
	if c.Kind == Inner || c.Kind == Semi {
		var more []*Expr
		more, on = splitConditions(on, notRight)
		left = append(left, more...)
	}
	switch {
	case !c.Lateral:
		right, on = splitConditions(on, notLeft)
	case c.Kind == Inner: // the lateral side can refer to the left row itself
		right, on = on, nil
	}
	// Rows with a null in a column that the join condition rejects have no match. They can be dropped on sides whose
	// unmatched rows are not part of the result.
	var unmatchedIfNull ColumnSet
	for _, e := range on {
		unmatchedIfNull.addAll(nullRejecting(e))
	}
	unmatchedIfNull.addAll(nullRejected)
	if c.Kind == Inner || c.Kind == Semi {
		nullRejected = unmatchedIfNull
	}
	c.Left = push(ctx, c.Left, left, nullRejected)
	if c.Kind != Inner {
		more, _ := splitConditions(impliedConditions(ctx, on, equalitiesBelow(c.Left, nil)), notLeft)
		right = append(right, more...)
	}
	c.Right, c.On = push(ctx, c.Right, right, unmatchedIfNull), nil
	if on = append(safeFirst(on), volatile...); len(on) > 0 {
		c.On = Conjunction(on)
	}
	return addFilter(c, conds)
}

// reduceOuterJoin turns an outer join into an inner or left join if rows with a null in one of the columns nullRejected
// are not needed.
//
// The rows that an outer join adds have nulls in all columns of one side, so a filter above would discard them anyway
// (Galindo-Legaria and Rosenthal, Outerjoin Simplification and Reordering for Query Optimization, 1997).
func (r *Join) reduceOuterJoin(nullRejected ColumnSet) *Join {
	c := *r
	if r.Kind != Left && r.Kind != Full {
		return &c
	}
	switch left, right := r.Kind == Left || nullRejected.Intersects(OutputSet(r.Left)), nullRejected.Intersects(OutputSet(r.Right)); {
	case left && right:
		c.Kind = Inner
	case left:
		c.Kind = Left
	case right:
		c.Kind, c.Left, c.Right = Left, r.Right, r.Left
	}
	return &c
}

// equalitiesBelow adds the conditions below an operator that equate a column with a constant. In the operator's
// output the column has that value or is null.
func equalitiesBelow(r Rel, list []*Expr) []*Expr {
	switch r := r.(type) {
	case *Filter:
		for _, c := range Conjuncts(r.Cond) {
			if c.Op == Compare && c.Test == Equal && (isFreeToCopy(c.Args[0]) || isFreeToCopy(c.Args[1])) {
				list = append(list, c)
			}
		}
		return equalitiesBelow(r.Input, list)
	case *Join:
		if list = equalitiesBelow(r.Left, list); r.Kind != Semi && r.Kind != Anti {
			list = equalitiesBelow(r.Right, list)
		}
	case *Aggregate:
		return equalitiesBelow(r.Input, list)
	case *Project:
		return equalitiesBelow(r.Input, list)
	}
	return list
}

// pullUpConditions moves the conditions of adjacent inner joins to conds, so that they can be combined.
//
// push then distributes them anew. A condition of one join can thus imply a filter on a table of another.
func pullUpConditions(r Rel, conds *[]*Expr) Rel {
	switch r := r.(type) {
	case *Filter:
		if IsVolatile(r.Cond) {
			return r
		}
		in := pullUpConditions(r.Input, conds)
		*conds = append(*conds, Conjuncts(r.Cond)...)
		return in
	case *Join:
		if r.Kind != Inner || r.Lateral || r.On != nil && IsVolatile(r.On) {
			return r
		}
		c := &Join{Left: pullUpConditions(r.Left, conds), Right: pullUpConditions(r.Right, conds)}
		if r.On != nil {
			*conds = append(*conds, Conjuncts(r.On)...)
		}
		return c
	}
	return r
}

// impliedConditions returns conditions that follow by transitivity: a = b and b = 1 imply a = 1. The conditions in alsoTrue
// hold too, except for rows in which their column is null.
//
// Both sides of a join then get a filter, and each can use its own index or skip buckets.
func impliedConditions(ctx context.Context, on, alsoTrue []*Expr) (list []*Expr) {
	type fact struct {
		id   ID
		cond *Expr
	}
	var facts []fact
	for _, conds := range [][]*Expr{on, alsoTrue} {
		for _, c := range conds {
			if c.Op == Compare && c.Test == Equal {
				for i, a := range c.Args {
					if a.Op == Column && isFreeToCopy(c.Args[1-i]) {
						facts = append(facts, fact{a.ID, &Expr{Op: Compare, Type: Boolean, Args: []*Expr{a, c.Args[1-i]}, At: c.At}})
					}
				}
			}
		}
	}
	for i := 0; i < len(facts); i++ {
		interrupt.Check(ctx)
		for _, c := range on {
			a, b, ok := equalColumns(c)
			if !ok {
				continue
			}
			if b.ID == facts[i].id {
				a, b = b, a
			}
			if a.ID != facts[i].id || slices.ContainsFunc(facts, func(f fact) bool { return f.id == b.ID }) {
				continue
			}
			cond := &Expr{Op: Compare, Type: Boolean, Args: []*Expr{b, facts[i].cond.Args[1]}, At: c.At}
			facts = append(facts, fact{b.ID, cond})
			list = append(list, cond)
		}
	}
	return list
}

// equalColumns returns the columns of a condition a = b.
func equalColumns(e *Expr) (a, b *Expr, ok bool) {
	if e.Op != Compare || e.Test != Equal || e.Args[0].Op != Column || e.Args[1].Op != Column {
		return nil, nil, false
	}
	return e.Args[0], e.Args[1], true
}

// isFreeToCopy reports whether an expression is constant during a statement, and a copy adds no work.
func isFreeToCopy(e *Expr) bool {
	return IsCheapConstant(e) || callsSession(e) && !ContainsSubquery(e) && IsStatementConstant(e)
}

// IsCheapConstant reports whether an expression is constant during a statement and cheap to compute.
func IsCheapConstant(e *Expr) bool {
	return e.Op == Constant || e.Op == Param || e.Op == Now || (e.Op == Assign || e.Op == Cast) && IsCheapConstant(e.Args[0])
}

// impliedByDisjunction returns conditions on a single side that follow from an OR: (a and b) or (c and d) implies a or
// c, where a and c refer to one side. The OR itself must still be tested. It leaves out conditions that can fail, which the other side may guard.
func impliedByDisjunction(on []*Expr, sides ...ColumnSet) (list []*Expr) {
	for _, e := range on {
		if e.Op != Or || len(e.Args) > maxSame {
			continue
		}
		refs := ExprColumns(e)
		for i, side := range sides {
			other := sides[1-i]
			if !refs.Intersects(side) || !refs.Intersects(other) {
				continue
			}
			implied := &Expr{Op: Or, Type: Boolean, At: e.At}
			for _, a := range e.Args {
				sideConds, _ := splitConditions(Conjuncts(a), func(refs ColumnSet) bool { return refs.Intersects(side) && !refs.Intersects(other) })
				sideConds, _ = splitSafe(sideConds)
				if len(sideConds) == 0 {
					implied = nil
					break
				}
				implied.Args = append(implied.Args, Conjunction(sideConds))
			}
			if implied != nil {
				list = append(list, fold(implied))
			}
		}
	}
	return list
}

// ContainsSubquery reports whether an expression contains a subquery.
func ContainsSubquery(e *Expr) (found bool) {
	e.Walk(func(e *Expr) bool {
		found = found || e.Sub != nil
		return !found
	})
	return found
}

// splitPushable splits conditions into those that can be tested below the projection, rewritten to its input,
// and the others.
func (r *Project) splitPushable(conds []*Expr) (below, above []*Expr) {
	if len(conds) == 0 {
		return nil, nil
	}
	substitution := map[ID]*Expr{}
	var costly ColumnSet // or volatile
	for _, c := range r.Columns {
		substitution[c.ID] = c.Expr
		if ContainsSubquery(c.Expr) || IsVolatile(c.Expr) {
			costly.Add(c.ID)
		}
	}
	for _, c := range conds {
		// As in PostgreSQL, a plain condition can spare the calls of a volatile column, and one with a subquery for each row cannot.
		if ExprColumns(c).Intersects(costly) || (hasRowSubquery(c) && callsVolatile(r)) {
			above = append(above, c)
			continue
		}
		// A condition that refers to a column twice can double in size at each projection.
		if n := Substitute(c, substitution); ExprSize(n, MaxNodes) <= max(ExprSize(c, MaxNodes), maxPushedExprNodes) {
			below = append(below, n)
		} else {
			above = append(above, c)
		}
	}
	return below, above
}

// push pushes conditions to both sides of a UNION ALL.
func (r *Set) push(ctx context.Context, conds []*Expr) Rel {
	c := *r
	if r.Kind != Union || len(conds) == 0 {
		c.Left, c.Right = push(ctx, r.Left, nil, nil), push(ctx, r.Right, nil, nil)
		return addFilter(&c, conds)
	}
	for _, side := range []*Rel{&c.Left, &c.Right} {
		*side = push(ctx, *side, MapExprs(conds, r.renaming(*side)), nil)
	}
	return &c
}

// RewriteDeep applies fn to the nodes of an expression like Expr.Rewrite, and also to those within its subqueries.
func RewriteDeep(e *Expr, fn func(*Expr) *Expr) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		n := fn(e)
		if n != e || e.Sub == nil {
			return n
		}
		c := *e
		c.Sub = Map(e.Sub, func(e *Expr) *Expr { return RewriteDeep(e, fn) })
		c.Args = make([]*Expr, len(e.Args))
		for i := range e.Args {
			c.Args[i] = RewriteDeep(e.Args[i], fn)
		}
		return &c
	})
}

// splitConditions splits conditions by a predicate on the columns that they refer to.
func splitConditions(conds []*Expr, fn func(refs ColumnSet) bool) (yes, no []*Expr) {
	for _, c := range conds {
		if fn(ExprColumns(c)) {
			yes = append(yes, c)
		} else {
			no = append(no, c)
		}
	}
	return yes, no
}

// Conjuncts splits a condition into the parts that AND combines. The caller must not modify the list, which may
// belong to the condition.
func Conjuncts(e *Expr) []*Expr {
	if e.Op != And {
		return []*Expr{e}
	}
	if !slices.ContainsFunc(e.Args, func(a *Expr) bool { return a.Op == And }) {
		return slices.Clip(e.Args)
	}
	list := make([]*Expr, 0, 2*len(e.Args))
	for _, a := range e.Args {
		list = append(list, Conjuncts(a)...)
	}
	return slices.Clip(list)
}

// addFilter returns r under a Filter with the conditions. It merges adjacent filters, and drops conditions that repeat or are
// always true. It returns an empty relation if a condition is never true.
func addFilter(r Rel, conds []*Expr) Rel {
	if f, ok := r.(*Filter); ok && len(conds) > 0 {
		r, conds = f.Input, append(Conjuncts(f.Cond), conds...)
	}
	list := make([]*Expr, 0, len(conds))
	for _, c := range conds {
		if isNeverTrue(c) {
			return emptyRel(r)
		}
		if !IsBoolConstant(c, true) && (len(list) > maxSame || !containsSame(list, c)) {
			list = append(list, c)
		}
	}
	if len(list) == 0 || isEmpty(r) {
		return r
	}
	return &Filter{r, Conjunction(safeFirst(list))}
}
