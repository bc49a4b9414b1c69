package plan

import "slices"

// Column pruning passes the set of needed columns down the tree. A scan then decodes only those, and exchanges send only
// those. It runs last among the rewrites, because the others change which columns are needed.

// prune returns r without the columns that are not in need, the set that the operators above use. It also removes the
// left joins, aggregations and projections that become redundant.
func prune(r Rel, need ColumnSet) Rel {
	switch r := r.(type) {
	case *Scan:
		c := &Scan{Table: r.Table, Columns: make([]ID, len(r.Columns))}
		for i, id := range r.Columns {
			if need.Has(id) {
				c.Columns[i] = id
			}
		}
		return c
	case *Filter:
		return &Filter{prune(r.Input, requiredColumns(r, need)), pruneSubs(r.Cond)}
	case *Project:
		return r.prune(need)
	case *Join:
		if r.isRedundant(need) {
			return prune(r.Left, need)
		}
		c := *r
		need = requiredColumns(r, need)
		if r.Lateral {
			need.addRelReferences(r.Right)
		}
		c.Left, c.Right = prune(r.Left, need), prune(r.Right, need)
		if r.On != nil {
			c.On = pruneSubs(r.On)
		}
		return &c
	case *Aggregate:
		c := &Aggregate{Group: r.minimalGroup(need), One: r.One}
		for i := range r.Aggs {
			if need.Has(r.Aggs[i].ID) {
				c.Aggs = append(c.Aggs, r.Aggs[i])
			}
		}
		c.Aggs = mapAggs(c.Aggs, pruneSubs)
		c.Input = prune(r.Input, requiredColumns(c, newColumnSet(c.Group)))
		return c.dropIfUnique()
	case *Expand:
		return withInput(r, prune(r.Input, requiredColumns(r, need)))
	case *Sort:
		return &Sort{prune(r.Input, requiredColumns(r, need)), mapKeys(r.Keys, pruneSubs)}
	case *Window:
		return r.prune(need)
	case *ProjectSet:
		return RebuildProjectSet(r, prune(r.Input, requiredColumns(r, need)), pruneSubs)
	case *Limit:
		return &Limit{prune(r.Input, requiredColumns(r, need)), r.Count, r.Offset}
	case *LockRows:
		return withInput(r, prune(r.Input, requiredColumns(r, need)))
	case *WithParams:
		return &WithParams{prune(r.Input, need), MapExprs(r.Values, pruneSubs)}
	case *Set:
		return r.prune(need)
	case *Recursive:
		return r.rebuild(pruneAll)
	case *With:
		return r.of(prune(r.Input, need), pruneAll(r.Query))
	case *SystemScan:
		return r.prune(need)
	case *Values:
		return r.prune(need)
	}
	return r
}

// isRedundant reports whether a left join can be removed: each row of the left side has one match at most, and
// no column of the right side is needed.
//
// The join then returns each left row exactly once, with or without a match. Views and ORMs produce such joins often.
func (r *Join) isRedundant(need ColumnSet) bool {
	if r.Kind != Left || r.Lateral || r.On == nil || need.Intersects(OutputSet(r.Right)) || locksRows(r.Right) {
		return false
	}
	return isUniqueOn(r.Right, determinedColumns(nil, Conjuncts(r.On), OutputSet(r.Right)), false)
}

// minimalGroup returns the grouping columns without those that are not needed and that others determine.
func (r *Aggregate) minimalGroup(need ColumnSet) []ID {
	if newColumnSet(r.Group).isSubsetOf(need) {
		return r.Group
	}
	dependent := dependentColumns(r.Input, newColumnSet(r.Group))
	return slices.DeleteFunc(slices.Clone(r.Group), func(id ID) bool { return dependent.Has(id) && !need.Has(id) })
}

// requiredColumns returns needed and the columns that the operator's expressions refer to.
func requiredColumns(r Rel, needed ColumnSet) ColumnSet {
	s := slices.Clone(needed)
	EachExpr(r, s.addReferences)
	return s
}

