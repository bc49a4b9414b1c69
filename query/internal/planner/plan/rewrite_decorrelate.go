package plan

import (
	"maps"
	"slices"
)

// Decorrelation pulls the conditions that refer to outer columns up through a subquery, operator by operator, until the
// rest is independent of the outer row and can be computed once. The conditions then join it with the outer rows
// (Galindo-Legaria and Joshi, Orthogonal Optimization of Subqueries and Aggregation, 2001). For example:
//
//	SELECT (SELECT count(*) FROM b WHERE b.k = a.k) FROM a
//	SELECT coalesce(n, 0) FROM a LEFT JOIN (SELECT k, count(*) AS n FROM b GROUP BY k) b ON b.k = a.k
//
// A condition passes an aggregate only if it is an equality, whose inner side becomes a grouping column. The grouped
// aggregate has no row for an outer row without matches, whereas the original returned one, such as a count of 0. This is
// the COUNT bug; overNoRows records the values that the caller must supply instead.

// A decorrelator rewrites a correlated operator tree: the result does not refer to outer columns. The correlated
// conditions move to conds, by which the caller joins the result with the outer rows.
type decorrelator struct {
	optimizer *optimizer
	// outer are the columns of the outer rows. outerRows is the operator that returns these rows, nil if it must not be
	// computed a second time.
	outer     ColumnSet
	outerRows Rel
	// ignoreDuplicates is true if duplicate rows in the result do not matter.
	ignoreDuplicates bool
	// The next fields keep what can fail from other rows: see rewrite_decorrelate_guards.go. pinsConditions is false where PostgreSQL
	// also joins, and pushes conditions to their tables. domain returns the outer rows for restrict, and may be nil.
	guard          guard
	pinsConditions bool
	domain         Rel

	// conds are the extracted join conditions.
	conds []*Expr
	// pinned has the original of each pinned condition.
	pinned map[*Expr]*Expr
	// failsAlone says that the result can fail even if there is no outer row.
	failsAlone bool
	// deferred are columns that depend on outer columns or can fail. They are computed after the join.
	deferred map[ID]*Expr
	// overNoRows has the result columns for an outer row without a match. An aggregate without GROUP BY returns
	// a row even then. It is nil if such a row has no result.
	overNoRows map[ID]*Expr
}

// isCorrelated reports whether an operator tree refers to outer columns.
func (p *decorrelator) isCorrelated(r Rel) bool {
	var s ColumnSet
	s.addRelReferences(r)
	return s.Intersects(p.outer)
}

// decorrelate returns an operator tree that does not refer to outer columns. It reports false if that is not
// possible. The result has all columns except the deferred ones, and may have more.
func (p *decorrelator) decorrelate(r Rel) (Rel, bool) {
	if !p.isCorrelated(r) {
		p.failsAlone = p.failsAlone || riskBelow(r) == failsByRow
		return r, true
	}
	if a, ok := r.(*Aggregate); ok {
		r = p.optimizer.withExplicitOrder(a)
	}
	saved := p.save()
	if n, ok := p.extract(r); ok {
		return n, true
	}
	*p = saved
	if p.outerRows == nil {
		return nil, false
	}
	return p.joinDomain(r)
}

// save returns a copy of the state, to which p can return if a rule fails.
func (p *decorrelator) save() decorrelator {
	saved := *p
	saved.conds, saved.deferred = slices.Clone(p.conds), maps.Clone(p.deferred)
	saved.pinned = maps.Clone(p.pinned)
	return saved
}

// extract decorrelates an operator by the rule for its type. It reports false if no rule applies.
func (p *decorrelator) extract(r Rel) (Rel, bool) {
	switch r := r.(type) {
	case *Filter:
		in, ok := p.decorrelate(r.Input)
		if !ok {
			return nil, false
		}
		conds := Conjuncts(r.Cond)
		if p.overNoRows != nil {
			// A HAVING condition that is not true for an empty group removes the row without a match.
			if !slices.ContainsFunc(conds, func(c *Expr) bool { return isNeverTrue(p.evalOverNoRows(c)) }) {
				return nil, false
			}
			p.overNoRows = nil
		}
		own, ok := p.extractConditions(conds, in)
		return addFilter(in, own), ok
	case *Project:
		return p.project(r)
	case *Aggregate:
		return p.aggregate(r)
	case *Join:
		return p.join(r)
	case *Set:
		return p.union(r)
	case *Sort:
		return p.decorrelate(r.Input)
	case *Limit:
		if p.hasCorrelatedUnion(r) { // a run for each outer row can stop early in each side, and a join could not
			return nil, false
		}
		// The limit applies per outer row. It is dropped if it never removes a row.
		if r.Offset != nil || r.Count.Op != Constant || r.Count.Value.Int() < 1 {
			return nil, false
		}
		saved := p.save()
		if in, ok := p.decorrelate(r.Input); ok && p.hasAtMostOneMatch(in) {
			return in, true
		}
		*p = saved
		return p.firstRowsOfGroups(r)
	}
	return nil, false
}

