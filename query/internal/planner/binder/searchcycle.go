package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// SEARCH and CYCLE add columns to a recursive query: the sort key of SEARCH, then the mark and the path of CYCLE. The recursive term
// also returns those of the row that it continues, its parent, and a projection computes the new ones from them.

// A traversal is the bound SEARCH and CYCLE clauses of a recursive query.
type traversal struct {
	definition *pgquery.CommonTableExpr
	// searched and compared are the positions of the columns that SEARCH and CYCLE name.
	searched, compared []int
	// cycle and noCycle are the values of the mark.
	cycle, noCycle *plan.Expr
	added          []string // the names of the new columns
}

// depthField is the first field of the sort key of SEARCH BREADTH FIRST.
const depthField = "*DEPTH*"

// hasTraversal reports whether a query of WITH has SEARCH or CYCLE.
func hasTraversal(e *pgquery.CommonTableExpr) bool {
	return e.GetSearchClause() != nil || e.GetCycleClause() != nil
}

// traversingQuery completes r, a recursive query with SEARCH or CYCLE. first is its non-recursive term, and out are the columns
// without the added ones.
func (b *binder) traversingQuery(c *cte, withScope *scope, r *plan.Recursive, first *plan.Project, out []namedColumn) (plan.Rel, []namedColumn, error) {
	t, err := b.bindTraversal(c, out)
	if err != nil {
		return nil, nil, err
	}
	if first, err = b.addTraversal(t, first, columnRefs(first), nil); err != nil {
		return nil, nil, err
	}
	declared, working := len(out), &recursion{r.Table, slices.Clone(out)}
	for i, name := range t.added {
		added := namedColumn{name: name, id: b.newID(), typ: first.Columns[declared+i].Expr.Type}
		out, r.Columns = append(out, added), append(r.Columns, added.id)
		added.hidden, added.system = true, true // in the recursive term a name finds it, but * does not
		working.columns = append(working.columns, added)
	}
	q, err := t.withParentColumns(c.query.Rarg)
	if err != nil {
		return nil, nil, err
	}
	next, err := b.bindRecursiveTerm(c, withScope, q, working)
	if err != nil {
		return nil, nil, err
	}
	columns := columnRefs(next)
	r.First = first
	r.Next, err = b.addTraversal(t, next, columns[:declared], columns[declared:])
	return r, out, err
}

// bindTraversal binds the SEARCH and CYCLE clauses of c, whose non-recursive term returns out.
func (b *binder) bindTraversal(c *cte, out []namedColumn) (t *traversal, err error) {
	t = &traversal{definition: c.definition}
	search, cycle, at := t.definition.SearchClause, t.definition.CycleClause, b.positionOf(c.at)
	if c.query.Larg.Op != pgquery.SetOperation_SETOP_NONE || c.query.Rarg.Op != pgquery.SetOperation_SETOP_NONE {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "with a SEARCH or CYCLE clause, both sides of the UNION must be a SELECT").At(at)
	}
	src, err := b.aliasedSource(out, c.recursive, nil, slices.Clone(c.columns), at)
	if err != nil {
		return nil, err
	}
	if search != nil {
		t.added = append(t.added, search.SearchSeqColumn)
		if t.searched, err = traversedColumns(src, search.SearchColList, "search"); err != nil {
			return nil, atPosition(err, b.positionOf(search.Location))
		}
	}
	if cycle != nil {
		t.added = append(t.added, cycle.CycleMarkColumn, cycle.CyclePathColumn)
		if t.compared, err = traversedColumns(src, cycle.CycleColList, "cycle"); err == nil {
			t.cycle, t.noCycle, err = b.cycleMarks(cycle)
		}
		if err != nil {
			return nil, atPosition(err, b.positionOf(cycle.Location))
		}
	}
	for i, name := range t.added {
		if hasColumn([]*source{src}, name) || slices.Contains(t.added[:i], name) {
			return nil, sqlstate.New(sqlstate.SyntaxError, "column name %q of SEARCH or CYCLE is already used in the WITH query", name).At(at)
		}
	}
	return t, nil
}

