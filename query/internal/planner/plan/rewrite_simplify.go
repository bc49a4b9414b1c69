package plan

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// Simplification is one bottom-up pass. Besides folding expressions, it propagates empty inputs upwards, and removes the
// projections that only rename columns. The binder leaves one for each subquery, view and CTE; without them, the joins of
// different query levels become adjacent and can be reordered together.

// simplify folds constants, removes operators without effect and optimizes subqueries. It replaces columns that
// are copies of other columns by the originals.
func (o *optimizer) simplify(r Rel) Rel {
	r = o.simplifyOperator(r)
	interrupt.Check(o.ctx) // after the recursion, where the work is done
	return r
}

func (o *optimizer) simplifyOperator(r Rel) Rel {
	switch r := r.(type) {
	case *Filter:
		in := o.simplify(r.Input)
		return addFilter(in, Conjuncts(o.expr(r.Cond)))
	case *Project:
		return o.project(r, false)
	case *Join:
		return o.join(r)
	case *Aggregate:
		return o.aggregate(r)
	case *Expand:
		return r.simplify(o)
	case *Sort:
		in := o.simplify(r.Input)
		keys := mapKeys(r.Keys, o.expr)
		keys = slices.DeleteFunc(keys, func(k Key) bool { return k.Expr.Op == Constant })
		if len(keys) == 0 || isEmpty(in) {
			return in
		}
		o.sorts = true
		return &Sort{in, keys}
	case *Window:
		return emptyIfInputIs(RebuildWindow(r, o.simplify(r.Input), o.expr))
	case *ProjectSet:
		return emptyIfInputIs(RebuildProjectSet(r, o.simplify(r.Input), o.expr))
	case *Limit:
		o.hasBarrier = o.hasBarrier || r.isBarrier()
		return o.limit(r)
	case *LockRows:
		o.locksRows = true
		return emptyIfInputIs(rebuild(r, o.simplify, o.expr))
	case *WithParams:
		return rebuild(r, o.simplify, o.expr)
	case *Set:
		return o.set(r)
	case *Recursive:
		return r.simplify(o)
	case *With:
		return o.with(r)
	case *Shared:
		c := *r
		c.sharedFacts = o.shared[r.From]
		return &c
	case *Values:
		return Map(r, o.expr)
	}
	return r
}

// isEmpty reports whether an operator is known to return no rows.
func isEmpty(r Rel) bool {
	v, ok := r.(*Values)
	return ok && len(v.Rows) == 0
}

// emptyRel returns an operator without rows that has the columns of r.
func emptyRel(r Rel) Rel {
	v := &Values{Columns: r.Outputs()}
	for _, id := range v.Columns {
		v.Types = append(v.Types, ColumnType(r, id))
	}
	return v
}

// emptyIfInputIs returns an operator without rows if the only input of r has none, and otherwise r. The input must be
// simplified already: r passes on its columns, and the operators above refer to the originals of those that were copies.
func emptyIfInputIs(r Rel) Rel {
	if isEmpty(r.Inputs()[0]) {
		return emptyRel(r)
	}
	return r
}

// project simplifies a Project, and merges it with the one below. exact is true if its output columns and their order must
// not change. Otherwise it records copied columns in o.aliases, and drops a Project that only copies.
func (o *optimizer) project(r *Project, exact bool) Rel {
	in := o.simplify(r.Input)
	if isEmpty(in) && exact {
		return emptyRel(r)
	}
	c := &Project{Input: in, Columns: make([]Computed, 0, len(r.Columns))}
	computed := false
	inputColumns := OutputSet(in)
	for _, col := range r.Columns {
		e := o.expr(col.Expr)
		if !exact && e.Op == Column && inputColumns.Has(e.ID) { // an outer column is not replaced: an outer join would not set it to null
			if o.aliases[col.ID] = e.ID; slices.ContainsFunc(c.Columns, func(c Computed) bool { return c.ID == e.ID }) {
				continue
			}
			col.ID = e.ID
		}
		computed = computed || e.Op != Column || !inputColumns.Has(e.ID)
		c.Columns = append(c.Columns, Computed{col.ID, e})
	}
	if isEmpty(in) {
		return emptyRel(c)
	}
	if !computed && !exact {
		return in
	}
	return c.mergeBelow()
}

