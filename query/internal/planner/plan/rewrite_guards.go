package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// Queries keep a division or a cast away from the rows on which it would fail: by CASE, by the correlation of a subquery, or by LIMIT. SQL
// promises little here, but applications rely on what PostgreSQL does. So rewrites do not compute such expressions for more rows.

// rejectsValues reports whether an expression divides by a column, or casts one from a string.
func rejectsValues(e *Expr) (rejects bool) {
	e.Walk(func(e *Expr) bool {
		divides := e.Op == Calculate && (value.Op(e.N) == value.Div || value.Op(e.N) == value.Mod) && len(ExprColumns(e.Args[1])) > 0
		parses := e.Op == Cast && !IsString(e.Type) && (e.Args[0].Kind() == value.Text || e.Args[0].Kind() == value.JSONB) && len(ExprColumns(e)) > 0
		rejects = rejects || divides || parses
		return !rejects
	})
	return rejects && !ContainsSubquery(e)
}

// mayReject reports whether rejectsValues is true for a condition of a plan, or with all for any of its expressions.
func mayReject(r Rel, all bool) (rejects bool) {
	if _, isFilter := r.(*Filter); all || isFilter {
		EachExpr(r, func(e *Expr) { rejects = rejects || rejectsValues(e) })
	}
	return rejects || slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return mayReject(in, all) })
}

// guardsSubquery reports whether an expression has a subquery that it does not compute for all rows.
func guardsSubquery(e *Expr) (guards bool) {
	e.Walk(func(e *Expr) bool {
		guards = guards || (e.Op == Case || e.Op == Or || e.Op == And || e.Op == Coalesce) && slices.ContainsFunc(e.Args[1:], ContainsSubquery)
		return !guards
	})
	return guards
}

// waitsForLimit reports whether a column should be computed only for the rows that a limit returns: it can reject values, or has a
// subquery that no join on equalities replaces.
func (o *optimizer) waitsForLimit(e *Expr) bool {
	return rejectsValues(e) || slices.ContainsFunc(subqueries(e), func(sub Rel) bool {
		return o.secondPass && isCorrelated(sub) || correlatesByInequality(sub)
	})
}

// limitFirst moves the columns that wait for a limit from below its sort to above both. It returns nil if there are none.
func (o *optimizer) limitFirst(r *Limit) Rel {
	if p, ok := r.Input.(*Project); ok {
		in := o.limitFirst(&Limit{p.Input, r.Count, r.Offset})
		if in == nil || Volatile(p) {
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
	below := &Project{Input: p.Input}
	above := &Project{Input: &Limit{&Sort{below, sort.Keys}, r.Count, r.Offset}}
	var needed ColumnSet
	for _, c := range p.Columns {
		if waits(c) {
			needed.addReferences(c.Expr)
		} else {
			below.Columns, c.Expr = append(below.Columns, c), ColumnRef(c.ID, c.Expr.Type)
		}
		above.Columns = append(above.Columns, c)
	}
	for _, id := range p.Input.Outputs() {
		if needed.Has(id) && !slices.Contains(below.Outputs(), id) {
			below.Columns = append(below.Columns, Computed{id, ColumnRef(id, ColumnType(p.Input, id))})
		}
	}
	return above
}
