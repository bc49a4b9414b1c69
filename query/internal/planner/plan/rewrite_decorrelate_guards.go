package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// A correlated subquery meets only the matches of the outer rows that get past its guard. As the side of a join it would meet all rows of
// its tables. So decorrelation keeps each part that can fail (expr_failure.go) from the other rows:
//
//   - A column is deferred: it is computed after the join, in the place of the subquery, and pinned like a condition.
//   - A condition is pinned: it becomes CASE WHEN <the guard and the correlation> THEN <condition> END, which only the join can test.
//     A hash join still finds its pairs by an equality in this form (exec/tentativekeys.go).
//   - An aggregate comes after the join if the outer rows are few (aggregateAfterJoin). Otherwise its input is restricted: it is
//     joined with the distinct keys of a copy of the outer rows.
//   - A part that does not depend on the outer row stays. If it fails, the executor raises the error only if there is an outer row.
//   - The condition of a join within the subquery meets only the rows that are joined with a copy of the outer rows (inlineJoin).
//
// If none of these applies, the subquery runs for each outer row.

// A guard has the conditions under which an expression evaluates one of its parts. Each is true or false, never null, and is evaluated
// only if those before it are true.
type guard []*Expr

// mapGuardedSubqueries returns an expression with fn applied to its subqueries and their guards, from left to right.
func mapGuardedSubqueries(e *Expr, g guard, lets map[ID]*Expr, fn func(*Expr, guard) *Expr) *Expr {
	if !ContainsSubquery(e) {
		return e
	}
	if e.Sub != nil {
		if n := fn(e, g); n != e {
			return n
		}
	}
	differs := func(operand *Expr, v value.Value) *Expr {
		return &Expr{Op: Distinct, Type: Boolean, Args: []*Expr{Substitute(operand, lets), constantFor(operand, v)}, At: operand.At}
	}
	c := *e
	c.Args = slices.Clone(e.Args)
	for i := range c.Args {
		own := g
		if i > 0 {
			switch previous := c.Args[i-1]; {
			case e.Op == And, e.Op == Or:
				g = append(slices.Clip(g), differs(previous, value.NewBool(e.Op == Or)))
				own = g
			case e.Op == Coalesce:
				g = append(slices.Clip(g), &Expr{Op: IsNull, Type: Boolean, Args: []*Expr{Substitute(previous, lets)}, At: previous.At})
				own = g
			case e.Op == Case && i%2 == 1:
				isNotChosen := differs(previous, value.NewBool(true))
				own = append(slices.Clip(g), Negation(isNotChosen))
				g = append(slices.Clip(g), isNotChosen)
			case e.Op == Let:
				lets[e.ID] = Substitute(previous, lets)
			}
		}
		c.Args[i] = mapGuardedSubqueries(c.Args[i], own, lets, fn)
	}
	return &c
}

// threshold returns the least risk from which the guard protects.
func (g guard) threshold() risk {
	decides := func(c *Expr) (found bool) {
		c.Walk(func(e *Expr) bool {
			found = found || (e.Op != Constant && e.Kind() == value.Bool && isRowIndependent(e))
			return !found
		})
		return found
	}
	if slices.ContainsFunc(g, decides) {
		return failsForAll
	}
	return failsByRow
}

// protect returns e as an expression that is null unless the guard and some conditions are true.
func (g guard) protect(conds []*Expr, e *Expr) *Expr {
	if len(g)+len(conds) == 0 {
		return e
	}
	return Conditional(Conjunction(slices.Concat(g, conds)), e)
}

// allowsJoin reports whether a join can keep a subquery that can fail from the rows that the guard excludes.
func (g guard) allowsJoin(sub Rel) bool {
	if len(g) == 0 {
		return true
	}
	outer, threshold := OuterColumns(sub), g.threshold()
	var failsWithoutOuterRow func(Rel) bool
	failsWithoutOuterRow = func(r Rel) bool {
		if !OuterColumns(r).Intersects(outer) {
			return riskBelow(r) >= threshold
		}
		return slices.ContainsFunc(r.Inputs(), failsWithoutOuterRow)
	}
	// A guard can have the values of earlier subqueries, and so their guards: its size could double with each.
	isTestable := ExprSize(Conjunction(g), MaxNodes) <= maxPushedExprNodes && isRepeatable(Conjunction(g))
	return isTestable && !failsWithoutOuterRow(sub)
}

// rowsOf returns the rows of in that pass the guard. It returns nil if they cannot be computed a second time, or if the guard can
// fail: pushdown would test it for other rows.
func (g guard) rowsOf(in Rel) Rel {
	if !returnsSameRows(in) || slices.ContainsFunc(g, canFailByRow) {
		return nil
	}
	return addFilter(in, g)
}

