package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// workingTable returns a scan of the working table of a recursive CTE, the rows of the last iteration, with new column
// IDs.
func (b *binder) workingTable(c *cte) (plan.Rel, []namedColumn) {
	w := &plan.WorkingTable{Table: c.working.Table}
	out := slices.Clone(c.working.columns)
	for i := range out {
		out[i].id, out[i].from = b.newID(), system.Place{}
		w.Columns, w.Types = append(w.Columns, out[i].id), append(w.Types, out[i].typ)
	}
	return w, out
}

// A recursion is the recursive query that is being bound. Its columns have the names and types of the first term.
type recursion struct {
	Table   plan.ID
	columns []namedColumn
}

// recursiveQuery binds a query whose second term refers to it.
//
// It binds the non-recursive term first, which fixes the names and types of the columns. The recursive term is then bound
// in a scope where the CTE's name means the working table.
func (b *binder) recursiveQuery(c *cte) (plan.Rel, []namedColumn, error) {
	if err := b.enter(); err != nil {
		return nil, nil, err
	}
	defer b.leave()
	withScope := &scope{outer: c.scope}
	if c.query.WithClause != nil {
		if err := b.bindWith(withScope, c.query, c.query.WithClause, nestedWith); err != nil {
			return nil, nil, err
		}
	}
	r := &plan.Recursive{Table: b.newID(), Distinct: !c.query.All}
	first, out, err := b.query(withScope, c.query.Larg, queryOptions{})
	if err != nil {
		return nil, nil, err
	}
	p := &plan.Project{Input: first}
	for i := range out {
		e := b.unknownAsText(plan.ColumnRef(out[i].id, out[i].typ))
		out[i] = namedColumn{name: out[i].name, id: b.newID(), typ: plan.Collated(e.Type.Base(), e.Type.Collation)}
		out[i].typ.Domain = e.Type.Domain
		r.Columns, p.Columns = append(r.Columns, out[i].id), append(p.Columns, plan.Computed{ID: b.newID(), Expr: e})
	}
	if r.First = p; hasTraversal(c.definition) {
		rel, out, err := b.traversingQuery(c, withScope, r, p, out)
		if err != nil {
			return nil, nil, err
		}
		return plan.Define(withScope.shared, rel), out, nil
	}
	if r.Next, err = b.bindRecursiveTerm(c, withScope, c.query.Rarg, &recursion{r.Table, out}); err != nil {
		return nil, nil, err
	}
	return plan.Define(withScope.shared, r), out, nil
}

// bindRecursiveTerm binds q, the second term of c, which returns columns like those of the working table.
func (b *binder) bindRecursiveTerm(c *cte, withScope *scope, q *pgquery.SelectStmt, working *recursion) (*plan.Project, error) {
	inner := &scope{outer: withScope, ctes: map[string]*cte{c.recursive: {working: working, columns: c.columns}}}
	next, columns, err := b.query(inner, q, queryOptions{keepUnknown: true})
	if err != nil {
		return nil, err
	}
	if aggregatesWorkingTable(next, working.Table) {
		return nil, sqlstate.New(sqlstate.InvalidRecursion, "aggregate functions are not allowed in a recursive query's recursive term").At(b.positionOf(c.at))
	}
	return b.recursiveTerm(c, next, working.columns, columns)
}

// recursiveTerm converts the columns of the second term to the types of the first.
//
// The working table has the types of the non-recursive term before the recursive one is bound. So, as in PostgreSQL, it is
// an error if their common type is another.
func (b *binder) recursiveTerm(c *cte, next plan.Rel, out, columns []namedColumn) (*plan.Project, error) {
	if len(columns) != len(out) {
		return nil, sqlstate.New(sqlstate.SyntaxError, "each UNION query must have the same number of columns").At(b.positionOf(c.at))
	}
	p := &plan.Project{Input: next}
	for i := range out {
		if columns[i].typ.Domain != out[i].typ.Domain { // PostgreSQL refuses this, but stored views can have it
			out[i].typ.Domain = 0
		}
		pair := []*plan.Expr{plan.ColumnRef(out[i].id, out[i].typ.Base()), plan.ColumnRef(columns[i].id, columns[i].typ.Base())}
		kind, err := commonKind(pair, "UNION")
		if err != nil {
			return nil, err
		}
		common := commonType(pair, kind)
		if isUntyped(pair[1]) || pair[0].Type == pair[1].Type {
			common = pair[0].Type
		}
		if common != pair[0].Type {
			firstType, overallType := system.TypeText(out[i].typ), system.TypeText(common)
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "recursive query %q column %d has type %s in non-recursive term but type %s overall", c.recursive, i+1, firstType, overallType).
				With("", "Cast the output of the non-recursive term to the correct type.").At(b.positionOf(c.at))
		}
		e, err := b.convertToCommon(b.literalInDefinition(next, pair[1]), convertedType(common), "UNION")
		if err != nil {
			return nil, err
		}
		p.Columns = append(p.Columns, plan.Computed{ID: b.newID(), Expr: e})
	}
	return p, nil
}

// aggregatesWorkingTable reports whether an aggregate function is computed over a working table.
func aggregatesWorkingTable(r plan.Rel, table plan.ID) bool {
	if a, ok := r.(*plan.Aggregate); ok && len(a.Aggs) > 0 && plan.WorkingTables(a)[table] {
		return true
	}
	return slices.ContainsFunc(r.Inputs(), func(in plan.Rel) bool { return aggregatesWorkingTable(in, table) })
}

// checkRecursion reports whether a CTE refers to itself, and returns an error where PostgreSQL does not allow that.
//
// Each iteration sees only the rows of the previous one. That is right only for linear, monotonic recursion: one
// reference, and none in a subquery, on the nullable side of an outer join, or where EXCEPT or INTERSECT ALL would count
// its rows.
func (b *binder) checkRecursion(e *pgquery.CommonTableExpr) (recursive bool, err error) {
	q, refs := e.Ctequery.GetSelectStmt(), selfReferences(e)
	if len(refs) == 0 {
		return false, nil
	}
	if q.Op != pgquery.SetOperation_SETOP_UNION {
		return true, sqlstate.New(sqlstate.InvalidRecursion, "recursive query %q does not have the form non-recursive-term UNION [ALL] recursive-term", e.Ctename).At(b.positionOf(e.Location))
	}
	for i, r := range refs {
		if r.place != "" {
			return true, sqlstate.New(sqlstate.InvalidRecursion, "recursive reference to query %q must not appear within %s", e.Ctename, r.place).At(b.positionOf(r.at))
		}
		if i > 0 {
			return true, sqlstate.New(sqlstate.InvalidRecursion, "recursive reference to query %q must not appear more than once", e.Ctename).At(b.positionOf(r.at))
		}
	}
	for _, clause := range []struct {
		used bool
		name string
	}{{len(q.SortClause) > 0, "ORDER BY"}, {q.LimitOffset != nil, "OFFSET"}, {q.LimitCount != nil, "LIMIT"}, {len(q.LockingClause) > 0, "FOR UPDATE/SHARE"}} {
		if clause.used {
			return true, sqlstate.New(sqlstate.FeatureNotSupported, "%s in a recursive query is not implemented", clause.name).At(b.positionOf(e.Location))
		}
	}
	return true, nil
}
