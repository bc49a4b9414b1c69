package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// These functions derive keys, functional dependencies and NOT NULL properties from the schema and the plan, never from
// statistics. Rewrites depend on them for correctness: removing DISTINCT or a left join, or joining a scalar subquery. So
// false and the empty set mean "not proven".
//
// Only a Scan reads such facts from a definition. It shows the rows that one table stores, for which the table's constraints hold. A parent
// with its children is a Set, which has no key and no NOT NULL column. The index of a deferrable constraint is not Unique.

// isUniqueOn reports whether an operator returns at most one row for given values of some columns. nulls is true if
// these values may be null, in which case unique indexes on nullable columns do not count.
func isUniqueOn(r Rel, given ColumnSet, nulls bool) bool {
	switch r := r.(type) {
	case *Scan:
		return r.isUniqueOn(given, nulls)
	case *Filter:
		given = determinedColumns(given, Conjuncts(r.Cond), OutputSet(r))
		key, ok := r.firstRowKey()
		return ok && key.isSubsetOf(given) || isUniqueOn(r.Input, given, nulls)
	case *Project:
		for _, c := range r.Columns {
			if c.Expr.Op == Column && given.Has(c.ID) {
				given = unionOf(given, ExprColumns(c.Expr))
			}
		}
		return isUniqueOn(r.Input, given, nulls)
	case *Join:
		return r.isUniqueOn(given, nulls)
	case *Aggregate:
		return newColumnSet(r.Group).isSubsetOf(given) || isUniqueOn(r.Input, given.intersect(newColumnSet(r.Group)), nulls)
	case *Sort:
		return isUniqueOn(r.Input, given, nulls)
	case *Window:
		return isUniqueOn(r.Input, given, nulls)
	case *Limit:
		return r.Count != nil && r.Count.Op == Constant && r.Count.Value.Int() <= 1 || isUniqueOn(r.Input, given, nulls)
	case *LockRows:
		return isUniqueOn(r.Input, given, nulls)
	case *Values:
		return len(r.Rows) <= 1
	case *With:
		return isUniqueOn(r.Input, given, nulls)
	case *Shared:
		return r.atMostOne || (r.key != nil && !slices.ContainsFunc(r.key, func(i int) bool { return !given.Has(r.Columns[i]) }))
	}
	return false
}

// isUniqueOn reports whether the given columns include a unique key of the table. nulls is true if they can be null.
//
// A unique index admits several rows with nulls. That is harmless for a join by equality, which never matches a null, but
// not for grouping, which treats nulls as equal.
func (r *Scan) isUniqueOn(given ColumnSet, nulls bool) bool {
	missing := func(i int) bool { return !given.Has(r.Columns[i]) }
	if !slices.ContainsFunc(r.Table.Key, missing) {
		return true
	}
	for _, x := range r.Table.Indexes {
		if x.Unique && !x.Filling && !x.Computes() && !slices.ContainsFunc(x.Columns, func(i int) bool { return missing(i) || (nulls && !r.isNeverNull(i)) }) {
			return true
		}
	}
	return false
}

// isNeverNull reports whether no row has a null in the column at a position.
func (r *Scan) isNeverNull(column int) bool { return r.Table.Columns[column].NotNull }

// dependentColumns returns the columns below an operator that belong to a table whose primary key is given, apart from that key. An outer
// join keeps this dependency, because it makes all columns of a table null. A set operation does not.
func dependentColumns(r Rel, given ColumnSet) (dependent ColumnSet) {
	switch r := r.(type) {
	case *Scan:
		if slices.ContainsFunc(r.Table.Key, func(i int) bool { return !given.Has(r.Columns[i]) }) {
			return nil
		}
		for i, id := range r.Columns {
			if id != 0 && !slices.Contains(r.Table.Key, i) {
				dependent.Add(id)
			}
		}
	case *Set, *Recursive:
	default:
		for _, in := range r.Inputs() {
			dependent.addAll(dependentColumns(in, given))
		}
	}
	return dependent
}

// isUniqueOn reports whether the join returns at most one row for fixed values of the given columns.
func (r *Join) isUniqueOn(given ColumnSet, nulls bool) bool {
	switch r.Kind {
	case Semi, Anti:
		return isUniqueOn(r.Left, given, nulls)
	case Full:
		return false
	}
	var on []*Expr
	if r.On != nil {
		on = Conjuncts(r.On)
	}
	// If one side has one row, its columns have given values for the other side.
	follows := func(first, second Rel) bool {
		return isUniqueOn(second, determinedColumns(unionOf(given, OutputSet(first)), on, OutputSet(second)), nulls)
	}
	deep, other := r.Left, r.Right
	isSymmetric := r.Kind == Inner && !r.Lateral // what holds for a lateral side holds only within one left row
	if isSymmetric && height(deep) < height(other) {
		deep, other = other, deep
	}
	// The deeper side is visited once, or nested joins would take exponential time. More given columns cannot make it less unique.
	if isSymmetric && isUniqueOn(other, given, nulls) {
		return follows(other, deep)
	}
	return isUniqueOn(deep, given, nulls) && follows(deep, other)
}