// returnsSameRows reports whether two runs of an operator within one statement have equal results.
func returnsSameRows(r Rel) bool {
	same := !callsVolatile(r)
	switch r := r.(type) {
	case *Scan, *SystemScan, *Values, *Filter, *Project, *ProjectSet, *Join, *Sort, *Set:
	case *Shared:
		same = !r.hasEffect
	case *Limit:
		same = r.isBarrier()
	case *Aggregate:
		same = same && !slices.ContainsFunc(r.Aggs, func(a Aggregation) bool {
			return aggregateCanFail(a.Func, a.Args) || !slices.Contains([]string{"count", "sum", "avg", "min", "max"}, a.Func.Name)
		})
	default:
		return false
	}
	differs := func(r Rel) bool { return !returnsSameRows(r) }
	EachExpr(r, func(e *Expr) { same = same && !slices.ContainsFunc(subqueries(e), differs) })
	return same && !slices.ContainsFunc(r.Inputs(), differs)
}

// canFail reports whether decorrelation must keep an expression from other rows.
func (p *decorrelator) canFail(e *Expr) bool { return riskOf(e) >= p.guard.threshold() }

// pin returns e as an expression that only the join can compute, for an outer row and its match. It leaves e alone unless it can fail.
func (p *decorrelator) pin(e *Expr) *Expr {
	if !p.canFail(e) {
		return e
	}
	return p.guard.protect(slices.DeleteFunc(slices.Clone(p.conds), func(c *Expr) bool { return p.pinned[c] != nil }), e)
}

// withTest returns the conditions of the join for ANY or ALL: the extracted ones, and the test of a pair that matches by these.
func (p *decorrelator) withTest(test *Expr) []*Expr {
	return slices.Concat(p.conds, MapExprs(Conjuncts(test), p.pin))
}

// hasKey reports whether a hash join can find the rows of its side right by one of some conditions, which may be pinned.
func hasKey(conds []*Expr, right Rel) bool {
	own := OutputSet(right)
	return slices.ContainsFunc(conds, func(c *Expr) bool {
		if _, then := SplitConditional(c); then != nil {
			c = then
		}
		return c.Op == Compare && c.Test == Equal && readsRow(c.Args[0]) && readsRow(c.Args[1]) &&
			ExprColumns(c.Args[0]).Intersects(own) != ExprColumns(c.Args[1]).Intersects(own)
	})
}

// extractFailing moves the conditions of an operator with the columns own to p.conds, if they can fail. The conditions that cannot
// fail must have been extracted. It returns the conditions that stay, and reports false if one can neither stay nor move.
func (p *decorrelator) extractFailing(conds []*Expr, own ColumnSet) (staying []*Expr, ok bool) {
	needsNoMatch := func(c *Expr) bool { return !ExprColumns(c).Intersects(own) }
	isKey := func(c *Expr) bool { return !needsNoMatch(c) && ownSide(c, own, p.outer) >= 0 }
	isBound := func(column, limit *Expr) bool {
		return column.Op == Column && own.Has(column.ID) && needsNoMatch(limit) && ExprColumns(limit).Intersects(p.outer)
	}
	for _, c := range conds {
		isCorrelated := ExprColumns(c).Intersects(p.outer)
		side := -1
		if isCorrelated && isKey(c) {
			side = ownSide(c, own, p.outer)
		}
		switch {
		case isCorrelated && ContainsSubquery(c):
			return nil, false
		case isCorrelated && needsNoMatch(c):
			p.conds = append(p.conds, p.guard.protect(nil, c))
		// The text tests the first condition for all rows of the subquery, so the join can too.
		case side >= 0 && (!p.canFail(c.Args[side]) || (len(p.guard) == 0 && len(p.pinned) == 0 && !slices.ContainsFunc(p.conds, isKey))):
			key := *c
			key.Args = slices.Clone(c.Args)
			if outerSide := c.Args[1-side]; p.canFail(outerSide) {
				key.Args[1-side] = p.guard.protect(p.outerConditions(), outerSide)
			}
			p.conds, p.failsAlone = append(p.conds, &key), p.failsAlone || p.canFail(c.Args[side])
		// A bound stays one, so that an index can be searched by it. Only its outer side can fail.
		case c.Op == Compare && isBound(c.Args[0], c.Args[1]), c.Op == Compare && isBound(c.Args[1], c.Args[0]):
			bound := *c
			bound.Args = MapExprs(c.Args, func(side *Expr) *Expr {
				if needsNoMatch(side) {
					return p.guard.protect(p.outerConditions(), side)
				}
				return side
			})
			p.conds = append(p.conds, &bound)
		case !isCorrelated && len(p.conds) == 0:
			if len(p.guard) > 0 {
				return nil, false
			}
			staying, p.failsAlone = append(staying, c), true
		default:
			pinned := p.pin(c)
			if p.pinned == nil {
				p.pinned = map[*Expr]*Expr{}
			}
			p.conds, p.pinned[pinned] = append(p.conds, pinned), c
		}
	}
	return staying, true
}

