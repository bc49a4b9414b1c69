package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// These rewrites keep what can fail (expr_failure.go) from rows that it need not meet: conditions that cannot fail come first, and
// projections wait for joins and limits. rewrite_decorrelate_guards.go does the same for a subquery that becomes a join.

// isSafeCondition reports whether a conjunct can be tested before those that precede it, at little cost.
func isSafeCondition(c *Expr) bool { return !ContainsSubquery(c) && !canFailByRow(c) }

// splitSafe splits conjuncts by isSafeCondition, and keeps their order.
func splitSafe(conds []*Expr) (safe, others []*Expr) {
	first := slices.IndexFunc(conds, func(c *Expr) bool { return !isSafeCondition(c) })
	if first < 0 { // the usual case needs no copy
		return slices.Clip(conds), nil
	}
	safe = slices.Clone(conds[:first])
	for _, c := range conds[first:] {
		if isSafeCondition(c) {
			safe = append(safe, c)
		} else {
			others = append(others, c)
		}
	}
	return safe, others
}

// safeFirst returns conjuncts in the order in which to test them. One that can fail stays behind all that precede it.
func safeFirst(conds []*Expr) []*Expr {
	if len(conds) < 2 {
		return conds
	}
	safe, others := splitSafe(conds)
	return append(safe, others...)
}

// Conditional returns CASE WHEN cond THEN e END.
func Conditional(cond, e *Expr) *Expr {
	return &Expr{Op: Case, Type: e.Type, Args: []*Expr{cond, e, {Op: Constant, Type: e.Type}}, At: e.At}
}

// SplitConditional undoes Conditional. It returns nils for other expressions.
func SplitConditional(e *Expr) (cond, then *Expr) {
	if e.Op != Case || len(e.Args) != 3 || !IsNullConstant(e.Args[2]) {
		return nil, nil
	}
	return e.Args[0], e.Args[1]
}

// guardArguments makes those arguments and sort keys of filtered aggregates conditional that can fail. Later steps can then compute them
// apart from their aggregate. A filter that must not be evaluated twice moves to a projection below.
func (o *optimizer) guardArguments(r *Aggregate) {
	for i := range r.Aggs {
		a := &r.Aggs[i]
		if a.Filter == nil {
			continue
		}
		guarded := map[*Expr]*Expr{} // an argument can be a sort key too
		guard := func(e *Expr) *Expr {
			if cond, _ := SplitConditional(e); !CanFail(e) || (cond != nil && cond.Same(a.Filter)) {
				return e
			}
			if !isRepeatable(a.Filter) {
				p := projectColumns(r.Input, r.Input.Outputs())
				p.Columns = append(p.Columns, Computed{o.newID(), a.Filter})
				r.Input, a.Filter = p, ColumnRef(o.lastID, Boolean)
			}
			if guarded[e] == nil {
				guarded[e] = Conditional(a.Filter, e)
			}
			return guarded[e]
		}
		a.Args, a.Order = MapExprs(a.Args, guard), mapKeys(a.Order, guard)
	}
}

// splitLate splits a projection into two, of which the upper computes the late columns, and passes on the others. The lower one is left out
// if it would compute nothing.
func (r *Project) splitLate(isLate func(Computed) bool) *Project {
	below := &Project{Input: r.Input}
	above := &Project{Input: r.Input}
	var needed ColumnSet
	for _, c := range r.Columns {
		if isLate(c) {
			needed.addReferences(c.Expr)
		} else {
			if c.Expr.Op != Column || c.Expr.ID != c.ID {
				above.Input = below
			}
			below.Columns = append(below.Columns, c)
			c.Expr = ColumnRef(c.ID, c.Expr.Type)
		}
		above.Columns = append(above.Columns, c)
	}
	for _, id := range r.Input.Outputs() {
		if needed.Has(id) && !slices.Contains(below.Outputs(), id) {
			below.Columns = append(below.Columns, Computed{id, ColumnRef(id, ColumnType(r.Input, id))})
		}
	}
	return above
}

// failingAboveJoin returns a projection, the side of a join, with its columns that can fail on top of the others. It returns nil if none of
// them can wait for the join. on are the columns that the join needs. isPadded is true if the join adds rows of nulls for this side.
func (o *optimizer) failingAboveJoin(r *Project, on ColumnSet, isPadded bool) *Project {
	isLate := func(c Computed) bool { return !on.Has(c.ID) && canFailByRow(c.Expr) }
	if !slices.ContainsFunc(r.Columns, isLate) || callsVolatile(r) {
		return nil
	}
	input := OutputSet(r.Input)
	needsMatch := func(c Computed) bool { return isPadded && isLate(c) && !passesNulls(c.Expr, input) }
	if !slices.ContainsFunc(r.Columns, needsMatch) {
		return r.splitLate(isLate)
	}
	// A column that is true in each row tells these from the rows of nulls.
	marked, hasRow := projectColumns(r.Input, r.Input.Outputs()), ColumnRef(o.newID(), Boolean)
	marked.Columns = append(marked.Columns, Computed{hasRow.ID, constantFor(hasRow, value.NewBool(true))})
	guarded := &Project{Input: marked, Columns: slices.Clone(r.Columns)}
	for i, c := range r.Columns {
		if needsMatch(c) {
			guarded.Columns[i].Expr = Conditional(hasRow, c.Expr)
		}
	}
	return guarded.splitLate(isLate)
}

// waitsForLimit reports whether a column should be computed only for the rows that a limit returns: it can fail, or has a
// subquery that no join on equalities replaces.
func (o *optimizer) waitsForLimit(e *Expr) bool {
	return canFailByRow(e) || slices.ContainsFunc(subqueries(e), func(sub Rel) bool {
		return (o.secondPass && isCorrelated(sub)) || correlatesByInequality(sub)
	})
}

// limitFirst moves the columns that wait for a limit from below it, or below its sort, to above it. It returns nil if there are none.
func (o *optimizer) limitFirst(r *Limit) Rel {
	if r.Count == nil || r.isBarrier() {
		return nil
	}
	if p, ok := r.Input.(*Project); ok {
		var in Rel = &Limit{p.Input, r.Count, r.Offset}
		if moved := o.limitFirst(&Limit{p.Input, r.Count, r.Offset}); moved != nil {
			in = moved
		} else if !slices.ContainsFunc(p.Columns, func(c Computed) bool { return canFailByRow(c.Expr) }) {
			return nil
		}
		if Volatile(p) {
			return nil
		}
		return &Project{Input: in, Columns: p.Columns}
	}
	sort, ok := r.Input.(*Sort)
	if !ok {
		return nil
	}
	p, _ := sort.Input.(*Project)
	waits := func(c Computed) bool {
		return o.waitsForLimit(c.Expr) && !slices.ContainsFunc(sort.Keys, func(k Key) bool { return ExprColumns(k.Expr).Has(c.ID) })
	}
	if p == nil || !slices.ContainsFunc(p.Columns, waits) || Volatile(p) {
		return nil
	}
	above := p.splitLate(waits)
	above.Input = &Limit{&Sort{above.Input, sort.Keys}, r.Count, r.Offset}
	return above
}