// mergeBelow merges a Project with the one below it, unless that would compute an expression twice, or a volatile
// one not for every row.
func (r *Project) mergeBelow() Rel {
	below, ok := r.Input.(*Project)
	if !ok {
		return r
	}
	substitution := map[ID]*Expr{}
	for _, c := range below.Columns {
		if IsVolatile(c.Expr) {
			return r
		}
		substitution[c.ID] = c.Expr
	}
	uses := map[ID]int{}
	for _, c := range r.Columns {
		c.Expr.Walk(func(e *Expr) bool {
			if e.Op == Column {
				uses[e.ID]++
			}
			// A subquery may evaluate its outer references many times.
			if e.Sub != nil {
				var inside ColumnSet
				inside.addRelReferences(e.Sub)
				for id := range substitution {
					if inside.Has(id) {
						uses[id] += 2
					}
				}
			}
			return true
		})
	}
	for id, n := range uses {
		if e := substitution[id]; n > 1 && e != nil && e.Op != Column && e.Op != Constant {
			return r
		}
	}
	c := &Project{Input: below.Input, Columns: make([]Computed, len(r.Columns))}
	for i, col := range r.Columns {
		c.Columns[i] = Computed{col.ID, Substitute(col.Expr, substitution)}
	}
	return c.mergeBelow()
}

// Substitute replaces references to columns by their expressions in substitution.
func Substitute(e *Expr, substitution map[ID]*Expr) *Expr {
	return RewriteDeep(e, func(e *Expr) *Expr {
		if e.Op == Column {
			if replacement := substitution[e.ID]; replacement != nil {
				return replacement
			}
		}
		return e
	})
}

// simplifyPositional simplifies an operator whose columns are identified by their position.
//
// The inputs of set operations and the results of subqueries are such operators: removing a copied column would shift the
// others.
func (o *optimizer) simplifyPositional(r Rel) Rel {
	if p, ok := r.(*Project); ok {
		return o.project(p, true)
	}
	p := &Project{Input: r}
	for _, id := range r.Outputs() {
		p.Columns = append(p.Columns, Computed{o.newID(), ColumnRef(id, ColumnType(r, id))})
	}
	return o.project(p, true)
}

// join simplifies a join: it removes conditions that are always true, a LATERAL without references, and sides that are
// empty. It then moves projections of its inputs above it: see projectLate.
func (o *optimizer) join(r *Join) Rel {
	c := *r
	c.Left, c.Right = o.simplify(r.Left), o.simplify(r.Right)
	if r.On != nil {
		if c.On = o.expr(r.On); IsBoolConstant(c.On, true) {
			c.On = nil
		}
	}
	if c.Lateral && !c.Sequenced {
		var referenced ColumnSet
		referenced.addRelReferences(c.Right)
		c.Lateral = referenced.Intersects(OutputSet(c.Left))
	}
	neverMatches := c.On != nil && isNeverTrue(c.On)
	left, right := isEmpty(c.Left), isEmpty(c.Right) || neverMatches
	switch {
	case r.Kind == Full:
	case left, right && (r.Kind == Inner || r.Kind == Semi):
		return emptyRel(&c)
	case right && r.Kind == Anti:
		return c.Left
	case neverMatches:
		c.On, c.Right = nil, emptyRel(c.Right)
	}
	return o.projectLate(&c)
}

// projectLate moves projections from the inputs of a join above it, if the join condition does not need the
// computed columns. Joins are then adjacent, and can be reordered. If only some columns can move, it moves those that can fail.
func (o *optimizer) projectLate(r *Join) Rel {
	var on ColumnSet
	if r.On != nil {
		on = ExprColumns(r.On)
	}
	if r.Lateral {
		on.addRelReferences(r.Right)
	}
	movable := func(side Rel, isPadded bool) *Project {
		p, ok := side.(*Project)
		if !ok {
			return nil
		}
		if isPadded || slices.ContainsFunc(p.Columns, func(c Computed) bool {
			return ContainsSubquery(c.Expr) || IsVolatile(c.Expr) || (on.Has(c.ID) && (c.Expr.Op != Column || c.Expr.ID != c.ID))
		}) {
			return o.failingAboveJoin(p, on, isPadded)
		}
		return p
	}
	hasRightColumns := r.Kind != Semi && r.Kind != Anti
	left, right := movable(r.Left, r.Kind == Full), (*Project)(nil)
	if hasRightColumns {
		right = movable(r.Right, r.Kind != Inner)
	}
	if left == nil && right == nil {
		return r
	}
	c := *r
	above := &Project{Input: &c}
	for _, side := range []struct {
		p  *Project
		in *Rel
	}{{left, &c.Left}, {right, &c.Right}} {
		switch {
		case side.p != nil:
			above.Columns = append(above.Columns, side.p.Columns...)
			*side.in = side.p.Input
		case hasRightColumns || side.in == &c.Left:
			for _, id := range (*side.in).Outputs() {
				above.Columns = append(above.Columns, Computed{id, ColumnRef(id, ColumnType(*side.in, id))})
			}
		}
	}
	return above
}