// outerConditions returns the extracted conditions that refer only to the outer row.
func (p *decorrelator) outerConditions() []*Expr {
	conds, _ := splitConditions(p.conds, func(refs ColumnSet) bool { return refs.isSubsetOf(p.outer) })
	return conds
}

// decorrelateGroups decorrelates the input of an operator that groups rows. canFail is true if that operator can fail. If anything can,
// the result has only the rows that an outer row matches, and no pinned condition or deferred column needs the outer row.
func (p *decorrelator) decorrelateGroups(r Rel, canFail bool) (Rel, bool) {
	defer func(before bool) { p.pinsConditions = before }(p.pinsConditions)
	p.pinsConditions = true
	first, siblings := len(p.conds), p.save().deferred
	in, ok := p.decorrelate(r)
	if !ok || p.overNoRows != nil {
		return nil, false
	}
	var computed []Computed
	for id, e := range p.deferred {
		if siblings[id] == nil && slices.Contains(r.Outputs(), id) && !ExprColumns(e).Intersects(p.outer) {
			computed = append(computed, Computed{id, e})
		}
	}
	hasPinned := slices.ContainsFunc(p.conds[first:], func(c *Expr) bool { return p.pinned[c] != nil })
	if !canFail && !hasPinned && computed == nil {
		return in, true
	}
	columns := in.Outputs()
	if in, ok = p.restrict(in, first); !ok || computed == nil {
		return in, ok
	}
	slices.SortFunc(computed, func(a, b Computed) int { return int(a.ID - b.ID) })
	projection := projectColumns(in, columns)
	projection.Columns = append(projection.Columns, computed...)
	for id, e := range p.deferred {
		if siblings[id] == nil && !ExprColumns(e).Intersects(p.outer) {
			delete(p.deferred, id)
		}
	}
	return projection, true
}

// restrict joins in with the distinct values that the outer rows have for the equalities in p.conds[first:]. The pinned conditions among these
// move to that join. It reports false if there is no equality, or if the outer rows cannot be computed a second time.
func (p *decorrelator) restrict(in Rel, first int) (Rel, bool) {
	if p.domain == nil {
		return nil, false
	}
	own, kept := OutputSet(in), slices.Clone(p.conds[:first])
	keys := &Project{Input: p.domain}
	var ownSides, failing []*Expr
	for _, c := range p.conds[first:] {
		if original := p.pinned[c]; original != nil && !ExprColumns(original).Intersects(p.outer) {
			failing = append(failing, original)
			continue
		}
		kept = append(kept, c)
		if side := ownSide(c, own, p.outer); side >= 0 && ExprColumns(c).Intersects(own) && ExprColumns(c.Args[1-side]).isSubsetOf(p.outer) {
			ownSides = append(ownSides, c.Args[side])
			keys.Columns = append(keys.Columns, Computed{p.optimizer.newID(), p.guard.protect(p.outerConditions(), c.Args[1-side])})
		}
	}
	distinct := prune(&Aggregate{Input: keys, Group: keys.Outputs()}, OutputSet(keys))
	if ownSides == nil || !returnsSameRows(distinct) || !p.optimizer.chargeCopyBudget(distinct) {
		return nil, false
	}
	distinct, mapping := p.optimizer.copyWithNewIDs(distinct)
	on := make([]*Expr, len(ownSides))
	for i, key := range keys.Columns {
		on[i] = &Expr{Op: Compare, Type: Boolean, Args: []*Expr{ownSides[i], ColumnRef(mapping[key.ID], key.Expr.Type)}}
	}
	if failing != nil {
		on = append(on, guard(nil).protect(on, conjunctionInOrder(failing)))
	}
	p.conds = kept
	return newJoin(Inner, in, distinct, on), true
}

// conjunctionInOrder returns a condition that tests each of some conjuncts only if those before it are true. AND goes on after a null.
func conjunctionInOrder(conds []*Expr) *Expr {
	last := len(conds) - 1
	if last == 0 {
		return conds[0]
	}
	e := &Expr{Op: Case, Type: Boolean, At: conds[0].At}
	for _, c := range conds[:last] {
		isNotTrue := &Expr{Op: Distinct, Type: Boolean, Args: []*Expr{c, constantFor(c, value.NewBool(true))}, At: c.At}
		e.Args = append(e.Args, isNotTrue, constantFor(c, value.NewBool(false)))
	}
	e.Args = append(e.Args, conds[last])
	return e
}

// pinToOuterRow returns conjuncts in which those that can fail are tested only after the correlated ones that cannot. They have to be
// pinned, or pushdown would test them before the join with the outer rows.
func pinToOuterRow(conds []*Expr, outer ColumnSet) []*Expr {
	safe, others := splitSafe(conds)
	correlation, _ := splitConditions(safe, func(refs ColumnSet) bool { return refs.Intersects(outer) })
	return append(safe, MapExprs(others, func(c *Expr) *Expr { return guard(nil).protect(correlation, c) })...)
}