// traversedColumns returns the positions of the columns that a clause names.
func traversedColumns(src *source, names []*pgquery.Node, clause string) (positions []int, err error) {
	for _, n := range names {
		name := n.GetString_().GetSval()
		i := slices.IndexFunc(src.columns, func(c namedColumn) bool { return c.name == name })
		switch {
		case i < 0:
			return nil, sqlstate.New(sqlstate.SyntaxError, "%s column %q not in WITH query column list", clause, name)
		case slices.Contains(positions, i):
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "%s column %q specified more than once", clause, name)
		}
		positions = append(positions, i)
	}
	return positions, nil
}

// cycleMarks binds the constants after TO and DEFAULT, and converts them to their common type.
func (b *binder) cycleMarks(c *pgquery.CTECycleClause) (cycle, noCycle *plan.Expr, err error) {
	if cycle, err = b.expr(&scope{}, c.CycleMarkValue); err != nil {
		return nil, nil, err
	}
	if noCycle, err = b.expr(&scope{}, c.CycleMarkDefault); err != nil {
		return nil, nil, err
	}
	pair := []*plan.Expr{cycle, noCycle}
	kind, err := commonKind(pair, "CYCLE")
	if err != nil {
		return nil, nil, err
	}
	common := commonType(pair, kind)
	if cycle, err = b.convertToCommon(cycle, common, "CYCLE"); err == nil {
		noCycle, err = b.convertToCommon(noCycle, common, "CYCLE")
	}
	return cycle, noCycle, err
}

// addTraversal returns a projection of a term's columns, row, and of the columns that t adds. parent are the added columns of the
// row's parent, nil in the non-recursive term. A row whose parent closes a cycle is left out.
func (b *binder) addTraversal(t *traversal, term plan.Rel, row, parent []*plan.Expr) (*plan.Project, error) {
	pick := func(positions []int) (list []*plan.Expr) {
		for _, i := range positions {
			list = append(list, row[i])
		}
		return list
	}
	p, all := &plan.Project{Input: term}, slices.Clone(row)
	if t.searched != nil {
		key, err := b.searchKey(t.definition.SearchClause, pick(t.searched), parent)
		if err != nil {
			return nil, err
		}
		all = append(all, key)
	}
	if t.compared != nil {
		item, mark, parentPath := b.visitedItem(t.definition.CycleClause.CycleColList, pick(t.compared)), t.noCycle, (*plan.Expr)(nil)
		if n := len(parent); n > 0 {
			parentPath = parent[n-1]
			notCycle, err := b.compare(plan.NotEqual, parent[n-2], t.cycle, 0)
			if err != nil {
				return nil, err
			}
			seen, err := b.bindTemplate("item = any (path)", item, parentPath)
			if err != nil {
				return nil, err
			}
			p.Input, mark = &plan.Filter{Input: term, Cond: notCycle}, &plan.Expr{Op: plan.Case, Type: t.cycle.Type, Args: []*plan.Expr{seen, t.cycle, t.noCycle}}
		}
		path, err := b.extendedPath(parentPath, item)
		if err != nil {
			return nil, err
		}
		all = append(all, mark, path)
	}
	for _, e := range all {
		p.Columns = append(p.Columns, plan.Computed{ID: b.newID(), Expr: e})
	}
	return p, nil
}

// visitedItem returns the record of the columns that a clause names.
func (b *binder) visitedItem(names []*pgquery.Node, columns []*plan.Expr) *plan.Expr {
	return b.anonymousRecord(columns, func(i int) string { return names[i].GetString_().GetSval() }, 0)
}