// extractConditions moves the conditions on the rows of in that refer to outer columns or must be pinned to p.conds, and returns the
// others. It reports false if one that refers to outer columns has a subquery.
func (p *decorrelator) extractConditions(conds []*Expr, in Rel) (own []*Expr, ok bool) {
	var failing []*Expr
	for _, c := range conds {
		c = Substitute(c, p.deferred)
		switch {
		case p.pinsConditions && p.canFail(c):
			failing = append(failing, c)
		case !ExprColumns(c).Intersects(p.outer):
			own = append(own, c)
		case ContainsSubquery(c):
			return nil, false
		default:
			p.conds = append(p.conds, c)
		}
	}
	if failing == nil {
		return own, true
	}
	failing, ok = p.extractFailing(failing, OutputSet(in))
	return append(own, failing...), ok
}

// evalOverNoRows evaluates an expression for the result of an aggregate over no rows.
func (p *decorrelator) evalOverNoRows(e *Expr) *Expr {
	return foldDeep(Substitute(e, p.overNoRows))
}

// foldDeep folds an expression after parts of it were replaced by constants.
func foldDeep(e *Expr) *Expr {
	if len(e.Args) == 0 {
		return e
	}
	c := *e
	c.Args = MapExprs(e.Args, foldDeep)
	return fold(&c)
}

// hasAtMostOneMatch reports whether each outer row has one match at most.
func (p *decorrelator) hasAtMostOneMatch(r Rel) bool {
	own := OutputSet(r)
	return isUniqueOn(r, determinedColumns(nil, p.conds, own), false)
}

// project decorrelates a projection. It defers the columns that refer to outer columns or can fail, and keeps those that the
// join conditions need.
func (p *decorrelator) project(r *Project) (Rel, bool) {
	in, ok := p.decorrelate(r.Input)
	if !ok {
		return nil, false
	}
	c := &Project{Input: in}
	overNoRows := map[ID]*Expr{}
	for _, col := range r.Columns {
		if p.overNoRows != nil {
			overNoRows[col.ID] = p.evalOverNoRows(col.Expr)
		}
		e := Substitute(col.Expr, p.deferred)
		isCorrelated := ExprColumns(e).Intersects(p.outer)
		if !isCorrelated && !p.canFail(e) {
			c.Columns = append(c.Columns, Computed{col.ID, e})
			continue
		}
		// A column that refers to a deferred one twice can double in size at each projection.
		hasGrown := ExprSize(e, MaxNodes) > max(ExprSize(col.Expr, MaxNodes), maxPushedExprNodes)
		if hasGrown || (isCorrelated && ContainsSubquery(e)) {
			return nil, false
		}
		if p.deferred == nil {
			p.deferred = map[ID]*Expr{}
		}
		p.deferred[col.ID] = e
	}
	if p.overNoRows != nil {
		p.overNoRows = overNoRows
	}
	// Keep the columns that conditions and deferred columns refer to.
	var need ColumnSet
	for _, e := range p.conds {
		need.addReferences(e)
	}
	for _, e := range p.deferred {
		need.addReferences(e)
	}
	projected := OutputSet(c)
	for _, id := range in.Outputs() {
		if need.Has(id) && !projected.Has(id) {
			c.Columns = append(c.Columns, Computed{id, ColumnRef(id, ColumnType(in, id))})
			projected.Add(id)
		}
	}
	return c, true
}