// aggregate simplifies an aggregate: it removes constant or duplicate grouping columns. It
// computes volatile arguments in a projection below, and drops an aggregate that only removes duplicates if there are
// none.
func (o *optimizer) aggregate(r *Aggregate) Rel {
	c := &Aggregate{Input: o.simplify(r.Input), Aggs: mapAggs(r.Aggs, o.expr), One: r.One}
	o.guardArguments(c)
	c = o.hoistVolatileArguments(c)
	inputColumns := OutputSet(c.Input)
	for _, id := range r.Group {
		if id = o.resolveAlias(id); !inputColumns.Has(id) { // an outer column is constant and need not be grouped by
			continue
		}
		if !slices.Contains(c.Group, id) {
			c.Group = append(c.Group, id)
		}
	}
	// A column that the others determine splits no group. As a grouping column it lets conditions and orders pass to its table.
	c.Aggs = slices.DeleteFunc(c.Aggs, func(a Aggregation) bool {
		if !a.isDetermined || a.Args[0].Op != Column || !inputColumns.Has(a.Args[0].ID) {
			return false
		}
		if !slices.Contains(c.Group, a.Args[0].ID) {
			c.Group = append(c.Group, a.Args[0].ID)
		}
		o.aliases[a.ID] = a.Args[0].ID
		return true
	})
	for i := range c.Aggs {
		if f := c.Aggs[i].Filter; f != nil && IsBoolConstant(f, true) {
			c.Aggs[i].Filter = nil
		}
	}
	if isEmpty(c.Input) && !c.One {
		return emptyRel(c)
	}
	return c.dropIfUnique()
}

// dropIfUnique returns the input instead of the aggregate if it only removes duplicates and there are none.
func (r *Aggregate) dropIfUnique() Rel {
	if len(r.Aggs) == 0 && !r.One && isUniqueOn(r.Input, newColumnSet(r.Group), true) {
		return r.Input
	}
	return r
}

// limit simplifies a limit. One that removes no row stays as a fence, as in PostgreSQL.
func (o *optimizer) limit(r *Limit) Rel {
	c := &Limit{Input: o.simplify(r.Input)}
	if r.Count != nil {
		if c.Count = o.expr(r.Count); IsNullConstant(c.Count) {
			c.Count = nil
		}
	}
	if r.Offset != nil {
		if c.Offset = o.expr(r.Offset); c.Offset.Op == Constant && (c.Offset.Value.IsNull() || c.Offset.Value.Int() == 0) {
			c.Offset = nil
		}
	}
	switch {
	case c.Count == nil && c.Offset == nil && isEmpty(c.Input):
		return c.Input
	case c.Count == nil && c.Offset == nil:
		return Fence(c.Input)
	case c.Count != nil && c.Count.Op == Constant && c.Count.Value.Int() == 0 && c.Offset == nil:
		return emptyRel(c.Input)
	}
	return cmp.Or(o.limitFirst(c), Rel(c))
}

// set simplifies both sides of a set operation, and removes the operation if one is empty.
func (o *optimizer) set(r *Set) Rel {
	c := *r
	c.Left, c.Right = o.simplifyPositional(r.Left), o.simplifyPositional(r.Right)
	left, right := isEmpty(c.Left), isEmpty(c.Right)
	switch {
	case left && (right || r.Kind != Union), right && r.Kind == Intersect:
		return emptyRel(r)
	case right:
		return renameLike(c.Left, r)
	case left:
		return renameLike(c.Right, r)
	}
	return &c
}

// renameLike returns the rows of one side of a set operation under the column IDs of its result.
func renameLike(r Rel, set *Set) Rel {
	p := &Project{Input: r}
	for i, id := range r.Outputs() {
		p.Columns = append(p.Columns, Computed{set.Columns[i], ColumnRef(id, ColumnType(r, id))})
	}
	return p
}

// SimplifyExpr folds the constants of an expression without subqueries, as Optimize does.
func SimplifyExpr(e *Expr) *Expr { return new(optimizer).expr(e) }

// SimplifyWithParams is SimplifyExpr with values in the place of the parameters.
func SimplifyWithParams(e *Expr, params []value.Value) *Expr {
	return SimplifyExpr(e.Rewrite(func(e *Expr) *Expr {
		if e.Op == Param {
			return constantFor(e, params[e.N-1])
		}
		return e
	}))
}

// expr simplifies an expression and its subqueries.
func (o *optimizer) expr(e *Expr) *Expr {
	if e.Op == Constant && e.N == LocalTime { // the zone is UTC, so it is the same as an index's constant that names the zone
		return constantFor(e, e.Value)
	}
	if e.Op == Column {
		original := o.resolveAlias(e.ID)
		if original == e.ID {
			return e
		}
		c := *e
		c.ID = original
		return &c
	}
	interrupt.Check(o.ctx)
	o.callsStable = o.callsStable || e.Op == Call && e.Func.Session && !e.Func.Volatile
	var c *Expr
	change := func() *Expr {
		if c == nil {
			n := *e
			c = &n
			c.Args = slices.Clone(e.Args)
		}
		return c
	}
	for i, a := range e.Args {
		if n := o.expr(a); n != a {
			change().Args[i] = n
		}
	}
	if e.Sub != nil {
		return o.subquery(change())
	}
	if c != nil {
		return fold(c)
	}
	return fold(e)
}
