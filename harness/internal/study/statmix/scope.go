package statmix

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/query/parse"
)

// An analysis finds the columns that the parameters of a statement belong to.
type analysis struct {
	schema *diagnosis.Schema
	choice
	sql        string
	references []*reference
	bound      map[int]bool // the parameters that have a binding
	terms      []term
	// searched is the key from which patterns are taken.
	searched term
	// repeated are the expressions of GROUP BY, DISTINCT ON and ORDER BY.
	repeated [][]atom
	// joins are the pairs of columns that are compared for equality.
	joins [][2]column
	// deleted is the target of a DELETE. consumes says that the statement cannot be committed again and again.
	deleted  *reference
	consumes bool
	// mayWrite says that it is DML or calls a function of the user, and hasUnknownTable that it names a table that the copy lacks.
	mayWrite, hasUnknownTable bool
	calls                     []string
	// fixed has the values of parameters that belong to no column, but whose place says what they can be.
	fixed map[int]string
	// arguments are the parameters that are passed to functions.
	arguments []argument
	// rowsPerCall is the mean of the statement's result. hasLimit and aggregates say that this is not what its conditions have found.
	rowsPerCall          float64
	hasLimit, aggregates bool
	views                int // being expanded
	// branch is the number of the WHEN that is being analyzed, and isNegated says that a NOT is.
	branch    int
	isNegated bool
}

// A reference is one use of a table in a statement. Its parameters get their values from one row.
type reference struct {
	table    *diagnosis.Table
	bindings []binding
	// isWritten says that they are new values of columns, and isUpsert that these may conflict with a row.
	isWritten, isInserted, isUpsert bool
	// filters are conditions without parameters that its rows should meet.
	filters []string
}

// column returns a column of the reference's table, or a zero one.
func (r *reference) column(name string) column {
	if i := slices.IndexFunc(r.table.Columns, func(c diagnosis.Column) bool { return c.Name == name }); i >= 0 {
		return column{name, r, r.table.Columns[i].SQL}
	}
	return column{}
}

// A column is an output of a FROM item. Its reference is nil unless it is a plain column of a table.
type column struct {
	name string
	ref  *reference
	sql  string
}

// A fromItem is a table, a subquery or a WITH query under its name.
type fromItem struct {
	name    string
	columns []column
}

// A scope has the names of one query level.
type scope struct {
	outer       *scope
	items, ctes []fromItem
}

// resolve returns the column that a name means.
func (s *scope) resolve(c *pgquery.ColumnRef) column {
	table, name := parse.QualifiedName(c.GetFields())
	for at := s; at != nil; at = at.outer {
		for _, item := range at.items {
			if i := slices.IndexFunc(item.columns, func(c column) bool { return c.name == name }); i >= 0 && (table == "" || table == item.name) {
				return item.columns[i]
			}
		}
	}
	return column{}
}

// statement analyzes a query, DML or a CALL, and returns its output columns.
func (a *analysis) statement(n *pgquery.Node, outer *scope) []column {
	s := &scope{outer: outer}
	switch x := n.GetNode().(type) {
	case *pgquery.Node_SelectStmt:
		return a.query(x.SelectStmt, outer)
	case *pgquery.Node_CallStmt:
		a.expressions(s, &pgquery.Node{Node: &pgquery.Node_FuncCall{FuncCall: x.CallStmt.Funccall}})
	case *pgquery.Node_InsertStmt:
		t := a.target(s, x.InsertStmt.WithClause, x.InsertStmt.Relation, nil)
		a.insert(t, x.InsertStmt)
		a.assign(t, x.InsertStmt.GetOnConflictClause().GetTargetList(), nil)
		a.expressions(s, x.InsertStmt.GetOnConflictClause().GetInfer().GetWhereClause())
		a.statement(x.InsertStmt.SelectStmt, &scope{outer: outer, ctes: s.ctes})
	case *pgquery.Node_UpdateStmt:
		a.assign(a.target(s, x.UpdateStmt.WithClause, x.UpdateStmt.Relation, x.UpdateStmt.FromClause), x.UpdateStmt.TargetList, x.UpdateStmt.WhereClause)
		a.where(s, x.UpdateStmt.WhereClause)
		a.expressions(s, x.UpdateStmt.TargetList...)
	case *pgquery.Node_DeleteStmt:
		a.deleted = a.target(s, x.DeleteStmt.WithClause, x.DeleteStmt.Relation, x.DeleteStmt.UsingClause)
		a.consumes = true
		a.where(s, x.DeleteStmt.WhereClause)
	case *pgquery.Node_MergeStmt:
		a.target(s, x.MergeStmt.WithClause, x.MergeStmt.Relation, []*pgquery.Node{x.MergeStmt.SourceRelation})
		a.expressions(s, x.MergeStmt.JoinCondition)
	}
	return nil
}

// target adds the table that DML changes to a scope, with the other tables of the statement. It returns its reference, or nil for a view.
func (a *analysis) target(s *scope, with *pgquery.WithClause, table *pgquery.RangeVar, others []*pgquery.Node) *reference {
	a.with(s, with)
	a.mayWrite = true
	first := len(a.references)
	s.add(table.Relname, table.Alias, a.relation(s, table))
	for _, n := range others {
		a.from(s, n)
	}
	if first == len(a.references) || a.references[first].table != a.find(table) {
		return nil
	}
	return a.references[first]
}