// aggregate decorrelates an aggregate by also grouping by the columns that the extracted conditions compare with outer
// rows. These conditions must be equalities. Without GROUP BY it sets overNoRows.
func (p *decorrelator) aggregate(r *Aggregate) (Rel, bool) {
	ignoreDuplicates, siblingDeferred := p.ignoreDuplicates, maps.Clone(p.deferred) // of earlier siblings
	p.ignoreDuplicates = ignoreDuplicates && len(r.Aggs) == 0                       // aggregate functions count duplicates
	in, ok := p.decorrelateGroups(r.Input, ownRisk(r) >= p.guard.threshold())
	p.ignoreDuplicates = ignoreDuplicates
	if !ok {
		return nil, false
	}
	if p.ignoreDuplicates && !r.One && len(r.Aggs) == 0 {
		return in, true // duplicates are ignored, so no grouping is needed
	}
	c := &Aggregate{Group: slices.Clone(r.Group), Aggs: r.Aggs}
	var referenced ColumnSet
	EachExpr(r, referenced.addReferences)
	for id := range p.deferred {
		if referenced.Has(id) || slices.Contains(r.Group, id) {
			return nil, false
		}
	}
	p.deferred = siblingDeferred
	if referenced.Intersects(p.outer) {
		return nil, false
	}
	if c.Input, ok = p.groupBy(in, &c.Group); !ok {
		return nil, false
	}
	if r.One {
		p.overNoRows = map[ID]*Expr{}
		for i := range r.Aggs {
			a := &r.Aggs[i]
			v, err := a.Func.Begin().Result()
			if err != nil {
				return nil, false
			}
			p.overNoRows[a.ID] = &Expr{Op: Constant, Type: a.Type(), Value: v}
		}
	}
	return c, true
}

// groupBy adds to group the columns that the conditions equate with outer expressions. It adds a projection for those that
// are expressions themselves. It reports false if a condition on the columns of in is no such equality.
func (p *decorrelator) groupBy(in Rel, group *[]ID) (Rel, bool) {
	own := OutputSet(in)
	projection := &Project{Input: in}
	for i, cond := range p.conds {
		if !ExprColumns(cond).Intersects(own) {
			continue
		}
		side := ownSide(cond, own, p.outer)
		if side < 0 {
			return nil, false
		}
		key := cond.Args[side]
		if key.Op != Column {
			projection.Columns = append(projection.Columns, Computed{p.optimizer.newID(), key})
			key = ColumnRef(p.optimizer.lastID, key.Type)
			n := *cond
			n.Args = slices.Clone(cond.Args)
			n.Args[side], p.conds[i] = key, &n
		}
		if !slices.Contains(*group, key.ID) {
			*group = append(*group, key.ID)
		}
	}
	if len(projection.Columns) == 0 {
		return in, true
	}
	for _, id := range in.Outputs() {
		projection.Columns = append(projection.Columns, Computed{id, ColumnRef(id, ColumnType(in, id))})
	}
	return projection, true
}

// ownSide returns the side of an equality that refers to own columns only, if the other side refers to none of
// them. Otherwise it returns -1.
func ownSide(e *Expr, own, outer ColumnSet) int {
	if e.Op == Compare && e.Test == Equal {
		for i, a := range e.Args {
			if !ExprColumns(a).Intersects(outer) && !ExprColumns(e.Args[1-i]).Intersects(own) {
				return i
			}
		}
	}
	return -1
}

// join decorrelates both sides of a join if its type allows it.
func (p *decorrelator) join(r *Join) (Rel, bool) {
	c := *r
	var ok bool
	if c.Left, ok = p.decorrelate(r.Left); !ok || p.overNoRows != nil || r.Lateral {
		return nil, false
	}
	if p.pinsConditions && r.On != nil && p.canFail(Substitute(r.On, p.deferred)) { // pinned, it could not be a key of this join
		return nil, false
	}
	onIsCorrelated := r.On != nil && ExprColumns(Substitute(r.On, p.deferred)).Intersects(p.outer)
	switch {
	case r.Kind == Inner:
	// A semi join hides the columns of its right side, which the extracted conditions need. An inner join differs only in
	// duplicates.
	case r.Kind == Semi && p.ignoreDuplicates && (onIsCorrelated || p.isCorrelated(r.Right)):
		c.Kind = Inner
	case r.Kind == Full || onIsCorrelated || p.isCorrelated(r.Right):
		return nil, false
	default:
		if r.On != nil {
			c.On = Substitute(r.On, p.deferred)
		}
		return &c, true
	}
	if c.Right, ok = p.decorrelate(r.Right); !ok || p.overNoRows != nil {
		return nil, false
	}
	if c.On = nil; r.On != nil {
		own, ok := p.extractConditions(Conjuncts(r.On), &c)
		if !ok {
			return nil, false
		}
		if len(own) > 0 {
			c.On = Conjunction(own)
		}
	}
	if r.Kind == Semi && c.On == nil { // as an inner join it would pair all rows
		return nil, false
	}
	return &c, true
}