// height returns the number of operators on the longest path to a leaf.
func height(r Rel) (n int) {
	for _, in := range r.Inputs() {
		n = max(n, height(in))
	}
	return n + 1
}

// determinedColumns returns the given columns, and the columns of own that conditions equate with them, with
// constants or with columns of other operators. A volatile expression can have another value for each row, and determines nothing.
func determinedColumns(given ColumnSet, conds []*Expr, own ColumnSet) ColumnSet {
	given = slices.Clone(given)
	for changed := true; changed; {
		changed = false
		for _, c := range conds {
			if c.Op != Compare || c.Test != Equal || IsVolatile(c) {
				continue
			}
			for i, a := range c.Args {
				if a.Op != Column || given.Has(a.ID) || !own.Has(a.ID) {
					continue
				}
				other := c.Args[1-i]
				if refs := ExprColumns(other).intersect(own); refs.isSubsetOf(given) && keepsEquality(other, refs) {
					given.Add(a.ID)
					changed = true
				}
			}
		}
	}
	return given
}

// keepsEquality reports whether an expression has equal results for equal values of some columns. Equal values of a type such as numeric
// or citext can differ in a way that a function or a cast shows.
func keepsEquality(e *Expr, columns ColumnSet) bool {
	keeps := true
	if e.Op != Column {
		e.Walk(func(e *Expr) bool {
			showsDifference := e.Op == Column && columns.Has(e.ID) && !hasIdenticalEquals(e.Type)
			keeps = keeps && !showsDifference && (e.Sub == nil || !OuterColumns(e.Sub).Intersects(columns))
			return keeps
		})
	}
	return keeps
}

// hasIdenticalEquals reports whether equal values of a type are identical.
func hasIdenticalEquals(t value.Type) bool {
	return !t.Contains(func(k value.Kind) bool { return !k.Exact() })
}

// notNullColumns returns the columns of an operator that are never null.
func notNullColumns(r Rel) (s ColumnSet) {
	switch r := r.(type) {
	case *Scan:
		for i, id := range r.Columns {
			if id != 0 && r.isNeverNull(i) {
				s.Add(id)
			}
		}
	case *Filter:
		return unionOf(notNullColumns(r.Input), nullRejecting(r.Cond))
	case *Project:
		s = notNullColumns(r.Input)
		for _, c := range r.Columns {
			if isNeverNull(c.Expr, s) {
				s = unionOf(s, newColumnSet([]ID{c.ID}))
			}
		}
	case *Join:
		if r.Kind == Full {
			return nil
		}
		s = notNullColumns(r.Left)
		if r.Kind == Inner {
			s = unionOf(s, notNullColumns(r.Right))
		}
		if r.On != nil && (r.Kind == Inner || r.Kind == Semi) {
			s = unionOf(s, nullRejecting(r.On))
		}
	case *Aggregate:
		s = notNullColumns(r.Input).intersect(newColumnSet(r.Group))
		for i := range r.Aggs {
			if r.Aggs[i].Func.Name == "count" {
				s.Add(r.Aggs[i].ID)
			}
		}
	case *Sort:
		return notNullColumns(r.Input)
	case *Window:
		return notNullColumns(r.Input)
	case *ProjectSet:
		return notNullColumns(r.Input)
	case *Limit:
		return notNullColumns(r.Input)
	case *LockRows:
		return notNullColumns(r.Input)
	}
	return s
}

// isNeverNull reports whether an expression is never null, given that the columns notNull are not.
func isNeverNull(e *Expr, notNull ColumnSet) bool {
	neverNull := func(a *Expr) bool { return isNeverNull(a, notNull) }
	switch e.Op {
	case Constant:
		return !e.Value.IsNull()
	case Column:
		return notNull.Has(e.ID)
	case Now, IsNull, Distinct, Exists:
		return true
	case Coalesce, Greatest, Least:
		return slices.ContainsFunc(e.Args, neverNull)
	case Compare, Calculate, Negate, Not, And, Or, Cast, Assign:
		return !slices.ContainsFunc(e.Args, func(a *Expr) bool { return !neverNull(a) })
	case Case:
		for i := 1; i < len(e.Args); i += 2 {
			if !neverNull(e.Args[i]) {
				return false
			}
		}
		return neverNull(e.Args[len(e.Args)-1])
	}
	return false
}
