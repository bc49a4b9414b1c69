package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// SQL does not promise that the rows of a sorted subquery keep their order. In PostgreSQL they do, and applications rely on it for
// string_agg, row_number() OVER (), LIMIT and the result itself. So an order is a property of an operator, which rewrites keep:
//
//   - Filters, projections, limits, UNION ALL and lateral joins pass the order of their input on.
//   - Other joins do not, since their order and their method depend on costs. Unnesting puts a Sort above a join of sorted rows.
//   - keepRequiredSorts then removes each Sort whose order no operator above can show.
//
// A list has an order without ORDER BY: VALUES, a set-returning function, a recursive query or a window. Its sort key is the row's position.
// Lists are common, and numbering them hinders other rewrites. So they keep their order only through the joins that replace subqueries,
// and only if an operator above can show it.

// dependsOnOrder reports whether the result depends on the order of the input rows. That includes all aggregates
// with a float result, because float addition is not associative, and none with an ORDER BY of its own.
func (a *Aggregation) dependsOnOrder() bool {
	return len(a.Order) == 0 && (CollectsRows(a) || a.Type().Kind.Layout() == value.LayoutFloats)
}

// CollectsRows reports whether the aggregate's result lists its input values in order, as that of string_agg does.
func CollectsRows(a *Aggregation) bool {
	return a.Func.Gathers()
}

// isSorted reports whether an operator returns rows in an order that the query has asked for.
func isSorted(r Rel) bool {
	switch r := r.(type) {
	case *Sort:
		return true
	case *Filter, *Project, *ProjectSet, *Limit, *With, *LockRows:
		return isSorted(r.Inputs()[0])
	case *Shared:
		return r.sorted
	case *Window: // the Sort of any other is its own
		return len(r.By)+len(r.Keys) == 0 && isSorted(r.Input)
	case *Join:
		return r.Lateral && (isSorted(r.Left) || isSorted(r.Right))
	case *Set:
		return r.Kind == Union && (isSorted(r.Left) || isSorted(r.Right))
	}
	return false
}

// isList reports whether an operator returns the rows of a list in their order.
func isList(r Rel) bool {
	switch r := r.(type) {
	case *Values:
		return len(r.Rows) > 1
	case *ProjectSet, *Recursive, *WorkingTable:
		return true
	case *Filter, *Project, *Limit, *With, *LockRows:
		return isList(r.Inputs()[0])
	case *Shared:
		return r.list
	case *Window:
		return len(r.By) == 0 && (len(r.Keys) > 0 || isList(r.Input))
	case *Join:
		keepsOrderOf := func(side, other Rel) bool {
			return isList(side) && (r.Lateral || (r.Kind == Inner && isUniqueOn(other, nil, false)))
		}
		return keepsOrderOf(r.Left, r.Right) || keepsOrderOf(r.Right, r.Left)
	case *Set:
		return r.Kind == Union && slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return hasExactlyOneRow(in) || isList(in) })
	}
	return false
}

// hasOrder reports whether an operator is sorted or, if lists count, a list.
func (o *optimizer) hasOrder(r Rel, lists bool) bool {
	return (o.sorts && isSorted(r)) || (lists && isList(r))
}

// exposeOrder returns the keys by which the rows of an operator are sorted, and the operator with their columns among its outputs. There
// are no keys if it has no order, or at most one row.
func (o *optimizer) exposeOrder(r Rel, lists bool) ([]Key, Rel) {
	if !o.hasOrder(r, lists) || isUniqueOn(r, nil, false) {
		return nil, r
	}
	return o.exposeKeys(r)
}