// searchKey returns the sort key of SEARCH for a row with the given columns: its path, or with BREADTH FIRST its depth and the columns.
//
// SEARCH does not change the order of evaluation. Sorting by the path gives depth-first order, because arrays compare
// element by element.
func (b *binder) searchKey(s *pgquery.CTESearchClause, columns, parent []*plan.Expr) (key *plan.Expr, err error) {
	if parent != nil {
		key = parent[0]
	}
	if !s.SearchBreadthFirst {
		return b.extendedPath(key, b.visitedItem(s.SearchColList, columns))
	}
	long := value.Type{Kind: value.Int8}
	depth := &plan.Expr{Op: plan.Constant, Type: long, Value: value.NewInt(value.Int8, 0)}
	if key != nil {
		if depth, err = b.selectField(key, depthField); err != nil {
			return nil, err
		}
		depth = &plan.Expr{Op: plan.Calculate, Type: long, N: int(value.Add), Args: []*plan.Expr{depth, {Op: plan.Constant, Type: long, Value: value.NewInt(value.Int8, 1)}}}
	}
	return b.visitedItem(slices.Concat([]*pgquery.Node{pgquery.MakeStrNode(depthField)}, s.SearchColList), slices.Concat([]*plan.Expr{depth}, columns)), nil
}

// extendedPath returns the array path, which may be nil, with an item at its end.
func (b *binder) extendedPath(path, item *plan.Expr) (*plan.Expr, error) {
	singleton, err := b.arrayOf([]*plan.Expr{item}, 0)
	if err != nil || path == nil {
		return singleton, err
	}
	return b.binaryOperator("||", path, singleton, 0)
}

// bindTemplate binds the SQL of an expression in which the names item and path stand for two expressions.
func (b *binder) bindTemplate(sql string, item, path *plan.Expr) (*plan.Expr, error) {
	n, err := parseExpr(sql)
	if err != nil {
		return nil, err
	}
	columns := []namedColumn{{name: "item", id: b.newID(), typ: item.Type}, {name: "path", id: b.newID(), typ: path.Type}}
	e, err := b.expr(&scope{sources: []*source{{columns: columns}}}, n)
	if err != nil {
		return nil, err
	}
	return plan.Substitute(withoutPositions(e), map[plan.ID]*plan.Expr{columns[0].id: item, columns[1].id: path}), nil
}

// withParentColumns returns a shallow copy of the recursive term q that also returns the added columns of its reference to the query.
func (t *traversal) withParentColumns(q *pgquery.SelectStmt) (*pgquery.SelectStmt, error) {
	name := referenceName(q.FromClause, t.definition.Ctename)
	if name == "" || definesCTE(q.WithClause, t.definition.Ctename) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "with a SEARCH or CYCLE clause, the recursive reference to WITH query %q must be at the top level of its right-hand SELECT", t.definition.Ctename)
	}
	extended := new(pgquery.SelectStmt)
	q.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool { //nolint:forbidigo // a copy has no order
		extended.ProtoReflect().Set(f, v)
		return true
	})
	extended.TargetList = slices.Clone(q.TargetList)
	for _, column := range t.added {
		ref := pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(name), pgquery.MakeStrNode(column)}, -1)
		extended.TargetList = append(extended.TargetList, pgquery.MakeResTargetNodeWithNameAndVal("*parent*", ref, -1))
	}
	return extended, nil
}

// referenceName returns the name by which a query with these items of FROM can refer to the columns of a CTE, empty if there is none.
func referenceName(from []*pgquery.Node, cte string) string {
	for _, n := range from {
		if r := n.GetRangeVar(); r != nil && r.Schemaname == "" && r.Relname == cte {
			return cmp.Or(r.GetAlias().GetAliasname(), cte)
		}
		if j := n.GetJoinExpr(); j != nil && j.Alias == nil {
			if name := referenceName([]*pgquery.Node{j.Larg, j.Rarg}, cte); name != "" {
				return name
			}
		}
	}
	return ""
}

// columnRefs returns references to the columns of a projection.
func columnRefs(p *plan.Project) (list []*plan.Expr) {
	for _, c := range p.Columns {
		list = append(list, plan.ColumnRef(c.ID, c.Expr.Type))
	}
	return list
}