// pruneSubs returns e with the unused columns of its subqueries removed.
func pruneSubs(e *Expr) *Expr {
	return e.Rewrite(func(e *Expr) *Expr {
		if e.Sub == nil {
			return e
		}
		c := *e
		if e.Op == Exists {
			c.Sub = prune(e.Sub, nil)
		} else {
			c.Sub = pruneAll(e.Sub)
		}
		c.Args = MapExprs(e.Args, pruneSubs)
		return &c
	})
}

// pruneAll removes the unused columns below r, and keeps all output columns of r in their order. It drops a projection that only
// renames columns, so the outputs may get other IDs.
func pruneAll(r Rel) Rel {
	ids := r.Outputs()
	if p, ok := r.(*Project); ok && !slices.ContainsFunc(p.Columns, func(c Computed) bool { return c.Expr.Op != Column }) {
		// A projection that only renames columns is not needed.
		below := make([]ID, len(ids))
		for i := range p.Columns {
			below[i] = p.Columns[i].Expr.ID
		}
		switch n := prune(p.Input, newColumnSet(below)); { // only once, or nested subqueries would take exponential time
		case slices.Equal(n.Outputs(), below):
			return n
		case slices.Equal(ids, below):
			return selectColumns(n, ids)
		default:
			return &Project{Input: n, Columns: p.Columns}
		}
	}
	return selectColumns(prune(r, newColumnSet(ids)), ids)
}

// prune removes unused columns, and the operator if it computes nothing. Like PostgreSQL it keeps volatile columns,
// whose functions may have an effect.
func (r *Project) prune(need ColumnSet) Rel {
	c := &Project{Columns: make([]Computed, 0, len(r.Columns))}
	identity := true
	for _, col := range r.Columns {
		if need.Has(col.ID) || IsVolatile(col.Expr) {
			identity = identity && col.Expr.Op == Column && col.Expr.ID == col.ID
			c.Columns = append(c.Columns, Computed{col.ID, pruneSubs(col.Expr)})
		}
	}
	c.Input = prune(r.Input, requiredColumns(c, nil))
	if identity {
		return c.Input
	}
	return c
}

// prune removes unused columns of a UNION ALL. INTERSECT and EXCEPT compare all columns.
func (r *Set) prune(need ColumnSet) Rel {
	c := *r
	if r.Kind != Union {
		c.Left, c.Right = pruneAll(r.Left), pruneAll(r.Right)
		return &c
	}
	c.Columns = nil
	var left, right []ID
	ls, rs := r.Left.Outputs(), r.Right.Outputs()
	for i, id := range r.Columns {
		if need.Has(id) {
			c.Columns, left, right = append(c.Columns, id), append(left, ls[i]), append(right, rs[i])
		}
	}
	c.Left, c.Right = pruneAll(selectColumns(r.Left, left)), pruneAll(selectColumns(r.Right, right))
	return &c
}

// selectColumns returns an operator with the given output columns, in order.
func selectColumns(r Rel, ids []ID) Rel {
	if slices.Equal(r.Outputs(), ids) {
		return r
	}
	p := &Project{Input: r}
	for _, id := range ids {
		p.Columns = append(p.Columns, Computed{id, ColumnRef(id, ColumnType(r, id))})
	}
	return p.mergeBelow()
}

// IsVolatileColumn reports whether a row has a volatile expression at a position, which must run even if nothing reads it.
func (r *Values) IsVolatileColumn(i int) bool {
	return slices.ContainsFunc(r.Rows, func(row []*Expr) bool { return IsVolatile(row[i]) })
}

// prune removes the columns that are not needed, unless they are volatile.
func (r *Values) prune(need ColumnSet) Rel {
	c := &Values{Rows: make([][]*Expr, len(r.Rows))}
	for i, id := range r.Columns {
		if need.Has(id) || r.IsVolatileColumn(i) {
			c.Columns = append(c.Columns, id)
			if r.Types != nil {
				c.Types = append(c.Types, r.Types[i])
			}
			for j, row := range r.Rows {
				c.Rows[j] = append(c.Rows[j], pruneSubs(row[i]))
			}
		}
	}
	return c
}