// exposeKeys implements exposeOrder for an operator that has an order.
func (o *optimizer) exposeKeys(r Rel) ([]Key, Rel) {
	switch r := r.(type) {
	case *Sort:
		if !slices.ContainsFunc(r.Keys, func(k Key) bool { return !isRepeatable(k.Expr) }) {
			return slices.Clip(r.Keys), r
		}
	case *Window: // its functions show the order of ties
		keys, in := o.exposeKeys(r.Input)
		w := withInput(r, in)
		if len(r.Keys) > 0 && !hasNoTies(keys, w) { // a unique key could order them otherwise
			return o.withRowNumber(keys, w)
		}
		return keys, w
	case *Filter, *Limit, *With, *LockRows:
		keys, in := o.exposeKeys(r.Inputs()[0])
		return keys, withInput(r, in)
	case *Project:
		keys, in := o.exposeKeys(r.Input)
		return keys, r.passingKeys(in, keys)
	case *ProjectSet:
		keys, in := o.withoutTies(o.exposeOrder(r.Input, true))
		return append(keys, Key{Expr: ColumnRef(r.Number, value.Type{Kind: value.Int8})}), withInput(r, in)
	case *Join:
		return o.exposeJoinOrder(r, true)
	}
	return o.withRowNumber(nil, r)
}

// isRepeatable reports whether a rewrite may compute an expression a second time.
func isRepeatable(e *Expr) bool { return !IsVolatile(e) && !ContainsSubquery(e) }

// withInput returns an operator with another first input.
func withInput(r, in Rel) Rel { return replaceInput(r, r.Inputs()[0], in) }

// passingKeys returns the projection of another input, with the columns that some sort keys refer to.
func (r *Project) passingKeys(in Rel, keys []Key) *Project {
	c := &Project{Input: in, Columns: slices.Clip(r.Columns)}
	projected, available := OutputSet(r), OutputSet(in)
	for _, k := range keys {
		ExprColumns(k.Expr).intersect(available).Each(func(id ID) {
			if !projected.Has(id) {
				projected.Add(id)
				c.Columns = append(c.Columns, Computed{id, ColumnRef(id, ColumnType(in, id))})
			}
		})
	}
	return c
}

// exposeJoinOrder is exposeOrder for the order that nested loops would give a join: that of its sorted side. A lateral join has the
// sorted matches of one left row after those of another.
func (o *optimizer) exposeJoinOrder(r *Join, lists bool) (keys []Key, _ *Join) {
	if r.Kind == Full || (!o.hasOrder(r.Left, lists) && !o.hasOrder(r.Right, lists)) {
		return nil, r
	}
	c := *r
	var right []Key
	keys, c.Left = o.exposeOrder(r.Left, lists)
	if r.Lateral || (r.Kind == Inner && keys == nil) {
		right, c.Right = o.exposeOrder(r.Right, lists)
	}
	if r.Lateral && right != nil {
		keys, c.Left = o.withoutTies(keys, c.Left)
	}
	return append(keys, right...), &c
}

// hasNoTies reports whether no two rows of an operator agree in some sort keys.
func hasNoTies(keys []Key, r Rel) bool {
	var columns ColumnSet
	for _, k := range keys {
		if k.Expr.Op == Column {
			columns.Add(k.Expr.ID)
		}
	}
	return isUniqueOn(r, columns, true)
}

// withoutTies extends the sort keys of an operator so that no two rows agree in them.
func (o *optimizer) withoutTies(keys []Key, r Rel) ([]Key, Rel) {
	if hasNoTies(keys, r) {
		return keys, r
	}
	unique := notNullKey(r)
	if unique == nil {
		return o.withRowNumber(keys, r)
	}
	for _, id := range unique {
		keys = append(keys, Key{Expr: ColumnRef(id, ColumnType(r, id))})
	}
	return keys, r
}

// withRowNumber numbers the rows of an operator, and appends that column to keys.
func (o *optimizer) withRowNumber(keys []Key, r Rel) ([]Key, Rel) {
	number := ColumnRef(o.newID(), value.Type{Kind: value.Int8})
	return append(keys, Key{Expr: number}), &Window{Input: r, Funcs: []Windowed{{ID: number.ID, Type: number.Type, Name: rowNumber, Frame: DefaultFrame}}}
}

// ownsSubquery reports whether an expression of an operator contains a subquery.
func ownsSubquery(r Rel) (found bool) {
	EachExpr(r, func(e *Expr) { found = found || ContainsSubquery(e) })
	return found
}