// find returns the table that a name means, or nil.
func (a *analysis) find(name *pgquery.RangeVar) *diagnosis.Table {
	for _, t := range a.schema.Tables {
		if t.Name == name.GetRelname() && (t.Schema == name.Schemaname || name.Schemaname == "" && t.IsVisible) {
			return t
		}
	}
	return nil
}

func (a *analysis) with(s *scope, with *pgquery.WithClause) {
	for _, n := range with.GetCtes() {
		cte := n.GetCommonTableExpr()
		s.ctes = append(s.ctes, fromItem{cte.Ctename, renamed(a.statement(cte.Ctequery, s), cte.Aliascolnames)})
	}
}

func renamed(columns []column, names []*pgquery.Node) []column {
	columns = slices.Clone(columns)
	for i, name := range names[:min(len(names), len(columns))] {
		columns[i].name = name.GetString_().GetSval()
	}
	return columns
}

func (s *scope) add(name string, alias *pgquery.Alias, columns []column) {
	if alias != nil {
		name = alias.Aliasname
	}
	s.items = append(s.items, fromItem{name, renamed(columns, alias.GetColnames())})
}

// query analyzes a SELECT, and returns its output columns.
func (a *analysis) query(q *pgquery.SelectStmt, outer *scope) (outputs []column) {
	s := &scope{outer: outer}
	a.limit(q)
	a.consumes = a.consumes || q.IntoClause != nil
	if a.with(s, q.WithClause); q.Larg != nil {
		outputs = a.query(q.Larg, s)
		a.query(q.Rarg, s)
		return outputs
	}
	for _, n := range q.FromClause {
		a.from(s, n)
	}
	a.aggregates = a.aggregates || len(q.GroupClause)+len(q.DistinctClause) > 0
	for _, n := range slices.Concat(q.GroupClause, q.DistinctClause, q.SortClause) {
		a.repeated = append(a.repeated, atomsOf(n))
	}
	a.where(s, q.WhereClause)
	a.expressions(s, slices.Concat([]*pgquery.Node{q.HavingClause}, q.TargetList, q.ValuesLists, q.GroupClause, q.SortClause)...)
	for _, n := range q.TargetList {
		outputs = append(outputs, s.outputs(n.GetResTarget())...)
	}
	return outputs
}

// outputs returns the columns of an item of the select list.
func (s *scope) outputs(target *pgquery.ResTarget) (all []column) {
	ref := target.Val.GetColumnRef()
	if ref == nil {
		return []column{{name: target.Name}}
	}
	if fields := ref.Fields; fields[len(fields)-1].GetAStar() != nil {
		for _, item := range s.items {
			if len(fields) == 1 || fields[len(fields)-2].GetString_().GetSval() == item.name {
				all = append(all, item.columns...)
			}
		}
		return all
	}
	c := s.resolve(ref)
	if target.Name != "" {
		c.name = target.Name
	}
	return []column{c}
}

// from adds an item of a FROM clause to a scope.
func (a *analysis) from(s *scope, n *pgquery.Node) {
	switch x := n.GetNode().(type) {
	case *pgquery.Node_RangeVar:
		s.add(x.RangeVar.Relname, x.RangeVar.Alias, a.relation(s, x.RangeVar))
	case *pgquery.Node_RangeSubselect:
		s.add("", x.RangeSubselect.Alias, a.statement(x.RangeSubselect.Subquery, s))
	case *pgquery.Node_RangeFunction:
		a.expressions(s, x.RangeFunction.Functions...)
	case *pgquery.Node_JoinExpr:
		a.from(s, x.JoinExpr.Larg)
		a.from(s, x.JoinExpr.Rarg)
		a.expressions(s, x.JoinExpr.Quals)
	}
}

// maxViews bounds the nesting of views.
const maxViews = 8

// relation returns the columns of a WITH query, a view or a table.
func (a *analysis) relation(s *scope, name *pgquery.RangeVar) (columns []column) {
	for at := s; at != nil && name.Schemaname == ""; at = at.outer {
		if i := slices.IndexFunc(at.ctes, func(c fromItem) bool { return c.name == name.Relname }); i >= 0 {
			return at.ctes[i].columns
		}
	}
	t := a.find(name)
	switch {
	case t == nil:
		a.hasUnknownTable = a.hasUnknownTable || !strings.HasPrefix(name.Relname, "pg_")
		return nil
	case t.Query != "":
		if statements, err := parse.Parse(t.Query); err == nil && len(statements) == 1 && a.views < maxViews {
			a.views++
			columns = a.statement(statements[0].Stmt, nil)
			a.views--
		}
		return columns
	}
	r := a.newReference(t)
	for _, c := range t.Columns {
		columns = append(columns, column{c.Name, r, c.SQL})
	}
	return columns
}

func (a *analysis) newReference(t *diagnosis.Table) *reference {
	r := &reference{table: t}
	a.references = append(a.references, r)
	return r
}