// rowSource returns the first operator of a plan that does not handle each row by itself. Plans with the same one have the same order.
func rowSource(r Rel) Rel {
	switch r.(type) {
	case *Filter, *Project, *ProjectSet:
		return rowSource(r.Inputs()[0])
	}
	return r
}

// restoreOrder sorts the result of a rewrite by the keys that its input had, unless it has kept them.
func (o *optimizer) restoreOrder(r, input Rel, keys []Key) Rel {
	if len(keys) == 0 || rowSource(r) == rowSource(input) {
		return r
	}
	o.sorts = true
	return &Sort{r, keys}
}

// withExplicitOrder gives aggregates that collect rows (not float sums) the sort keys of their input, so
// that rewrites of the input need not keep its order.
func (o *optimizer) withExplicitOrder(r *Aggregate) *Aggregate {
	isImplicit := func(a Aggregation) bool { return len(a.Order) == 0 && CollectsRows(&a) }
	if !slices.ContainsFunc(r.Aggs, isImplicit) || !o.hasOrder(r.Input, true) {
		return r
	}
	keys, in := o.exposeKeys(r.Input)
	c := &Aggregate{Input: in, Group: r.Group, Aggs: slices.Clone(r.Aggs), One: r.One}
	for i := range c.Aggs {
		if isImplicit(c.Aggs[i]) {
			c.Aggs[i].Order = keys
		}
	}
	return c
}

// keepRequiredSorts removes the sorts whose order has no effect. required is true if the order of r itself has one.
func (o *optimizer) keepRequiredSorts(r Rel, required bool) Rel {
	interrupt.Check(o.ctx)
	if sort, ok := r.(*Sort); ok {
		if !required {
			return o.keepRequiredSorts(sort.Input, false)
		}
		r = sort.mergeBelow()
	}
	required = showsInputOrder(r, required)
	return rebuild(r, func(in Rel) Rel { return o.keepRequiredSorts(in, required) }, func(e *Expr) *Expr {
		return mapSubqueries(e, func(sub Rel) Rel { return o.keepRequiredSorts(sub, false) })
	})
}

// showsInputOrder reports whether the order of an operator's inputs has an effect. required is true if its own order has one.
func showsInputOrder(r Rel, required bool) bool {
	switch r := r.(type) {
	case *Limit:
		return required || !r.isBarrier()
	case *Window, *Recursive, *With:
		return true
	case *Aggregate:
		return slices.ContainsFunc(r.Aggs, func(a Aggregation) bool { return a.dependsOnOrder() })
	case *Join:
		return r.Lateral && (required || Volatile(r.Right))
	case *Set:
		return required && r.Kind == Union
	}
	return required || callsVolatile(r)
}

// callsVolatile reports whether an expression of an operator is volatile, or the operator locks rows.
func callsVolatile(r Rel) (found bool) {
	_, found = r.(*LockRows)
	EachExpr(r, func(e *Expr) { found = found || IsVolatile(e) })
	return found
}

// mergeBelow returns one sort for a sort of sorted rows. The earlier order breaks its ties.
func (r *Sort) mergeBelow() *Sort {
	below, in := liftSort(r.Input)
	if below == nil {
		return r
	}
	c := &Sort{in, slices.Clip(r.Keys)}
	for _, k := range below {
		if !slices.ContainsFunc(c.Keys, func(other Key) bool { return other.Expr.Same(k.Expr) }) {
			c.Keys = append(c.Keys, k)
		}
	}
	return c.mergeBelow()
}

// liftSort removes a sort below filters and projections, and returns its keys. They are nil if there is none, or it has to stay.
func liftSort(r Rel) (keys []Key, in Rel) {
	if callsVolatile(r) {
		return nil, r
	}
	switch r := r.(type) {
	case *Sort:
		return r.Keys, r.Input
	case *Filter:
		if keys, in = liftSort(r.Input); keys != nil {
			return keys, &Filter{in, r.Cond}
		}
	case *Project:
		if keys, in = liftSort(r.Input); keys != nil {
			return keys, r.passingKeys(in, keys)
		}
	}
	return nil, r
}
